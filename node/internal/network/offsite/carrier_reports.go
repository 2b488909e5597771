package offsite

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"dengbei/node/internal/host/call"
	"dengbei/node/internal/host/clip"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry/life"
	"dengbei/registry/registrypb"
	"dengbei/replication/carrier"
)

// eventMedium has the report on a medium of a complete set, or on its part, in the place of [ledger.EventCarrier]: earlier releases skip it.
const eventMedium = "medium"

// carrierStatement is what this centre signs of a report: whoever leads could seal one to it, or repeat an old one.
func carrierStatement(origin string, e *registrypb.Event, report string) []byte {
	return fmt.Appendf(nil, "dengbei/carrier-report/v1\n%s\n%s\n%x\n%d\n%s\n", origin, e.GetRepository(), e.GetId(), e.GetAtMillis(), report)
}

// CarrierIndex gathers what the registry has of this centre's carriers, as it has signed it. What its keys do not open was lost with an earlier key;
// reading the carrier again registers it again.
func (s *Service) CarrierIndex() (*carrier.Inventory, error) { return s.CarriersOf(s.cfg.Centre) }

// CarriersOf returns the carriers of the repositories of this centre, or of one below it.
func (s *Service) CarriersOf(code string) (*carrier.Inventory, error) {
	all, err := s.inventory(code)
	if err != nil {
		return nil, err
	}
	return all.Only(isIndexed), nil
}

func isIndexed(e *carrier.Entry) bool { return e.Kind == "" && !e.Seeds() }

// AllCarriers is [Service.CarrierIndex] with the media of complete sets, and the drives for online holders.
func (s *Service) AllCarriers() (*carrier.Inventory, error) { return s.inventory(s.cfg.Centre) }

// inventoryOf applies each report on a medium to its parts too. So a part counts only once its medium is registered.
func inventoryOf(reports []datedReport, code string) *carrier.Inventory {
	qualifyShared(reports, code)
	all, parts := &carrier.Inventory{}, map[string][]carrier.Report{}
	reports = slices.DeleteFunc(reports, func(r datedReport) bool {
		first := r.Contents != nil && r.Contents.PartOf != ""
		if first {
			parts[r.Contents.PartOf] = append(parts[r.Contents.PartOf], r.Report)
		}
		return first
	})
	for _, r := range reports {
		all.Add(r.at, r.Report)
		for _, p := range parts[r.Carrier.Number] {
			if p.Carrier.Written.Equal(r.Carrier.Written) { // else of an attempt that was never registered
				r.Carrier, r.Contents = p.Carrier, p.Contents
				all.Add(r.at, r.Report)
			}
		}
	}
	return all
}

type datedReport struct {
	carrier.Report
	at time.Time
}

// Register registers reports in the caller's name, in their order. The parts of a new medium come before it.
func (s *Service) Register(ctx context.Context, reports ...carrier.Report) error {
	s.reporting.Lock()
	defer s.reporting.Unlock()
	if err := s.ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
		return err
	}
	all, err := s.AllCarriers()
	if err != nil {
		return err
	}
	for _, r := range reports {
		r.Carrier.Number = ListedNumber(all, r.Carrier)
		if err := all.Same(r.Carrier); err != nil {
			return fmt.Errorf("%w: %w", rpc.ErrInvalid, err)
		}
		r.Faults = fewFaults(r.Faults)
		if err := s.register(ctx, all, r); err != nil {
			return err
		}
	}
	return nil
}

// subjectOf returns the repository that the events of a carrier are filed under: for a medium, any of this centre.
func (s *Service) subjectOf(c carrier.Carrier) (string, error) {
	state := s.ledger.State()
	if c.Kind != "" {
		all, err := state.Repositories(s.cfg.Centre)
		if len(all) == 0 || state.CentreOf(c.Centre) != s.cfg.Centre {
			return "", cmp.Or(err, fmt.Errorf("medium %s is of centre %s: %w", c.Number, c.Centre, rpc.ErrInvalid))
		}
		return all[0].GetId(), err
	}
	head, err := state.Head(c.Repository)
	if err != nil {
		return "", fmt.Errorf("carrier %s: %w", c.Number, err)
	}
	if state.CentreOf(c.Centre) != s.cfg.Centre || c.To.Manifest > head.GetSequence()+1 {
		return "", fmt.Errorf("carrier %s has backup %d of %s of centre %s, this is centre %s with %d: %w",
			c.Number, c.To.Manifest-1, c.Repository, c.Centre, s.cfg.Centre, head.GetSequence(), rpc.ErrInvalid)
	}
	return c.Repository, nil
}

// register adds a report to all and to the registry. s.reporting is held.
func (s *Service) register(ctx context.Context, all *carrier.Inventory, r carrier.Report) error {
	repository, err := s.subjectOf(r.Carrier)
	if err != nil {
		return err
	}
	covered := all.Covered(repository, r.Carrier.Set).Manifest
	e := &registrypb.Event{Repository: repository, Id: make([]byte, 16), AtMillis: time.Now().UnixMilli()}
	if known := all.Find(r.Carrier.Number); known != nil { // events are read in the order of their times, and the last report counts
		if known.Destruction != nil && !r.Read {
			return message.New("offline.destroyed", "carrier", known.Number).Wrap(rpc.ErrState)
		}
		e.AtMillis = max(e.GetAtMillis(), known.ReportedAt().UnixMilli()+1)
	}
	all.Add(time.UnixMilli(e.GetAtMillis()), r)
	field := eventMedium
	if r.Carrier.Kind == "" && r.Contents == nil {
		field, e.ManifestSequence = ledger.EventCarrier, max(covered, all.Covered(repository, r.Carrier.Set).Manifest)-1
	}
	if r.AnnouncedBy != "" {
		field = eventAnnounced
	}
	text, err := json.Marshal(r)
	if err != nil {
		return fmt.Errorf("carrier %s: %w", r.Carrier.Number, err)
	}
	rand.Read(e.Id)
	_, signature, err := s.keys.SignStatement(func(origin string) []byte { return carrierStatement(origin, e, string(text)) })
	if err != nil {
		return err
	}
	fields := map[string]string{
		ledger.EventBy: call.AccountOf(rpc.CallerOf(ctx).Subject), ledger.EventNote: noteOf(r), field: string(text), ledger.EventSignature: signature,
	}
	if err := s.outbox.Fill(e, life.Carried, fields); err != nil {
		return err
	}
	if _, err := s.ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_PutEvent{PutEvent: e}}); err != nil {
		return err
	}
	s.loads.registered(r.Carrier.Number)
	return nil
}

// fewFaults keeps a report within what an event may take.
func fewFaults(faults []string) []string {
	const most, length = 20, 300
	out := make([]string, 0, most)
	for i, f := range faults {
		if i == most-1 && len(faults) > most {
			return append(out, fmt.Sprintf("and %d more", len(faults)-i))
		}
		out = append(out, clip.Bytes(f, length))
	}
	return out
}

func noteOf(r carrier.Report) string {
	what := "written, not read back yet"
	switch {
	case r.AnnouncedBy != "":
		what = "is being written"
	case r.GivenUp != "":
		what = "given up: " + r.GivenUp
	case len(r.Faults) > 0:
		what = fmt.Sprintf("read, %d faults, such as %s", len(r.Faults), r.Faults[0])
	case r.Read:
		what = "read, every byte is right"
	}
	return fmt.Sprintf("carrier %s of set %s %s", r.Carrier.Number, r.Carrier.Set, what)
}
