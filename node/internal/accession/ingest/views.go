package ingest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/holdings/scheduling"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/host/job"
	"dengbei/node/internal/store/snapshotpath"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// view describes a submission from the quarantine, or from the registry if this node has it no longer.
func (s *Service) view(id digest.Digest) (*nodepb.Submission, error) {
	st, err := s.quarantine.Load(id)
	if storage.IsNotExist(err) {
		return s.RegisteredView(id)
	}
	trouble := s.pipeline.lastError(id)
	if sum, ok := s.quarantine.Summary(id); ok && errors.Is(err, intake.ErrDamaged) {
		st.Summary, trouble, err = sum, message.Of(fmt.Errorf("%w; hand the same content in again", err)), nil
	}
	if err != nil {
		return nil, err
	}
	v := &nodepb.Submission{
		Id: id.Hex(), Registrant: st.Registrant, Centre: s.cfg.Centre, State: recordinfo.PhaseName(st.Phase), Records: uint64(st.Records),
		Files: uint64(st.Files), SizeBytes: uint64(st.SizeBytes), ReceivedAtMillis: st.ReceivedAt.UnixMilli(),
		Inspection: st.Inspection, DecidedBy: st.DecidedBy, Numbers: st.Numbers, Batch: st.Batch, Series: st.Series,
		LastError: trouble.Text, LastErrorParts: rpc.PartsOf(trouble), ReceiptNumber: intake.ReceiptNumber(id.Hex()),
	}
	v.Suspect = string(s.pipeline.suspicionOf(&st.Summary))
	v.OpenQuestions = uint32(s.pipeline.questionsOf(&st.Summary).count)
	if !st.Corrects.IsZero() {
		v.Corrects = st.Corrects.Hex()
	}
	for _, r := range st.Reasons {
		v.Reasons = append(v.Reasons, ReasonText(r))
	}
	for _, r := range st.EarlierReasons {
		v.EarlierReasons = append(v.EarlierReasons, ReasonText(r))
	}
	if st.Snapshot != nil {
		v.Repository, v.Snapshot = st.Snapshot.Repository, st.Snapshot.Snapshot
		for i := range st.Records {
			v.Paths = append(v.Paths, snapshotpath.Bag(id, i)[1:])
		}
	}
	if st.Phase == intake.Announced {
		lack := s.quarantine.Lack(id)
		v.Outstanding = &nodepb.Outstanding{Files: uint64(lack.Files), SizeBytes: uint64(lack.SizeBytes), UntilMillis: s.returnedAt(id).UnixMilli()}
	}
	v.Title = s.titles.of(id, func() string { return s.quarantine.Title(id) })
	if st.Phase != intake.Registered {
		return v, s.blankWithheld(v, &st)
	}
	return v, s.promises(v, id)
}

// memo remembers what is often asked of submissions, never changes, and takes long to read. The zero value of T is not remembered.
type memo[T comparable] struct {
	mu   sync.Mutex // guards byID, held for an instant
	byID map[digest.Digest]T
}

const maxRemembered = 4096

func (m *memo[T]) of(id digest.Digest, read func() T) T {
	var unknown T
	m.mu.Lock()
	value := m.byID[id]
	m.mu.Unlock()
	if value != unknown {
		return value
	}
	value = read()
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.byID == nil || len(m.byID) >= maxRemembered {
		m.byID = map[digest.Digest]T{}
	}
	m.byID[id] = value
	return value
}

// ReasonText puts a reason for a return into one line.
func ReasonText(r intake.Reason) string {
	out := r.Text
	if r.Item != "" {
		out = r.Item + ": " + out
	}
	if r.Path != "" {
		out += fmt.Sprintf(" (%q)", r.Path)
	}
	if r.Way != "" {
		out += "; " + r.Way
	}
	return out
}

// promises fills in how far the promises S2 and S3 hold for a registered submission.
func (s *Service) promises(v *nodepb.Submission, id digest.Digest) error {
	state := s.ledger.State()
	records, err := recordinfo.RecordsOf(state, s.cfg.Centre, id)
	if errors.Is(err, registry.ErrNotFound) {
		return nil
	}
	if err != nil {
		return err
	}
	if s.losses.Has(v.GetNumbers()...) {
		v.LastError, v.LastErrorParts = ledger.LostRemedy().Text, rpc.PartsOf(ledger.LostRemedy())
	}

	// A lost record that was submitted again has a second receipt here. Its form and its certificate state the first hand-over.
	if first := records[0]; v.GetReceivedAtMillis() != first.GetReceivedAtMillis() {
		v.ReceivedAtMillis, v.DecidedBy = first.GetReceivedAtMillis(), s.historyOf(first).DecidedBy
	}

	covered, err := s.corroborated()
	if err != nil {
		return err
	}

	v.Published = true
	for i, rec := range records {
		if registry.Blocked(rec) && i == 0 {
			v.Title = ""
		} else if v.GetTitle() == "" && i == 0 { // a recovery brings no description back
			v.Title, _, _ = recordinfo.TitleOf(s.keys, rec)
		}
		copies, err := state.OffsiteCopies(rec)
		if err != nil {
			return err
		}
		if s.losses.Of(rec) {
			copies = nil
		}
		if n := uint32(len(copies)); i == 0 || n < v.GetOffsiteCopies() {
			v.OffsiteCopies = n
		}
		if rec.GetStatementSignature() == "" || !state.Published(rec.GetSeq()) {
			v.Published = false
		}
		if rec.GetStatementSignature() == "" && rec.GetSeq() >= covered {
			v.Provisional = true
		}
	}
	v.OriginalsMayGo, v.AwaitsShares, err = s.OriginalsMayGo(records)
	return err
}

// RegisteredView describes a submission that only the registry knows: after this centre was lost and came back.
func (s *Service) RegisteredView(id digest.Digest) (*nodepb.Submission, error) {
	registered, err := recordinfo.RecordsOf(s.ledger.State(), s.cfg.Centre, id)
	if errors.Is(err, registry.ErrNotFound) {
		return nil, message.New("about.submission", "id", id.Hex()).Wrap(rpc.ErrNotFound)
	}
	if err != nil {
		return nil, err
	}
	v := &nodepb.Submission{Id: id.Hex(), State: recordinfo.PhaseName(intake.Registered), Records: uint64(len(registered)), ReceiptNumber: intake.ReceiptNumber(id.Hex())}
	for _, rec := range registered {
		v.Registrant, v.Centre, v.ReceivedAtMillis = rec.GetRegistrant(), rec.GetAuthority(), rec.GetReceivedAtMillis()
		v.Repository, v.Snapshot, v.Series = rec.GetRepository(), rec.GetSnapshot(), rec.GetSeries()
		v.Numbers = append(v.Numbers, rec.GetNumber())
		v.Paths = append(v.Paths, rec.GetContent().GetPath())
		title, files, size := recordinfo.TitleOf(s.keys, rec)
		if v.GetTitle() == "" {
			v.Title = title
		}
		v.Files, v.SizeBytes = v.GetFiles()+files, v.GetSizeBytes()+size
		if hidden, err := s.keys.OpenHidden(rec.GetContent().GetSealed()); err == nil {
			v.Batch = hidden.Fields[keyring.HiddenBatch]
		}
	}
	return v, s.promises(v, id)
}

// mayRead keeps officers to their centre and those below it, and a registrant to its own submissions.
func mayRead(divisions *registry.DivisionTable, caller identity.Subject, v *nodepb.Submission) error {
	if !divisions.Reads(caller.Code, v.GetCentre()) {
		return fmt.Errorf("%s has no right to what centre %s received: %w", caller, v.GetCentre(), rpc.ErrDenied)
	}
	if caller.Has(identity.Registrant) && v.GetRegistrant() != call.RegistrantOf(caller) {
		return message.New("about.submission", "id", v.GetId()).Wrap(rpc.ErrNotFound)
	}
	return nil
}

// hasEnded reports whether a unit may have ended at some time, so that others may keep its records.
func (s *Service) hasEnded(unit string) bool {
	versions, err := s.ledger.State().UnitVersions(unit)
	return err != nil || slices.ContainsFunc(versions, func(u *registrypb.Unit) bool { return u.GetUntilMillis() != 0 })
}

// keeperOf returns who keeps all records of a submission. One that was divided is no unit's: its report is about all of them.
func (s *Service) keeperOf(id digest.Digest, registrant string) string {
	if !s.hasEnded(registrant) {
		return registrant
	}
	all, err := recordinfo.RecordsOf(s.ledger.State(), s.cfg.Centre, id)
	if errors.Is(err, registry.ErrNotFound) {
		return registrant
	}
	if err != nil || slices.ContainsFunc(all, func(r *registrypb.Record) bool { return registry.CurrentUnit(r) != registry.CurrentUnit(all[0]) }) {
		return ""
	}
	return registry.CurrentUnit(all[0])
}

// shown returns a submission that the caller may know of.
func (s *Service) shown(ctx context.Context, id digest.Digest) (*nodepb.Submission, error) {
	if sum, _ := s.quarantine.Summary(id); recordinfo.Importing(&sum) {
		return nil, message.New("about.submission", "id", id.Hex()).Wrap(rpc.ErrNotFound)
	}
	var keeper string
	v, err := s.viewFor(ctx, id)
	if err == nil {
		keeper = s.keeperOf(id, v.GetRegistrant())
		err = mayRead(s.ledger.State().Divisions(), rpc.CallerOf(ctx).Subject, &nodepb.Submission{Id: v.GetId(), Centre: v.GetCentre(), Registrant: keeper})
	}
	if err == nil && !s.info.SubmissionWithin(ctx, id, keeper) {
		err = fmt.Errorf("submission %s is outside the limits of this account: %w", id.Hex(), rpc.ErrDenied)
	}
	if err != nil {
		return nil, err
	}
	return v, nil
}

// List returns this centre's submissions, oldest first, a page at a time.
func (s SubmissionsServer) List(ctx context.Context, req *nodepb.ListSubmissionsRequest) (*nodepb.ListSubmissionsReply, error) {
	caller := rpc.CallerOf(ctx).Subject
	if err := mayRead(s.ledger.State().Divisions(), caller, &nodepb.Submission{Centre: s.cfg.Centre, Registrant: call.RegistrantOf(caller)}); err != nil {
		return nil, err
	}
	if req.GetLimit() > call.MaxPageSize {
		return nil, fmt.Errorf("at most %d submissions in one answer, ask for the next page: %w", call.MaxPageSize, rpc.ErrInvalid)
	}
	filter := intake.Filter{Registrant: req.GetRegistrant(), IDPrefix: req.GetIdPrefix(), Batch: req.GetBatch(), Except: recordinfo.Importing}
	if prefix, ok := intake.ReceiptPrefix(filter.IDPrefix); ok && strings.Contains(filter.IDPrefix, "-") {
		filter.IDPrefix = prefix
	}
	if caller.Has(identity.Registrant) {
		filter.Registrant = call.RegistrantOf(caller)
	}
	if phase := intake.Phase(strings.ToUpper(req.GetState())); slices.Contains(intake.Phases(), phase) {
		filter.Phases = []intake.Phase{phase}
	} else if phase != "" {
		return nil, fmt.Errorf("state %q: want one of %s: %w", req.GetState(), strings.ToLower(fmt.Sprint(intake.Phases())), rpc.ErrInvalid)
	}
	var err error
	if filter.After, err = parsePlace(req.GetAfter()); err != nil {
		return nil, err
	}
	place, units := (*intake.Summary).Place, scheduling.NewPriority(s.ledger)
	limit := int(cmp.Or(req.GetLimit(), call.DefaultPageSize))
	var all []intake.Summary
	if after := filter.After; len(filter.Phases) == 1 && slices.Contains(recordinfo.WaitingPhases(), filter.Phases[0]) {
		place, filter.After = units.Place, intake.Place{}
		all = slices.DeleteFunc(s.quarantine.List(filter), func(x intake.Summary) bool { return place(&x).Compare(after) <= 0 })
		slices.SortFunc(all, func(a, b intake.Summary) int { return place(&a).Compare(place(&b)) })
	} else {
		if filter.NewestFirst = req.GetNewestFirst(); rpc.CallerOf(ctx).Limits.None() && !s.hasEnded(filter.Registrant) {
			filter.Limit = limit + 1
		}
		all = s.quarantine.List(filter)
	}
	counting, cancel := context.WithTimeout(ctx, countingTime)
	defer cancel()
	reply := &nodepb.ListSubmissionsReply{}
	for i, room := 0, call.MaxPageBytes; i < len(all); i++ {
		keeper := s.keeperOf(all[i].ID, all[i].Registrant)
		if caller.Has(identity.Registrant) && keeper != filter.Registrant || !s.info.SubmissionWithin(ctx, all[i].ID, keeper) {
			continue
		}
		v, err := s.viewFor(ctx, all[i].ID)
		if err != nil {
			return nil, err
		}
		v.Paths, v.Scope = nil, string(units.Scope(all[i].Registrant))
		if req.GetWithItems() {
			v.Items = s.countItems(counting, all[i].ID, v)
		}
		if req.GetWithChecks() && all[i].Phase == intake.Inspected {
			v.Unsettled = s.pipeline.unsettled(all[i].ID)
			_ = s.quarantine.Recall(ctx, all[i].ID, func(sub *intake.Submission) error { // one that cannot be read is not registered either
				v.Replaces = slices.ContainsFunc(sub.Records, func(r intake.Record) bool { return r.Amends != "" })
				return nil
			})
		}
		reply.Submissions = append(reply.Submissions, v)
		if room -= proto.Size(v); i+1 < len(all) && (room <= 0 || len(reply.GetSubmissions()) == limit) {
			reply.NextAfter = formatPlace(place(&all[i]))
			break
		}
	}
	return reply, nil
}

// formatPlace and parsePlace are how callers hold a place in the list of submissions.
func formatPlace(p intake.Place) string {
	return p.ReceivedAt.Format(time.RFC3339Nano) + "/" + p.ID.Hex()
}

func parsePlace(s string) (p intake.Place, err error) {
	if s == "" {
		return p, nil
	}
	at, id, _ := strings.Cut(s, "/")
	if p.ReceivedAt, err = time.Parse(time.RFC3339Nano, at); err == nil {
		p.ID, err = call.ParseID(id)
	}
	if err != nil {
		return p, fmt.Errorf("after %q: want next_after of the page before: %w: %w", s, rpc.ErrInvalid, err)
	}
	return p, nil
}

// Show returns one submission.
func (s SubmissionsServer) Show(ctx context.Context, req *nodepb.ShowSubmissionRequest) (*nodepb.Submission, error) {
	id, err := call.ParseID(req.GetId())
	if err != nil {
		return nil, err
	}
	v, err := s.shown(ctx, id)
	if err != nil {
		return nil, err
	}
	if err := s.checkLostBlock(ctx, id); err != nil && (req.GetPackages() || req.GetForPrinting()) {
		return nil, err
	}
	if v.GetOutstanding() != nil && s.NotBlocked(id) == nil {
		gaps, err := s.quarantine.Lacking(ctx, id)
		if err != nil {
			return nil, err
		}
		v.Outstanding.First, _ = lackingFiles(gaps)
	}
	if req.GetWithItems() {
		v.Items = s.countItems(ctx, id, v)
	}
	var unlisted []*nodepb.LaterEvent
	if s.addDecision(v, id); req.GetForPrinting() {
		var contents *item.Contents
		contents, unlisted = s.contentsOf(ctx, id, v)
		v.Contents, v.ArchiveName = rpc.ContentsMessage(contents), s.info.ArchiveAt(v.GetCentre(), v.GetReceivedAtMillis())
		if recordinfo.IsImport(v.GetBatch()) { // the forms are named after it
			v.Batch = "存量导入（登记备份中心代为签名）"
		}
	}
	if !req.GetPackages() {
		return v, nil
	}
	v.Packages, v.Note, err = s.packages(ctx, id)
	if err == nil && len(v.GetNumbers()) > 0 {
		err = s.addHandover(ctx, v, id, unlisted)
	}
	return v, err
}

// packages returns what was declared of the packages of a submission; nothing if only the registry knows it, since this centre was recovered.
func (s *Service) packages(ctx context.Context, id digest.Digest) (out []*nodepb.SubmittedPackage, note string, err error) {
	if err := s.NotBlocked(id); errors.Is(err, registry.ErrBlocked) {
		return nil, "", nil
	} else if err != nil {
		return nil, "", err
	}
	err = s.quarantine.Recall(ctx, id, func(sub *intake.Submission) error {
		note = sub.Note
		for i := range sub.Records {
			r := &sub.Records[i]
			sha, sm := intake.PackageDigests(r.Files)
			p := &nodepb.SubmittedPackage{Title: r.Title, Files: uint64(len(r.Files)), Sha256: sha.Hex(), Sm3: sm.Hex(),
				Opening: r.Opening, Secrecy: r.Secrecy, Amends: r.Amends}
			for j := range r.Files {
				p.SizeBytes += uint64(r.Files[j].SizeBytes)
			}
			for _, e := range r.Metadata {
				p.Metadata = append(p.Metadata, &nodepb.MetadataElement{Name: e.Name, Value: e.Value})
			}
			out = append(out, p)
		}
		return nil
	})
	if storage.IsNotExist(err) {
		return nil, s.sealedNote(id), nil
	}
	return out, note, err
}

// NotBlocked returns an error matching [registry.ErrBlocked] if a record of a submission is blocked or purged, or that of the items of a waiting scan.
// It does so too for a submission that is withheld.
func (s *Service) NotBlocked(id digest.Digest) error {
	state := s.ledger.State()
	for _, authority := range state.Kept(s.cfg.Centre) {
		if err := state.SubmissionBlocked(authority, id.Bytes()); err != nil {
			return err
		}
	}
	if err := s.pipeline.notScanOfBlocked(id); err != nil {
		return err
	}
	return s.pipeline.notWithheld(id, registry.ErrBlocked)
}

// ReportPiece is how much of an inspection report one message carries.
const ReportPiece = 1 << 20

// Report sends the inspection report as it was made.
func (s SubmissionsServer) Report(req *nodepb.ShowSubmissionRequest, stream nodepb.Submissions_ReportServer) error {
	v, err := s.Show(stream.Context(), req)
	if err != nil {
		return err
	}
	if err := s.info.MaySeeFindings(stream.Context(), v); err != nil {
		return err
	}
	id, err := call.ParseID(v.GetId())
	if err != nil {
		return err
	}
	b, err := s.checkedReport(stream.Context(), id, v)
	if err != nil {
		return err
	}
	for piece := range slices.Chunk(b, ReportPiece) {
		if err := stream.Send(&nodepb.ReportReply{Report: piece}); err != nil {
			return err
		}
	}
	return nil
}

// checkedReport returns the report that a submission's state names. In place of a damaged or missing one it takes that of the backup.
func (s *Service) checkedReport(ctx context.Context, id digest.Digest, v *nodepb.Submission) ([]byte, error) {
	if err := s.MayDescribe(ctx, id); err != nil {
		return nil, err
	}
	// A report is stored before the state that names it. Until then its secrecy questions restrict nobody, and cannot be answered.
	if v.GetState() == recordinfo.PhaseName(intake.Received) {
		return s.RegisteredReport(ctx, id)
	}

	b, err := s.quarantine.Report(id)
	if storage.IsNotExist(err) {
		return s.RegisteredReport(ctx, id)
	}
	if err != nil {
		return nil, err
	}
	state, err := s.quarantine.Load(id)
	if err != nil || state.Report.IsZero() || digest.Of(b) == state.Report {
		return b, err
	}
	if len(state.Numbers) > 0 {
		return s.RegisteredReport(ctx, id)
	}
	return nil, fmt.Errorf("the report of submission %s is being replaced, or is damaged; accepting the submission then has it inspected again: %w",
		id.Hex(), rpc.ErrState)
}

// RegisteredReport returns the inspection report that a submission was registered with.
func (s *Service) RegisteredReport(ctx context.Context, id digest.Digest) ([]byte, error) {
	records, err := recordinfo.RecordsOf(s.ledger.State(), s.cfg.Centre, id)
	if err != nil {
		return nil, fmt.Errorf("report of submission %s: %w", id.Hex(), rpc.ErrNotFound)
	}
	return s.repos.InspectionReport(ctx, records[0])
}

// Watch streams the submission whenever it got on, until it has reached what the caller waits for.
func (s SubmissionsServer) Watch(req *nodepb.WatchSubmissionRequest, stream nodepb.Submissions_WatchServer) error {
	id, err := call.ParseID(req.GetId())
	if err != nil {
		return err
	}
	until, err := Reached(req)
	if err != nil {
		return err
	}
	var last *nodepb.Submission
	for {
		moved, applied, looked := s.pipeline.Changed(), s.ledger.State().Changed(), time.Now()
		v, err := s.shown(stream.Context(), id)
		if err != nil {
			return err
		}
		if last == nil || !proto.Equal(last, v) {
			if err := stream.Send(v); err != nil {
				return err
			}
			last = v
		}
		if until(v) {
			return nil
		}
		select {
		case <-stream.Context().Done():
			return stream.Context().Err()
		case <-moved:
		case <-applied:
		}
		job.Sleep(stream.Context(), 100*time.Millisecond-time.Since(looked)) // many changes, one look
	}
}

// Reached returns when a watcher is served; a returned or refused submission gets no further.
func Reached(req *nodepb.WatchSubmissionRequest) (func(*nodepb.Submission) bool, error) {
	closed := func(v *nodepb.Submission) bool { return v.GetState() == "returned" || v.GetState() == "refused" }
	registered := func(v *nodepb.Submission) bool { return v.GetState() == "registered" }
	inspected := func(v *nodepb.Submission) bool { return v.GetState() != "announced" && v.GetState() != "received" }
	switch req.GetUntil() {
	case "registered", "":
		return func(v *nodepb.Submission) bool { return closed(v) || registered(v) }, nil
	case "decided":
		return func(v *nodepb.Submission) bool { return inspected(v) && v.GetState() != "inspected" }, nil
	case "inspected":
		return inspected, nil
	case "published":
		return func(v *nodepb.Submission) bool { return closed(v) || registered(v) && v.GetPublished() }, nil
	case "offsite":
		want := max(req.GetOffsiteCopies(), 1)
		return func(v *nodepb.Submission) bool {
			return closed(v) || registered(v) && v.GetPublished() && v.GetOffsiteCopies() >= want
		}, nil
	default:
		return nil, fmt.Errorf("wait until %q: want inspected, decided, registered, published or offsite: %w", req.GetUntil(), rpc.ErrInvalid)
	}
}
