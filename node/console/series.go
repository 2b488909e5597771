package console

import (
	"net/http"
	"net/url"
	"strings"
	"time"

	"dengbei/node/nodepb"
	"dengbei/node/use"
)

// series lists the series, or the versions of the one that the query names.
func (c *console) series(v *visit) error {
	name := v.value("name")
	if name == "" {
		r, err := c.Series.List(v.ctx, &nodepb.ListSeriesRequest{After: v.value("after"), Limit: shownRows})
		return c.show(v, "series", r, err)
	}
	if v.value("on") != "" {
		return c.askForDay(v, name)
	}
	before, err := v.number("before")
	if err != nil {
		return err
	}
	r, err := c.Series.Versions(v.ctx, &nodepb.ListVersionsRequest{Registrant: v.value("registrant"), Name: name, Before: before, Limit: shownRows})
	return c.show(v, "series-versions", r, err)
}

// askForDay leads to the form of a request, with the versions around a day.
func (c *console) askForDay(v *visit, name string) error {
	last, err := v.endOfDay("on")
	if err != nil {
		return err
	}
	versions, err := use.SeriesOn(v.ctx, c.Series, v.value("registrant"), name, time.UnixMilli(last+1))
	if err != nil {
		return err
	}

	v.sending()
	http.Redirect(v.w, v.r, c.path("uses")+"?"+url.Values{"numbers": {strings.Join(use.NumbersOf(versions), " ")}}.Encode(), http.StatusSeeOther)
	return nil
}
