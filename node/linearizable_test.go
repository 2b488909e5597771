package node

import (
	"cmp"
	"context"
	"crypto/ed25519"
	"encoding/binary"
	"errors"
	"flag"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"

	"dengbei/chunkstore/chunktest"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/network/cluster"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

var (
	runs = flag.Int("runs", 0, "how many runs TestRegistryIsLinearizable makes; 0 = one short one, 15 with "+chunktest.EnvLong+"=1")
	seed = flag.Uint64("seed", 0, "seed of the first run of TestRegistryIsLinearizable; 0 = by the clock")
)

// TestRegistryIsLinearizable has clients register, repeat and read while leaders are killed, links are cut and centres stand still,
// and compares what they were told with the model. Afterwards all replicas must be one. A seed fixes what clients ask and what
// breaks, not how the goroutines take turns: a failing one may need several runs. All of it:
//
//	go test ./node -run TestRegistryIsLinearizable -runs 60 -v
func TestRegistryIsLinearizable(t *testing.T) {
	count, faults, operations := *runs, 5, 2000
	switch {
	case count > 0:
	case os.Getenv(chunktest.EnvLong) == "1":
		count = 15
	default:
		count, faults, operations = 1, 2, 300
	}
	first := *seed
	if first == 0 {
		first = uint64(time.Now().UnixNano())
	}
	total := 0
	for i := range uint64(count) {
		t.Run(fmt.Sprint(first+i), func(t *testing.T) {
			defer func() {
				if t.Failed() {
					t.Logf("again: go test ./node -run TestRegistryIsLinearizable -runs 10 -seed %d -v", first+i)
				}
			}()
			total += linearizableRun(t, first+i, faults, operations)
		})
	}
	t.Logf("%d runs from seed %d, %d operations", count, first, total)
}

// observation is one operation as a client saw it.
type observation struct {
	porcupine.Operation
	// Of a read:
	voter   int
	level   nodepb.ReadLevel
	seen    uint64 // entry that the replica had applied
	deposed bool   // another centre knew a later term than this one when it was asked
}

// submission is what clients hand in, again and again.
type submission struct {
	index     int
	home      int // its authority's centre
	command   *registrypb.RegisterSubmission
	attempted bool // it may have been registered
}

// clients are everybody who talks to a cluster.
type clients struct {
	c      *testNetwork
	logKey string
	units  []ed25519.PrivateKey
	began  time.Time
	first  uint64 // position of the first record; what comes before are policies

	mu          sync.Mutex // guards the rest, held for an instant
	submissions []*submission
	numbers     []registry.Number // that somebody was told
	history     []observation
}

const authorities = 3 // centres that register; more voters only vote

func linearizableRun(t *testing.T, seed uint64, faults, operations int) int {
	random := rand.New(rand.NewPCG(seed, 0))
	c := newTestNetwork(t, 3+2*random.IntN(2), hectic)
	w := &clients{c: c, began: time.Now()}
	w.found()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	var working sync.WaitGroup
	for i := range 24 {
		own := rand.New(rand.NewPCG(seed, uint64(i+1)))
		working.Go(func() { w.work(ctx, i, own) })
	}
	chaos := &chaos{c: c, random: random}
	for range faults {
		before := w.answered()
		chaos.strike()
		c.until("answers after a fault", func() bool { return w.answered() > before+operations/20 })
	}
	c.until("enough operations", func() bool { return w.answered() >= operations })
	stop()
	working.Wait()
	w.settle()
	defer c.freeze()()
	w.check(chaos.log)
	return len(w.history)
}

// found registers the centres, and a unit and a repository of each authority.
func (w *clients) found() {
	t, v := w.c.t, w.c.voters
	const leader = -1 // whichever centre leads at the time
	var proposer *running
	propose := func(from int, command *registrypb.Command) {
		t.Helper()
		maybeApplied := false
		w.c.until("founding", func() bool {
			if from == leader {
				proposer = w.c.awaitLeader()
			} else {
				proposer = v[from].now()
			}
			_, err := proposer.ledger.ProposeOne(t.Context(), command)
			deposed := from == leader && errors.Is(err, rpc.ErrDenied)

			// A real founder is the only voter. Here a busy machine may elect another, which takes no founding from it.
			if other := w.c.leader(); command.GetFoundNetwork() != nil && errors.Is(err, rpc.ErrDenied) && other != nil && other != proposer {
				_ = other.raft.TransferLeadership(t.Context(), proposer.serverID) // it may be behind
				return false
			}
			if unknown := errors.Is(err, rpc.ErrOutcomeUnknown); unknown || deposed || errors.Is(err, rpc.ErrNoLeader) {
				maybeApplied = maybeApplied || unknown
				return false
			}
			if err != nil && !maybeApplied { // the repetition of an applied command is refused
				t.Fatal(err)
			}
			return true
		})
	}
	skey, vkey := fixture.NewLogKey(t)
	w.logKey = skey
	var members []*registrypb.Member
	for _, x := range v {
		m, err := cluster.DescribeMember(x.config(), x.now().keys)
		if err := errors.Join(err, x.now().keys.StoreLogKeys(skey)); err != nil {
			t.Fatal(err)
		}
		m.Voter = true
		members = append(members, m)
	}
	network := fixture.Founding(t, vkey)
	network.GetFoundNetwork().Founder, network.GetFoundNetwork().Quorum = members[0], 0
	propose(0, network)
	for i, x := range v {
		if i > 0 {
			for _, c := range fixture.Joining(t, fixture.CA(), members[i]) {
				propose(0, c)
			}
		}
		if i >= authorities {
			continue
		}
		public, key, err := ed25519.GenerateKey(nil)
		if err != nil {
			t.Fatal(err)
		}
		w.units = append(w.units, key)
		propose(i, fixture.PutUnit(x.code, public))
		propose(i, fixture.PutRepository(x.code))
	}
	propose(leader, fixture.NoteKeys())
	w.first = proposer.ledger.State().Size()
}

// work is one client: it asks until ctx ends.
func (w *clients) work(ctx context.Context, id int, random *rand.Rand) {
	for ctx.Err() == nil {
		if !w.one(ctx, id, random) {
			select { // nobody leads, or the centre is down
			case <-ctx.Done():
			case <-time.After(time.Duration(1+random.IntN(10)) * time.Millisecond):
			}
		}
	}
}

// one asks once, and returns false if there was no answer.
func (w *clients) one(ctx context.Context, id int, random *rand.Rand) bool {
	home := id % authorities
	switch dice := random.IntN(10); {
	case dice < 3:
		return w.register(ctx, id, w.submit(home, 1+random.IntN(3), random.IntN(10) == 0))
	case dice == 3:
		if s := w.some(random, func(s *submission) bool { return s.home == home }); s != nil {
			return w.register(ctx, id, s)
		}
		return true
	default:
		ask := action{kind: actByNumber, number: w.number(random)}
		if s := w.some(random, nil); s != nil && (dice < 7 || ask.number.Serial == 0) {
			ask = action{kind: actBySubmission, submission: s.index}
		}
		if ask.kind == actByNumber && ask.number.Serial == 0 {
			return true
		}
		level := []nodepb.ReadLevel{nodepb.ReadLevel_LINEARIZABLE, nodepb.ReadLevel_LEADER, nodepb.ReadLevel_LOCAL}[random.IntN(3)]
		return w.read(ctx, id, w.c.voters[random.IntN(len(w.c.voters))], level, ask)
	}
}

// submit makes a submission; the state refuses a doomed one.
func (w *clients) submit(home, records int, doomed bool) *submission {
	w.mu.Lock()
	defer w.mu.Unlock()
	s := &submission{index: len(w.submissions), home: home}
	w.submissions = append(w.submissions, s)
	id := binary.BigEndian.AppendUint64(make([]byte, 0, 32), uint64(s.index))
	code := w.c.voters[home].code
	s.command = fixture.Registration(code, id[:32], records)
	s.command.RegistrantSignature = ed25519.Sign(w.units[home], registry.SubmissionStatement(s.command.GetSubmission()))
	if doomed {
		s.command.Manifest.Repository = code + "-standard-2"
	}
	return s
}

// some returns a submission that was made, or nil: often a new one.
func (w *clients) some(random *rand.Rand, which func(*submission) bool) *submission {
	w.mu.Lock()
	defer w.mu.Unlock()
	for range 10 {
		n := len(w.submissions)
		if n > 20 && random.IntN(2) == 0 {
			n = 20
		}
		if n == 0 {
			return nil
		}
		if s := w.submissions[len(w.submissions)-1-random.IntN(n)]; which == nil || which(s) {
			return s
		}
	}
	return nil
}

// number returns one that was given out, or one that soon will be.
func (w *clients) number(random *rand.Rand) registry.Number {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.numbers) == 0 {
		return registry.Number{}
	}
	n := w.numbers[max(0, len(w.numbers)-1-random.IntN(30))]
	n.Serial += uint64(random.IntN(8))
	return n
}

func (w *clients) clock() int64 { return time.Since(w.began).Nanoseconds() }

const clientWait = 150 * time.Millisecond // then a client asks somebody else

func (w *clients) register(ctx context.Context, id int, s *submission) bool {
	return w.registerWithin(ctx, clientWait, id, s)
}

func (w *clients) registerWithin(ctx context.Context, wait time.Duration, id int, s *submission) bool {
	r := w.c.voters[s.home].now()
	if r == nil {
		return false
	}
	o := observation{Operation: porcupine.Operation{ClientId: id, Input: action{submission: s.index}, Call: w.clock()}}
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	defer context.AfterFunc(r.ctx, cancel)()
	outcomes, err := r.ledger.Propose(ctx, &registrypb.Command{Kind: &registrypb.Command_RegisterSubmission{RegisterSubmission: s.command}})
	o.Return = w.clock()
	var got answer
	switch {
	case errors.Is(err, rpc.ErrOutcomeUnknown):
		got.lost = true
	case err != nil:
		return false // nothing was proposed, and the check holds them to it
	case errors.Is(ledger.OutcomeError(outcomes[0]), registry.ErrUnknownRepository):
		got.refused = true
	case outcomes[0].GetReason() != "":
		w.c.t.Errorf("s%d: %v", s.index, ledger.OutcomeError(outcomes[0]))
		return false
	default:
		got.existing = outcomes[0].GetExisting()
		got.entry = w.entry(len(outcomes[0].GetRegistered()), outcomes[0].GetRegistered()[0].GetNumber(), outcomes[0].GetRegistered()[0].GetSeq())
	}
	o.Output = got
	w.mu.Lock()
	defer w.mu.Unlock()
	w.history = append(w.history, o)
	s.attempted = s.attempted || !got.refused
	if got.entry.count > 0 {
		w.numbers = append(w.numbers, got.entry.first)
	}
	return !got.lost
}

func (w *clients) entry(count int, number string, seq uint64) entry {
	n, err := registry.ParseNumber(number)
	if err != nil {
		w.c.t.Error(err)
	}
	return entry{first: n, seq: seq - w.first, count: count}
}

func (w *clients) read(ctx context.Context, id int, v *voter, level nodepb.ReadLevel, ask action) bool {
	r := v.now()
	if r == nil {
		return false
	}
	o := observation{Operation: porcupine.Operation{ClientId: id, Input: ask, Call: w.clock()}, voter: v.index, level: level}
	term := r.raft.Term()
	for _, other := range w.c.voters {
		if up := other.now(); up != nil && up.raft.Term() > term {
			o.deposed = true
		}
	}
	ctx, cancel := context.WithTimeout(ctx, clientWait)
	defer cancel()
	defer context.AfterFunc(r.ctx, cancel)()
	if err := r.ledger.Await(ctx, level); err != nil {
		return false
	}
	view, err := r.ledger.State().View()
	if err != nil {
		return false // killed meanwhile
	}
	got, err := w.look(&view.Reader, ask)
	o.Output, o.seen = got, view.Applied()
	if err = errors.Join(err, view.Close()); errors.Is(err, registry.ErrClosed) {
		return false // killed meanwhile
	} else if err != nil {
		w.c.t.Errorf("%v at %s: %v", ask, v.id, err)
		return false
	}
	o.Return = w.clock()
	w.mu.Lock()
	defer w.mu.Unlock()
	w.history = append(w.history, o)
	return true
}

// look answers from one moment of a replica.
func (w *clients) look(view *registry.Reader, ask action) (answer, error) {
	var got answer
	index := ask.submission
	if ask.kind == actByNumber {
		record, err := view.RecordByNumber(ask.number.String())
		if errors.Is(err, registry.ErrNotFound) {
			return answer{}, nil
		}
		if err != nil {
			return answer{}, err
		}
		index = int(binary.BigEndian.Uint64(record.GetSubmission()))
		got.submission = index
	}
	w.mu.Lock()
	s := w.submissions[index]
	w.mu.Unlock()
	result, err := view.Outcome(s.command.GetAuthority(), s.command.GetSubmission())
	if errors.Is(err, registry.ErrNotFound) && ask.kind == actBySubmission {
		return answer{}, nil
	}
	if err != nil {
		return answer{}, err
	}
	got.entry = w.entry(len(result.Records), result.Records[0].Number, result.Records[0].Seq)
	return got, nil
}

func (w *clients) answered() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.history)
}

// settle waits until every centre has everything: what a client has given up may still be on its way.
func (w *clients) settle() {
	c := w.c
	for i := range authorities {
		c.until("a last registration", func() bool { return w.register(c.t.Context(), i, w.submit(i, 1, false)) })
	}
	c.until("a checkpoint of the whole log", func() bool {
		leader := c.leader()
		if leader == nil || leader.ledger.Await(c.t.Context(), nodepb.ReadLevel_LINEARIZABLE) != nil {
			return false
		}
		cp, err := leader.ledger.State().LatestCheckpoint()
		return err == nil && cp.GetSize() == leader.ledger.State().Size()
	})
	for _, v := range c.voters {
		if alarms := append(c.alarms, v.now().incidentTexts()...); len(alarms) > 0 {
			c.t.Errorf("%s: nobody forked the log, and yet: %q", v.id, alarms)
		}
	}
}

// registered is what the log says of a submission.
type registered struct {
	entry entry
	index uint64 // of the Raft entry
}

// replay applies the transcript once more, one entry at a time, and compares every replica with the result.
func (w *clients) replay() map[int]registered {
	t := w.c.t
	state, err := registry.Open(filepath.Join(t.TempDir(), "replay"), registry.Options{CacheBytes: 1 << 20})
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := state.Close(); err != nil {
			t.Error(err)
		}
	}()
	out := map[int]registered{}
	for _, index := range slices.Sorted(maps.Keys(w.c.transcript.entries)) {
		e := w.c.transcript.entries[index].entry
		results := state.Apply([]registry.LogEntry{e})[0]
		if e.Configuration {
			continue
		}
		commands, err := registry.DecodeEntry(e.Data)
		if err != nil {
			t.Fatal(err)
		}
		for i, command := range commands {
			if s := command.GetRegisterSubmission(); s != nil && results[i].Err() == nil && !results[i].Existing {
				r := results[i].Records
				out[int(binary.BigEndian.Uint64(s.GetSubmission()))] = registered{w.entry(len(r), r[0].Number, r[0].Seq), index}
			}
		}
	}
	want, err := summary(state)
	if err != nil {
		t.Fatal(err)
	}
	for _, v := range w.c.voters {
		if got, err := summary(v.now().ledger.State()); err != nil || got != want {
			t.Errorf("%s ends with %s, %v; the log gives %s", v.id, got, err, want)
		}
	}
	return out
}

// summary is all that replicas must have in common.
func summary(s *registry.State) (string, error) {
	chain, applied := s.Chain()
	root, err := s.Root(s.Size())
	if err != nil {
		return "", err
	}
	all, err := s.Digest()
	return fmt.Sprintf("entry %d, chain %x, root %x of %d records, state %x", applied, chain[:8], root[:8], s.Size(), all[:8]), err
}

// check compares what the clients were told with the log, and then with the model.
func (w *clients) check(faults []string) {
	t := w.c.t
	final := w.replay()
	for _, s := range w.submissions {
		if _, ok := final[s.index]; ok && !s.attempted {
			t.Errorf("s%d is registered; every answer said that it was not proposed, or refused", s.index)
		}
	}
	counts := map[string]int{"operations": len(w.history)}
	var history []porcupine.Operation
	var reads []observation
	told := map[int]bool{} // submissions whose registration somebody was told of as the first
	lost := map[int]bool{}
	for _, o := range w.history {
		ask, got := o.Input.(action), o.Output.(answer)
		switch {
		case got.lost:
			counts["without a reply"]++
			lost[ask.submission] = true
			continue
		case ask.kind == actRegister && got.entry.count > 0 && !got.existing:
			from, to := w.applied(final[ask.submission])
			if o.Call > to || o.Return < from {
				t.Errorf("%v: %v was answered before it was applied", ask, got)
			}
			o.Call, o.Return = max(o.Call, from), min(o.Return, to)
			told[ask.submission] = true
		case ask.kind == actRegister: // refused, or registered before
		case o.level == nodepb.ReadLevel_LOCAL:
			counts["local reads"]++
			w.checkLocal(final, o)
			continue
		case o.level == nodepb.ReadLevel_LEADER && o.deposed: // and may not know it yet: what it says is old, but was true
			counts["reads of a deposed leader"]++
			w.checkLocal(final, o)
			continue
		}
		history = append(history, o.Operation)
		if ask.kind != actRegister || got.existing || got.refused {
			reads = append(reads, o)
		}
	}
	w.checkOrder(final, reads)
	for s := range lost {
		if r, ok := final[s]; ok && !told[s] { // by one of the calls without a reply
			from, to := w.applied(r)
			history = append(history, porcupine.Operation{Input: action{submission: s}, Output: answer{lost: true, entry: r.entry}, Call: from, Return: to})
		}
	}
	t.Logf("%d voters, %v, faults: %q", len(w.c.voters), counts, faults)
	// porcupine gives a second opinion and the diagram. It does not finish on about one history in a hundred.
	result, info := porcupine.CheckOperationsVerbose(registryModel(), history, 5*time.Second)
	if linearizable(history) && result != porcupine.Illegal {
		return
	}
	path := filepath.Join("testdata", "histories", filepath.Base(t.Name())+".html")
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o750), porcupine.VisualizePath(registryModel(), info, path)); err != nil {
		t.Error(err)
	}
	t.Errorf("the history of %d operations is not linearizable (porcupine: %s): see node/%s", len(history), result, path)
}

// applied returns when the first replica applied an entry, by the clients' clock. A registration happens then, somewhere inside the call
// that asked for it; without knowing that, porcupine has too many orders to try.
func (w *clients) applied(r registered) (from, to int64) {
	e, ok := w.c.transcript.entries[r.index]
	if !ok {
		return math.MaxInt64, 0 // never
	}
	return e.from.Sub(w.began).Nanoseconds(), e.to.Sub(w.began).Nanoseconds()
}

// checkOrder names the answers that no order of events explains. The log gives the order of the registrations; an answer says of one of
// them that it was made before, or was not yet.
func (w *clients) checkOrder(final map[int]registered, answers []observation) {
	type bound struct {
		at int64
		by string
	}
	type span struct {
		registered
		after, before bound
	}
	var spans []*span
	of := map[int]*span{}
	for s, r := range final {
		from, to := w.applied(r)
		x := &span{r, bound{from, "no replica had applied it"}, bound{to, "a replica had applied it"}}
		of[s], spans = x, append(spans, x)
	}
	slices.SortFunc(spans, func(a, b *span) int { return cmp.Compare(a.entry.seq, b.entry.seq) })
	for _, o := range answers {
		ask, got := o.Input.(action), o.Output.(answer)
		x := of[ask.submission]
		if ask.kind == actByNumber {
			i := slices.IndexFunc(spans, func(x *span) bool { return x.entry.holds(ask.number) })
			if i < 0 {
				continue
			}
			x = spans[i]
		}
		by := fmt.Sprintf("%v → %v of centre %d, %v, at entry %d, asked at %d and answered at %d", ask, got, o.voter, o.level, o.seen, o.Call, o.Return)
		switch {
		case x == nil:
		case got.entry.count == 0 && o.Call > x.after.at:
			x.after = bound{o.Call, by}
		case got.entry.count > 0 && o.Return < x.before.at:
			x.before = bound{o.Return, by}
		}
	}
	var latest bound
	for _, x := range spans {
		if x.after.at > latest.at {
			latest = x.after
		}
		if latest.at > x.before.at {
			w.c.t.Errorf("entry %d, %v: at %d %s; at %d, of this or an earlier one, %s", x.index, x.entry, x.before.at, x.before.by, latest.at, latest.by)
		}
	}
}

// checkLocal compares a read of one replica with the log up to the entry that the replica had applied.
func (w *clients) checkLocal(final map[int]registered, o observation) {
	ask, got := o.Input.(action), o.Output.(answer)
	var want answer
	if r, ok := final[ask.submission]; ask.kind == actBySubmission && ok && r.index <= o.seen {
		want.entry = r.entry
	}
	for s, r := range final {
		if ask.kind == actByNumber && r.entry.holds(ask.number) && r.index <= o.seen {
			want = answer{submission: s, entry: r.entry}
		}
	}
	if got != want {
		w.c.t.Errorf("%v of a replica at entry %d: %v; want %v", ask, o.seen, got, want)
	}
}

// chaos breaks one thing at a time and mends it.
type chaos struct {
	c      *testNetwork
	random *rand.Rand
	log    []string
}

func (x *chaos) strike() {
	c := x.c
	now := c.awaitLeader()
	if x.random.IntN(2) == 0 {
		ctx, cancel := context.WithTimeout(c.t.Context(), time.Second)
		defer cancel()
		_ = now.raft.TransferLeadership(ctx, c.voters[slow].id) // it may lead, or be behind
	}
	leader := 0
	for i, v := range c.voters {
		if r := v.now(); r != nil && r.raft.IsLeader() {
			leader = i
		}
	}
	any := x.random.IntN(len(c.voters))
	mend := c.wires.mend
	isolate := func(i int, hears, speaks bool) {
		for j := range c.voters {
			if !hears {
				c.wires.cut(j, i)
			}
			if !speaks {
				c.wires.cut(i, j)
			}
		}
	}
	faults := []struct {
		name string
		do   func()
	}{
		{"leader killed", func() { c.voters[leader].kill(); mend = c.voters[leader].start }},
		{"centre killed, its state lost", func() {
			c.voters[any].lose()
			mend = c.voters[any].start
		}},
		{"leader cut off", func() { isolate(leader, false, false) }},
		{"leader deaf", func() { isolate(leader, false, true) }},
		{"leader dumb", func() { isolate(leader, true, false) }},
		{"network in two parts", func() {
			side := x.random.Perm(len(c.voters))[:len(c.voters)/2]
			for _, i := range side {
				for j := range c.voters {
					if !slices.Contains(side, j) {
						c.wires.cut(i, j)
						c.wires.cut(j, i)
					}
				}
			}
		}},
		{"leader paused", func() {
			c.voters[leader].applying.Lock()
			isolate(leader, false, false)
			mend = func() { c.wires.mend(); c.voters[leader].applying.Unlock() }
		}},
		{"state machine paused", func() { c.voters[any].applying.Lock(); mend = c.voters[any].applying.Unlock }},
		{"snapshot", func() { _ = c.voters[any].now().raft.Snapshot() }}, // none if nothing is new
		{"leadership handed over", func() {
			ctx, cancel := context.WithTimeout(c.t.Context(), time.Second)
			defer cancel()
			_ = c.voters[leader].now().raft.TransferLeadership(ctx, "") // the heir may be behind
		}},
	}
	f := faults[x.random.IntN(len(faults))]
	x.log = append(x.log, f.name)
	f.do()
	<-time.After(time.Duration(50+x.random.IntN(600)) * time.Millisecond)
	mend()
}

// pauseAllBut stops the state machines of the other voters. The function that it returns may be called more than once.
func (c *testNetwork) pauseAllBut(index int) (release func()) {
	others := slices.Delete(slices.Clone(c.voters), index, index+1)
	for _, v := range others {
		v.applying.Lock()
	}
	return sync.OnceFunc(func() {
		for _, v := range others {
			v.applying.Unlock()
		}
	})
}

// A leader whose state machine lags behind what others have committed does not answer from it.
func TestLeaderReadsWaitForWhatItsPredecessorsRegistered(t *testing.T) {
	t.Parallel()
	c := newTestNetwork(t, 3, calm)
	w := &clients{c: c, began: time.Now()}
	w.found()

	// On a busy machine the lead may pass to a paused voter. Repeated proposals would then fill the queue of its state machine, and block
	// its Raft loop. So each attempt has its own pause.
	var home int
	var s *submission
	release := func() {}
	defer func() { release() }()
	c.until("a registration by the first leader", func() bool {
		release()
		old := c.awaitLeader()
		home = slices.IndexFunc(c.voters, func(v *voter) bool { return v.id == old.serverID })
		release = c.pauseAllBut(home)
		s = w.submit(home, 1, false)
		return w.registerWithin(t.Context(), 2*time.Second, 0, s)
	})

	c.voters[home].kill()
	heir := c.awaitLeader()
	wait, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	if err := heir.ledger.Await(wait, nodepb.ReadLevel_LEADER); err == nil {
		t.Error("the new leader answers from a replica without the last registration")
	}
	release()
	c.until("an answer of the leader", func() bool { return heir.ledger.Await(t.Context(), nodepb.ReadLevel_LEADER) == nil })
	if _, err := heir.ledger.State().Outcome(s.command.GetAuthority(), s.command.GetSubmission()); err != nil {
		t.Errorf("the new leader says: %v", err)
	}
}

// A follower names its leader until the election. A new machine that replaces that leader must not be told that the follower is unreachable.
func TestFollowerOfADeadLeaderSaysThatThereIsNone(t *testing.T) {
	t.Parallel()
	c := newTestNetwork(t, 2, calm)
	w := &clients{c: c, began: time.Now()}
	w.found()
	leader := c.awaitLeader()
	at := slices.IndexFunc(c.voters, func(v *voter) bool { return v.id == leader.serverID })
	follower := c.voters[1-at].now()
	c.until("a read at the follower", func() bool { return follower.ledger.Await(t.Context(), nodepb.ReadLevel_LINEARIZABLE) == nil })

	c.voters[at].kill()
	err := follower.ledger.Await(t.Context(), nodepb.ReadLevel_LINEARIZABLE)
	if reason := rpc.ReasonOf(err); reason != "NO_LEADER" {
		t.Errorf("Await = %v, with the reason %q; want NO_LEADER", err, reason)
	}
}

// A voter's word counts only if it was asked for after the read came. A leader that nobody reaches is deposed; when it hears again, it gets
// what the voters said before.
func TestReadsCountNoOldWordOfTheVoters(t *testing.T) {
	if testing.Short() {
		t.Skip("its elections take milliseconds, which the race detector does not leave them")
	}
	t.Parallel()
	m := hectic
	m.slowest = 3 * time.Second // room for an election and a registration on a busy machine
	c := newTestNetwork(t, 3, m)
	w := &clients{c: c, began: time.Now()}
	w.found()
	shown := false
	for range 20 {
		c.until("the slow centre leads", func() bool {
			leader := c.leader()
			if leader != nil && leader.serverID != c.voters[slow].id {
				_ = leader.raft.TransferLeadership(t.Context(), c.voters[slow].id) // it may be behind
			}
			return leader != nil && leader.serverID == c.voters[slow].id
		})
		old := c.voters[slow].now()
		if _, err := old.raft.ReadIndex(t.Context()); err != nil { // from now on it knows what its predecessors committed
			continue
		}
		for i := range c.voters {
			if i != slow {
				c.wires.cut(i, slow)
			}
		}
		var heir *running
		c.until("another leader", func() bool {
			for i, v := range c.voters {
				if i != slow && v.now().raft.IsLeader() {
					heir = v.now()
				}
			}
			return heir != nil
		})
		s := w.submit(0, 1, false)
		registered := w.registerWithin(t.Context(), time.Second, 0, s)
		newest := heir.raft.AppliedIndex()
		shown = registered && old.raft.IsLeader()
		answer := make(chan error, 1)
		go func() {
			index, err := old.raft.ReadIndex(t.Context())
			if err == nil && index < newest {
				err = fmt.Errorf("entry %d, where entry %d was registered before the question", index, newest)
			} else {
				err = nil
			}
			answer <- err
		}()
		<-time.After(5 * time.Millisecond) // the question is asked
		c.wires.mend()
		if err := <-answer; err != nil {
			t.Fatalf("the deposed leader says: %v", err)
		}
		if shown {
			break
		}
	}
	if !shown {
		t.Error("the old leader always noticed before it was asked")
	}
}

// Another centre may have applied more than the leader: who has asked there does not find less here.
func TestLeaderReadsWaitForWhatOthersHaveApplied(t *testing.T) {
	t.Parallel()
	c := newTestNetwork(t, 3, calm)
	w := &clients{c: c, began: time.Now()}
	w.found()
	var leader *running
	var late *voter
	var s *submission
	found := func(r *running) bool {
		_, err := r.ledger.State().Outcome(s.command.GetAuthority(), s.command.GetSubmission())
		return err == nil
	}
	c.until("another centre knows a registration that nobody answers", func() bool {
		leader = c.awaitLeader()
		at := slices.IndexFunc(c.voters, func(v *voter) bool { return v.id == leader.serverID })
		late = c.voters[at]
		late.applying.Lock()
		s = w.submit(at, 1, false)
		// A leader that stopped short of an entry proposes nothing: then once more.
		if !w.register(t.Context(), 0, s) && found(c.voters[(at+1)%len(c.voters)].now()) {
			return true
		}
		late.applying.Unlock()
		return false
	})
	release := sync.OnceFunc(late.applying.Unlock)
	defer release()
	wait, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	if err := leader.ledger.Await(wait, nodepb.ReadLevel_LEADER); err == nil && !found(leader) {
		t.Error("the leader answers from a replica that is behind another one")
	}
	release()
	if err := leader.ledger.Await(t.Context(), nodepb.ReadLevel_LEADER); err != nil || !found(leader) {
		t.Errorf("Await = %v, registration found %t", err, found(leader))
	}
}

// A leader that has lost its state and replays the log refuses nobody for what it does not know yet.
func TestLeaderJudgesOnceItHasCaughtUp(t *testing.T) {
	t.Parallel()
	c := newTestNetwork(t, 3, calm)
	w := &clients{c: c, began: time.Now()}
	w.found()
	v := c.voters[1]
	v.lose()
	v.applying.Lock()
	release := sync.OnceFunc(v.applying.Unlock)
	defer release()
	v.start()
	c.until("the centre leads", func() bool {
		if v.now().raft.IsLeader() {
			return true
		}
		if leader := c.leader(); leader != nil {
			_ = leader.raft.TransferLeadership(t.Context(), v.id) // it may be behind
		}
		return false
	})
	s := w.submit(1, 1, false)
	if w.register(t.Context(), 0, s) { // a refusal fails the test
		t.Log("another centre leads: nothing was shown")
	}
	release()
	c.until("a registration", func() bool { return w.register(t.Context(), 0, s) })
}
