package notify

import (
	"log/slog"
	"path/filepath"
	"testing"
	"time"

	"dengbei/node/config"
	"dengbei/node/status/alarm"
)

func TestOnlyWorkingRulesForAllSubjectsReachSomebody(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "alarms")
	network := config.Rule{Name: "network", File: file, Subjects: []alarm.Subject{alarm.Network}}
	others := config.Rule{Name: "others", File: file + "2", Subjects: []alarm.Subject{alarm.Records, alarm.Copies, alarm.Node, alarm.Security}}

	for name, tt := range map[string]struct {
		rules []config.Rule
		want  bool
	}{
		"no rule":         {nil, false},
		"one subject":     {[]config.Rule{network}, false},
		"two that add up": {[]config.Rule{network, others}, true},
		"critical only":   {[]config.Rule{{Name: "urgent", File: file, Severity: alarm.Critical}}, true},
		"one that fails":  {[]config.Rule{{Name: "folder", File: dir}}, false},
	} {
		n := Open(config.Notifications{Rules: tt.rules}, filepath.Join(dir, "told"), slog.New(slog.DiscardHandler))
		n.Test(t.Context(), Facts{At: time.Now()})
		if got := n.Reaches(); got != tt.want {
			t.Errorf("%s: Reaches = %t; want %t", name, got, tt.want)
		}
	}
}

func TestRecipientCountsOnceSomethingHasReachedIt(t *testing.T) {
	dir := t.TempDir()
	open := func(file string) *Notifier {
		rules := []config.Rule{{Name: "duty", File: filepath.Join(dir, file)}}
		return Open(config.Notifications{Rules: rules}, filepath.Join(dir, "told"), slog.New(slog.DiscardHandler))
	}
	greet := func(n *Notifier) (sent bool) {
		n.Greet(t.Context(), func() Facts {
			sent = true
			return Facts{At: time.Now()}
		})
		return sent
	}

	if n := open("a"); n.Reaches() || !greet(n) || !n.Reaches() {
		t.Error("want a new recipient to count only after its test message")
	}
	if n := open("a"); !n.Reaches() || greet(n) {
		t.Error("want it to count after a restart, without another message")
	}
	if n := open("."); n.Reaches() || !greet(n) || n.Reaches() || greet(n) {
		t.Error("want another recipient under the same name to be tried once, and not to count since that fails")
	}
	if open("a").Reaches() {
		t.Error("the rule counts after a restart, although its last delivery has failed")
	}
}
