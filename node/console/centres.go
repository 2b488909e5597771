package console

import (
	"cmp"
	"slices"
	"time"

	"dengbei/node/nodepb"
	"dengbei/node/status/alarm"
)

// lowerCentre is a row of the network page's table of lower centres.
type lowerCentre struct{ *nodepb.LowerCentre }

// Mood is good only for a centre that is known to be sound.
func (l lowerCentre) Mood() string {
	switch l.GetCondition() {
	case "sound":
		return "good"
	case "silent", "unrecoverable", "critical":
		return "bad"
	}
	return "look"
}

// AlarmKinds are those of its last answer.
func (l lowerCentre) AlarmKinds() (kinds []alarm.Kind) {
	for _, k := range l.GetLastAnswer().GetKinds() {
		kinds = append(kinds, alarm.Kind(k))
	}
	return kinds
}

// lowerCentres returns the rows for those who may see them, with the centres in trouble first.
func lowerCentres(g *gathering) (rows []lowerCentre) {
	for _, row := range want(g, "Centres/List", g.c.Centres.List, nil).GetCentres() {
		rows = append(rows, lowerCentre{row})
	}

	rank := func(l lowerCentre) int { return slices.Index([]string{"bad", "look", "good"}, l.Mood()) }
	slices.SortStableFunc(rows, func(a, b lowerCentre) int { return cmp.Compare(rank(a), rank(b)) })
	return rows
}

func (c *console) lowerHistory(v *visit) error {
	from, err := v.day("from", 0)
	if err != nil {
		return err
	}
	until, err := v.day("to", 24*time.Hour)
	if err != nil {
		return err
	}

	req := &nodepb.CentreHistoryRequest{FromMillis: from, UntilMillis: until, Format: v.value("file"), Lang: v.l.lang}
	r, err := c.Centres.History(v.ctx, req)
	if err != nil {
		return err
	}
	return v.give("lower-centres-"+r.GetFirstDay()+"-"+r.GetLastDay()+"."+req.GetFormat(), r.GetFile())
}

func (c *console) dossier(v *visit) error {
	if v.value("file") == "" {
		return c.show(v, "dossier", nil, nil)
	}
	from, err1 := v.day("from", 0)
	until, err2 := v.day("to", 24*time.Hour)
	if err := cmp.Or(err1, err2); err != nil {
		return err
	}
	d, err := c.Dossiers.Write(v.ctx, &nodepb.WriteDossierRequest{FromMillis: from, UntilMillis: until, Lang: v.l.lang})
	if err != nil {
		return err
	}
	return v.give("dossier-"+c.me.GetCode()+".html", d.GetFile())
}
