package offsite

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"slices"
	"sync"
	"time"

	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/registry"
	"dengbei/registry/life"
	"dengbei/registry/registrypb"
	"dengbei/replication/carrier"
)

// carrierCache keeps, in memory only, what was decrypted and verified of carrier reports. Each use compares it with the registry's events and
// with the keys, so a recovery, a merger and a new report need not tell it anything.
type carrierCache struct {
	mu       sync.Mutex // guards byCentre, and is held while reports are opened so that none is opened twice
	byCentre map[string]openedReports
}

// openedReports is what some keys have made of a centre's events.
type openedReports struct {
	keys      reportKeys
	texts     map[eventDigest]string // empty for a report that does not open, or that the centre has not signed
	inventory *carrier.Inventory
	unread    []int64 // when the reports without a text were made, in milliseconds
}

// reportKeys stands for all that decides whether a report counts, apart from its event.
type reportKeys struct {
	sealing int    // how many sealing keys this centre has; they are only ever added to
	signers string // verifier keys of the authorities whose records the reporting centre has
	server  string // ID of its present one, since the announcements of lost ones count
}

// eventDigest covers all that is read of a report's event.
type eventDigest [sha256.Size]byte

type carrierEvent struct {
	*registrypb.Event
	digest eventDigest
}

// ForgetCarriers drops the decrypted carrier reports from memory.
func (s *Service) ForgetCarriers() {
	s.carriers.mu.Lock()
	defer s.carriers.mu.Unlock()
	s.carriers.byCentre = nil
}

// inventory returns the carriers of a centre as it has signed them. The caller may change the result.
func (s *Service) inventory(code string) (*carrier.Inventory, error) {
	known, err := s.reportsOf(code)
	if known.inventory == nil {
		return &carrier.Inventory{}, err
	}
	return known.inventory.Clone(), nil
}

// UnreadReports returns when the reports on this centre's carriers were made that it cannot read, as after the loss of a key.
// The carriers of those reports may be missing from every list.
func (s *Service) UnreadReports() (atMillis []int64, _ error) {
	known, err := s.reportsOf(s.cfg.Centre)
	return slices.Clone(known.unread), err
}

// reportsOf returns the cached reports of a centre, brought up to date. The result is shared: do not change it.
func (s *Service) reportsOf(code string) (openedReports, error) {
	s.carriers.mu.Lock()
	defer s.carriers.mu.Unlock()

	state := s.ledger.State()
	events, err := carrierEvents(state, code)
	if err != nil || len(events) == 0 {
		return openedReports{}, err
	}
	keys, err := s.reportKeys(state, code)
	if err != nil {
		return openedReports{}, err
	}

	known := s.carriers.byCentre[code]
	if known.keys != keys {
		known = openedReports{keys: keys}
	}
	isNew := func(e carrierEvent) bool {
		_, opened := known.texts[e.digest]
		return !opened
	}
	if len(events) != len(known.texts) || slices.ContainsFunc(events, isNew) {
		if known.texts, err = s.openReports(state, code, events, known.texts); err != nil {
			return openedReports{}, err
		}
		reports, err := withoutSettled(state, decodeReports(events, known.texts))
		if err != nil {
			return openedReports{}, err
		}
		known.inventory = inventoryOf(reports, code)
		known.unread = unreadTimes(events, known.texts)

		if s.carriers.byCentre == nil {
			s.carriers.byCentre = map[string]openedReports{}
		}
		s.carriers.byCentre[code] = known
	}
	return known, nil
}

// carrierEvents returns the events about the carriers of a centre, by repository and time.
func carrierEvents(state *registry.State, code string) (events []carrierEvent, _ error) {
	repositories, err := state.Repositories(code)
	if err != nil {
		return nil, err
	}
	for _, r := range repositories {
		err := state.RepositoryEvents(r.GetId(), []life.Event{life.Carried}, func(e *registrypb.Event) bool {
			events = append(events, carrierEvent{e, sha256.Sum256(append(carrierStatement("", e, ""), e.GetSealed()...))})
			return true
		})
		if err != nil {
			return nil, err
		}
	}
	return events, nil
}

func (s *Service) reportKeys(state *registry.State, code string) (reportKeys, error) {
	policy, err := state.Authorities()
	present, _ := state.Member(code) // a lost centre has none
	keys := reportKeys{sealing: len(s.keys.SealingSecrets()), server: registry.MemberID(present)}
	for _, a := range policy.Authorities {
		if state.CentreOf(a.Code) == code {
			keys.signers += a.VKey + "\n"
		}
	}
	return keys, err
}

// openReports returns the texts of some events. It decrypts and verifies those that are not known.
func (s *Service) openReports(state *registry.State, code string, events []carrierEvent, known map[eventDigest]string) (map[eventDigest]string, error) {
	signed, err := keyring.SignedBy(state, code)
	if err != nil {
		return nil, err
	}

	texts := make(map[eventDigest]string, len(events))
	for _, e := range events {
		text, opened := known[e.digest]
		if !opened {
			hidden, _ := s.keys.OpenHidden(e.GetSealed())
			text = cmp.Or(hidden.Fields[ledger.EventCarrier], hidden.Fields[eventMedium], hidden.Fields[eventAnnounced])
			if text != "" && !signed(carrierStatement(s.network.GetOrigin(), e.Event, text), hidden.Fields[ledger.EventSignature]) {
				text = ""
			}
		}
		texts[e.digest] = text
	}
	return texts, nil
}

// decodeReports returns the reports that count, oldest first.
func decodeReports(events []carrierEvent, texts map[eventDigest]string) (all []datedReport) {
	for _, e := range events {
		report := datedReport{at: time.UnixMilli(e.GetAtMillis())}
		if json.Unmarshal([]byte(texts[e.digest]), &report.Report) == nil {
			all = append(all, report)
		}
	}
	slices.SortStableFunc(all, func(a, b datedReport) int { return a.at.Compare(b.at) })
	return all
}

func unreadTimes(events []carrierEvent, texts map[eventDigest]string) (atMillis []int64) {
	for _, e := range events {
		if texts[e.digest] == "" {
			atMillis = append(atMillis, e.GetAtMillis())
		}
	}
	return atMillis
}
