// Package notify tells people of alarms: by mail, chat robot, webhook or file, as the rules of the configuration say.
//
// Nothing is queued. Each round compares what is wrong now with what a rule has delivered, so what could not be sent, or had to wait, goes with a
// later one. A crash repeats a message rather than lose it.
package notify

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"dengbei/node/config"
	"dengbei/node/durable"
	"dengbei/node/internal/host/beijing"
	"dengbei/node/internal/host/stall"
	"dengbei/node/status/alarm"
)

const (
	patience = 2 * time.Minute // with a condition: an election wakes nobody
	pause    = time.Hour       // between two messages of a rule about one kind
	retry    = 5 * time.Minute
	timeout  = 20 * time.Second // of a delivery
)

// Facts is how a centre is at one moment.
type Facts struct {
	At       time.Time
	Centre   string
	Alarms   []alarm.Alarm // those of a kind together
	BackedUp time.Time     // last good backup; zero: none
	Proven   time.Time     // last proven copy; zero: none
	Unknown  bool          // these two could not be found out
}

// memory is what a rule has delivered.
type memory struct {
	Told   map[string]time.Time     `json:"told"`   // when alarms that it has told of were last seen, by ID
	Last   map[alarm.Kind]time.Time `json:"last"`   // when it told of a kind
	Digest string                   `json:"digest"` // day of the last one

	Reached string `json:"reached,omitempty"` // the [recipientOf] the last delivery, unless that has failed
}

// Outcome is what came of a rule's last delivery since the node has started.
type Outcome struct {
	Rule string
	At   time.Time // zero: there was none
	Err  error     // names neither URL nor password
}

func (o Outcome) undelivered() bool { return o.Err != nil && !errors.Is(o.Err, errSome) }

// Notifier follows the rules of one centre. It is safe for concurrent use, but for [Notifier.Round] and [Notifier.Greet].
type Notifier struct {
	cfg    config.Notifications
	file   durable.JSONFile[map[string]memory]
	log    *slog.Logger
	memory []memory // by rule

	// A file on a hung disk must not hold up other rules, or later rounds.
	sending []stall.Guard // by rule
	saving  stall.Guard

	mu       sync.Mutex // guards the rest
	outcomes []Outcome
	reached  []string // by rule, see [memory]; saved with the next round
}

// Open returns a notifier that remembers in a file what it has told. Without that it tells everything once more.
func Open(cfg config.Notifications, path string, log *slog.Logger) *Notifier {
	var kept map[string]memory
	file := durable.JSONFile[map[string]memory]{Path: path, Checksum: true}
	if _, err := file.Load(&kept); err != nil {
		log.Warn("notifications may be repeated", "err", err)
	}
	n := &Notifier{cfg: cfg, file: file, log: log, sending: make([]stall.Guard, len(cfg.Rules))}
	for _, r := range cfg.Rules {
		m := memory{map[string]time.Time{}, map[alarm.Kind]time.Time{}, kept[r.Name].Digest, kept[r.Name].Reached}
		n.reached = append(n.reached, m.Reached)
		maps.Copy(m.Told, kept[r.Name].Told)
		maps.Copy(m.Last, kept[r.Name].Last)
		n.memory, n.outcomes = append(n.memory, m), append(n.outcomes, Outcome{Rule: r.Name})
	}
	return n
}

// Outcomes returns one for each rule. A nil notifier has none.
func (n *Notifier) Outcomes() []Outcome {
	if n == nil {
		return nil
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.Clone(n.outcomes)
}

// Reaches reports whether each critical alarm has a rule that wants it, and whose last delivery has reached its present recipient.
func (n *Notifier) Reaches() bool {
	var working []config.Rule
	for i := range n.Outcomes() {
		if n.hasReached(i) {
			working = append(working, n.cfg.Rules[i])
		}
	}

	for _, k := range alarm.Kinds() {
		if k.Severity() == alarm.Critical && !slices.ContainsFunc(working, func(r config.Rule) bool { return wants(r, k) }) {
			return false
		}
	}
	return true
}

// Test has every rule deliver a message, whatever the hour.
func (n *Notifier) Test(ctx context.Context, f Facts) []Outcome {
	var all sync.WaitGroup
	for i, r := range n.cfg.Rules {
		all.Go(func() { n.deliver(ctx, i, compose("test", r, f, nil)) })
	}
	all.Wait()
	return n.Outcomes()
}

// Round sends what is due. One call ends before the next begins.
func (n *Notifier) Round(ctx context.Context, f Facts) {
	var all sync.WaitGroup
	changed := make([]bool, len(n.cfg.Rules))
	for i, last := range n.Outcomes() {
		if !last.undelivered() || f.At.Sub(last.At).Abs() >= retry {
			all.Go(func() { changed[i] = n.follow(ctx, i, f) })
		}
	}
	all.Wait()
	n.remember(slices.Contains(changed, true))
}

// remember saves the memory if the caller has changed it, or a delivery has changed who is reached.
func (n *Notifier) remember(changed bool) {
	n.mu.Lock()
	for i, reached := range n.reached {
		changed = changed || n.memory[i].Reached != reached
		n.memory[i].Reached = reached
	}
	n.mu.Unlock()
	if !changed {
		return
	}

	kept := map[string]memory{}
	for i, r := range n.cfg.Rules {
		m := n.memory[i]
		kept[r.Name] = memory{maps.Clone(m.Told), maps.Clone(m.Last), m.Digest, m.Reached}
	}
	if err := n.saving.Do(stall.After(timeout), func() error { return n.file.Save(kept) }); err != nil {
		n.log.Warn("notifications may be repeated", "err", err)
	}
}

func wants(r config.Rule, k alarm.Kind) bool {
	return k.Severity().Rank() >= cmp.Or(r.Severity, alarm.Warning).Rank() && (len(r.Subjects) == 0 || slices.Contains(r.Subjects, k.Subject()))
}

// follow reports whether the rule has something new to remember.
func (n *Notifier) follow(ctx context.Context, i int, f Facts) (changed bool) {
	r, m := n.cfg.Rules[i], &n.memory[i]
	var open, news []alarm.Alarm
	for _, a := range f.Alarms {
		if !wants(r, a.Kind) {
			continue
		}
		open = append(open, a)
		isAwaited := a.Kind == alarm.DataRequest // an office is out of work until somebody answers
		switch _, told := m.Told[a.ID()]; {
		case told:
			m.Told[a.ID()] = f.At
		case !a.Incident() && f.At.Sub(a.Since) < patience, !isAwaited && f.At.Sub(m.Last[a.Kind]).Abs() < pause:
		case isAwaited || a.Kind.Severity() == alarm.Critical || !r.Quiet(f.At):
			news = append(news, a)
		}
	}
	before := len(m.Told)
	maps.DeleteFunc(m.Told, func(_ string, seen time.Time) bool { return !seen.Equal(f.At) })
	changed = len(m.Told) < before
	if len(news) == 0 && n.Outcomes()[i].undelivered() { // so its people learn of the gap, and the rule that it works again
		news = []alarm.Alarm{{Kind: alarm.Undelivered}}
	}
	if len(news) > 0 {
		if !n.deliver(ctx, i, compose("alarm", r, f, news)) {
			return changed
		}
		for _, a := range news {
			m.Told[a.ID()], m.Last[a.Kind], changed = f.At, f.At, true
		}
	}
	now := f.At.In(beijing.Zone)
	day := now.Format(time.DateOnly)
	if r.DigestAt != "" && m.Digest != day && now.Format("15:04") >= r.DigestAt && n.deliver(ctx, i, compose("digest", r, f, open)) {
		m.Digest, changed = day, true
	}
	return changed
}

func (n *Notifier) send(ctx context.Context, r config.Rule, m Message) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	switch {
	case r.ChatRobot() != "":
		return sendToRobot(ctx, r, m, time.Now())
	case r.Webhook != "":
		return sendToWebhook(ctx, r.Webhook, m)
	case r.File != "":
		return appendTo(r.File, m)
	default:
		return sendMail(ctx, n.cfg.SMTP, r.Mail, m)
	}
}

func (n *Notifier) deliver(ctx context.Context, i int, m Message) (ok bool) {
	err := n.sending[i].Do(stall.After(timeout+5*time.Second), func() error { return n.send(ctx, n.cfg.Rules[i], m) })
	if err != nil {
		err = fmt.Errorf("rule %s: %w", n.cfg.Rules[i].Name, err)
		n.log.Warn("notification not delivered", "err", err)
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.outcomes[i].At, n.outcomes[i].Err = m.At, err
	if n.outcomes[i].undelivered() {
		n.reached[i] = ""
		return false
	}
	n.reached[i] = n.recipientOf(i)
	return true
}
