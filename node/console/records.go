package console

import (
	"cmp"

	"dengbei/node/console/internal/offered"
	"dengbei/node/console/internal/routine"
	"dengbei/node/nodepb"
	"dengbei/registry"
	"dengbei/registry/tlog"
)

type recordsPage struct {
	*nodepb.ListRecordsReply
	States []string
	Items  map[string]uint64
}

// itemCounts returns the items of this centre's records by their numbers, as far as a search finds them. A page is of use without them.
func (c *console) itemCounts(v *visit, records ...*nodepb.Record) map[string]uint64 {
	req, counts := &nodepb.BrowseItemsRequest{}, map[string]uint64{}
	for _, r := range records {
		if offered.KeptAt(r, c.me.GetCode()) {
			req.Records = append(req.Records, r.GetRecord().GetNumber())
		}
	}
	if len(req.GetRecords()) > 0 {
		for _, g := range want(c.gather(v), "ItemSearch/Browse", c.ItemSearch.Browse, req).GetGroups() {
			counts[g.GetName()] = g.GetItems()
		}
	}
	return counts
}

func (c *console) records(v *visit) error {
	if _, err := registry.ParseNumber(v.value("text")); err == nil {
		return c.then(v, nil, "records", v.value("text"))
	}
	before, err1 := v.number("before")
	since, err2 := v.startOfDay("since")
	until, err3 := v.endOfDay("until")
	if err := cmp.Or(err1, err2, err3); err != nil {
		return err
	}
	r, err := c.Records.List(v.ctx, &nodepb.ListRecordsRequest{Text: v.value("text"), Registrant: v.value("registrant"), State: v.value("state"),
		Area: v.value("area"), SinceMillis: since, UntilMillis: until, BeforeSeq: before, Limit: shownRows})
	states := []string{"registered", "certified", "superseded", "cancelled", "destroyed"}
	return c.show(v, "records", recordsPage{r, states, c.itemCounts(v, r.GetRecords()...)}, err)
}

// shownEvents is a page of a record's history.
const shownEvents = 100

func (c *console) record(v *visit) error {
	r, err := c.Records.Show(v.ctx, &nodepb.ShowRecordRequest{Number: v.part("number"), Events: shownEvents, EventsBefore: v.value("earlier")})
	return c.show(v, "record", struct {
		Is    *nodepb.Record
		List  *fileList
		Jobs  []routine.Link
		Items uint64
	}{r, c.recordFiles(v, r),
		routine.RecordLinks(jobConsole{c, v}, c.me, r), c.itemCounts(v, r)[r.GetRecord().GetNumber()]}, err)
}

// certificateFile gives the certificate as whoever has to keep or check it needs it.
func (c *console) certificateFile(v *visit) error {
	number := v.part("number")
	r, err := c.Records.Certificate(v.ctx, &nodepb.ShowRecordRequest{Number: number})
	if err != nil {
		return err
	}
	return v.give(r.GetNumber()+".tlog-proof", r.GetCertificate())
}

// policyFile gives the keys with which dengbei-verify checks a record's certificate.
func (c *console) policyFile(v *visit) error {
	p, err := c.Network.Policy(v.ctx, &nodepb.PolicyRequest{Number: v.part("number")})
	if err != nil {
		return err
	}
	return v.give("policy.txt", p.GetPolicy())
}

// policy returns that of a record's certificate, or without a number the present one.
func (c *console) policy(v *visit, number string) (*tlog.Policy, error) {
	p, err := c.Network.Policy(v.ctx, &nodepb.PolicyRequest{Number: number})
	if err != nil {
		return nil, err
	}
	return tlog.ParsePolicy(p.GetPolicy())
}
