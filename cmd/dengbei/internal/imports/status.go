package imports

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry/papers/reconciliation"
)

type statusView struct {
	ID             string                   `json:"id"`
	Name           string                   `json:"name"`
	State          string                   `json:"state"`
	Why            string                   `json:"why,omitempty"`
	Folder         string                   `json:"folder"`
	Catalogues     []string                 `json:"catalogues"`
	Plan           string                   `json:"plan"`
	Planned        string                   `json:"planned_at,omitempty"`
	Started        string                   `json:"started_at,omitempty"`
	Ended          string                   `json:"ended_at,omitempty"`
	ApprovedBy     []string                 `json:"approved_by"`
	Hours          string                   `json:"hours"`
	BytesPerSecond int64                    `json:"bytes_per_second"`
	Paused         bool                     `json:"paused"`
	Sums           reconciliation.Sums      `json:"sums"`
	Groups         []groupView              `json:"groups,omitempty"`
	Problems       []reconciliation.Problem `json:"problems"`
	Records        uint64                   `json:"records"`
	WaitingRecords uint64                   `json:"waiting_records"`
	NeededBytes    int64                    `json:"needed_bytes"`
	WorkingBytes   int64                    `json:"working_bytes"`
	FreeBytes      int64                    `json:"free_bytes"` // -1 = not known
	SecondsLeft    int64                    `json:"seconds_left"`
	Measured       bool                     `json:"measured"`
	MayGo          bool                     `json:"originals_may_go"`
	AwaitsShares   bool                     `json:"awaits_shares,omitempty"`

	Rule      *ruleView    `json:"rule,omitempty"`
	Readings  readingsView `json:"readings"`
	DueItems  uint64       `json:"due_items"`
	ToConfirm []string     `json:"to_confirm"`

	TakeOver *takeOverView     `json:"take_over,omitempty"`
	Changes  *changeCountsView `json:"changes,omitempty"`
}

type groupView struct {
	Fonds     string `json:"fonds"`
	Year      uint32 `json:"year"`
	Retention string `json:"retention"`
	Records   uint64 `json:"records"`
	reconciliation.Count
	RegisteredItems uint64 `json:"registered_items"`
}

func countOf(c *nodepb.ImportCount) reconciliation.Count {
	return reconciliation.Count{Rows: int64(c.GetRows()), Items: int64(c.GetItems()), Files: int64(c.GetFiles()), SizeBytes: c.GetSizeBytes()}
}

func statusOf(s *nodepb.ImportStatus) statusView {
	settings, limits, sums := s.GetSettings(), s.GetLimits(), s.GetSums()
	v := statusView{
		ID: s.GetId(), Name: settings.GetName(), State: s.GetState(), Why: s.GetWhy(), Folder: settings.GetFolder(),
		Catalogues: term.OrEmpty(settings.GetCatalogues()), Plan: s.GetPlan(), ApprovedBy: term.OrEmpty(s.GetApprovedBy()),
		Planned: term.Instant(s.GetPlannedAtMillis()), Started: term.Instant(s.GetStartedAtMillis()), Ended: term.Instant(s.GetEndedAtMillis()),
		Hours: limits.GetHours(), BytesPerSecond: limits.GetBytesPerSecond(), Paused: limits.GetPaused(),
		Sums: reconciliation.Sums{
			Total: countOf(sums.GetTotal()), Registered: countOf(sums.GetRegistered()), Waiting: countOf(sums.GetWaiting()),
			SetAside: countOf(sums.GetSetAside()), Missing: countOf(sums.GetMissing()),
		},
		Problems: []reconciliation.Problem{}, Records: s.GetRecords(), WaitingRecords: s.GetWaitingRecords(), NeededBytes: s.GetNeededBytes(),
		WorkingBytes: s.GetWorkingBytes(), FreeBytes: s.GetFreeBytes(), SecondsLeft: s.GetSecondsLeft(), Measured: s.GetMeasured(),
		Rule: ruleOf(s), Readings: readingsOf(s.GetReadings()), DueItems: s.GetReadings().GetDueItems(), ToConfirm: term.OrEmpty(s.GetToConfirm()),
		TakeOver: takeOverOf(s.GetTakeOver()), Changes: changeCountsOf(s.GetChanges()),
		MayGo: s.GetOriginalsMayGo(), AwaitsShares: s.GetAwaitsShares(),
	}
	for _, g := range s.GetGroups() {
		v.Groups = append(v.Groups, groupView{g.GetFonds(), g.GetYear(), g.GetRetention(), g.GetRecords(), countOf(g.GetCount()), g.GetRegisteredItems()})
	}
	for _, p := range s.GetProblems() {
		v.Problems = append(v.Problems, reconciliation.Problem{Kind: p.GetKind(), Count: p.GetCount()})
	}
	return v
}

func size(n int64) string { return term.ByteCount(uint64(max(n, 0))) }

func (v statusView) text(w io.Writer) {
	fmt.Fprintf(w, "import %s of %s: %s\n", v.ID, term.Safe(v.Folder), v.State)
	if v.Why != "" {
		fmt.Fprintln(w, term.Safe(v.Why))
	}
	if v.Changes != nil {
		v.Changes.text(w)
	}
	if v.TakeOver != nil {
		v.TakeOver.text(w)
	}
	if v.Plan == "" {
		return
	}
	fmt.Fprintf(w, "plan %s, made %s\n", v.Plan, v.Planned)
	if v.Rule != nil {
		v.Rule.text(w)
	}
	v.Readings.text(w)
	if v.DueItems > 0 {
		fmt.Fprintf(w, "%d items are due for destruction as soon as they are registered\n", v.DueItems)
	}
	if len(v.Groups) > 0 {
		fmt.Fprintln(w, "\nFONDS\tYEAR\tRECORDS\tITEMS\tREGISTERED\tSIZE\tTERM")
	}
	for _, g := range v.Groups {
		fmt.Fprintf(w, "%s\t%d\t%d\t%d\t%d\t%s\t%s\n", term.Safe(g.Fonds), g.Year, g.Records, g.Items, g.RegisteredItems, size(g.SizeBytes), term.Safe(g.Retention))
	}
	fmt.Fprintln(w, "\n\tROWS\tITEMS\tFILES\tSIZE")
	for i, c := range []reconciliation.Count{v.Sums.Total, v.Sums.Registered, v.Sums.Waiting, v.Sums.SetAside, v.Sums.Missing} {
		name := []string{"total", "registered", "waiting", "set aside", "missing"}[i]
		fmt.Fprintf(w, "%s\t%d\t%d\t%d\t%s\n", name, c.Rows, c.Items, c.Files, size(c.SizeBytes))
	}
	if len(v.Problems) > 0 {
		fmt.Fprintf(w, "\nproblems, which `dengbei import problems %s` lists:\n", v.ID)
	}
	for _, p := range v.Problems {
		fmt.Fprintf(w, "%s\t%d\t%s\n", p.Kind, p.Count, message.Code("import.kind."+p.Kind).Label(""))
	}
	fmt.Fprintf(w, "\n%d records are registered, %d wait\n", v.Records, v.WaitingRecords)
	if v.WaitingRecords > 0 {
		v.outlook(w)
	}
	if v.Records > 0 {
		fmt.Fprintln(w, v.sourceAdvice())
	}
}

// sourceAdvice says whether the source is still needed.
func (v statusView) sourceAdvice() string {
	switch {
	case v.MayGo:
		return "the imported files may go from the source (可以删除): another centre has a verified copy; keep what was set aside or has changed since"
	case v.AwaitsShares:
		return "keep the source (请保留来源): nobody could decrypt the copy until this centre's officers hold the shares of its keys (密钥份额)"
	}
	return "keep the source (请保留来源) until the import is done and another centre has a copy of every record: `dengbei import show` tells"
}

// outlook says what the waiting records need.
func (v statusView) outlook(w io.Writer) {
	free, rate, basis := "not known", "no limit", "estimated"
	if v.FreeBytes >= 0 {
		free = size(v.FreeBytes)
	}
	if v.BytesPerSecond > 0 {
		rate = fmt.Sprint(float64(v.BytesPerSecond)/1e6, " MB/s")
	}
	if v.Measured {
		basis = "at the speed so far"
	}
	fmt.Fprintf(w, "they need %s in the repositories (free: %s), and up to %s in the data directory\n", size(v.NeededBytes), free, size(v.WorkingBytes))
	fmt.Fprintf(w, "hours: %s; rate: %s\n", term.Safe(cmp.Or(v.Hours, "all")), rate)
	if v.SecondsLeft > 0 {
		fmt.Fprintf(w, "time left: about %v, %s\n", time.Duration(v.SecondsLeft)*time.Second, basis)
	}
}

// printStatus prints s, or with wait the status once the node has nothing more to do by itself.
func printStatus(ctx context.Context, a *cli.App, c *rpc.Client, s *nodepb.ImportStatus, wait bool) (err error) {
	if wait {
		if s, err = await(ctx, a, c, s); err != nil {
			return err
		}
	}
	v := statusOf(s)
	if err := a.Print(v, v.text); err != nil || !wait || v.State != "failed" {
		return err
	}
	return term.Falsef("no plan could be made: %w", rpc.MessageOf(s.GetWhy(), s.GetWhyParts()))
}

// await asks ever less often, for the audit log notes each question.
func await(ctx context.Context, a *cli.App, c *rpc.Client, s *nodepb.ImportStatus) (_ *nodepb.ImportStatus, err error) {
	progress := a.NewProgress("items", 0, false)
	defer progress.End()
	for began, why := time.Now(), ""; !slices.Contains([]string{"planned", "failed", "done"}, s.GetState()); {
		if now := cmp.Or(s.GetWhy(), s.GetState()); now != why && !a.JSON {
			why = now
			fmt.Fprintln(progress.Above(a.Err), term.Safe(why))
		}
		if sums := s.GetSums(); s.GetState() == "planning" {
			progress.Set(int64(sums.GetTotal().GetItems()), 0)
		} else {
			progress.Set(int64(sums.GetRegistered().GetItems()), int64(sums.GetRegistered().GetItems()+sums.GetWaiting().GetItems()))
		}
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(min(100*time.Millisecond+time.Since(began)/50, 30*time.Second)):
		}
		if s, err = c.Imports.Show(ctx, &nodepb.ImportRequest{Id: s.GetId()}); err != nil {
			return nil, err
		}
	}
	return s, nil
}
