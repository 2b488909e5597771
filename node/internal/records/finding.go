package records

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/internal/call"
	"dengbei/node/internal/checkpoint"
	"dengbei/node/internal/itemlist"
	"dengbei/node/internal/job"
	"dengbei/node/internal/ledger"
	"dengbei/node/internal/storage"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/catalogue"
	"dengbei/registry/fournature"
	"dengbei/registry/registrypb"
)

// FileLists knows the files of this centre's records, by the payload manifests in their bags: what the certificates commit to,
// and what comes back with a recovery. It enters them into the catalogue, which says where to look for a file.
type FileLists struct {
	centre    string
	catalogue *catalogue.Catalogue
	ledger    *ledger.Ledger
	repos     *storage.Repositories
	lists     *itemlist.Lists
	log       *slog.Logger
}

// NewFileLists returns the file lists of a centre's records, which fill as its job runs.
func NewFileLists(centre string, c *catalogue.Catalogue, l *ledger.Ledger, repos *storage.Repositories, lists *itemlist.Lists, log *slog.Logger) *FileLists {
	return &FileLists{centre: centre, catalogue: c, ledger: l, repos: repos, lists: lists, log: log}
}

const (
	ListPause     = 10 * time.Minute // until a list that cannot be read is tried again: its repository may have come back
	listsPolling  = 5 * time.Second  // while there is nothing to do, or a recovery is under way
	listsAtOnce   = 64
	digestsAtOnce = 1 << 17 // and one record more
)

// job enters lists as records arrive.
func (f *FileLists) job() job.Job {
	return job.Job{
		Name: "file-lists", Every: listsPolling, Changed: f.catalogue.Changed, Failure: job.Log(slog.LevelError, "files of records are not entered"),
		Run: func(ctx context.Context) (time.Duration, error) {
			began := time.Now()
			done, err := f.Some(ctx, began)
			if err == nil && done > 0 {
				return max(job.Now, catalogue.Rest(time.Since(began))), nil
			}
			return 0, err
		},
	}
}

// Some enters the lists of a few records and returns how many it looked at.
func (f *FileLists) Some(ctx context.Context, now time.Time) (int, error) {
	recovering, err := f.repos.Recovering()
	if err != nil || recovering {
		return 0, err
	}
	seqs, err := f.catalogue.Unlisted(ctx, now, listsAtOnce)
	if err != nil {
		return 0, err
	}
	var lists []catalogue.FileList
	reports := inspected{lists: f}
	var unread, never []uint64
	var first error
	for digests := 0; digests < digestsAtOnce && len(lists)+len(unread) < len(seqs); {
		seq := seqs[len(lists)+len(unread)]
		rec, err := f.ledger.State().RecordBySeq(seq)
		if err != nil {
			return 0, err
		}
		list, err := f.list(ctx, rec)
		formats, unknown := reports.formats(ctx, rec)
		if unknown != nil && !errors.Is(storage.Unreadable(unknown), rpc.ErrLost) { // it may come back
			err = cmp.Or(err, unknown)
		} else if unknown != nil && ctx.Err() == nil {
			f.log.Warn("nobody knows the formats of a record's files", "number", rec.GetNumber(), "err", unknown)
		}
		if ctx.Err() != nil {
			return 0, ctx.Err()
		}
		if errors.Is(err, registry.ErrDestroyed) {
			never = append(never, seq)
		}
		if err != nil {
			unread, first = append(unread, seq), cmp.Or(first, err)
			continue
		}
		lists = append(lists, catalogue.FileList{Seq: seq, Digests: list, Formats: formats})
		digests += len(list)
	}
	if len(lists) > 0 {
		if err := f.catalogue.PutFiles(ctx, lists...); err != nil {
			return 0, err
		}
	}
	if len(unread) > 0 {
		f.log.Warn("files of registered records cannot be read", "records", len(unread), "err", first)
		if err := f.catalogue.Postpone(ctx, now.Add(ListPause), unread...); err != nil {
			return 0, err
		}
	}
	if len(never) > 0 { // they stay among what was not looked through
		if err := f.catalogue.Postpone(ctx, now.AddDate(1000, 0, 0), never...); err != nil {
			return 0, err
		}
	}
	return len(lists) + len(unread), nil
}

// Again has the files of a record entered soon, if they could not be: its bytes have come back.
func (f *FileLists) Again(number string) {
	rec, err := f.ledger.State().RecordByNumber(number)
	if err == nil {
		err = f.catalogue.Postpone(context.Background(), time.Time{}, rec.GetSeq())
	}
	if err != nil {
		f.log.Warn("files of a record that has come back are entered later", "number", number, "err", err)
	}
}

// list returns the digests of a record's files in both algorithms, and what its archival codes are found by.
func (f *FileLists) list(ctx context.Context, rec *registrypb.Record) (all []digest.Digest, err error) {
	bag, all, err := f.digests(ctx, rec)
	var codes []string
	if err == nil {
		codes, err = bag.Codes(ctx, fournature.ArchivalCodes)
	}
	if err != nil {
		return nil, fmt.Errorf("files of record %s: %w", rec.GetNumber(), err)
	}
	for _, code := range codes {
		all = append(all, codeKey(code))
	}
	return all, nil
}

func (f *FileLists) digests(ctx context.Context, rec *registrypb.Record) (_ *storage.RegisteredBag, all []digest.Digest, err error) {
	bag, err := f.repos.OpenBag(ctx, rec)
	for _, alg := range []digest.Algorithm{digest.SHA256, digest.SM3} {
		if err == nil {
			err = bag.Each(ctx, alg, func(_ []byte, sum digest.Digest, _ string) { all = append(all, sum) })
		}
	}
	if err == nil && itemlist.IsContainer(bag) {
		var members []digest.Digest
		members, err = itemlist.MemberDigests(ctx, rec, bag)
		all = append(all, members...)
	}
	return bag, all, err
}

// Bounds of one answer: a form or a logo may be in every record.
const (
	maxFound         = 16
	maxProofManifest = 128 << 10
)

// find looks for a file in this centre's records; an empty registrant stands for all. It returns the records without what is
// known of them otherwise.
func (f *FileLists) find(ctx context.Context, file digest.Digest, registrant string) (found []*nodepb.FoundRecord, more bool, searched *nodepb.SearchedCentre, err error) {
	searched = &nodepb.SearchedCentre{Centre: f.centre}
	seqs, unread, err := f.catalogue.Holding(ctx, file, registrant, maxFound+1)
	if err != nil {
		return nil, false, nil, err
	}
	searched.Unread = unread
	if len(seqs) > maxFound {
		seqs, more = seqs[:maxFound], true
	}
	for _, seq := range seqs {
		rec, err := f.ledger.State().RecordBySeq(seq)
		if err != nil {
			return nil, false, nil, err
		}
		if registrant != "" && registry.CurrentUnit(rec) != registrant { // the catalogue is behind
			continue
		}
		x, err := f.prove(ctx, rec, file)
		if ctx.Err() != nil {
			return nil, false, nil, ctx.Err()
		}
		if err != nil {
			searched.Unread++
			searched.Failure = fmt.Sprintf("record %s may hold the file, which cannot be checked now: %v", rec.GetNumber(), err)
			continue
		}
		if x != nil {
			found = append(found, x)
		}
	}
	return found, more, searched, nil
}

// prove looks for a file in the list that a record's leaf commits to. It returns nil if it is not there.
func (f *FileLists) prove(ctx context.Context, rec *registrypb.Record, file digest.Digest) (*nodepb.FoundRecord, error) {
	bag, err := f.repos.OpenBag(ctx, rec)
	if err != nil {
		return nil, err
	}
	x := &nodepb.FoundRecord{Record: &nodepb.Record{Record: rec}}
	holds, long := false, false
	err = bag.Each(ctx, file.Algorithm(), func(line []byte, sum digest.Digest, path string) {
		if sum == file && !holds {
			x.Path, holds = path, true
		}
		if long = long || len(x.Manifest)+len(line) > maxProofManifest; !long {
			x.Manifest = append(x.Manifest, line...)
		}
	})
	if err == nil && !holds && itemlist.IsContainer(bag) {
		return f.proveMember(ctx, rec, file)
	}
	if err != nil || !holds {
		return nil, err
	}
	if long {
		x.Manifest = nil
	}
	return x, nil
}

// proveMember looks for a file inside a record's container, by the record's item list. It returns nil if it is not there.
func (f *FileLists) proveMember(ctx context.Context, rec *registrypb.Record, file digest.Digest) (*nodepb.FoundRecord, error) {
	f.lists.Await(ctx)
	e, member, err := f.lists.FindMember(ctx, rec, file)
	if err != nil || e == nil {
		return nil, err
	}
	x := &nodepb.FoundRecord{Record: &nodepb.Record{Record: rec}, Path: storage.PayloadDir + member.FullPath(), Item: e.ID.String(),
		ProofNamesContainer: e.ProofNamesContainer()}
	if x.ItemProof, _, err = f.lists.Prove(e); errors.Is(err, rpc.ErrNotPublished) {
		err = nil
	}
	return x, err
}

// How often one caller may ask for files: so many at once, and so many a second in the long run.
const (
	maxQuestions    = 200
	questionsPerSec = 5
)

// findScope says where a caller of a centre's node may look for files: in the centre's own records, and in those of the centres
// below it that are also the caller's own or below it. members are the codes of all that ever were.
func findScope(divisions *registry.DivisionTable, caller identity.Subject, centre string, members []string) (here bool, below []string, err error) {
	reads := func(code string) bool { return caller.Code == code || divisions.Supervises(caller.Code, code) }
	if caller.Has(identity.Registrant) {
		if caller.Code != centre {
			return false, nil, fmt.Errorf("%s asks for its records at centre %s, this is %s: %w", caller, caller.Code, centre, rpc.ErrElsewhere)
		}
		return true, nil, nil
	}
	for _, code := range members {
		if divisions.CentreOf(code) == code && divisions.Supervises(centre, code) && reads(code) && !slices.Contains(below, code) {
			below = append(below, code)
		}
	}
	here = reads(centre)
	if !here && below == nil {
		return false, nil, fmt.Errorf("%s has no right to look for files in the records of centre %s: %w", caller, centre, rpc.ErrDenied)
	}
	return here, below, nil
}

// Find says which records hold a file. Only the centre that has the records knows their files, so the others below this one
// are asked; whatever could not be looked through is named.
func (s RecordsServer) Find(ctx context.Context, req *nodepb.FindRecordsRequest) (*nodepb.FindRecordsReply, error) {
	caller := rpc.CallerOf(ctx).Subject
	file, err := digest.Parse(req.GetDigest())
	if err != nil {
		return nil, err
	}
	members, err := s.ledger.State().AllMembers()
	if err != nil {
		return nil, err
	}
	codes := make([]string, len(members))
	for i, m := range members {
		codes[i] = m.GetCode()
	}
	here, below, err := findScope(s.ledger.State().Divisions(), caller, s.cfg.Centre, codes)
	if err != nil {
		return nil, err
	}
	if !caller.Has(identity.Centre) { // which has counted its own people's questions
		if err := s.questions.Ask(caller.String(), time.Now()); err != nil {
			return nil, err
		}
	}
	if req.GetHere() {
		below = nil
	}
	reply := &nodepb.FindRecordsReply{}
	if here {
		registrant := ""
		if caller.Has(identity.Registrant) {
			registrant = call.RegistrantOf(caller)
		}
		if reply, err = s.findHere(ctx, file, registrant); err != nil {
			return nil, err
		}
	}
	for _, r := range s.findBelow(ctx, req.GetDigest(), below) {
		reply.Found = append(reply.Found, r.GetFound()...)
		reply.Searched = append(reply.Searched, r.GetSearched()...)
		reply.More = reply.GetMore() || r.GetMore()
	}
	slices.SortFunc(reply.Found, func(a, b *nodepb.FoundRecord) int {
		return cmp.Compare(a.GetRecord().GetRecord().GetSeq(), b.GetRecord().GetRecord().GetSeq())
	})
	if len(reply.Found) > maxFound {
		reply.Found, reply.More = reply.Found[:maxFound], true
	}
	return reply, nil
}

func (s *Service) findHere(ctx context.Context, file digest.Digest, registrant string) (*nodepb.FindRecordsReply, error) {
	caller := rpc.CallerOf(ctx).Subject
	behind := s.ledger.AwaitReplay(ctx)
	size := s.ledger.State().Size()
	if err := s.AwaitCatalogue(ctx, size); err != nil {
		return nil, err
	}
	watermark, err := s.catalogue.Watermark(ctx)
	if err != nil {
		return nil, err
	}
	found, more, searched, err := s.files.find(ctx, file, registrant)
	if err != nil {
		return nil, err
	}
	if watermark < size {
		searched.Failure = fmt.Sprintf("the newest %d records of the registry are not looked through yet", size-watermark)
	}
	if behind != nil {
		searched.Failure = behind.Error()
	}
	for _, x := range found {
		rec := x.GetRecord().GetRecord()
		if x.Record, err = s.recordView(ctx, rec); err != nil {
			return nil, err
		}
		x.Certificate, _, err = checkpoint.CertificateOf(s.ledger.State(), s.Opener(caller, rec), rec)
		if err != nil && !errors.Is(err, rpc.ErrNotPublished) {
			return nil, err
		}
	}
	return &nodepb.FindRecordsReply{Found: found, More: more, Searched: []*nodepb.SearchedCentre{searched}}, nil
}

// findTimeout is how long another centre may take to answer.
const findTimeout = 10 * time.Second

// findBelow asks other centres for a file in their own records. One that does not answer is named in its place.
func (s *Service) findBelow(ctx context.Context, file string, codes []string) []*nodepb.FindRecordsReply {
	ctx, cancel := context.WithTimeout(ctx, findTimeout)
	defer cancel()
	replies := make([]*nodepb.FindRecordsReply, len(codes))
	var wg sync.WaitGroup
	for i, code := range codes {
		wg.Go(func() {
			var err error
			if replies[i], err = s.askFind(ctx, code, file); err != nil {
				replies[i] = &nodepb.FindRecordsReply{Searched: []*nodepb.SearchedCentre{{Centre: code, Failure: err.Error()}}}
			}
		})
	}
	wg.Wait()
	return replies
}

func (s *Service) askFind(ctx context.Context, code, file string) (*nodepb.FindRecordsReply, error) {
	m, err := s.ledger.State().Member(code)
	if errors.Is(err, registry.ErrNotFound) {
		return nil, errors.New("the centre has no node now")
	}
	if err != nil {
		return nil, err
	}
	conn, err := s.peers.Conn(registry.MemberID(m))
	if err != nil {
		return nil, err
	}
	return nodepb.NewRecordsClient(conn).Find(ctx, &nodepb.FindRecordsRequest{Digest: file, Here: true})
}
