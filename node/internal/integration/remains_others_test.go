package integration

import (
	"io"
	"strings"
	"testing"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/registry/intake"
	"dengbei/registry/item"
)

func TestAUnitIsToldOfItsFileInAnothersPurge(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c := newLeftovers(t, threeItems())
	copied := c.Hand(t, "330000/other", intake.Record{Title: "来文"}, "抄件.txt", "三号高地", time.Now())
	harmless := c.Hand(t, "330000/third", intake.Record{Title: "来文"}, "抄件.txt", "周一开会", time.Now())
	for _, id := range []digest.Digest{copied, harmless} {
		must(t, c.Pipeline.SetState(id, func(s *intake.State) error {
			s.Phase, s.Reasons = intake.Returned, []intake.Reason{{Text: "缺少目录"}}
			return nil
		}))
	}

	c.purgeFirstItem()
	must(t, c.decide(copied, "refuse"))
	c.searchAgain()
	c.wantLine(c.report(), "erased", receiptOf(copied))

	notices, err := c.Purge.DueOfUnit("330000/other", time.Now())
	if err != nil || len(notices) != 1 || !strings.Contains(notices[0].GetText(), receiptOf(copied)) {
		t.Fatalf("the unit is told %v, %v; want its submission named", notices, err)
	}
	if text := notices[0].String(); strings.Contains(text, "布防") || strings.Contains(text, c.rec.GetNumber()) {
		t.Errorf("the notice names the other unit's record: %s", text)
	}
	if notices, err := c.Purge.DueOfUnit("330000/third", time.Now()); err != nil || len(notices) > 0 {
		t.Errorf("a unit with a harmless neighbour is told %v, %v", notices, err)
	}
}

func TestAWaitingConversionOutlastsABlockAndGoesWithThePurge(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c := newLeftovers(t, threeItems())
	const content = "另一种格式的正文"
	sub := fixture.Submission(content)
	sub.Batch = recordinfo.ConversionBatch(item.ID{Record: c.rec.GetNumber(), Ordinal: 1})
	sub.Records[0].Title, sub.Records[0].Converts = "布防方案", c.rec.GetNumber()
	id, err := c.Ingest.SubmitDerived(t.Context(), sub, func(string) (io.ReadCloser, error) { return io.NopCloser(strings.NewReader(content)), nil })
	must(t, err)
	must(t, c.Pipeline.Inspect(t.Context(), id))

	must(t, c.block(1), errorOf(c.Conversion.Jobs()[1].Run(t.Context())))
	if len(c.filesWith(content)) != 1 {
		t.Fatal("the block has deleted the conversion")
	}
	if title, report := c.shows(id); title || report || c.decide(id, "accept") == nil {
		t.Errorf("during the block it must be withheld and not accepted; title shown: %t, report: %t", title, report)
	}
	must(t, c.unblock(), c.Ingest.NotBlocked(id))

	c.purgeFirstItem()
	c.wantLine(c.report(), "erased", receiptOf(id))
	if files := c.filesWith(content); len(files) > 0 || c.show().GetState() != "done" {
		t.Errorf("the purge is %s, and has left %v", c.show().GetState(), files)
	}
}
