package purge

import (
	"bytes"
	"cmp"
	"context"
	"embed"
	"fmt"
	"slices"
	"strings"
	"time"

	"dengbei/node/client/handover"
	"dengbei/node/internal/custody/preservation"
	"dengbei/node/internal/custody/remains"
	"dengbei/node/internal/custody/whereabouts"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/papers/page"
	"dengbei/registry/registrypb"
)

//go:embed report.html
var reportHTML string

//go:embed locale/*.json
var localeFiles embed.FS

// report is what the template shows.
type report struct {
	*page.Catalogue
	Purge     *nodepb.RecordPurge
	Centres   []*nodepb.PurgeCentre // that may have had the record
	Later     page.Later
	Media     page.Media
	Figures   recordinfo.Figures
	Authority string // of the record; a successor may sign this copy

	BlockedBy, ApprovedBy, UnblockedBy string // see [Service.officer]

	RemainderBlocked bool     // for items that were named later
	Redrawn          []string // IDs of the items that have moved with new files

	divisions *registry.DivisionTable
}

// When shows an instant in milliseconds.
func (r *report) When(millis int64) string { return r.At(call.TimeOf(millis)) }

// Centre names a centre by its code or server ID.
func (r *report) Centre(id string) string {
	code, _, _ := strings.Cut(id, "-")
	return cmp.Or(r.Purge.GetCentreNames()[code], r.divisions.FullNameAt(code, r.Purge.GetBlockedAtMillis())) + " " + id
}

// HasUnknownMedia reports whether more carriers may have the record than the report names.
func (r *report) HasUnknownMedia() bool {
	return preservation.OpenPlaces(r.Purge.GetOpenPlaces()).HasUnknownMedia()
}

// LacksKey reports whether the order or one of its searches cannot be opened.
func (r *report) LacksKey() bool { return preservation.OpenPlaces(r.Purge.GetOpenPlaces()).LackKey() }

// ListedMedia returns the carriers that were listed at the order, and are still to be destroyed.
func (r *report) ListedMedia() page.Media {
	return slices.DeleteFunc(slices.Clone(r.Media), func(m page.Medium) bool { return !m.Left() || !m.FoundAt.IsZero() })
}

// Searches returns those of the owner's data directory.
func (r *report) Searches() page.Searches { return handover.Searches(r.Purge.GetSearches()) }

// FormerServers returns the owner's earlier machines that may have remains.
func (r *report) FormerServers() []string { return remains.FormerServers(r.Purge.GetSearches()) }

// Exports lists the registry snapshots that centres have exported.
func (r *report) Exports() (all []string) {
	for _, c := range r.Centres {
		for _, at := range c.GetExportedAtMillis() {
			all = append(all, r.When(at)+" · "+r.Centre(c.GetCentre()))
		}
	}
	return all
}

// redrawnItems returns the IDs of a record's items that have other files in their remainder.
func redrawnItems(rec *registrypb.Record, remainders []*registrypb.Record) []string {
	var ordinals []uint32
	for _, r := range remainders {
		for _, link := range r.GetContinues() {
			if link.GetOther() != rec.GetSeq() || link.GetSameFiles() {
				continue
			}
			for i := range link.GetCount() {
				ordinals = append(ordinals, link.GetOtherFirst()+i)
			}
		}
	}
	return idsOf(rec, ordinals)
}

// officer names the one who has taken a step, with the account that the audit log has.
func (s *Service) officer(sealed []byte, account string) string {
	if name := s.field(sealed, keyring.HiddenOfficerName); name != "" {
		return name + " (" + account + ")"
	}
	return account
}

// addOutcomeTo adds the centres and media of an ordered purge to its report, and what has become known of them since.
func (s *Service) addOutcomeTo(r *report, facts *whereabouts.Facts) error {
	v := r.Purge
	var away []string
	for _, c := range v.GetCentres() {
		if !c.GetHadFiles() && !slices.Contains(facts.Replicas, c.GetCentre()) {
			r.Later = append(r.Later, page.Event{At: call.TimeOf(c.GetErasedAtMillis()), Kind: "confirmed", Subject: c.GetCentre()})
			continue
		}
		if r.Centres = append(r.Centres, c); c.GetAway() && !hasAnswered(c) {
			away = append(away, c.GetCentre())
		}
	}

	r.Media = handover.Media(v.GetCarriers(), nil, v.GetDestroyedCarriers(), v.GetCarrierNotes())

	left, err := s.c.Preservation.Departures(away, v.GetPurgedAtMillis())
	r.Later = slices.Concat(r.Later, handover.Later(left), handover.Later(facts.Discoveries()), r.Media.Later())
	if v.GetProvisional() {
		r.Later = append(r.Later, page.Event{Kind: "provisional"})
	}
	return err
}

// Report implements [nodepb.PurgesServer].
func (s Server) Report(ctx context.Context, req *nodepb.ShowPurgeRequest) (*nodepb.PurgeReport, error) {
	texts, err := page.Load(localeFiles, req.GetLang())
	if err != nil {
		return nil, fmt.Errorf("%w: %w", rpc.ErrInvalid, err)
	}
	rec, p, err := s.findRegistered(ctx, req.GetNumber())
	if err != nil {
		return nil, err
	}
	v, facts, err := s.viewWithFacts(ctx, rec, p)
	if err != nil {
		return nil, err
	}
	state := s.c.Ledger.State()
	r := &report{Catalogue: texts, Purge: v, divisions: state.Divisions()}
	r.Figures = s.c.Records.KeptFigures(rec.GetSeq())
	r.BlockedBy = s.officer(p.GetBlock().GetSealed(), v.GetBlockedBy())
	r.ApprovedBy = s.officer(p.GetApproval().GetSealed(), v.GetApprovedBy())
	r.UnblockedBy = s.officer(p.GetUnblocking().GetSealed(), v.GetUnblockedBy())
	lineage := state.Lineage()
	if r.RemainderBlocked = slices.ContainsFunc(lineage.Remainders(rec), registry.Blocked); lineage.Err() != nil {
		return nil, lineage.Err()
	}
	r.Redrawn = redrawnItems(rec, lineage.Remainders(rec))
	r.Authority, _, _ = strings.Cut(v.GetNumber(), "-")
	_, r.Later = handover.CentreAt(r.divisions, r.Authority, v.GetBlockedAtMillis())
	r.Later = append(r.Later, page.Event{At: time.Now(), Kind: "printed", Subject: call.AccountOf(rpc.CallerOf(ctx).Subject)})
	if facts != nil {
		if err := s.addOutcomeTo(r, facts); err != nil {
			return nil, err
		}
		again, err := s.eventsOfReturns(ctx, p)
		if err != nil {
			return nil, err
		}
		r.Later = append(r.Later, handover.Later(again)...)
	}
	for _, x := range v.GetSharing() {
		if other, err := state.RecordByNumber(x.GetNumber()); err != nil {
			return nil, err
		} else if at := other.GetPurgedAtMillis(); at != 0 {
			r.Later = append(r.Later, page.Event{At: call.TimeOf(at), Kind: "also_purged", Subject: x.GetNumber()})
		}
	}
	var html bytes.Buffer
	if err := page.Render(&html, reportHTML, r); err != nil {
		return nil, err
	}
	file, err := s.c.Keys.SignPage(state, html.Bytes())
	return &nodepb.PurgeReport{File: file, Purge: v}, err
}
