package records

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"dengbei/node/client/coverage"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/catalogue"
	"dengbei/registry/registrypb"
)

// maxCoverageQuestions bounds one call.
const maxCoverageQuestions = 1000

// Statistics answers from what the catalogue keeps as records arrive.
func (s RecordsServer) Statistics(ctx context.Context, req *nodepb.StatisticsRequest) (*nodepb.StatisticsReply, error) {
	if err := s.readCatalogue(ctx, req.GetLevel()); err != nil {
		return nil, err
	}
	level, err := levelOf(req.GetPer())
	if err != nil {
		return nil, err
	}
	if len(req.GetCoverage()) > maxCoverageQuestions {
		return nil, fmt.Errorf("%d questions about coverage, at most %d: %w", len(req.GetCoverage()), maxCoverageQuestions, rpc.ErrInvalid)
	}
	var area []string // nil for all
	if req.GetArea() != "" {
		if area, err = s.c.Ledger.State().Divisions().Area(req.GetArea()); err != nil {
			return nil, err
		}
	}
	all, watermark, err := s.c.Catalogue.Statistics(ctx)
	if err != nil {
		return nil, err
	}
	reply := &nodepb.StatisticsReply{Watermark: watermark}
	caller := rpc.CallerOf(ctx).Subject
	divisions := s.c.Ledger.State().Divisions()
	known := func(authority string) bool { return recordinfo.MayKnow(divisions, caller, s.c.Node.Centre, authority) }
	if reply.Tallies, err = sumTallies(divisions, all, area, level, known); err != nil {
		return nil, err
	}
	count := &census{service: s.Service, units: map[string][]*registrypb.Unit{}}
	if count.enrolled, err = s.c.Ledger.State().Registrants(""); err != nil {
		return nil, err
	}
	for _, q := range req.GetCoverage() {
		c, err := count.coverage(ctx, q.GetArea(), q.GetUntilMillis())
		if err != nil {
			return nil, err
		}
		reply.Coverage = append(reply.Coverage, c)
	}
	if req.GetTargets() && caller.Code == s.c.Node.Centre {
		if reply.Targets, err = count.targets(ctx, area); err != nil { // a slip in that file takes no figure away
			reply.TargetsProblem = strings.ToValidUTF8(err.Error(), "?")
		}
	}
	return reply, nil
}

// Coverage counts the units of an area at an instant, and those of them that had a record by then.
func (s *Service) Coverage(ctx context.Context, area string, until int64) (*nodepb.Coverage, error) {
	return (&census{service: s, units: map[string][]*registrypb.Unit{}}).coverage(ctx, area, until)
}

// census counts units for one call.
type census struct {
	service  *Service
	enrolled []*registrypb.Registrant
	units    map[string][]*registrypb.Unit // by code, as far as they were read: areas overlap

	withCancelled *[]string // IDs of the units that have a cancelled record, once they were read
}

// coverage counts the units that the register has in an area at an instant, and those of them that had a record by then.
func (c *census) coverage(ctx context.Context, area string, until int64) (*nodepb.Coverage, error) {
	codes, err := c.service.c.Ledger.State().Divisions().Area(area)
	if err != nil {
		return nil, err
	}
	begun, err := c.begun(ctx, codes, until)
	if err != nil {
		return nil, err
	}
	sum := &nodepb.Coverage{}
	for _, code := range codes {
		if _, read := c.units[code]; !read {
			if c.units[code], err = c.service.c.Ledger.State().Units([]string{code}); err != nil {
				return nil, err
			}
		}
		for _, u := range c.units[code] {
			admitted := u.GetApplication() == "" || u.GetApplication() == registry.ApplicationApproved
			switch {
			case u.GetUntilMillis() != 0 && u.GetUntilMillis() < until:
			case begun[u.GetId()]: // also if it was entered only later
				sum.Units++
				sum.InScope++
			case admitted && u.GetFromMillis() < until:
				sum.InScope++
			}
		}
	}
	for _, r := range c.enrolled {
		if slices.Contains(codes, r.GetAuthority()) {
			sum.Enrolled++
		}
	}
	return sum, nil
}

// begun returns the units of some authorities that had a record by an instant. One that is cancelled now does not count.
func (c *census) begun(ctx context.Context, codes []string, until int64) (map[string]bool, error) {
	begun, err := c.service.c.Catalogue.Units(ctx, codes, until)
	if err != nil {
		return nil, err
	}
	if c.withCancelled == nil {
		ids, err := c.service.c.Catalogue.UnitsWithCancelled(ctx)
		if err != nil {
			return nil, err
		}
		c.withCancelled = &ids
	}

	for _, id := range *c.withCancelled {
		if !begun[id] {
			continue
		}
		if begun[id], err = c.hadUncancelled(ctx, id, until); err != nil {
			return nil, err
		}
	}
	return begun, nil
}

// hadUncancelled reports whether a unit had a record by an instant that is neither cancelled nor an annual report.
func (c *census) hadUncancelled(ctx context.Context, unit string, until int64) (bool, error) {
	for _, ended := range []catalogue.Ended{catalogue.InForce, catalogue.Superseded, catalogue.Destroyed} {
		rows, _, err := c.service.c.Catalogue.List(ctx, catalogue.Filter{Registrant: unit, Formerly: true, Ended: ended, Until: until})
		if err != nil {
			return false, err
		}
		for _, row := range rows { // no unit has a whole page of reports
			if rec, err := c.service.c.Ledger.State().BehindBlock(row.Seq); err != nil || rec.GetContent().GetReportYear() == 0 {
				return err == nil, err
			}
		}
	}
	return false, nil
}

// targets returns those of the configuration that lie within an area, nil for all, with what was reached.
func (c *census) targets(ctx context.Context, area []string) (all []*nodepb.Target, err error) {
	cfg := c.service.c.Node.Current()
	if cfg.CoverageTargets != "" {
		if all, err = coverage.Read(cfg.CoverageTargets); err != nil {
			return nil, err
		}
	}
	for _, t := range cfg.Coverage {
		target, err := coverage.NewTarget(t.Name, t.Area, t.By, t.Percent, t.Units)
		if err != nil {
			return nil, fmt.Errorf("coverage: %w", err)
		}
		all = append(all, target)
	}
	for _, t := range all {
		if t.Coverage, err = c.coverage(ctx, t.GetArea(), t.GetUntilMillis()); err != nil {
			return nil, fmt.Errorf("target %q: %w", t.GetName(), err)
		}
	}
	return slices.DeleteFunc(all, func(t *nodepb.Target) bool { return area != nil && !slices.Contains(area, t.GetArea()) }), nil
}

func levelOf(per string) (registry.Level, error) {
	for _, l := range []registry.Level{registry.LevelProvince, registry.LevelCity, registry.LevelCounty} {
		if per == l.String() {
			return l, nil
		}
	}
	if per == "" {
		return registry.LevelCounty, nil
	}
	return 0, fmt.Errorf("per %q: want province, city or county: %w", per, rpc.ErrInvalid)
}

// sumTallies adds up tallies by the divisions of a level as they are now. area lists the codes that count, nil for all. How many
// files and bytes there are is sealed in each record: a sum that an authority is in of which the caller may not know that, or of
// which this node cannot open the records, is left out.
func sumTallies(divisions *registry.DivisionTable, all []catalogue.Tally, area []string, level registry.Level, known func(authority string) bool) ([]*nodepb.Tally, error) {
	type key struct {
		code, class string
		year        int
	}
	sums := map[key]*nodepb.Tally{}
	var out []*nodepb.Tally
	for _, t := range all {
		if area != nil && !slices.Contains(area, t.Authority) {
			continue
		}
		d, err := divisions.Current(t.Authority)
		if err != nil {
			return nil, err
		}
		d = divisions.At(d, level)
		k := key{d.Code, t.Class, t.Year}
		sum := sums[k]
		if sum == nil {
			sum = &nodepb.Tally{Code: d.Code, Name: d.Name, Year: uint32(t.Year), Class: t.Class}
			sums[k] = sum
			out = append(out, sum)
		}
		sum.Records, sum.Ended, sum.Undisclosed = sum.GetRecords()+t.Records, sum.GetEnded()+t.Ended, sum.GetUndisclosed() || t.Files == 0 || !known(t.Authority)
		sum.Files, sum.SizeBytes = sum.GetFiles()+t.Files, sum.GetSizeBytes()+t.Bytes
		if sum.GetUndisclosed() {
			sum.Files, sum.SizeBytes = 0, 0
		}
	}
	slices.SortFunc(out, func(a, b *nodepb.Tally) int {
		return cmp.Or(cmp.Compare(a.GetCode(), b.GetCode()), cmp.Compare(a.GetYear(), b.GetYear()), cmp.Compare(a.GetClass(), b.GetClass()))
	})
	return out, nil
}
