package offsite

import (
	"cmp"
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"dengbei/node/internal/host/call"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/host/job"
	"dengbei/node/internal/store/assignment"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/node/status/alarm"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/life"
	"dengbei/registry/registrypb"
	"dengbei/replication"
	"dengbei/replication/manifest"
	"dengbei/replication/placement"
)

const (
	auditLeaves = 8 // are asked for of each copy in a round by the public log, and as many by chance
	auditAnswer = time.Minute
	auditSilent = 7 // rounds without an answer until people are told
	auditFaults = 2 // rounds in a row that a copy fails until it is in doubt: after the first its holder mends it
)

// audited is what a holder has shown of one repository.
type audited struct {
	Round  time.Time `json:"round"`           // the last one that it has answered
	Proven time.Time `json:"proven,omitzero"` // the last one in which it had all that it was asked for
	Since  time.Time `json:"since"`           // when it was asked first
	Fault  string    `json:"fault,omitempty"` // what it could not show in the last one
	Told   time.Time `json:"told,omitzero"`   // when people were told that it does not answer

	Faults int    `json:"faults,omitempty"` // rounds in a row that it has failed
	Owed   string `json:"owed,omitempty"`   // the file that it could not show, and is asked for until it does

	Incomplete bool `json:"incomplete,omitempty"` // by its own word, which it could not register

	// Dates that a wrong clock has left. They prove nothing when they come.
	Misdated        time.Time `json:"misdated,omitzero"`          // of an audit
	MisdatedReceipt int64     `json:"misdated_receipt,omitempty"` // in milliseconds
}

// corrected returns a without times that were stored under a clock that was ahead: they would put off the alarm and the doubt until their date.
func (a audited) corrected(now time.Time) audited {
	if a.Since.IsZero() || a.Since.After(now) {
		a.Since = now
	}
	if a.Proven.After(now) { // when it really passed is not known
		a.Proven, a.Since, a.Misdated = time.Time{}, now, a.Proven
	}
	if a.Told.After(now) {
		a.Told = time.Time{}
	}
	return a
}

// provenSince reports whether the holder has passed an audit since a doubt was registered.
// Of a doubt from a clock that was ahead the true time is not known, so the last round counts.
func (a audited) provenSince(doubted, now time.Time, every time.Duration) bool {
	if doubted.After(now) {
		doubted = now.Add(-every)
	}
	return a.Proven.UnixMilli() >= doubted.UnixMilli()
}

// auditJob asks every holder of this centre's repositories once in each AuditEvery for a few pieces of its copy. Half of them follow from the
// public log as it stood when the round began, so that the owner cannot spare a holder; half from a nonce, so that the holder foresees nothing even
// while the log stands still.
func (s *Service) auditJob() job.Job {
	if s.cfg.AuditEvery == 0 {
		return job.Job{}
	}
	return job.Job{
		Name: "audit-copies", Every: min(time.Hour, s.cfg.AuditEvery/10), // who was away is asked again
		Failure: job.Alarm(alarm.Failure, message.New("copy.not_audited")),
		Run: func(ctx context.Context) (time.Duration, error) {
			err := s.AskUnreported(ctx)
			if errors.Is(err, errDoubtWaits) {
				return doubtAgain, s.auditAll(ctx, time.Now())
			}
			return 0, errors.Join(err, s.auditAll(ctx, time.Now()))
		},
	}
}

// auditAll asks the holders that have not answered in the present round.
func (s *Service) auditAll(ctx context.Context, now time.Time) error {
	round, seed, err := s.RoundSeed(now, s.cfg.AuditEvery)
	if err != nil || seed == nil {
		return err
	}
	return s.AuditRound(ctx, round, seed)
}

// AuditRound audits the copies of every repository of this centre for one round.
func (s *Service) AuditRound(ctx context.Context, round time.Time, seed []byte) error {
	repositories, err := s.ledger.State().Repositories(s.cfg.Centre)
	if err != nil {
		return err
	}
	var failed error
	began := time.Now()
	for _, r := range repositories { // one of which a manifest is lost keeps no other from being audited
		if err := s.auditRepository(ctx, r, round, seed); err != nil {
			failed = errors.Join(failed, message.New("about.repository", "repository", r.GetId()).Wrap(err))
		}
		if ctx.Err() != nil {
			return errors.Join(failed, ctx.Err())
		}
		s.audits.Add(time.Now(), 1, func() (uint64, error) { return uint64(len(repositories)), nil })
	}
	if time.Since(began) <= s.cfg.AuditEvery {
		s.audits.Idle()
	}
	return failed
}

// SlowAudits reports that not all repositories can be audited within AuditEvery at the measured rate.
func (s *Service) SlowAudits() []error {
	r, slow := s.audits.TooSlow()
	if !slow {
		return nil
	}
	daily := func(perSecond float64) string { return fmt.Sprintf("%.1f", perSecond*(24*time.Hour).Seconds()) }
	return []error{message.New("overrun.audit", "rate", daily(r.Achieved), "needed", daily(r.Needed))}
}

// RoundSeed returns when the present round of something began that is done every so often, and what the public log was then: nobody knew that long before,
// and anybody can look it up. While there was no log yet, or this centre is coming back after a loss, seed is nil and nothing is to be done.
func (s *Service) RoundSeed(now time.Time, every time.Duration) (began time.Time, seed []byte, err error) {
	if recovering, err := s.repos.Recovering(); err != nil || recovering {
		return began, nil, err
	}
	began = now.Truncate(every)
	cp, err := s.ledger.State().CheckpointAt(began.UnixMilli())
	if errors.Is(err, registry.ErrNotFound) && s.ledger.RegistryAhead() { // even the first may be dated ahead
		cp, err = s.ledger.State().LatestCheckpoint()
	}
	if errors.Is(err, registry.ErrNotFound) {
		return began, nil, nil
	}
	return began, cp.GetRoot(), err
}

func (s *Service) auditRepository(ctx context.Context, r *registrypb.Repository, round time.Time, seed []byte) error {
	known := map[string]audited{}
	if err := datadir.LoadProgress(s.cfg, s.log, datadir.Audited, r.GetId(), &known); err != nil {
		return err
	}
	copies, err := s.CopiesOf(r)
	if err != nil {
		return err
	}
	if dropMisdated(known, copies, time.Now()) { // stored at once: the round may not get as far as these copies
		if err := datadir.SaveProgress(s.cfg, datadir.Audited, r.GetId(), known); err != nil {
			return err
		}
	}

	sets, said := map[uint64]manifest.Set{}, map[uint64][]string{} // by the manifest up to which there is a copy
	failed, repaired := map[uint64]bool{}, map[uint64]bool{}
	for _, x := range copies {
		a := known[x.GetHolder()]
		if a.Round.Equal(round) || !job.Due(a.Round, round, 0) {
			continue
		}
		a = a.corrected(time.Now())
		upTo := x.GetManifestSequence()
		set, ok := sets[upTo]
		if !ok { // most holders are at the same place
			var gap error
			if set, gap, err = s.repos.ExpectedAt(ctx, r.GetId(), upTo); err != nil || gap != nil {
				return errors.Join(err, gap)
			}
			sets[upTo] = set
		}
		fault, owed, err := s.auditCopy(ctx, x, challenge(set, x, a.Owed, round, seed))
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case fault != "" && errors.Is(s.CheckCurrent(ctx, x), errOutdated): // it is asked again within this round
		case err != nil:
			if last := latest(a.Proven, a.Since, a.Told); time.Since(last) > auditSilent*s.cfg.AuditEvery {
				a.Told = time.Now()
				s.incidents.Raise(alarm.Holder, message.New("copy.unproven"), message.New("about.repository", "repository", r.GetId()).Wrap(err))
			}
		case fault != "":
			a.Round, a.Fault, a.Faults, a.Owed = round, fault, a.Faults+1, owed
			s.incidents.Raise(alarm.Holder, message.New("copy.audit_failed"), fmt.Errorf("%w: %s",
				message.New("about.file", "path", x.GetHolder(), "repository", r.GetId()), fault))
			said[upTo], failed[upTo] = append(said[upTo], x.GetHolder()+": "+fault), true
		default:
			repaired[upTo] = repaired[upTo] || a.Faults > 0
			a.Round, a.Proven, a.Fault, a.Faults, a.Owed = round, time.Now(), "", 0, ""
			said[upTo] = append(said[upTo], x.GetHolder()+": as registered")
		}
		known[x.GetHolder()] = a
	}
	if len(copies) == 0 {
		return nil
	}
	for upTo, words := range said { // what was backed up since is in none of these copies
		about, note := &registrypb.Event{Repository: r.GetId(), ManifestSequence: upTo}, strings.Join(words, "; ")
		switch {
		case failed[upTo]:
			s.outbox.Note(life.AuditFailed, about, ledger.SystemActor, note)
		case repaired[upTo]: // even if another holder has passed since the failure
			s.outbox.Note(life.Audited, about, ledger.SystemActor, note)
		default:
			s.outbox.Pass(life.Audited, about, note)
		}
	}
	if err := datadir.SaveProgress(s.cfg, datadir.Audited, r.GetId(), known); err != nil {
		return err
	}
	s.doubt(ctx, r, copies, known)
	return nil
}

// challenge returns what a copy is asked for in a round.
func challenge(set manifest.Set, x *registrypb.Receipt, owed string, round time.Time, seed []byte) (leaves []manifest.Leaf) {
	if f, ok := set.File(owed); ok {
		leaves = append(leaves, manifest.Leaf{File: f}) // the path of any leaf takes the whole file
	}
	public := fmt.Appendf(nil, "%x %d %s %s ", seed, round.Unix(), x.GetRepository(), x.GetHolder())
	return slices.Concat(leaves, set.Draw(public, auditLeaves), set.Draw([]byte(rand.Text()), auditLeaves))
}

// doubt tells the network which copies have stopped counting, and which count again, so that every centre plans without them. What the registry does not
// take now is said with the next look.
func (s *Service) doubt(ctx context.Context, r *registrypb.Repository, copies []*registrypb.Receipt, known map[string]audited) {
	for _, x := range copies {
		if err := s.doubtCopy(ctx, x, known[x.GetHolder()]); err != nil && ctx.Err() == nil {
			s.log.Warn("the network does not know yet whether a copy counts", "repository", r.GetId(), "peer", x.GetHolder(), "err", err)
		}
	}
}

func (s *Service) doubtCopy(ctx context.Context, x *registrypb.Receipt, a audited) error {
	state := s.ledger.State()
	doubts, err := state.Doubts(x.GetRepository())
	if err != nil {
		return err
	}
	rules, err := state.Protection()
	if err != nil {
		return err
	}
	silences, err := state.Silences()
	if err != nil {
		return err
	}
	// Who is there and answers no audit has as long as who is away.
	patience := max(time.Duration(rules.GetPatienceSeconds())*time.Second, auditSilent*s.cfg.AuditEvery)
	evades := silences[x.GetHolder()] == nil && time.Since(latest(a.Proven, a.Since)) > patience
	fails := a.Faults >= auditFaults || evades || a.Incomplete
	passes := !fails && a.Faults == 0 && !a.Proven.IsZero()
	was := registry.Doubted(doubts, x.GetHolder(), x.GetHolderSerial())
	if was && !passes || !was && !fails {
		return nil
	}
	d := &registrypb.Doubt{Repository: x.GetRepository(), Holder: x.GetHolder(), HolderSerial: x.GetHolderSerial(), Lifted: was, AtMillis: time.Now().UnixMilli()}
	for _, before := range doubts {
		if before.GetHolder() != d.GetHolder() {
			continue
		}
		if was && !a.provenSince(time.UnixMilli(before.GetAtMillis()), time.Now(), s.cfg.AuditEvery) {
			return nil
		}
		d.AtMillis = max(d.GetAtMillis(), before.GetAtMillis()+1)
	}
	network, err := state.Network()
	if err != nil {
		return err
	}
	now, err := s.keys.Signing()
	if err != nil {
		return err
	}
	d.Signature = ed25519.Sign(now.Receipt, registry.DoubtStatement(network.GetOrigin(), d))
	_, err = s.ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_PutDoubt{PutDoubt: d}})
	return err
}

func latest(all ...time.Time) time.Time {
	return slices.MaxFunc(all, time.Time.Compare)
}

// CopiesOf returns the receipts of the copies that are audited and drilled: those that the plan keeps, whether they count now or not.
func (s *Service) CopiesOf(r *registrypb.Repository) (receipts []*registrypb.Receipt, _ error) {
	kept, err := s.keptCopies(r)
	for _, c := range kept {
		receipts = append(receipts, c.Receipt)
	}
	return receipts, err
}

func (s *Service) keptCopies(r *registrypb.Repository) ([]registry.CopyStanding, error) {
	state := s.ledger.State()
	facts, err := assignment.Read(&state.Reader)
	if err != nil {
		return nil, err
	}
	plan, err := facts.Plan(r)
	if err != nil {
		return nil, err
	}

	all, err := state.CopyStandings(r.GetId())
	return slices.DeleteFunc(all, func(c registry.CopyStanding) bool {
		return c.Receipt == nil || c.Fault == registry.CopyRevoked || c.Fault == registry.CopyPastOrder || plan.Of(c.Centre) == placement.Spare
	}), err
}

// auditCopy returns what a holder could not show and which file that was, nothing if it had everything; an error if it did not answer.
func (s *Service) auditCopy(ctx context.Context, x *registrypb.Receipt, leaves []manifest.Leaf) (fault, file string, err error) {
	id := registry.ServerID(x.GetHolder(), x.GetHolderSerial())
	client, err := s.holdings.Dial(ctx, id)
	if err != nil {
		return "", "", err
	}
	for _, leaf := range leaves {
		ctx, cancel := context.WithTimeout(ctx, auditAnswer)
		err := replication.Audit(ctx, replication.Source{ServerID: id, Client: client}, x.GetRepository(), leaf)
		cancel()
		if errors.Is(err, manifest.ErrUnproven) {
			return err.Error(), leaf.File.Name, nil
		}
		if err != nil {
			return "", "", err
		}
	}
	return "", "", nil
}

// Holders lists the copies of this centre's repositories at other centres.
func (s BackupsServer) Holders(ctx context.Context, _ *nodepb.ListHoldersRequest) (*nodepb.ListHoldersReply, error) {
	if err := call.RequireOwnCentre(ctx, s.cfg.Centre); err != nil {
		return nil, err
	}
	all, err := s.holdersOfCopies()
	return &nodepb.ListHoldersReply{Holders: all}, err
}

func (s *Service) holdersOfCopies() (all []*nodepb.Holder, _ error) {
	repositories, err := s.ledger.State().Repositories(s.cfg.Centre)
	if err != nil {
		return nil, err
	}
	for _, r := range repositories {
		holders, err := s.holdersOf(r)
		if err != nil {
			return nil, err
		}
		all = append(all, holders...)
	}
	return all, nil
}

func (s *Service) holdersOf(r *registrypb.Repository) (all []*nodepb.Holder, _ error) {
	copies, err := s.keptCopies(r)
	if err != nil {
		return nil, err
	}
	audits, drills := map[string]audited{}, map[string]Drilled{}
	if err := errors.Join(datadir.LoadProgress(s.cfg, s.log, datadir.Audited, r.GetId(), &audits), datadir.LoadProgress(s.cfg, s.log, datadir.Drilled, r.GetId(), &drills)); err != nil {
		return nil, err
	}
	head, err := s.ledger.State().Head(r.GetId())
	if err != nil && !errors.Is(err, registry.ErrNotFound) {
		return nil, err
	}
	now := time.Now()
	for _, c := range copies {
		x := c.Receipt
		a, d := audits[x.GetHolder()].corrected(now), drills[x.GetHolder()]
		h := &nodepb.Holder{Repository: r.GetId(), Centre: x.GetHolder(), Sequence: x.GetManifestSequence(), Newest: head.GetSequence(),
			ConfirmedAtMillis: confirmedAt(x), Fault: cmp.Or(a.Fault, s.faultOf(c, a)), DrillSeconds: d.Took.Seconds(), DrillProblem: d.Problem}
		if h.GetConfirmedAtMillis() == a.MisdatedReceipt {
			h.ConfirmedAtMillis = 0
		}
		if !a.Proven.IsZero() {
			h.ProvenAtMillis = a.Proven.UnixMilli()
		}
		if !d.At.IsZero() && !d.At.After(now) {
			h.DrilledAtMillis = d.At.UnixMilli()
		}
		all = append(all, h)
	}
	return all, nil
}

// confirmedAt returns the date of a receipt. If it lies after the registration, the holder's clock was ahead.
func confirmedAt(x *registrypb.Receipt) (millis int64) {
	return min(x.GetVerifiedAtMillis(), x.GetRegisteredAtMillis())
}

// faultIncomplete is the fault of a holder whose own comparison has found files missing.
const faultIncomplete = "it reports that it lacks files"

// faultOf words why a copy does not count, also where no audit of this machine has failed.
func (s *Service) faultOf(c registry.CopyStanding, a audited) string {
	switch {
	case c.Fault == registry.CopyIncomplete, a.Incomplete:
		return faultIncomplete
	case c.Fault != "":
		return "its copy is " + string(c.Fault)
	case s.putBack(registry.ServerID(c.Centre, c.Receipt.GetHolderSerial())): // it can register nothing
		return "its server was put back to an earlier state"
	}
	return ""
}

// Drilled is how the last drill (演练) with a copy went.
type Drilled struct {
	At      time.Time     `json:"at,omitzero"`    // of the last one that succeeded
	Took    time.Duration `json:"took,omitempty"` // until everything was there and compared
	Problem string        `json:"problem,omitempty"`
}
