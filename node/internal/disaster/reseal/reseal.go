// Package reseal gives a centre back the sealed fields of the records that were registered during a break-in. A thief can replace the
// centre's sealing key with one that only he has. The fields are also sealed to the centres above, so these seal them again.
package reseal

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"dengbei/node/config"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/host/job"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// atOnce is how many records are read together, and then proposed together.
const atOnce = 64

// Config is what a [Service] works with.
type Config struct {
	Node   config.Config
	Log    *slog.Logger
	Keys   *keyring.Keys
	Ledger *ledger.Ledger

	// Refill has this centre's catalogue made again, since more of its records can be opened.
	Refill func()
}

// Service is used by its job alone.
type Service struct {
	c       Config
	periods map[period]*progress
}

// period is a break-in, for one enrolment of the centre that has its records.
type period struct {
	centre                        string
	sinceMillis, revertedAtMillis int64
	serial                        uint64
}

// progress is how far the records of a period are. It is found again after a start.
type progress struct {
	waiting  []uint64 // positions
	resealed int      // of this centre's own
}

// New returns the service. Nothing runs before its job is started.
func New(c Config) *Service { return &Service{c: c, periods: map[period]*progress{}} }

// Job reseals the records of the centres below, and follows what the centres above reseal for this one.
func (s *Service) Job() job.Job {
	const pause = 3 * time.Second
	return job.Job{
		Name: "resealing", Changed: s.c.Ledger.Changed, Pause: pause, Retry: job.Backoff{First: pause, Max: time.Minute},
		Failure: job.Warn("the records of a break-in are sealed again later"), Run: job.Plain(s.Run),
	}
}

// Run is one run of the job.
func (s *Service) Run(ctx context.Context) error {
	state := s.c.Ledger.State()
	periods, err := s.concerned(state)
	if err != nil {
		return err
	}

	own := 0
	for _, p := range periods {
		if s.periods[p] == nil {
			records, err := recordsOf(ctx, state, p)
			if err != nil {
				return err
			}
			s.periods[p] = &progress{waiting: records}
		}

		if state.CentreOf(p.centre) == s.c.Node.Centre {
			err = errors.Join(err, s.periods[p].follow(state))
			own += s.periods[p].resealed
		} else {
			err = errors.Join(err, s.reseal(ctx, state, p))
		}
	}
	return errors.Join(err, s.refill(own))
}

// concerned returns the break-ins of this centre and of those below it in which the sealing key may have changed.
func (s *Service) concerned(state *registry.State) (periods []period, _ error) {
	members, err := state.AllMembers()
	if err != nil {
		return nil, err
	}

	for _, keeper := range members {
		if !registry.Active(keeper) || !state.Divisions().Reads(s.c.Node.Centre, keeper.GetCode()) {
			continue
		}
		for _, code := range state.Kept(keeper.GetCode()) {
			g, err := state.Guard(code)
			if err != nil {
				return nil, err
			}
			for _, b := range g.GetBreakIns() {
				if slices.ContainsFunc(members, func(m *registrypb.Member) bool { return hadNewKey(m, b) }) {
					periods = append(periods, period{code, b.GetSinceMillis(), b.GetRevertedAtMillis(), keeper.GetSerial()})
				}
			}
		}
	}
	return periods, nil
}

// hadNewKey reports whether a member is of a break-in's centre, and may have got its sealing key in that time.
func hadNewKey(m *registrypb.Member, b *registrypb.BreakIn) bool {
	retired := m.GetKeysRetiredAtMillis() >= b.GetSinceMillis() && m.GetEnrolledAtMillis() < b.GetRevertedAtMillis()
	return m.GetCode() == b.GetCentre() && (retired || registry.During(b, m.GetEnrolledAtMillis()))
}

// recordsOf returns the positions of a period's records.
func recordsOf(ctx context.Context, state *registry.State, p period) (positions []uint64, _ error) {
	since, until := time.UnixMilli(p.sinceMillis), time.UnixMilli(p.revertedAtMillis+1)
	err := ledger.EachRecord(ctx, state, p.centre, since, until, func(rec *registrypb.Record) { positions = append(positions, rec.GetSeq()) })
	return positions, err
}

// reseal goes through the waiting records of a centre below. A blocked one cannot be read, and waits on.
func (s *Service) reseal(ctx context.Context, state *registry.State, p period) error {
	var blocked []uint64
	for some := range slices.Chunk(s.periods[p].waiting, atOnce) {
		var commands []*registrypb.Command
		for _, seq := range some {
			rec, err := state.RecordBySeq(seq)
			if err != nil {
				return err
			}
			if registry.Blocked(rec) {
				if rec.GetPurgedAtMillis() == 0 {
					blocked = append(blocked, seq)
				}
				continue
			}

			c, err := s.resealing(state, rec, p.serial)
			if err != nil {
				return err
			}
			if c != nil {
				commands = append(commands, &registrypb.Command{Kind: &registrypb.Command_ResealRecord{ResealRecord: c}})
			}
		}
		if err := s.propose(ctx, commands); err != nil {
			return err
		}
	}
	s.periods[p].waiting = blocked
	return nil
}

func (s *Service) propose(ctx context.Context, commands []*registrypb.Command) error {
	if len(commands) == 0 {
		return nil
	}
	outcomes, err := s.c.Ledger.Propose(ctx, commands...)
	for _, o := range outcomes {
		err = errors.Join(err, ledger.OutcomeError(o))
	}
	return err
}

// resealing returns the command for a record, or nil if it is done or cannot be done here. It seals only fields that the leaf commits to.
func (s *Service) resealing(state *registry.State, rec *registrypb.Record, serial uint64) (*registrypb.ResealRecord, error) {
	if _, err := s.c.Keys.OpenRecord(rec); err == nil && rec.GetResealedFor() == serial {
		return nil, nil
	}

	first := proto.CloneOf(rec)
	if len(rec.GetFirstSealed()) > 0 {
		first.Content.Sealed = rec.GetFirstSealed()
	}
	hidden, err := s.c.Keys.OpenRecord(first)
	if err != nil {
		s.c.Log.Warn("a record of a break-in cannot be sealed again here", "number", rec.GetNumber(), "err", err)
		return nil, nil
	}

	c := &registrypb.ResealRecord{By: s.c.Node.Centre, Seq: rec.GetSeq()}
	if c.Sealed, err = keyring.SealFor(state, hidden, rec.GetAuthority()); err != nil {
		return nil, err
	}
	c.Signature, err = s.c.Keys.SignNow(state, func(origin string) []byte { return registry.ResealingStatement(origin, c) })
	return c, err
}

// follow counts the records of this centre that have been resealed.
func (p *progress) follow(state *registry.State) error {
	var waiting []uint64
	for _, seq := range p.waiting {
		rec, err := state.RecordBySeq(seq)
		if err != nil {
			return err
		}
		if rec.GetResealedFor() == 0 {
			waiting = append(waiting, seq)
		}
	}
	p.resealed, p.waiting = p.resealed+len(p.waiting)-len(waiting), waiting
	return nil
}

// filled is the job's file. Without it the catalogue is made once more.
type filled struct {
	Resealed int `json:"resealed"`
}

// refill has the catalogue made again if it was filled with another number of resealed records.
func (s *Service) refill(resealed int) error {
	if resealed == 0 {
		return nil
	}
	var before filled
	if err := datadir.LoadProgress(s.c.Node, s.c.Log, datadir.Resealed, "", &before); err != nil || before.Resealed == resealed {
		return err
	}
	s.c.Refill()
	return datadir.SaveProgress(s.c.Node, datadir.Resealed, "", filled{resealed})
}
