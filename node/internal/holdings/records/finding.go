package records

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/internal/holdings/certificates"
	"dengbei/node/internal/holdings/filelist"
	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
)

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
	members, err := s.c.Ledger.State().AllMembers()
	if err != nil {
		return nil, err
	}
	codes := make([]string, len(members))
	for i, m := range members {
		codes[i] = m.GetCode()
	}
	here, below, err := findScope(s.c.Ledger.State().Divisions(), caller, s.c.Node.Centre, codes)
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
	if len(reply.Found) > filelist.MaxFound {
		reply.Found, reply.More = reply.Found[:filelist.MaxFound], true
	}
	return reply, nil
}

func (s *Service) findHere(ctx context.Context, file digest.Digest, registrant string) (*nodepb.FindRecordsReply, error) {
	caller := rpc.CallerOf(ctx).Subject
	size := s.c.Ledger.State().Size()
	if err := s.AwaitCatalogue(ctx, size); err != nil {
		return nil, err
	}
	watermark, err := s.c.Catalogue.Watermark(ctx)
	if err != nil {
		return nil, err
	}
	found, more, searched, err := s.c.Files.Find(ctx, file, registrant)
	if err != nil {
		return nil, err
	}
	if watermark < size {
		searched.Failure = fmt.Sprintf("the newest %d records of the registry are not looked through yet", size-watermark)
	}
	for _, x := range found {
		rec := x.GetRecord().GetRecord()
		if x.Record, err = s.recordView(ctx, rec); err != nil {
			return nil, err
		}
		if s.c.Ledger.CheckRecord(s.c.Node.Centre, rec) != nil { // officers may find it, to block it
			x.Manifest, x.ItemProof = nil, nil
			continue
		}
		x.Certificate, _, err = certificates.CertificateOf(s.c.Ledger.State(), s.Opener(caller, rec), rec)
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
	m, err := s.c.Ledger.State().Member(code)
	if errors.Is(err, registry.ErrNotFound) {
		return nil, errors.New("the centre has no node now")
	}
	if err != nil {
		return nil, err
	}
	conn, err := s.c.Peers.Conn(registry.MemberID(m))
	if err != nil {
		return nil, err
	}
	return nodepb.NewRecordsClient(conn).Find(ctx, &nodepb.FindRecordsRequest{Digest: file, Here: true})
}
