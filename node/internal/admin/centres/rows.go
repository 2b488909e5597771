package centres

import (
	"fmt"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/node/status/message"
)

// mostNamed is how many centres the alarm names for one fault. The table has all.
const mostNamed = 12

// Rows returns one for each lower centre, by code, from memory. They lack coverage, notices and staffing, which only [Server.List] adds.
func (w *Watch) Rows(now time.Time) (rows []*nodepb.LowerCentre) {
	v := w.view.Load()
	for _, o := range v.Centres {
		row := proto.CloneOf(o.Registered)
		row.Condition, row.LastAnswer = o.condition(now, v.Silence), o.Answer
		row.LastContactMillis, row.UnansweredSinceMillis = call.MillisOf(o.AnsweredAt), call.MillisOf(o.UnansweredSince)
		row.UnitsCutOff = o.unitsCutOff()
		if o.answers(now) {
			row.Alarms = o.Answer
		}
		rows = append(rows, row)
	}
	return rows
}

func (o observation) unitsCutOff() uint32 {
	if o.UnansweredSince.IsZero() {
		return 0
	}
	return o.Units
}

// Summary counts the rows by their condition. It returns nil if no centre is below this one.
func (w *Watch) Summary(now time.Time) *nodepb.LowerCentreCounts {
	v := w.view.Load()
	if len(v.Centres) == 0 {
		return nil
	}

	counts := &nodepb.LowerCentreCounts{Total: uint32(len(v.Centres))}
	for _, o := range v.Centres {
		switch o.condition(now, v.Silence) {
		case Silent, Unrecoverable, Critical:
			counts.Faulty++
		case Unknown:
			counts.Unknown++
		case Attention:
			counts.Attention++
		}
	}
	return counts
}

// Alarms returns at most one, which names the centres with a lasting fault. Its text has no time, since each new text is notified anew.
func (w *Watch) Alarms(now time.Time) ([]error, error) {
	v := w.view.Load()

	names, cutOff := map[string][]string{}, uint32(0)
	for _, o := range v.Centres {
		fault := o.lastingFault(now, v.Silence)
		names[fault] = append(names[fault], strings.TrimSpace(o.Registered.GetName()+" "+o.Registered.GetCode()))
		if fault == Silent {
			cutOff += o.Units
		}
	}

	var all error
	add := func(part *message.Message) {
		if all == nil {
			all = part
		} else {
			all = fmt.Errorf("%w; %w", all, part)
		}
	}
	if silent := names[Silent]; len(silent) > 0 {
		add(message.New("lower.silent", "names", listOf(silent), "n", fmt.Sprint(cutOff)))
	}
	if unrecoverable := names[Unrecoverable]; len(unrecoverable) > 0 {
		add(message.New("lower.unrecoverable", "names", listOf(unrecoverable)))
	}
	if critical := names[Critical]; len(critical) > 0 {
		add(message.New("lower.critical", "names", listOf(critical)))
	}

	if all == nil {
		return nil, v.failure
	}
	return []error{all}, nil
}

func listOf(names []string) string {
	if more := len(names) - mostNamed; more > 0 {
		return fmt.Sprintf("%s… (+%d)", strings.Join(names[:mostNamed], "、"), more)
	}
	return strings.Join(names, "、")
}
