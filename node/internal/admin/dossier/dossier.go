// Package dossier gives an outside assessor (测评) what a centre has measured about itself in a period, as a signed page. It claims no
// certification: what the system cannot measure is listed as not measured.
package dossier

import (
	"bytes"
	"context"
	"embed"
	"fmt"
	"slices"
	"time"

	"dengbei/node/internal/custody/opening"
	"dengbei/node/internal/custody/preservation"
	"dengbei/node/internal/custody/transfer"
	"dengbei/node/internal/disaster/offline"
	"dengbei/node/internal/disaster/recovery"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/network/offsite"
	"dengbei/node/internal/people/matters"
	"dengbei/node/internal/people/units"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/logbook"
	"dengbei/node/nodepb"
	"dengbei/node/officer/account"
	"dengbei/node/rpc"
	"dengbei/registry/papers/drill"
	"dengbei/registry/papers/page"
	"dengbei/registry/papers/supervision"
	"dengbei/registry/registrypb"
)

//go:embed page.html
var pageHTML string

//go:embed locale/*.json
var localeFiles embed.FS

// Server answers the calls of the Dossiers service.
type Server struct {
	nodepb.UnimplementedDossiersServer
	Centre, ServerID string
	DataDir          string
	Keys             *keyring.Keys
	Accounts         *account.Store
	Logbook          *logbook.Book
	Ledger           *ledger.Ledger
	Offsite          *offsite.Service
	Matters          *matters.Service
	Units            *units.Service
	Recovery         *recovery.Service
	Offline          *offline.Service
	Repositories     *storage.Repositories
	Preservation     *preservation.Service
	Transfers        *transfer.Service
	Openings         *opening.Service
}

// report is a dossier in the making, and what its template shows.
type report struct {
	*page.Catalogue
	s                *Server
	From, Until, Now time.Time
	Signer           supervision.Signer
	Name, By         string
	Rows             []*nodepb.DossierRow

	records      int             // registered in the period
	inspected    int             // of those, with the digest of an inspection report
	published    int             // catalogues that the audit log has in the period
	unpublished  bool            // a decision or a removal came after the last of them
	repositories map[string]bool // of the records registered before its end
}

// Write implements [nodepb.DossiersServer].
func (s *Server) Write(ctx context.Context, req *nodepb.WriteDossierRequest) (*nodepb.Dossier, error) {
	if err := call.RequireOwnCentre(ctx, s.Centre); err != nil {
		return nil, err
	}
	if err := s.Ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
		return nil, err
	}
	r, err := s.begin(req, call.AccountOf(rpc.CallerOf(ctx).Subject))
	if err != nil {
		return nil, err
	}
	err = ledger.EachRecord(ctx, s.Ledger.State(), s.Centre, time.Time{}, r.end(), func(rec *registrypb.Record) {
		if r.repositories[rec.GetRepository()] = true; r.within(rec.GetRegisteredAtMillis()) {
			r.records++
			r.inspected += min(len(rec.GetContent().GetReport()), 1)
		}
	})
	if err != nil {
		return nil, err
	}
	for _, q := range r.requirements() {
		m, err := q.measure(ctx)
		if err != nil {
			return nil, fmt.Errorf("measure %s: %w", q.id, err)
		}
		r.Rows = append(r.Rows, &nodepb.DossierRow{Id: q.id, Requirement: r.T("requirement." + q.id), Evidence: m.evidence, Verdict: string(m.verdict)})
	}
	file, err := r.sign()
	return &nodepb.Dossier{File: file, Rows: r.Rows}, err
}

func (s *Server) begin(req *nodepb.WriteDossierRequest, by string) (*report, error) {
	texts, err := page.Load(localeFiles, req.GetLang())
	if err != nil {
		return nil, fmt.Errorf("%w: %w", rpc.ErrInvalid, err)
	}
	r := &report{Catalogue: texts, s: s, Now: time.Now(), By: by, Name: s.Ledger.State().Divisions().FullName(s.Centre), repositories: map[string]bool{}}
	if r.Until = call.TimeOf(req.GetUntilMillis()); r.Until.IsZero() || r.Until.After(r.Now) {
		r.Until = r.Now
	}
	if r.From = call.TimeOf(req.GetFromMillis()); r.From.IsZero() {
		r.From = r.Until.AddDate(-1, 0, 0)
	}
	if !r.From.Before(r.Until) {
		return nil, fmt.Errorf("the period must begin before it ends, and not in the future: %w", rpc.ErrInvalid)
	}
	return r, nil
}

func (r *report) sign() ([]byte, error) {
	state := r.s.Ledger.State()
	network, err := state.Network()
	if err != nil {
		return nil, err
	}
	keys, err := r.s.Keys.Signing()
	if err != nil {
		return nil, err
	}
	r.Signer = supervision.Signer{Origin: network.GetOrigin(), Centre: r.s.Centre, Position: max(state.Size(), 1) - 1, VKey: keys.VKey}
	var html bytes.Buffer
	if err := page.Render(&html, pageHTML, r); err != nil {
		return nil, err
	}
	return r.Signer.Sign(html.Bytes(), func(statement []byte) (string, error) { return keys.SignFor(state, r.Signer.Position, statement) })
}

// Summary counts the rows by their verdicts.
func (r *report) Summary() string {
	count := func(v drill.Verdict) int {
		return len(slices.DeleteFunc(slices.Clone(r.Rows), func(row *nodepb.DossierRow) bool { return row.GetVerdict() != string(v) }))
	}
	return r.T("summary", "met", count(drill.Met), "not_met", count(drill.NotMet), "not_measured", count(drill.NotMeasured))
}

func (r *report) within(millis int64) bool {
	return millis >= r.From.UnixMilli() && r.beforeEnd(millis)
}

func (r *report) beforeEnd(millis int64) bool {
	return r.end().IsZero() || millis < r.end().UnixMilli()
}

// end is zero for a period that lasts until the signing. All that is stored has happened by then, even if a clock that was ahead has dated it.
func (r *report) end() time.Time {
	if r.Until.Before(r.Now) {
		return r.Until
	}
	return time.Time{}
}
