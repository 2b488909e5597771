package offsite

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
	"dengbei/replication/carrier"
)

// CarriersServer is about copies on media. What is known of them are events in the registry, sealed to this centre, so that a centre
// that was destroyed still knows what lies in which cupboard.
type CarriersServer struct {
	nodepb.UnimplementedCarriersServer
	*Service
	Proofs ProofSource
}

// List shows the carriers of this centre, and what is to be done.
func (s CarriersServer) List(ctx context.Context, _ *nodepb.ListCarriersRequest) (*nodepb.ListCarriersReply, error) {
	if err := call.RequireOwnCentre(ctx, s.cfg.Centre); err != nil {
		return nil, err
	}
	all, err := s.AllCarriers()
	if err != nil {
		return nil, err
	}
	outdated, _ := s.outdated(ctx, all) // before a recovery the orders cannot be read, and this list is needed most
	unread, err := s.UnreadReports()
	if err != nil {
		return nil, err
	}

	reply := &nodepb.ListCarriersReply{UnknownMedia: Days(unread)}
	for _, e := range all.Entries() {
		c, err := carrierOf(e)
		if err != nil {
			return nil, err
		}
		c.Outdated, c.Uncertain = outdated.All[e.Number], outdated.Uncertain[e.Number]
		if c.SizeBytes = SizeWithParts(all, e); e.Kind != "" {
			reply.Media = append(reply.Media, c)
		} else {
			reply.Carriers = append(reply.Carriers, c)
		}
	}
	repositories, err := s.ledger.State().Repositories(s.cfg.Centre)
	if err != nil {
		return nil, err
	}
	for _, r := range repositories {
		for _, set := range all.Only(func(e *carrier.Entry) bool { return !e.Seeds() }).Sets(r.GetId()) {
			size, err := s.Unwritten(all, r.GetId(), set)
			if err != nil {
				return nil, err
			}
			if size > 0 {
				reply.Unwritten = append(reply.Unwritten, &nodepb.Unwritten{Repository: r.GetId(), Set: set, SizeBytes: size})
			}
		}
	}
	samplings, err := s.samplings(all, time.Now())
	for _, x := range samplings {
		reply.Samplings = append(reply.Samplings, &nodepb.Sampling{
			Medium: string(x.Medium), Year: uint32(x.Year), DueAtMillis: x.Due.UnixMilli(), Of: uint32(x.Of), Carriers: x.Carriers, Failed: x.Failed,
		})
	}
	return reply, err
}

// SizeWithParts returns the payload of a carrier, and of those inside it.
func SizeWithParts(all *carrier.Inventory, e *carrier.Entry) (size uint64) {
	for _, other := range all.Entries() {
		if other == e || other.Contents.PartOf == e.Number {
			size += uint64(other.SizeBytes)
		}
	}
	return size
}

func carrierOf(e *carrier.Entry) (*nodepb.Carrier, error) {
	description, err := e.Encode()
	c := &nodepb.Carrier{Description: description, Place: e.Place, Faults: e.Faults, GivenUp: e.GivenUp, PartOf: e.Contents.PartOf,
		Destruction: DestructionOf(e), ImageRead: e.ImageRead, Records: e.Contents.Records, System: e.Contents.System > 0, TradeSecrets: e.Contents.TradeSecrets}
	if _, err := os.Stat(e.Contents.Image); err == nil {
		c.Image = e.Contents.Image
	}
	if !e.ReadAt.IsZero() {
		c.ReadAtMillis = e.ReadAt.UnixMilli()
	}
	return c, err
}

// samplings draws by the last checkpoint that was published when a sample became due.
func (s *Service) samplings(all *carrier.Inventory, now time.Time) ([]carrier.Sampling, error) {
	rule := func(m carrier.Medium) carrier.Rule {
		c := s.cfg.Carriers
		if m == carrier.Optical {
			return carrier.Rule{Every: c.OpticalEvery, Percent: c.SamplePercent}
		}
		return carrier.Rule{Every: c.MagneticEvery, Percent: c.SamplePercent}
	}
	here := all.Only(func(e *carrier.Entry) bool { return !e.Away() && e.Contents.PartOf == "" })
	return here.Samplings(now, rule, func(at time.Time) ([]byte, error) {
		cp, err := s.ledger.State().CheckpointAt(at.UnixMilli())
		if errors.Is(err, registry.ErrNotFound) { // by this centre's clock nothing was published then
			return nil, nil
		}
		return cp.GetRoot(), err
	})
}

// CarrierSets returns the sets of carriers that have a record, all of them read back.
func (s *Service) CarrierSets(rec *registrypb.Record) ([]string, error) {
	all, err := s.CarrierIndex()
	if err != nil || registry.Lost(rec) { // those written since pass over its files
		return nil, err
	}
	return slices.DeleteFunc(all.Sets(rec.GetRepository()), func(set string) bool {
		return all.Covered(rec.GetRepository(), set).Manifest <= rec.GetManifestSequence()
	}), nil
}

// Unwritten returns about how many bytes of a repository are on no carrier of a set.
func (s *Service) Unwritten(all *carrier.Inventory, repository, set string) (uint64, error) {
	var total uint64
	for _, gap := range all.Gaps(repository, set) {
		size, err := s.sizeOf(repository, gap)
		if err != nil {
			return 0, err
		}
		total += size
	}
	return total, nil
}

// sizeOf returns about how many bytes the files in a gap have: where it ends in the middle of what a backup brought, they count as equal.
func (s *Service) sizeOf(repository string, gap carrier.Gap) (uint64, error) {
	chain, err := s.ledger.State().Manifests(repository, gap.From.Manifest-1, 0)
	if err != nil {
		return 0, err
	}
	var total uint64
	for _, m := range chain {
		files := m.GetFilesAdded() + 1 // with the manifest
		first, end := uint64(0), files
		if m.GetSequence() == gap.From.Manifest {
			first = min(gap.From.Files, files)
		}
		if gap.Until != (carrier.Mark{}) && m.GetSequence() >= gap.Until.Manifest {
			end = 0
			if m.GetSequence() == gap.Until.Manifest {
				end = min(gap.Until.Files, files)
			}
		}
		if end > first {
			total += (m.GetBytesAdded() + m.GetDocumentBytes()) * (end - first) / files
		}
	}
	return total, nil
}

// Report registers what happened to a carrier.
func (s CarriersServer) Report(ctx context.Context, req *nodepb.ReportCarrierRequest) (*nodepb.Carrier, error) {
	if err := call.RequireOwnCentre(ctx, s.cfg.Centre); err != nil {
		return nil, err
	}
	s.reporting.Lock() // a number is given once
	defer s.reporting.Unlock()
	if err := s.ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
		return nil, err
	}
	all, err := s.AllCarriers()
	if err != nil {
		return nil, err
	}
	r := carrier.Report{Remains: req.GetGivenUp() != "", Place: req.GetPlace(), Read: req.GetRead(), Faults: fewFaults(req.GetFaults()), GivenUp: req.GetGivenUp()}
	if len(req.GetDescription()) > 0 {
		r.Carrier, err = carrier.Parse(req.GetDescription())
		if err == nil {
			r.Carrier.Number = ListedNumber(all, r.Carrier)
			err = all.Same(r.Carrier)
		}
		if err != nil {
			return nil, fmt.Errorf("%w: %w", rpc.ErrInvalid, err)
		}
	} else if e := all.Find(req.GetNumber()); e != nil {
		r.Carrier = e.Carrier
	} else {
		return nil, fmt.Errorf("carrier %.80q: %w", req.GetNumber(), rpc.ErrNotFound)
	}
	if all.Find(r.Carrier.Number) == nil && r.Carrier.Kind != "" {
		return nil, fmt.Errorf("this centre does not know medium %s: load it at the node, and run `dengbei carrier set check`: %w", r.Carrier.Number, rpc.ErrNotFound)
	}
	if err := s.register(ctx, all, r); err != nil {
		return nil, err
	}
	return carrierOf(all.Find(r.Carrier.Number))
}

// DueCarriers are samples to be read, carriers that are no copy as they are, and drives between centres.
func (s *Service) DueCarriers(now, _ time.Time) ([]*nodepb.DueItem, error) {
	all, err := s.AllCarriers()
	if err != nil {
		return nil, err
	}
	samplings, err := s.samplings(all, now)
	if err != nil {
		return nil, err
	}
	items, err := s.dueSeedings(all)
	if err != nil {
		return nil, err
	}
	unknown, err := s.dueUnknown(now)
	if err != nil {
		return nil, err
	}
	items = append(items, unknown...)
	for _, s := range samplings {
		of, carriers := fmt.Sprint(s.Of), strings.Join(s.Carriers, ", ")
		what := message.New("due.carrier_sample", "n", of, "carriers", carriers)
		if s.Failed != "" {
			what = message.New("due.carrier_all", "n", of, "carrier", s.Failed, "carriers", carriers)
		}
		items = append(items, call.Remind(&nodepb.DueItem{Kind: "carrier", Subject: fmt.Sprintf("%s %d", s.Medium, s.Year), Count: uint32(len(s.Carriers)), SinceMillis: s.Due.UnixMilli()},
			what))
	}
	for _, e := range all.Entries() {
		item := &nodepb.DueItem{Kind: "carrier", Subject: e.Number, SinceMillis: e.ReadAt.UnixMilli()}
		switch {
		case e.GivenUp != "" || e.Sound() || e.Contents.PartOf != "" && (e.Holds() || !all.Find(e.Contents.PartOf).Holds()):
			continue
		case e.Holds():
			item.SinceMillis = e.Written.UnixMilli()
			call.Remind(item, message.New("due.carrier_unread"))
		default:
			call.Remind(item, message.New("due.carrier_damaged"))
		}
		items = append(items, item)
	}
	return items, nil
}
