package offline

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/host/beijing"
	"dengbei/node/internal/host/heap"
	"dengbei/node/internal/store/storage"
	"dengbei/node/nodepb"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/replication/carrier"
)

// Write implements [nodepb.OfflineSetsServer].
func (s Server) Write(ctx context.Context, req *nodepb.WriteSetRequest) (*nodepb.OfflineRun, error) {
	if err := s.checkWrite(ctx, req); err != nil {
		return nil, err
	}
	return s.startWriting(ctx, req, false)
}

// WriteTradeSecrets implements [nodepb.OfflineSetsServer].
func (s Server) WriteTradeSecrets(ctx context.Context, req *nodepb.WriteSetRequest) (*nodepb.OfflineRun, error) {
	if err := s.checkTradeSecrets(ctx, req); err != nil {
		return nil, err
	}
	return s.startWriting(ctx, req, true)
}

func (s *Service) startWriting(ctx context.Context, req *nodepb.WriteSetRequest, tradeSecrets bool) (*nodepb.OfflineRun, error) {
	o, v, err := s.orderOf(ctx, req)
	if err != nil {
		return nil, err
	}
	o.tradeSecrets = tradeSecrets
	return s.start(ctx, &nodepb.OfflineRun{State: stateWriting, Set: o.GetSet(), Images: o.disc()}, func(ctx context.Context) error {
		defer heap.Tighten()() // reading every record fills the node's caches
		if err := s.cleanUp(ctx); err != nil {
			return err
		}
		p, err := s.plan(ctx, o, v)
		if err != nil {
			return err
		}
		s.update(func(run *nodepb.OfflineRun) { run.TotalBytes = 2 * p.GetSizeBytes() }) // written and read
		for last := false; !last && err == nil; {
			last, err = s.writeMedium(ctx, o)
		}
		return err
	})
}

// Errors that end a medium. After errLimit the same drive takes the next one.
var (
	errNoRoom = errors.New("the medium is full")
	errLimit  = errors.New("the medium has as much as its description takes")
)

// tagBytes is kept free for what describes a medium.
const tagBytes = 1 << 20

// medium is one that is being written.
type medium struct {
	*Service
	order
	about       carrier.Carrier
	contents    carrier.Contents
	there       *carrier.Inventory // what the set has, with the parts so far
	parts       []carrier.Report
	extras      carrier.Extras
	dir         string
	w           *carrier.MediumWriter
	index       index
	used, files int64
	emptyRoom   int64 // before the first record
	announced   bool  // and so its parts are registered
}

// writeMedium writes, registers and reads back the next medium, and reports whether the set lacks nothing more.
func (s *Service) writeMedium(ctx context.Context, o order) (last bool, err error) {
	m, err := s.beginMedium(ctx, o)
	if err != nil {
		return false, err
	}
	defer m.w.Close()
	var ended error
	for _, step := range []func(context.Context) error{m.addKit, m.addRecords, m.addRepositories, m.addSystem} {
		if ended = step(ctx); ended != nil {
			break
		}
	}
	switch {
	case ended != nil && !errors.Is(ended, errNoRoom) && !errors.Is(ended, errLimit):
		return false, ended
	case m.isEmpty() && ended == nil:
		return true, nil
	case m.isEmpty() && o.disc():
		return false, message.New("offline.too_small")
	case m.isEmpty():
		return false, errFull
	}
	if err := m.finish(ctx); err != nil {
		return false, err
	}
	if errors.Is(ended, errNoRoom) && !o.disc() {
		return false, errFull
	}
	return ended == nil, nil
}

func (m *medium) isEmpty() bool {
	return len(m.contents.Ranges)+len(m.parts) == 0 && m.contents.System == 0
}

func (s *Service) beginMedium(ctx context.Context, o order) (_ *medium, err error) {
	if err := s.c.Ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
		return nil, err
	}
	s.update(func(run *nodepb.OfflineRun) {
		run.State, run.Omitted, run.Incomplete, run.OmittedNumbers = stateWriting, map[string]uint64{}, map[string]uint64{}, nil
	})
	m := &medium{Service: s, order: o, dir: filepath.Join(s.workDir(o.target.GetPath()), "medium"), used: tagBytes}
	m.contents = carrier.Contents{Centres: s.c.Ledger.State().Kept(s.c.Node.Centre), TradeSecrets: o.tradeSecrets}
	if m.contents.Orders, err = s.newestDestructions(); err != nil { // before anything is read: a later order outdates the medium
		return nil, err
	}
	v, err := s.stock(ctx)
	if err != nil {
		return nil, err
	}
	m.there = v.of(o.GetSet(), (*carrier.Entry).Holds)
	number, err := s.nextNumber(v.all, o)
	if err != nil {
		return nil, err
	}
	m.about = carrier.Carrier{Centre: s.c.Node.Centre, Medium: o.medium, Set: o.GetSet(), Kind: carrier.Encrypted, Written: time.Now(), Number: number}
	if o.GetReadable() {
		m.about.Kind = carrier.Readable
	}
	m.contents.BegunAtMillis = s.c.Ledger.State().NowMillis()
	if m.contents.Escrowed, err = s.escrowed(); err != nil {
		return nil, err
	}
	escrow, err := s.c.Ledger.State().Escrow(s.c.Node.Centre, 0)
	if err != nil && !errors.Is(err, registry.ErrNotFound) {
		return nil, err
	}
	m.extras.Escrow = escrow.GetBundle()
	for _, e := range m.there.Entries() {
		m.extras.Others = append(m.extras.Others, s.c.Offsite.AsLabelled(e))
	}
	if err := s.unfinished().Save(unfinished{}); err != nil {
		return nil, err
	}
	if err := os.RemoveAll(filepath.Dir(m.dir)); err != nil {
		return nil, err
	}
	m.w, err = carrier.NewMediumWriter(m.dir, m.about)
	return m, err
}

// serialJump is more media than a centre writes to one set in a day.
const serialJump = 500

// nextNumber has the day in it, because a recovered centre may not know its last media. For those of today, the serial jumps.
func (s *Service) nextNumber(all *carrier.Inventory, o order) (string, error) {
	network, errNetwork := s.c.Ledger.State().Network()
	gaps, err := s.c.Offsite.UnreadReports()
	if err := errors.Join(errNetwork, err); err != nil {
		return "", err
	}

	dayOf := func(t time.Time) string { return t.In(beijing.Zone).Format("20060102") }
	today := dayOf(time.Now())
	serial := len(all.Only(func(e *carrier.Entry) bool { return e.Set == o.GetSet() && e.Kind != "" }).Entries())
	if slices.ContainsFunc(append(gaps, network.GetRecoveredAtMillis()), func(at int64) bool { return dayOf(time.UnixMilli(at)) == today }) {
		serial += serialJump
	}

	for {
		serial++
		number := fmt.Sprintf("%s-%s-%03d", strings.ToUpper(o.GetSet()), today, serial)
		if taken, _ := fs.Glob(os.DirFS(o.target.GetPath()), number+"*"); len(taken) == 0 && all.Find(number) == nil {
			return number, nil
		}
	}
}

func (s *Service) newestDestructions() (map[string]uint64, error) {
	newest := map[string]uint64{}
	repositories, err := s.c.Ledger.State().Repositories(s.c.Node.Centre)
	for _, r := range repositories {
		orders, err := s.c.Repositories.Destructions(r.GetId())
		if err != nil {
			return nil, err
		}
		for _, x := range orders {
			newest[r.GetId()] = x.GetManifestSequence()
		}
	}
	return newest, err
}

func (m *medium) cost(size int64) int64 { return (size+m.block-1)/m.block*m.block + fileOverhead }

// reserve returns errNoRoom unless the medium has room for more, and errFull unless the folder has room for a disc and its image.
func (m *medium) reserve(cost int64) error {
	free, err := carrier.Room(m.dir)
	spare := int64(min(free, 1<<60)) - cost - 32<<20 // for the lists of a part
	if m.target.GetOwnDisk() {
		spare -= m.c.Node.ReserveBytes
	}
	switch {
	case err != nil:
		return err
	case m.used+cost > m.capacity, m.disc() && m.files >= maxDiscFiles, !m.disc() && spare < 0:
		return errNoRoom
	case m.disc() && spare < m.used+cost:
		return errFull
	}
	return nil
}

func (m *medium) count(size int64) {
	m.used, m.files = m.used+m.cost(size), m.files+1
	m.done.Add(uint64(size))
}

func (m *medium) stream(name string, write func(io.Writer) error) (digest.Digest, error) {
	size, sum, err := m.w.Add(name, write)
	m.count(size)
	return sum, err
}

func (m *medium) costOf(files []intake.TagFile) (cost int64) {
	for _, f := range files {
		cost += m.cost(int64(len(f.Content)))
	}
	return cost
}

// put writes files into a folder whatever room is left.
func (m *medium) put(folder string, files ...intake.TagFile) error {
	for _, f := range files {
		if _, err := m.stream(folder+f.Name, func(w io.Writer) error { _, err := w.Write(f.Content); return err }); err != nil {
			return err
		}
	}
	return nil
}

// finish describes, registers and reads back the medium.
func (m *medium) finish(ctx context.Context) error {
	source, target := m.dir, filepath.Join(m.target.GetPath(), m.about.Number)
	var parts []carrier.Carrier
	for _, p := range m.parts {
		parts = append(parts, p.Carrier)
	}
	text, err := m.instructions()
	if err != nil {
		return err
	}
	policies, err := m.policies()
	if err != nil {
		return err
	}
	if err := m.put("", policies...); err != nil {
		return err
	}
	if err := m.addIndex(); err != nil {
		return err
	}
	written, err := m.w.Finish(m.contents, parts, m.extras, text)
	if err != nil {
		return err
	}
	if m.disc() {
		source, target = m.dir+".iso", target+".iso"
		m.contents.Image = target
		if err := m.makeImage(ctx, written, source); err != nil {
			return err
		}
	}
	if err := m.refuseBlocked(); err != nil {
		return err
	}
	report := carrier.Report{Carrier: written, Contents: &m.contents, Place: m.GetPlace(), ImageRead: m.disc()}
	if err := m.publish(ctx, source, target, report); err != nil || m.disc() {
		return err
	}
	return m.readBack(ctx, target)
}

// publish registers the medium before it gets its name, so that a power failure leaves no copy that the registry does not know.
func (m *medium) publish(ctx context.Context, source, target string, report carrier.Report) error {
	if err := m.unfinished().Save(unfinished{report.Carrier.Number, source, target}); err != nil {
		return err
	}
	patient, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute) // a stop must not come between these two steps
	defer cancel()
	reports := []carrier.Report{report}
	if !m.announced {
		reports = append(m.parts, report)
	}
	if err := m.c.Offsite.Register(patient, reports...); err != nil {
		return err
	}
	if err := moveMedium(source, target); err != nil {
		return err
	}
	m.update(func(run *nodepb.OfflineRun) { run.Media = append(run.Media, report.Carrier.Number) })
	return nil
}

// refuseBlocked gives up a readable medium with a record that was blocked while it was written.
func (m *medium) refuseBlocked() error {
	purges, err := m.c.Ledger.State().Purges()
	for _, p := range purges {
		rec, err := m.c.Ledger.State().RecordBySeq(p.GetBlock().GetSeq())
		if err != nil {
			return err
		}
		if _, absent := os.Lstat(filepath.Join(m.dir, "data", folderOf(rec, itemOrders(rec)))); registry.Blocked(rec) && absent == nil {
			return storage.NotDestroyed(rec)
		}
	}
	return err
}
