package integration

import (
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"dengbei/node/identity"
	"dengbei/node/internal/admin/centres"
	"dengbei/node/internal/admin/metrics"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/host/beijing"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
)

// watchedCounty is a province with one county, whose answers and clock a test sets.
type watchedCounty struct {
	*testCentre
	grpc.ClientConnInterface

	t      *testing.T
	watch  *centres.Watch
	now    time.Time
	answer *nodepb.AlarmCount // nil: the county is off
	asked  atomic.Int32
}

func newWatchedCounty(t *testing.T) *watchedCounty {
	w := &watchedCounty{testCentre: newTestCentre(t), t: t, now: time.Date(2025, 3, 1, 9, 0, 0, 0, beijing.Zone)}
	w.Enrol(t, fixture.MemberOf(t, "330102"))
	w.restart()
	return w
}

func (w *watchedCounty) Invoke(_ context.Context, _ string, _, reply any, _ ...grpc.CallOption) error {
	w.asked.Add(1)
	if w.answer == nil {
		return rpc.ErrAway
	}
	proto.Merge(reply.(proto.Message), w.answer)
	return nil
}

// restart forgets all that is not on the disk.
func (w *watchedCounty) restart() {
	cfg := w.LowerCentresConfig(&w.Services.Parts)
	cfg.Dial = func(string) (grpc.ClientConnInterface, error) { return w, nil }

	var err error
	w.watch, err = centres.Open(cfg)
	fixture.Must(w.t, err)
}

// after runs a round when some time has passed.
func (w *watchedCounty) after(d time.Duration) {
	w.now = w.now.Add(d)
	fixture.Must(w.t, w.watch.Round(w.t.Context(), w.now))
}

// want checks the county's condition, and what the alarm says; "" stands for no alarm.
func (w *watchedCounty) want(condition, alarm string) *nodepb.LowerCentre {
	w.t.Helper()
	row := w.watch.Rows(w.now)[0]
	if row.GetCondition() != condition {
		w.t.Errorf("condition %s; want %s", row.GetCondition(), condition)
	}

	found, err := w.watch.Alarms(w.now)
	if err != nil || len(found) != min(len(alarm), 1) || !strings.Contains(fmt.Sprint(found), alarm) {
		w.t.Errorf("alarms %v, %v; want %q", found, err, alarm)
	}
	return row
}

func readyAnswer() *nodepb.AlarmCount {
	return &nodepb.AlarmCount{Release: "0.7", Recoverability: &nodepb.Recoverability{State: "ready"}}
}

func TestASilentCentreKeepsItsLastStateOverARestart(t *testing.T) {
	t.Parallel()
	w := newWatchedCounty(t)
	w.after(0)
	if row := w.want(centres.Unknown, ""); row.GetLastAnswer() != nil || row.GetLastContactMillis() != 0 {
		t.Errorf("a centre that has never answered has the row %v", row)
	}

	w.answer = readyAnswer()
	w.after(10 * time.Second)
	w.want(centres.Sound, "")
	heard, asked := w.now, w.asked.Load()
	if w.after(50 * time.Second); w.asked.Load() != asked {
		t.Error("a sound centre was asked twice within a minute")
	}

	w.restart()
	w.now = w.now.Add(time.Hour)
	w.want(centres.Unknown, "") // the province itself was off

	w.answer = nil
	w.after(0)
	w.want(centres.Unknown, "")
	w.after(15 * time.Minute)
	w.restart()
	row := w.want(centres.Silent, "no answer from 上城区 330102")
	if row.GetAlarms() != nil || row.GetLastAnswer().GetRecoverability().GetState() != "ready" || row.GetLastContactMillis() != heard.UnixMilli() {
		t.Errorf("row %v; want the answer of %s as the last one", row, heard)
	}

	w.answer = readyAnswer()
	w.after(time.Minute)
	w.want(centres.Sound, "")
}

func TestOnlyALastingFaultOfALowerCentreIsAnAlarm(t *testing.T) {
	t.Parallel()
	w := newWatchedCounty(t)
	w.answer = &nodepb.AlarmCount{Open: 1, Critical: 1, Kinds: []string{"escrow"}, Recoverability: &nodepb.Recoverability{State: "blocked"}}
	w.after(0)
	w.after(time.Hour)
	w.want(centres.Attention, "") // it is new, and has no records

	w.answer.Kinds = []string{"disk"}
	w.after(time.Minute)
	w.want(centres.Critical, "")
	w.after(time.Minute)
	w.want(centres.Critical, "critical alarms are open at 上城区 330102")

	w.answer = nil
	w.after(time.Minute)
	w.want(centres.Critical, "330102")
	if got := w.watch.Summary(w.now); got.GetFaulty() != 1 || got.GetTotal() != 1 {
		t.Errorf("summary %v; want the one centre faulty", got)
	}
}

func TestALowerCentresAnswerNamesNobody(t *testing.T) {
	t.Parallel()
	note := func(what error) *nodepb.RecoveryNote {
		return &nodepb.RecoveryNote{Text: what.Error(), Parts: rpc.PartsOf(message.Of(what))}
	}
	w := newWatchedCounty(t)
	w.answer = &nodepb.AlarmCount{Release: "李明", Kinds: []string{"李明", "disk"}, Recoverability: &nodepb.Recoverability{
		State: "李明",
		Means: []*nodepb.RecoveryNote{note(message.New("recoverable.by_holders", "n", "2", "names", "李明"))},
		Problems: []*nodepb.RecoveryNote{
			note(message.New("recoverable.departed", "names", "李明")), note(errors.New("open 李明.pdf")),
			note(message.New("recoverable.no_copy").Wrap(errors.New("李明"))),
		},
	}}
	w.after(0)

	rows := w.watch.Rows(w.now)
	stored, err := os.ReadFile(datadir.LowerCentres.File(w.Config, "last"))
	fixture.Must(t, err)
	gauges, err := metrics.New().Text(metrics.Facts{LowerCentres: rows})
	fixture.Must(t, err)
	if all := fmt.Sprint(rows, string(stored), gauges); strings.Contains(all, "李明") {
		t.Errorf("a name has come through:\n%s", all)
	}
	if problems := rows[0].GetLastAnswer().GetRecoverability().GetProblems(); len(problems) != 3 {
		t.Errorf("problems %v; want all three", problems)
	}

	manual, err := os.ReadFile("../../../docs/reference/metrics.md")
	fixture.Must(t, err)
	for _, name := range regexp.MustCompile(`dengbei_lower_centre_\w+`).FindAllString(string(manual), -1) {
		if !regexp.MustCompile(`(?m)^` + name + `\{centre="330102"`).MatchString(gauges) {
			t.Errorf("there is no %s of the county", name)
		}
	}
}

func TestTheHistoryOfLowerCentresHasOnlyMeasuredDays(t *testing.T) {
	t.Parallel()
	const day = 24 * time.Hour
	w := newWatchedCounty(t)
	first := w.now
	w.after(0)
	w.after(time.Hour) // silent in the morning
	w.restart()
	w.answer = readyAnswer()
	w.after(time.Hour)
	w.after(3 * day)
	w.restart()

	server, operator := &centres.Server{Centre: w.Config.Centre, Watch: w.watch}, w.Caller(t, "operator", identity.Operator)
	history := func(from, until time.Time) (*nodepb.CentreHistoryReply, error) {
		return server.History(operator, &nodepb.CentreHistoryRequest{FromMillis: from.UnixMilli(), UntilMillis: until.UnixMilli(), Format: "csv"})
	}
	for _, tt := range []struct {
		from, until time.Time
		want        string
	}{
		{first, first.Add(9 * day), "2025-03-01,2025-03-10,0,0,2,2,1,0,0,0,2025-03-04,正常,0,0,0,2025-03-04 11:00,能恢复,,0.7\r\n"},
		{first.Add(day), first.Add(2 * day), "2025-03-02,2025-03-03,0,0,0,,,,,,,,,,,,,,\r\n"},
	} {
		r, err := history(tt.from, tt.until)
		if err != nil || !strings.HasSuffix(string(r.GetFile()), tt.want) {
			t.Errorf("history = %s, %v; want the row %s", r.GetFile(), err, tt.want)
		}
	}
	if _, err := history(first.Add(day), first); !errors.Is(err, rpc.ErrInvalid) {
		t.Errorf("a period that ends before it begins: %v", err)
	}
}
