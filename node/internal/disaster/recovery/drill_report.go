package recovery

import (
	"bytes"
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sort"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/host/job"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/papers/drill"
	"dengbei/registry/registrypb"
)

// sealedDrill is the field that a drill report is sealed as.
const sealedDrill = "drill"

// exposedFor is how far back a report looks at how long registrations were without a copy elsewhere.
const exposedFor = 30 * 24 * time.Hour

// newDrill begins a report. Drills are ordered by their IDs, so its ID follows the registered ones whatever the clock has done since.
func (s *Service) newDrill(kind drill.Kind, by string, now time.Time) (drill.Report, error) {
	earlier, err := s.ledger.State().Drills(s.cfg.Centre)
	if err != nil {
		return drill.Report{}, err
	}

	id := ledger.NewDatedID(now)
	if n := len(earlier); n > 0 && bytes.Compare(id, earlier[n-1].GetId()) <= 0 {
		id = ledger.NewDatedID(ledger.DateOfID(earlier[n-1].GetId()).Add(time.Millisecond))
	}
	return drill.Report{ID: hex.EncodeToString(id), Centre: s.cfg.Centre, Kind: kind, By: by, Began: now.UTC().Truncate(time.Second)}, nil
}

// registerDrill completes a report, signs and registers it. Done again it finds what was registered the first time.
func (s *Service) registerDrill(ctx context.Context, r *drill.Report) (*registrypb.Drill, error) {
	state := s.ledger.State()
	network, err := state.Network()
	if err != nil {
		return nil, err
	}
	r.Origin, r.LogSize, r.Ended = network.GetOrigin(), state.Size(), time.Now().UTC().Truncate(time.Second)
	if r.Ended.Before(r.Began) { // the clock was set meanwhile
		r.Ended = r.Began
	}
	if r.Kind == drill.Copies {
		if r.Exposed, err = s.Exposure(ctx, r.Ended.Add(-exposedFor), time.Time{}, r.Ended); err != nil {
			return nil, err
		}
	}
	now, err := s.keys.Signing()
	if err != nil {
		return nil, err
	}
	r = r.Summarised()
	raw, err := r.Sign(now.VKey, func(position uint64, statement []byte) (string, error) {
		return now.SignFor(state, position, statement)
	})
	if err != nil {
		return nil, err
	}
	sealed, err := s.keys.SealHidden(s.ledger.State(), keyring.Hidden{Fields: map[string]string{sealedDrill: string(raw)}})
	if err != nil {
		return nil, err
	}
	id, err := hex.DecodeString(r.ID)
	if err != nil {
		return nil, err
	}
	d := &registrypb.Drill{Id: id, Centre: s.cfg.Centre, Kind: string(r.Kind), Digest: digest.Of(raw).Bytes(), Sealed: sealed}
	if _, err := s.ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_PutDrill{PutDrill: d}}); err != nil {
		return nil, err
	}
	return s.ledger.State().Drill(s.cfg.Centre, id)
}

// Exposure measures how long what was registered in a period had no copy at another centre. A zero until leaves the period open.
func (s *Service) Exposure(ctx context.Context, since, until, now time.Time) (*drill.Exposure, error) {
	registered := map[string]map[uint64]int64{} // by repository and backup
	var last *registrypb.Record
	var sequence uint64
	var unread error
	err := ledger.EachRecord(ctx, s.ledger.State(), s.cfg.Centre, since, until, func(rec *registrypb.Record) {
		if last == nil || rec.GetSnapshot() != last.GetSnapshot() || !bytes.Equal(rec.GetSubmission(), last.GetSubmission()) {
			var err error
			sequence, err = s.firstBackup(rec)
			last, unread = rec, cmp.Or(unread, err)
		}

		backups := registered[rec.GetRepository()]
		if backups == nil {
			backups = map[uint64]int64{}
			registered[rec.GetRepository()] = backups
		}
		if at, known := backups[sequence]; !known || rec.GetRegisteredAtMillis() < at {
			backups[sequence] = rec.GetRegisteredAtMillis()
		}
	})
	if err := cmp.Or(err, unread); err != nil {
		return nil, err
	}
	x := &drill.Exposure{Since: since}
	for repository, backups := range registered {
		copied, err := s.copiedAt(repository)
		if err != nil {
			return nil, err
		}
		for sequence, at := range backups {
			x.Backups++
			until, ok := copied(sequence)
			if !ok {
				x.Uncopied++
				until = now.UnixMilli()
			}
			x.Millis = max(x.Millis, until-at)
		}
	}
	return x, ctx.Err()
}

// firstBackup returns the manifest whose receipt gave a record its copy. A disposal or purge moves what stays into a later snapshot, but
// holders keep the earlier one until they have that. After a loss, only a receipt for the repair counts.
func (s *Service) firstBackup(rec *registrypb.Record) (sequence uint64, _ error) {
	state, present := s.ledger.State(), rec.GetManifestSequence()
	registered, err := state.Outcome(rec.GetAuthority(), rec.GetSubmission())
	if errors.Is(err, registry.ErrNotFound) {
		return present, nil
	}
	if err != nil || registered.Sequence == present || rec.GetRelocatedAtMillis() != 0 {
		return present, err
	}

	first, err := state.Manifest(rec.GetRepository(), registered.Sequence)
	if err != nil || first.GetSnapshot() == rec.GetSnapshot() {
		return present, err
	}
	return registered.Sequence, nil
}

// copiedAt returns a function that says when the registry first had a holder's receipt that covers a backup.
func (s *Service) copiedAt(repository string) (func(sequence uint64) (atMillis int64, ok bool), error) {
	state := s.ledger.State()
	holders, err := state.Receipts(repository)
	if err != nil {
		return nil, err
	}
	var all []*registrypb.Receipt
	for _, h := range holders {
		history, err := state.ReceiptHistory(repository, h.GetHolder())
		if err != nil {
			return nil, err
		}
		all = append(all, history...)
	}
	slices.SortFunc(all, func(a, b *registrypb.Receipt) int {
		return cmp.Compare(a.GetManifestSequence(), b.GetManifestSequence())
	})
	earliest := make([]int64, len(all)) // of a receipt and those behind it
	for i := len(all) - 1; i >= 0; i-- {
		earliest[i] = all[i].GetRegisteredAtMillis()
		if i+1 < len(all) {
			earliest[i] = min(earliest[i], earliest[i+1])
		}
	}
	return func(sequence uint64) (int64, bool) {
		i := sort.Search(len(all), func(i int) bool { return all[i].GetManifestSequence() >= sequence })
		if i == len(all) {
			return 0, false
		}
		return earliest[i], true
	}, nil
}

// drillView shows what this centre's keys open of a drill.
func (s *Service) drillView(d *registrypb.Drill) *nodepb.Drill {
	out := &nodepb.Drill{Id: hex.EncodeToString(d.GetId()), Centre: d.GetCentre(), RegisteredAtMillis: d.GetRegisteredAtMillis(), Sha256: d.GetDigest()}
	if hidden, err := s.keys.OpenHidden(d.GetSealed()); err == nil {
		out.Report = []byte(hidden.Fields[sealedDrill])
	}
	return out
}

// DrillsServer is about the reports of drills, and runs one at once.
type DrillsServer struct {
	nodepb.UnimplementedDrillsServer
	*Service
}

// centre checks whose drills are asked for.
func (s *Service) centre(ctx context.Context, code string) (string, error) {
	if err := call.RequireOwnCentre(ctx, s.cfg.Centre); err != nil {
		return "", err
	}
	code = cmp.Or(code, s.cfg.Centre)
	if !keyring.SealedTo(s.ledger.State().Divisions(), s.cfg.Centre, code) {
		return "", fmt.Errorf("drills of centre %.20q are for it and those above it: %w", code, rpc.ErrElsewhere)
	}
	return code, nil
}

// List returns the newest drills first.
func (s DrillsServer) List(ctx context.Context, req *nodepb.ListDrillsRequest) (*nodepb.ListDrillsReply, error) {
	code, err := s.centre(ctx, req.GetCentre())
	if err != nil {
		return nil, err
	}
	all, err := s.ledger.State().Drills(code)
	if err != nil {
		return nil, err
	}
	slices.Reverse(all)
	limit := min(int(cmp.Or(req.GetLimit(), call.DefaultPageSize)), call.MaxPageSize, len(all))
	reply, size := &nodepb.ListDrillsReply{}, 0
	for _, d := range all[:limit] {
		view := s.drillView(d)
		if size += len(view.GetReport()); size > rpc.MaxMessageBytes/2 {
			break
		}
		reply.Drills = append(reply.Drills, view)
	}
	return reply, nil
}

// Show returns one drill.
func (s DrillsServer) Show(ctx context.Context, req *nodepb.ShowDrillRequest) (*nodepb.Drill, error) {
	code, err := s.centre(ctx, req.GetCentre())
	if err != nil {
		return nil, err
	}
	if req.GetId() == "" {
		all, err := s.ledger.State().Drills(code)
		if err != nil {
			return nil, err
		}
		if len(all) == 0 {
			return nil, fmt.Errorf("a drill of centre %s: %w", code, rpc.ErrNotFound)
		}
		return s.drillView(all[len(all)-1]), nil
	}
	id, err := hex.DecodeString(req.GetId())
	if err != nil {
		return nil, fmt.Errorf("drill %.60q: want its 32 hex digits: %w", req.GetId(), rpc.ErrInvalid)
	}
	d, err := s.ledger.State().Drill(code, id)
	if err != nil {
		return nil, err
	}
	return s.drillView(d), nil
}

// Run gets records back from all holders now. Who does not answer stands in the report as not tried.
func (s DrillsServer) Run(req *nodepb.RunDrillRequest, stream nodepb.Drills_RunServer) error {
	ctx := stream.Context()
	if err := call.RequireOwnCentre(ctx, s.cfg.Centre); err != nil {
		return err
	}
	if recovering, err := s.repos.Recovering(); err != nil {
		return err
	} else if recovering {
		return rpc.ErrRecovering
	}
	for !s.drilling.TryLock() {
		if err := errors.Join(ctx.Err(), stream.Send(&nodepb.RunDrillReply{Trying: "waits for a drill that was due"})); err != nil {
			return err
		}
		job.Sleep(ctx, time.Second/5)
	}
	defer s.drilling.Unlock()
	cp, err := s.ledger.State().LatestCheckpoint()
	if err != nil {
		return fmt.Errorf("nothing is published yet that a record could be drawn by: %w", err)
	}
	r, err := s.newDrill(drill.Copies, call.AccountOf(rpc.CallerOf(ctx).Subject), time.Now())
	if err != nil {
		return err
	}
	r.Whole, r.Seed = req.GetWhole(), &drill.Seed{LogSize: cp.GetSize(), Root: hex.EncodeToString(cp.GetRoot())}
	tell := func(t drill.Trial) error {
		return stream.Send(&nodepb.RunDrillReply{Trying: fmt.Sprintf("%s %s %s: %s", t.Repository, t.Holder, t.Record, t.Result)})
	}
	if err := s.tryCopies(ctx, &r, tell); err != nil {
		return err
	}
	if len(r.Trials) == 0 {
		return fmt.Errorf("nothing of this centre is backed up yet: %w", rpc.ErrState)
	}
	d, err := s.registerDrill(ctx, &r)
	if err != nil {
		return err
	}
	return stream.Send(&nodepb.RunDrillReply{Drill: s.drillView(d)})
}

// Open shows that the shares which officers have presented open the escrowed keys.
func (s DrillsServer) Open(ctx context.Context, _ *nodepb.OpenKeysRequest) (*nodepb.Drill, error) {
	if err := call.RequireOwnCentre(ctx, s.cfg.Centre); err != nil {
		return nil, err
	}
	secret, err := s.presented()
	if err != nil {
		return nil, err
	}
	d, err := s.TryKeys(ctx, secret)
	if err == nil {
		s.ceremony.End()
	}
	return d, err
}

// TryKeys opens the escrow with a secret, compares it with the keys in use, and registers the drill.
func (s *Service) TryKeys(ctx context.Context, secret identity.Secret) (*nodepb.Drill, error) {
	inUse, err := s.escrowable()
	if err != nil {
		return nil, err
	}
	opened, number, newest, err := OpenEscrow(s.ledger.State(), s.cfg.Centre, secret)
	if errors.Is(err, registry.ErrNotFound) {
		return nil, fmt.Errorf("the keys of centre %s were never split, do that with `dengbei escrow split`: %w", s.cfg.Centre, rpc.ErrState)
	}
	if err != nil {
		return nil, err
	}
	e, err := s.ledger.State().Escrow(s.cfg.Centre, number)
	if err != nil {
		return nil, err
	}
	want, err := inUse.Keys()
	got, unread := opened.Keys()
	if err := errors.Join(err, unread); err != nil {
		return nil, err
	}
	r, err := s.newDrill(drill.Keys, call.AccountOf(rpc.CallerOf(ctx).Subject), time.Now())
	if err != nil {
		return nil, err
	}
	r.Split = &drill.Split{Number: number, Newest: newest, Threshold: e.GetThreshold(), Shares: e.GetShares()}
	for _, name := range slices.Sorted(maps.Keys(want)) {
		t := drill.Trial{Repository: name, Result: drill.Back}
		if _, isRepository := inUse.Passwords[name]; isRepository {
			got[name], _ = opened.Password(name, func(p string) bool { return p == want[name] })
		}
		if got[name] != want[name] {
			t.Result, t.Cause = drill.Failed, drill.Shut
		}
		r.Trials = append(r.Trials, t)
	}
	d, err := s.registerDrill(ctx, &r)
	if err != nil {
		return nil, err
	}
	return s.drillView(d), nil
}

// openKeysEvery is how often officers have to show that their shares are good.
const openKeysEvery = 365 * 24 * time.Hour

// DueKeys is the yearly proof that the officers' shares open the keys. One that failed does not count.
func (s *Service) DueKeys(now, horizon time.Time) ([]*nodepb.DueItem, error) {
	state := s.ledger.State()
	e, err := state.Escrow(s.cfg.Centre, 0)
	if errors.Is(err, registry.ErrNotFound) { // `network status` says so
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	drills, err := state.Drills(s.cfg.Centre)
	if err != nil {
		return nil, err
	}
	last, text := e.GetRegisteredAtMillis(), message.New("due.shares_untried")
	for _, d := range drills {
		if d.GetKind() != registry.DrillOfKeys {
			continue
		}
		if r, err := drill.Parse(s.drillView(d).GetReport()); err == nil && r.Result() == drill.Back {
			last, text = d.GetRegisteredAtMillis(), message.New("due.shares", "date", registry.FormatTime(d.GetRegisteredAtMillis()))
		}
	}
	due := time.UnixMilli(last).Add(openKeysEvery)
	if due.After(horizon) {
		return nil, nil
	}
	item := call.Remind(&nodepb.DueItem{Kind: "keys", Subject: s.cfg.Centre}, text)
	if due.After(now) {
		item.UntilMillis = due.UnixMilli()
	} else {
		item.SinceMillis = due.UnixMilli()
	}
	return []*nodepb.DueItem{item}, nil
}

// OpenDrill returns the report of a registered drill, if the keys open it.
func OpenDrill(keys *keyring.Keys, d *registrypb.Drill) (*drill.Report, error) {
	hidden, err := keys.OpenHidden(d.GetSealed())
	if err != nil {
		return nil, err
	}
	return drill.Parse([]byte(hidden.Fields[sealedDrill]))
}
