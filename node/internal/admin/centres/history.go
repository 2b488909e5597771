package centres

import (
	"bytes"
	"context"
	"embed"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"dengbei/node/client/sheet"
	"dengbei/node/internal/disaster/recovery"
	"dengbei/node/internal/host/beijing"
	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/alarm"
	"dengbei/node/status/message"
	"dengbei/registry/papers/drill"
	"dengbei/registry/papers/page"
)

//go:embed locale/*.json
var locale embed.FS

var texts = page.Builtin(locale)

// History implements [nodepb.CentresServer].
func (s *Server) History(ctx context.Context, req *nodepb.CentreHistoryRequest) (*nodepb.CentreHistoryReply, error) {
	if err := call.RequireOwnCentre(ctx, s.Centre); err != nil {
		return nil, err
	}
	if !slices.Contains([]string{"", "csv", "xlsx"}, req.GetFormat()) {
		return nil, fmt.Errorf("format %.20q: %w", req.GetFormat(), message.New("input.table_format").Wrap(rpc.ErrInvalid))
	}
	if lang := req.GetLang(); lang != "" && !slices.Contains(page.Languages(), lang) {
		return nil, fmt.Errorf("language %.20q: want %s: %w", lang, strings.Join(page.Languages(), " or "), rpc.ErrInvalid)
	}

	from, until := call.TimeOf(req.GetFromMillis()), call.TimeOf(req.GetUntilMillis())
	if now := time.Now(); until.IsZero() || until.After(now) {
		until = now
	}
	if from.IsZero() {
		from = until.AddDate(-1, 0, 0)
	}
	if !from.Before(until) {
		return nil, message.New("lower.period").Wrap(rpc.ErrInvalid)
	}

	reply, err := s.Watch.History(from, until)
	if err != nil || req.GetFormat() == "" {
		return reply, err
	}
	var file bytes.Buffer
	_, err = sheet.WriterOf("."+req.GetFormat())(tableOf(reply, texts(req.GetLang())), &file)
	reply.File = file.Bytes()
	return reply, err
}

// History sums up the whole days that a period touches. until is the first instant after it.
func (w *Watch) History(from, until time.Time) (*nodepb.CentreHistoryReply, error) {
	reply := &nodepb.CentreHistoryReply{FirstDay: dayOf(from), LastDay: dayOf(until.Add(-time.Nanosecond))}

	byCode := map[string]*nodepb.CentreHistory{}
	for _, o := range w.view.Load().Centres {
		byCode[o.Registered.GetCode()] = &nodepb.CentreHistory{Code: o.Registered.GetCode(), Name: o.Registered.GetName()}
	}
	err := w.journal.each(reply.GetFirstDay(), reply.GetLastDay(), func(day string, entries map[string]dayEntry) {
		for code, e := range entries {
			if byCode[code] == nil {
				byCode[code] = &nodepb.CentreHistory{Code: code}
			}
			addDay(byCode[code], day, e)
		}
	})
	if err != nil {
		return nil, err
	}

	for _, code := range slices.Sorted(maps.Keys(byCode)) {
		if err := w.countDrills(byCode[code], reply.GetFirstDay(), reply.GetLastDay()); err != nil {
			return nil, message.New("about.centre", "centre", code).Wrap(err)
		}
		reply.Centres = append(reply.Centres, byCode[code])
	}
	return reply, nil
}

// addDay takes the days in their order.
func addDay(h *nodepb.CentreHistory, day string, e dayEntry) {
	count := func(days *uint32, counts bool) {
		if counts {
			*days++
		}
	}
	h.DaysMeasured++
	count(&h.DaysAnswered, e.Answered)
	count(&h.DaysSilent, slices.Contains(e.Faults, Silent))
	count(&h.DaysUnrecoverable, slices.Contains(e.Faults, Unrecoverable))
	count(&h.DaysCritical, slices.Contains(e.Faults, Critical))
	count(&h.DaysBelowClass, e.BelowClass)

	h.LastMeasuredDay, h.Name, h.Condition, h.Recoverable = day, e.Name, e.Condition, e.Recoverable
	h.LastContactMillis, h.Copies, h.CopiesWanted = e.LastContactMillis, e.Copies, e.CopiesWanted
	h.AlarmKinds, h.Release, h.UnitsCutOff = e.AlarmKinds, e.Release, e.UnitsCutOff
}

func (w *Watch) countDrills(h *nodepb.CentreHistory, firstDay, lastDay string) error {
	drills, err := w.c.Ledger.State().Drills(h.GetCode())
	for _, d := range drills {
		day := dayOf(time.UnixMilli(d.GetRegisteredAtMillis()))
		if d.GetKind() != string(drill.Copies) || day < firstDay || day > lastDay {
			continue
		}

		h.Drills++
		if report, sealed := recovery.OpenDrill(w.c.Keys, d); sealed == nil && report.Result() == drill.Back {
			h.DrillsPassed++
		}
	}
	return err
}

func tableOf(r *nodepb.CentreHistoryReply, t *page.Catalogue) sheet.Table {
	var table sheet.Table
	for _, key := range []string{
		"code", "name", "first_day", "last_day", "drills", "drills_passed", "days_measured", "days_answered", "days_silent", "days_unrecoverable",
		"days_critical", "days_below_class", "last_measured_day", "condition", "copies", "copies_wanted", "units_cut_off", "last_contact",
		"recoverable", "alarms", "release",
	} {
		table.Header = append(table.Header, t.T(key))
	}

	table.Rows = func(row func([]any) error) error {
		for _, h := range r.GetCentres() {
			if err := row(cellsOf(r, h, t, len(table.Header))); err != nil {
				return err
			}
		}
		return nil
	}
	return table
}

// cellsOf leaves those empty that were not measured: a zero would say that nothing was wrong.
func cellsOf(r *nodepb.CentreHistoryReply, h *nodepb.CentreHistory, t *page.Catalogue, columns int) []any {
	cells := []any{h.GetCode(), h.GetName(), r.GetFirstDay(), r.GetLastDay(), h.GetDrills(), h.GetDrillsPassed(), h.GetDaysMeasured()}
	if h.GetDaysMeasured() > 0 {
		cells = append(cells, h.GetDaysAnswered(), h.GetDaysSilent(), h.GetDaysUnrecoverable(), h.GetDaysCritical(), h.GetDaysBelowClass(),
			h.GetLastMeasuredDay(), t.T("condition."+h.GetCondition()), h.GetCopies(), h.GetCopiesWanted(), h.GetUnitsCutOff())
	}

	if h.GetLastContactMillis() != 0 {
		var alarms []string
		for _, kind := range h.GetAlarmKinds() {
			alarms = append(alarms, alarm.Kind(kind).Name(t.Lang))
		}
		contact := time.UnixMilli(h.GetLastContactMillis()).In(beijing.Zone).Format("2006-01-02 15:04")
		cells = append(cells, contact, t.T("recoverable."+h.GetRecoverable()), strings.Join(alarms, t.T("separator")), h.GetRelease())
	}
	return append(cells, slices.Repeat([]any{""}, columns-len(cells))...)
}
