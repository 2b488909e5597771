package recovery

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"iter"
	"math"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"dengbei/chunkstore"
	"dengbei/chunkstore/digest"
	"dengbei/chunkstore/repository"
	"dengbei/node/identity"
	"dengbei/node/internal/host/clip"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/host/job"
	"dengbei/node/internal/network/offsite"
	"dengbei/node/internal/store/filestore"
	"dengbei/node/internal/store/snapshotpath"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/store/storedbag"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/status/alarm"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/life"
	"dengbei/registry/papers/drill"
	"dengbei/registry/registrypb"
	"dengbei/replication"
	"dengbei/replication/manifest"
)

const (
	drillDraws = 4096      // until one of the records lies at the centre that is asked
	drillLimit = time.Hour // for one record
)

// drillRound is the drill of one DrillEvery. It is kept, so that a restart goes on with it.
type drillRound struct {
	Due        time.Time    `json:"due"`
	Report     drill.Report `json:"report"` // so far
	Registered bool         `json:"registered"`
}

// drillJob gets a record back from every centre with copies of this one's repositories, once in each DrillEvery, as if the files here were gone, and
// compares it with its certificate. Which record it is follows from the public log. What came of it is registered as a signed report.
func (s *Service) drillJob() job.Job {
	if s.cfg.DrillEvery == 0 {
		return job.Job{}
	}
	return job.Job{
		Name: "drill", Every: min(time.Hour, s.cfg.DrillEvery/10), Failure: job.Alarm(alarm.Failure, message.New("drill.not_running")),
		Run: job.Plain(func(ctx context.Context) error { return s.DrillDue(ctx, time.Now()) }),
	}
}

// DrillDue goes on with the drill of the present round. Its report waits for centres that do not answer until the round is over.
func (s *Service) DrillDue(ctx context.Context, now time.Time) error {
	s.drilling.Lock()
	defer s.drilling.Unlock()
	var r drillRound // read even when no drill is due, so that damage is found
	if err := datadir.LoadProgress(s.cfg, s.log, datadir.DrillRound, "", &r); err != nil {
		return err
	}
	began, seed, err := s.offsite.RoundSeed(now, s.cfg.DrillEvery)
	if err != nil || seed == nil {
		return err
	}
	if !r.Due.Equal(began) && job.Due(r.Due, began, 0) {
		if !r.Registered && len(r.Report.Trials) > 0 && !s.reportDrill(ctx, &r.Report) {
			return nil
		}
		cp, err := s.ledger.State().CheckpointAt(began.UnixMilli())
		if err != nil {
			return err
		}
		report, err := s.newDrill(drill.Copies, drill.System, now)
		if err != nil {
			return err
		}
		r = drillRound{Due: began, Report: report}
		r.Report.Seed = &drill.Seed{LogSize: cp.GetSize(), Root: hex.EncodeToString(cp.GetRoot())}
	}
	if r.Registered {
		return nil
	}
	keep := func(drill.Trial) error { return datadir.SaveProgress(s.cfg, datadir.DrillRound, "", r) }
	if err := s.tryCopies(ctx, &r.Report, keep); err != nil {
		return err
	}
	waits := slices.ContainsFunc(r.Report.Trials, func(t drill.Trial) bool { return t.Cause == drill.Silent })
	if waits || len(r.Report.Trials) == 0 {
		return nil
	}
	if r.Registered = s.reportDrill(ctx, &r.Report); !r.Registered {
		return nil
	}
	return datadir.SaveProgress(s.cfg, datadir.DrillRound, "", r)
}

// reportDrill registers the report of a drill that was due. It returns false if that is to be tried again; a report that will never be taken must not
// hold up the next drill.
func (s *Service) reportDrill(ctx context.Context, r *drill.Report) bool {
	_, err := s.registerDrill(ctx, r)
	if ctx.Err() != nil || ledger.Unavailable(err) {
		s.log.Warn("the report of a drill waits for the registry", "drill", r.ID, "err", err)
		return false
	}
	if err != nil {
		s.incidents.Raise(alarm.Failure, message.New("drill.report_unregistered"), err)
	}
	return true
}

// tryCopies gets records back from every centre with copies that the report has no result of yet. keep is called after each trial.
func (s *Service) tryCopies(ctx context.Context, r *drill.Report, keep func(drill.Trial) error) error {
	repositories, err := s.ledger.State().Repositories(s.cfg.Centre)
	if err != nil {
		return err
	}
	stored := &storedRecords{state: s.ledger.State(), centre: s.cfg.Centre}
	for _, repository := range repositories {
		id := repository.GetId()
		if _, err := s.ledger.State().Head(id); errors.Is(err, registry.ErrNotFound) {
			continue // empty
		} else if err != nil {
			return err
		}
		lost, err := s.repos.KeyLost(id)
		if err != nil {
			return err
		}
		copies, err := s.offsite.CopiesOf(repository)
		if err != nil {
			return err
		}

		// The report would wait in vain for a copy that is no longer tried.
		r.Trials = slices.DeleteFunc(r.Trials, func(t drill.Trial) bool {
			return t.Repository == id && t.Cause == drill.Silent && !hasHolder(copies, t.Holder)
		})
		if lost || len(copies) == 0 {
			cause := drill.NoCopy
			if lost {
				cause = drill.NoKey
			}
			if err := keep(EnterTrial(r, drill.Trial{Repository: id, Result: drill.NotRun, Cause: cause})); err != nil {
				return err
			}
			continue
		}
		for _, x := range copies {
			holder := registry.ServerID(x.GetHolder(), x.GetHolderSerial())
			if slices.ContainsFunc(r.Trials, func(t drill.Trial) bool { return t.Repository == id && t.Holder == holder && t.Cause != drill.Silent }) {
				continue
			}
			t, err := s.tryCopy(ctx, r, x, stored)
			if err != nil {
				return err
			}
			if t.Cause == drill.NoneHit {
				if needless, err := s.dropIfEmptied(ctx, r, x, copies); err != nil {
					return err
				} else if needless {
					continue
				}
			}
			if err := keep(EnterTrial(r, t)); err != nil {
				return err
			}
		}
	}
	return nil
}

func hasHolder(copies []*registrypb.Receipt, serverID string) bool {
	return slices.ContainsFunc(copies, func(x *registrypb.Receipt) bool {
		return registry.ServerID(x.GetHolder(), x.GetHolderSerial()) == serverID
	})
}

// dropIfEmptied takes a copy out of a drill, and reports that, if all its records are destroyed, lost or stored elsewhere. It would leave
// every drill incomplete. It stays in if the repository has later records and none of the copies has one.
func (s *Service) dropIfEmptied(ctx context.Context, r *drill.Report, x *registrypb.Receipt, copies []*registrypb.Receipt) (bool, error) {
	id, holder := x.GetRepository(), registry.ServerID(x.GetHolder(), x.GetHolderSerial())
	first, err := s.firstManifestWithRecords(ctx, id)
	hasRecords := func(x *registrypb.Receipt) bool { return x.GetManifestSequence() >= first }
	if err != nil || hasRecords(x) || first != noManifest && !slices.ContainsFunc(copies, hasRecords) {
		return false, err
	}

	r.Trials = slices.DeleteFunc(r.Trials, func(t drill.Trial) bool { return t.Repository == id && t.Holder == holder })
	if first == noManifest { // no later trial could clear a failure
		err = datadir.SaveProgress(s.cfg, datadir.Drilled, id, map[string]offsite.Drilled{})
	}
	return true, err
}

const noManifest = math.MaxUint64

// firstManifestWithRecords returns the oldest manifest of a repository with a record that is neither destroyed nor lost, or noManifest.
func (s *Service) firstManifestWithRecords(ctx context.Context, id string) (uint64, error) {
	state, first := s.ledger.State(), uint64(noManifest)
	for rec, err := range ledger.Records(ctx, state, state.Kept(s.cfg.Centre)...) {
		if err != nil {
			return 0, err
		}
		if rec.GetRepository() == id && rec.GetDestroyedAtMillis() == 0 && rec.GetPurgedAtMillis() == 0 && !registry.Lost(rec) {
			first = min(first, rec.GetManifestSequence())
		}
	}
	return first, nil
}

// EnterTrial puts a trial into a report, in the place of what was said of the same copy before.
func EnterTrial(r *drill.Report, t drill.Trial) drill.Trial {
	r.Trials = slices.DeleteFunc(r.Trials, func(old drill.Trial) bool {
		return old.Repository == t.Repository && (old.Holder == t.Holder || old.Holder == "")
	})
	r.Trials = append(r.Trials, t)
	return t
}

// tryCopy gets one record, or all, back from a holder, and notes how that went. An error says nothing about the copy.
func (s *Service) tryCopy(ctx context.Context, r *drill.Report, x *registrypb.Receipt, stored *storedRecords) (drill.Trial, error) {
	t := drill.Trial{Repository: x.GetRepository(), Holder: registry.ServerID(x.GetHolder(), x.GetHolderSerial())}
	records := stored.at(ctx, x)
	if !r.Whole {
		seed, err := hex.DecodeString(r.Seed.Root)
		if err != nil {
			return t, err
		}
		rec, err := s.drawRecord(x, seed, r.Began)
		if err != nil {
			return t, err
		}
		if rec == nil {
			t.Result, t.Cause = drill.NotRun, drill.NoneHit
			return t, nil
		}
		t.Record = rec.GetNumber()
		records = func(yield func(*registrypb.Record, error) bool) { yield(rec, nil) }
	}
	known := map[string]offsite.Drilled{}
	if err := datadir.LoadProgress(s.cfg, s.log, datadir.Drilled, x.GetRepository(), &known); err != nil {
		return t, err
	}
	d := known[x.GetHolder()]
	routine := r.By == drill.System && d.Problem == ""
	if err := s.DrillWith(ctx, x, records, &t, routine); err != nil {
		return t, err
	}

	if d.At.After(time.Now()) { // from a clock that was ahead: it would look recent when that date comes
		d.At = time.Time{}
	} else if t.Result == drill.NotRun {
		return t, nil
	}
	switch t.Result {
	case drill.Back:
		d = offsite.Drilled{At: time.Now(), Took: time.Duration(t.Millis) * time.Millisecond}
	case drill.Failed:
		d.Problem = strings.TrimSpace("record " + t.Record + ": " + t.Detail)
	}
	known[x.GetHolder()] = d
	return t, datadir.SaveProgress(s.cfg, datadir.Drilled, x.GetRepository(), known)
}

// DrillWith fills in what came of getting records back from a holder. A routine drill that passes is only counted.
func (s *Service) DrillWith(ctx context.Context, x *registrypb.Receipt, records iter.Seq2[*registrypb.Record, error], t *drill.Trial, routine bool) error {
	began := time.Now()
	last, err := s.getBackFrom(ctx, x, records, t)
	t.Millis += time.Since(began).Milliseconds()
	about := &registrypb.Event{Repository: x.GetRepository(), ManifestSequence: x.GetManifestSequence()}
	if last != nil {
		about = ledger.AboutRecord(last)
	}
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case errors.Is(err, errUntried):
		s.log.Warn("a drill is tried again", "repository", x.GetRepository(), "peer", x.GetHolder(), "err", err)
		t.Result, t.Cause, t.Detail = drill.NotRun, drill.Silent, detailOf(err)
	case err != nil:
		t.Result, t.Cause, t.Detail, t.Record = drill.Failed, drill.Differs, detailOf(err), last.GetNumber()
		if lacks(err) {
			t.Cause = drill.Absent
		}
		s.incidents.Raise(alarm.Holder, message.New("drill.failed"),
			fmt.Errorf("%s: %w: %w", x.GetHolder(), message.New("about.record", "record", last.GetNumber()), err))
		s.outbox.Note(life.AuditFailed, about, ledger.SystemActor, fmt.Sprintf("not got back from %s: %.200s", x.GetHolder(), err))
	case last == nil: // nothing lies there that could have come back
		t.Result, t.Cause = drill.NotRun, drill.NoneHit
	default:
		t.Result = drill.Back
		note := message.New("note.drilled", "centre", x.GetHolder(), "seconds", fmt.Sprintf("%.1f", float64(t.Millis)/1000),
			"records", fmt.Sprint(t.Records), "files", fmt.Sprint(t.Files), "bytes", fmt.Sprint(t.SizeBytes)).Text
		if routine {
			s.outbox.Pass(life.Drilled, about, note)
		} else {
			s.outbox.Note(life.Drilled, about, ledger.SystemActor, note)
		}
	}
	return nil
}

// detailOf is as much of an error as a report takes, on one line.
func detailOf(err error) string {
	text := strings.Join(strings.Fields(strings.ToValidUTF8(err.Error(), "")), " ")
	return clip.Bytes(text, drill.MaxDetail)
}

// isAt reports whether the copy that a receipt is for has the content of a record.
func isAt(rec *registrypb.Record, x *registrypb.Receipt) bool {
	return storage.NotDestroyed(rec) == nil && !registry.Lost(rec) && rec.GetRepository() == x.GetRepository() && rec.GetManifestSequence() <= x.GetManifestSequence()
}

// drawRecord returns a record of this centre that a holder has, nil if none was drawn. The month counts, for the log may stand still for longer.
func (s *Service) drawRecord(x *registrypb.Receipt, seed []byte, began time.Time) (*registrypb.Record, error) {
	state := s.ledger.State()
	draw := func(i, among uint64) uint64 {
		lot := fmt.Appendf(nil, "%x %s %s %s ", seed, began.UTC().Format("2006-01"), x.GetRepository(), x.GetHolder())
		sum := sha256.Sum256(binary.BigEndian.AppendUint64(lot, i))
		return binary.BigEndian.Uint64(sum[:]) % among
	}
	repository, err := state.Repository(x.GetRepository())
	if err != nil {
		return nil, err
	}
	if id := repository.GetSeries(); id != nil { // a draw among all records would seldom hit the few versions that have not expired
		versions, err := state.Versions(id.GetUnit(), id.GetName(), 0, 0)
		versions = slices.DeleteFunc(versions, func(rec *registrypb.Record) bool { return !isAt(rec, x) })
		if err != nil || len(versions) == 0 {
			return nil, err
		}
		return versions[draw(0, uint64(len(versions)))], nil
	}
	network, err := state.Network()
	if err != nil {
		return nil, err
	}
	type series struct {
		authority    string
		year         int
		first, count uint64
	}
	var all []series
	var total uint64
	for year := registry.Year(network.GetFoundedAtMillis()); year <= registry.Year(state.NowMillis()); year++ {
		for _, authority := range state.Kept(s.cfg.Centre) {
			runs, err := ledger.SerialRuns(state, authority, year)
			if err != nil {
				return nil, err
			}
			for _, run := range runs {
				all, total = append(all, series{authority, year, run.First, run.Count}), total+run.Count
			}
		}
	}
	for i := range uint64(drillDraws) {
		if total == 0 {
			return nil, nil
		}
		at := draw(i, total)
		for _, sr := range all {
			if at >= sr.count {
				at -= sr.count
				continue
			}
			rec, err := state.RecordByNumber(registry.Number{Authority: sr.authority, Year: sr.year, Serial: sr.first + at}.String())
			if err != nil {
				return nil, err
			}
			if isAt(rec, x) {
				return rec, nil
			}
			break
		}
	}
	return nil, nil
}

// errUntried is returned for a drill that says nothing about the copy: the holder did not answer, or something is wrong here.
var errUntried = errors.New("the drill did not take place")

// getBackFrom reads records from a holder alone, and compares them with what was certified. It counts them in t, and returns the last one that it
// has begun. Any error that does not match errUntried is about the copy.
func (s *Service) getBackFrom(
	ctx context.Context, x *registrypb.Receipt, records iter.Seq2[*registrypb.Record, error], t *drill.Trial,
) (last *registrypb.Record, err error) {
	aboutCopy := false
	defer func() {
		if err != nil && aboutCopy {
			if outdated := s.offsite.CheckCurrent(ctx, x); outdated != nil {
				err, aboutCopy = outdated, false
			}
		}
		if err != nil && !aboutCopy {
			err = fmt.Errorf("%w: %w", errUntried, err)
		}
	}()
	scratch := datadir.DrillWork.Path(s.cfg)
	if err := os.RemoveAll(scratch); err != nil { // of a drill that was cut off
		return nil, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(scratch)) }()
	if err := os.Mkdir(scratch, 0o700); err != nil {
		return nil, err
	}
	there, err := s.thereAt(ctx, x)
	if err != nil {
		return nil, err
	}
	var repo *repository.Repository
	for rec, err := range records {
		if err != nil {
			return last, err
		}
		last = rec
		hidden, err := s.keys.OpenRecord(rec)
		if err != nil {
			return last, err
		}
		want, err := hidden.BagDigests()
		if err != nil {
			return last, err
		}
		snapshot, err := digest.Parse(rec.GetSnapshot())
		if err != nil {
			return last, err
		}
		ctx, cancel := context.WithTimeout(ctx, drillLimit)
		if repo == nil {
			repo, err = s.openThere(ctx, there)
			aboutCopy = lacks(err)
		}
		if err == nil {
			var files, size uint64
			files, size, err = storedbag.BagCheck{Repo: repo}.Run(ctx, snapshot, snapshotpath.BagOf(rec), want)
			aboutCopy = ctx.Err() == nil && there.accuses(err)
			err = errors.Join(there.failed, err)
			t.Records, t.Files, t.SizeBytes = t.Records+1, t.Files+files, t.SizeBytes+size
			t.DestroyedItems += uint64(len(registry.DestroyedItems(rec)))
		}
		if err == nil && t.Record != "" { // a drill of all records is about how long they take to come back
			began := time.Now()
			if err := s.openDrawn(ctx, rec, repo, t); err != nil { // it is back all the same, and the report says that nothing was opened
				s.log.Warn("a drill could not look into the files that came back", "number", rec.GetNumber(), "err", err)
			}
			t.Millis -= time.Since(began).Milliseconds()
		}
		cancel()
		if err != nil {
			return last, err
		}
	}
	return last, nil
}

// openDrawn opens the files of a record by their formats, as they have come from a holder, if its unit permits that. They are as certified, so one
// that does not open is no fault of the copy.
func (s *Service) openDrawn(ctx context.Context, rec *registrypb.Record, repo *repository.Repository, t *drill.Trial) error {
	if ok, err := s.units.Permits(registry.CurrentUnit(rec), true); !ok && rec.GetTransferredAtMillis() == 0 || err != nil {
		return err
	}
	scheme, err := fournature.SchemeOf(fournature.Preservation)
	if err != nil {
		return err
	}
	bag, err := s.repos.OpenBagIn(ctx, rec, repo)
	if err != nil {
		return err
	}
	report, err := s.preservation.InspectBag(ctx, rec, bag, scheme, fournature.Options{}, nil, nil)
	if err != nil {
		return err
	}
	const opens = "3-4"
	for _, item := range report.Items {
		if item.ID == opens {
			found := slices.DeleteFunc(item.Findings, func(f fournature.Finding) bool { return f.Unexamined() })
			t.Opened, t.Findings = uint64(item.Files), uint64(len(found)+item.Omitted)
		}
	}
	return nil
}

// thereAt is the copy that a holder has given a receipt for. What is read of it comes into the scratch directory.
func (s *Service) thereAt(ctx context.Context, x *registrypb.Receipt) (*thereFiles, error) {
	id := x.GetRepository()
	set, gap, err := s.repos.ExpectedAt(ctx, id, x.GetManifestSequence())
	if err = errors.Join(err, gap); err != nil {
		return nil, err
	}
	server := registry.ServerID(x.GetHolder(), x.GetHolderSerial())
	client, err := s.holdings.Dial(ctx, server)
	if err != nil {
		return nil, err
	}
	store, err := chunkstore.Create(datadir.DrillWork.Path(s.cfg, id))
	if err != nil {
		return nil, err
	}
	config, _ := set.File("config")
	return &thereFiles{Files: store, set: set, from: replication.GatherConfig{
		Repository: id, Sources: []replication.Source{{ServerID: server, Client: client}}, Logger: s.log,
		Store: &filestore.Store{ID: id, Files: store, Docs: s.docs, Config: config.SHA256, Reserve: s.cfg.ReserveBytes},
	}}, nil
}

// openThere fetches what leads to the packs, and opens the repository.
func (s *Service) openThere(ctx context.Context, there *thereFiles) (*repository.Repository, error) {
	var first []manifest.File
	for f := range there.set.Files() {
		if _, isDocument := filestore.DocumentDigest(f.Name); !isDocument && !strings.HasPrefix(f.Name, "data/") {
			first = append(first, f)
		}
	}
	if err := there.fetch(ctx, first); err != nil {
		return nil, err
	}
	password, err := identity.ReadPrivate(datadir.RepositoryPasswordPath(s.cfg, there.from.Repository))
	if err != nil {
		return nil, err
	}
	return repository.Open(ctx, there, strings.TrimSpace(string(password)), repository.Options{CacheDir: datadir.DrillWork.Path(s.cfg, "tables")})
}

// lacks reports whether a fetch failed because the holder has answered that it does not have something in good order.
func lacks(err error) bool {
	var gap *replication.IncompleteError
	return errors.As(err, &gap) && len(gap.Unanswered) == 0
}

// thereFiles is a repository at a holder, of which comes over what is read.
type thereFiles struct {
	*chunkstore.Files
	set  manifest.Set
	from replication.GatherConfig

	mu     sync.Mutex // guards failed: files are read ahead
	failed error      // why a file did not come; if one did not for another reason than that the holder lacks it, that reason
}

// accuses reports whether an error of reading what came from the holder is about its copy, and not about the line or this machine.
func (t *thereFiles) accuses(err error) bool {
	here := chunkstore.Unreached(err) || filestore.IsFull(err) || errors.Is(err, syscall.EIO) // a holder's own errors come without their numbers
	return err != nil && !here && (t.failed == nil || lacks(t.failed))
}

func (t *thereFiles) fetch(ctx context.Context, files []manifest.File) error {
	c := t.from
	c.Files = files
	_, err := replication.Gather(ctx, c)
	return err
}

// Heal implements [repository.Healer].
func (t *thereFiles) Heal(ctx context.Context, name chunkstore.Name, cause error) error {
	f, ok := t.set.File(name.String())
	if !ok {
		return cause
	}
	if err := t.fetch(ctx, []manifest.File{f}); err != nil {
		t.mu.Lock()
		defer t.mu.Unlock()
		if t.failed == nil || lacks(t.failed) {
			t.failed = err
		}
		return errors.Join(cause, err)
	}
	return nil
}
