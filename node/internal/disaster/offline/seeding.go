package offline

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"dengbei/chunkstore"
	"dengbei/chunkstore/digest"
	"dengbei/node/durable"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/network/offsite"
	"dengbei/node/internal/store/filestore"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/replication/carrier"
	"dengbei/replication/manifest"
)

// SeedingsServer adds the runs that write and load drives to the calls of the Seedings service.
type SeedingsServer struct {
	offsite.SeedingsServer
	runs *Service
}

// SeedingsServer returns the handlers of the whole service.
func (s *Service) SeedingsServer() SeedingsServer {
	return SeedingsServer{offsite.SeedingsServer{Service: s.c.Offsite}, s}
}

// Write implements [nodepb.SeedingsServer].
func (s SeedingsServer) Write(ctx context.Context, req *nodepb.WriteDrivesRequest) (*nodepb.OfflineRun, error) {
	runs, holder := s.runs, req.GetHolder()
	v, err := runs.stock(ctx)
	if err != nil {
		return nil, err
	}
	through, err := s.NewestFor(holder)
	if err != nil {
		return nil, err
	}
	if recovering, err := runs.c.Repositories.Recovering(); err != nil || recovering {
		return nil, cmp.Or(err, rpc.ErrRecovering)
	}
	o := order{mediumType: mediumTypes["drive"], WriteSetRequest: &nodepb.WriteSetRequest{Set: carrier.SeedFor(holder), Folder: req.GetFolder(),
		CapacityBytes: req.GetCapacityBytes(), OwnDisk: req.GetOwnDisk(), Place: runs.c.Ledger.State().Divisions().FullName(holder)}}
	if err := runs.findTarget(&o); err != nil {
		return nil, err
	}
	if err := runs.checkTarget(o, v); err != nil {
		return nil, err
	}
	return runs.startAfter(ctx, &nodepb.OfflineRun{State: stateWriting, Holder: holder}, func() error {
		_, err := s.TellHolder(ctx, holder, &nodepb.AwaitDrivesRequest{UntilMillis: req.GetUntilMillis(), Through: through, Writing: true})
		return err
	}, func(ctx context.Context) error { return runs.writeDrive(ctx, o, holder, through) })
}

// writeDrive writes carriers until the holder lacks nothing up to these backups, or the drive is full.
func (s *Service) writeDrive(ctx context.Context, o order, holder string, through map[string]uint64) error {
	m := &medium{Service: s, order: o, dir: filepath.Join(s.workDir(o.target.GetPath()), "medium")}
	for {
		if err := s.cleanUp(ctx); err != nil {
			return err
		}
		if err := s.c.Ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
			return err
		}
		v, err := s.stock(ctx)
		if err != nil {
			return err
		}
		number, err := s.nextNumber(v.all, o)
		if err != nil {
			return err
		}
		m.there = v.of(o.GetSet(), (*carrier.Entry).Holds)
		m.about = carrier.Carrier{Centre: s.c.Node.Centre, Medium: o.medium, Set: o.GetSet(), Written: time.Now(), Number: number}
		var left uint64
		for _, repository := range slices.Sorted(maps.Keys(through)) {
			gaps, size, err := s.c.Offsite.SeedGaps(m.there, holder, repository, through[repository])
			if err != nil {
				return err
			}
			if left += size; len(gaps) > 0 && m.about.Repository == "" {
				m.about.Repository, m.about.From, m.about.To = repository, gaps[0].From, gaps[0].Until
			}
		}
		if left == 0 {
			return nil
		}
		s.update(func(run *nodepb.OfflineRun) { // each byte is written and read
			run.State, run.TotalBytes = stateWriting, s.done.Load()+2*min(left, uint64(max(m.capacity-m.used, 0)))
		})
		if err := m.writeSeed(ctx); err != nil {
			return err
		}
	}
}

// writeSeed writes, registers and reads back a plain carrier with as much as fits of the files between the marks of m.about.
func (m *medium) writeSeed(ctx context.Context) error {
	c := m.about
	if err := m.unfinished().Save(unfinished{}); err != nil {
		return err
	}
	if err := os.RemoveAll(filepath.Dir(m.dir)); err != nil {
		return err
	}
	if err := os.MkdirAll(m.dir, 0o755); err != nil {
		return err
	}
	w, err := carrier.NewWriter(m.dir, c)
	if err != nil {
		return err
	}
	w.Extras.Sheet = chunkstore.Sheet()
	for _, e := range m.there.Entries() {
		w.Extras.Others = append(w.Extras.Others, e.Carrier)
	}
	if err := m.repeatManifest(ctx, w); err != nil {
		return err
	}
	end, ended, err := m.fill(ctx, w, c.Repository, carrier.Gap{From: c.From, Until: c.To}, nil)
	if errors.Is(ended, errNoRoom) {
		ended = errFull
	}
	if err != nil || end == c.From {
		return cmp.Or(err, ended, errFull)
	}
	if c, err = w.Finish(c.From, end); err != nil {
		return err
	}
	err = filepath.WalkDir(m.dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil || !e.IsDir() {
			return err
		}
		return durable.SyncExportDir(path)
	})
	if err != nil {
		return err
	}
	target := filepath.Join(m.target.GetPath(), c.Number)
	if err := m.publish(ctx, m.dir, target, carrier.Report{Carrier: c, Place: m.GetPlace()}); err != nil {
		return err
	}
	if err := m.readBack(ctx, target); err != nil {
		return err
	}
	return ended
}

// repeatManifest adds the manifest of a backup that began on an earlier carrier, so that this one can be loaded first.
func (m *medium) repeatManifest(ctx context.Context, w *carrier.Writer) error {
	if m.about.From.Files == 0 {
		return nil
	}
	registered, err := m.c.Ledger.State().Manifest(m.about.Repository, m.about.From.Manifest)
	if err != nil {
		return err
	}
	text, err := m.c.Repositories.Document(ctx, m.about.Repository, registered.GetDigest())
	if err != nil {
		return err
	}
	id := digest.Of(text)
	return w.Add(manifest.File{Name: filestore.DocumentName(id), SizeBytes: int64(len(text)), SHA256: id}, bytes.NewReader(text))
}

// Load implements [nodepb.SeedingsServer].
func (s SeedingsServer) Load(ctx context.Context, req *nodepb.LoadDrivesRequest) (*nodepb.OfflineRun, error) {
	runs := s.runs
	if err := call.RequireOwnCentre(ctx, runs.c.Node.Centre); err != nil {
		return nil, err
	}
	if err := runs.c.Ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil { // manifests and orders may be new
		return nil, err
	}
	run, dirs := &nodepb.OfflineRun{State: stateReading, Loaded: &nodepb.LoadedFiles{}}, []string{}
	for _, l := range runs.carriersBelow(req.GetFolder()) {
		if h, err := s.HoldingOn(ctx, l.Carrier); err != nil {
			return nil, err
		} else if h == nil {
			run.Loaded.Foreign = append(run.Loaded.Foreign, l.Number)
		} else {
			dirs, run.Media, run.TotalBytes = append(dirs, l.Dir()), append(run.Media, l.Number), run.TotalBytes+uint64(l.SizeBytes)
		}
	}
	if foreign := run.Loaded.GetForeign(); len(dirs) == 0 && len(foreign) > 0 {
		return nil, message.New("seeding.foreign", "carriers", strings.Join(foreign, ", ")).Wrap(rpc.ErrInvalid)
	} else if len(dirs) == 0 {
		return nil, message.New("seeding.no_drive", "text", strings.Join(runs.roots(), ", ")).Wrap(rpc.ErrNotFound)
	}
	return runs.start(ctx, run, func(ctx context.Context) error {
		for _, dir := range dirs {
			count, err := s.LoadCarrier(ctx, dir, func(bytes int64) { runs.done.Add(uint64(bytes)) })
			runs.update(func(run *nodepb.OfflineRun) {
				x := run.GetLoaded()
				x.Taken, x.Present, x.Damaged = x.Taken+count.GetTaken(), x.Present+count.GetPresent(), x.Damaged+count.GetDamaged()
				x.Refused, x.Foreign = x.Refused+count.GetRefused(), append(x.Foreign, count.GetForeign()...)
			})
			if err != nil {
				return errors.New(err.Error()) // a full disk here is no full medium
			}
		}
		return nil
	})
}

// carriersBelow lists the mounted carriers with files of a repository in or below a folder, or all if that is empty.
func (s *Service) carriersBelow(folder string) (all []carrier.Loaded) {
	for _, l := range s.loaded() {
		switch {
		case folder != "" && !strings.HasPrefix(l.Dir()+"/", strings.TrimSuffix(filepath.Clean(folder), "/")+"/"):
		case l.Kind == "":
			all = append(all, l)
		default:
			all = append(all, carrier.FindLoaded(carrier.WithParts(l.Dir())[1:]...)...)
		}
	}
	return all
}
