package demo

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"dengbei/registry/certificatepdf"
)

// servedCentre is the one whose console --serve opens. It takes no part of the input, so its holdings are the samples alone.
const servedCentre = "330200"

// oldHoldings is the folder from which that centre's custodian can try an import.
func (d *demo) oldHoldings() string { return filepath.Join(d.dir, "old-holdings") }

// fill gives a centre holdings to browse and work that waits, and returns a unit of it.
func (d *demo) fill(ctx context.Context, c *demoCentre) (*demoRegistrant, error) {
	d.say("filling %s %s with sample holdings (示例档案)", c.code, c.name)
	ttf, err := chineseFont()
	if errors.Is(err, certificatepdf.ErrNoFont) {
		d.more("no Chinese TrueType font is installed, such as fonts-wqy-microhei: there will be no PDFs and no scans")
	} else if err != nil {
		return nil, err
	}
	units := sampleUnits(c.code)
	for _, u := range units {
		d.input.registrants = append(d.input.registrants, u.demoRegistrant)
		if err := d.addRegistrant(ctx, u.demoRegistrant, "--custody", "central-at-registration"); err != nil {
			return nil, err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, stageTimeout)
	defer cancel()
	g, gctx := errgroup.WithContext(ctx)
	now := time.Now().Year()
	for i, u := range units {
		lasting := slices.IndexFunc(u.subjects, func(s [2]string) bool { return s[0] == "10年" })
		years := []sampleYear{
			{now - 28 + i%2, u.subjects[:lasting], []string{".jpg"}},
			{now - 7 + i%3, u.subjects, []string{".pdf", ".jpg", ".pdf"}},
			{now - 2, u.subjects, []string{".pdf", ".docx"}},
		}
		if i == 0 { // a record whose retention has ended
			years = append(years, sampleYear{now - 12, u.subjects[lasting:], []string{".docx"}})
		} else if i == 1 {
			years = append(years, sampleYear{now - 3, u.subjects, []string{".docx", ".pdf"}})
		}
		g.Go(func() error { return d.hold(gctx, u, years, ttf) })
	}
	if err := g.Wait(); err != nil {
		return nil, err
	}
	if _, err := units[0].write(d.oldHoldings(), sampleYear{now - 35, units[0].subjects, []string{".jpg"}}, ttf); err != nil {
		return nil, err
	}
	waiting, err := units[0].write(filepath.Join(d.dir, "samples"), sampleYear{now - 1, units[0].subjects, []string{".pdf", ".docx"}}, ttf)
	if err != nil {
		return nil, err
	}
	waiting.delivery.Batch = manualBatch
	if err := waiting.send(ctx); err != nil {
		return nil, err
	}
	return units[0].demoRegistrant, d.asUnit(ctx, units[0].demoRegistrant, "use", "request", units[0].numbers[1], "--purpose", "编写部门志")
}

// hold has a unit hand in some years and transfer them to the archive, whose staff can then view them.
func (d *demo) hold(ctx context.Context, u *sampleUnit, years []sampleYear, ttf []byte) error {
	var sent []*demoDelivery
	for _, y := range years {
		s, err := u.write(filepath.Join(d.dir, "samples"), y, ttf)
		if err != nil {
			return err
		}
		s.delivery.Batch = manualBatch
		if err := s.send(ctx); err != nil {
			return err
		}
		sent = append(sent, s)
	}
	for _, s := range sent {
		if err := d.decide(ctx, s, "accept", ""); err != nil {
			return err
		}
	}
	for _, s := range sent {
		if err := s.registered(ctx); err != nil {
			return err
		}
		u.numbers = append(u.numbers, s.last.GetNumbers()...)
	}
	var transfer struct {
		ID string `json:"id"`
	}
	if err := d.cli(ctx, &transfer, append([]string{"record", "transfer", "open", u.id(), "--config", u.centre.file}, u.numbers...)...); err != nil {
		return err
	}
	opinion := []string{"record", "transfer", "opinion", transfer.ID, "open", "--disclosure", "主动公开", "--reclassification", "从未定密", "--wait"}
	if err := d.asUnit(ctx, u.demoRegistrant, opinion...); err != nil {
		return err
	}
	if err := d.asUnit(ctx, u.demoRegistrant, "record", "transfer", "sign", transfer.ID); err != nil {
		return err
	}
	if err := d.byTwo(ctx, u.centre, nil, "record", "transfer", "accept", transfer.ID); err != nil {
		return fmt.Errorf("transfer of %s: %w", u.id(), err)
	}
	d.say("%s has transferred %d years to the archive (移交进馆)", u.name, len(years))
	return nil
}
