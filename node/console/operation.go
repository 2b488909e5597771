package console

import (
	"time"

	"dengbei/node/console/internal/routine"
	"dengbei/node/nodepb"
	"dengbei/node/status/alarm"
)

// alarmsOfKind share what is to be done.
type alarmsOfKind struct {
	alarm.Kind
	Alarms []*nodepb.Alarm
}

// What is the headline of their kind, unless records have no copy at all: that must not read like a pair's usual shortfall.
func (a alarmsOfKind) What(lang string) string {
	const noCopy = "protection.no_copy" // the code of the message, and the key of its headline
	for _, x := range a.Alarms {
		if find(x.GetParts(), func(p *nodepb.MessagePart) bool { return p.GetCode() == noCopy }) != nil {
			return catalogue()[lang].text(noCopy)
		}
	}
	return a.Kind.What(lang)
}

// Mood is that of their severity.
func (a alarmsOfKind) Mood() string {
	return map[alarm.Severity]string{alarm.Critical: "bad", alarm.Warning: "look"}[a.Severity()]
}

// Incidents returns the IDs of those that can be acknowledged.
func (a alarmsOfKind) Incidents() (ids []string) {
	for _, x := range a.Alarms {
		if x.GetTimes() > 0 {
			ids = append(ids, x.GetId())
		}
	}
	return ids
}

// AcknowledgedBy returns an account that has acknowledged all incidents, which wait for a second officer. It is empty if there is none.
func (a alarmsOfKind) AcknowledgedBy() (account string) {
	for _, x := range a.Alarms {
		if x.GetTimes() == 0 {
			continue
		}
		if x.GetAcknowledgedBy() == "" || account != "" && x.GetAcknowledgedBy() != account {
			return ""
		}
		account = x.GetAcknowledgedBy()
	}
	return account
}

func byKind(all []*nodepb.Alarm) (kinds []alarmsOfKind) {
	for i, a := range all {
		if i == 0 || a.GetKind() != all[i-1].GetKind() {
			kinds = append(kinds, alarmsOfKind{Kind: alarm.Kind(a.GetKind())})
		}
		kinds[len(kinds)-1].Alarms = append(kinds[len(kinds)-1].Alarms, a)
	}
	return kinds
}

func (c *console) testNotifications(v *visit) error {
	_, err := c.Operation.Notify(v.ctx, &nodepb.NotifyRequest{})
	return c.then(v, err, "alarms")
}

func (c *console) settings(v *visit) error {
	g := c.gather(v)
	all, names := need(g, c.Operation.Settings, nil), want(g, "Administration/Show", c.Administration.Show, nil).GetNames()
	everyday := want(c.gather(v), "Settings/Show", c.Settings.Show, nil) // a file that cannot be read hides nothing else
	return c.show(v, "settings", struct {
		*nodepb.SettingsReply
		Facts []routine.Fact
	}{all, routine.SettingsFacts(jobConsole{c, v}, names, everyday.GetValues())}, g.err)
}

type recoveryPage struct {
	*nodepb.RecoveryProgress      // nil if none has run
	Needed                   bool // the repositories are not here
}

// Left is how many seconds the phase will take yet; 0 if nobody can say.
func (p recoveryPage) Left() float64 {
	if p.GetDone() == 0 || p.GetDone() >= p.GetTotal() {
		return 0
	}
	return time.Since(time.UnixMilli(p.GetSinceMillis())).Seconds() * float64(p.GetTotal()-p.GetDone()) / float64(p.GetDone())
}

func (c *console) recovery(v *visit) error {
	g := c.gather(v)
	p := recoveryPage{need(g, c.Operation.Safety, nil).GetRecovery(), need(g, c.Network.Status, nil).GetRecovering()}
	return c.show(v, "recovery", p, g.err)
}
