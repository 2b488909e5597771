package registry

import (
	"errors"
	"fmt"
	"testing"

	"dengbei/registry/registrypb"
)

func TestOnlyALostOrderIsRepeatedAndOnlyOnce(t *testing.T) {
	l := newLog(t, append(testNetwork(), cmd(started, testSubmission("old", 2, 1)))...)
	l.apply(testPurge(t, l.s, started, "old", 1)...)
	first, list := must(l.s.Releases(lossRepository))(t)[0], must(l.s.Head(lossRepository))(t)

	repeat := func(name string, want error, change func(*registrypb.ReleaseRecords)) {
		t.Helper()
		c := l.order(started, purgeReason, lossRepository)
		c.Id, c.Terms.Repeats, c.Terms.Purge = first.GetId(), list.GetSequence(), &registrypb.PurgeTerms{Seq: first.GetRecords()[0]}
		countersignOrder(hangzhou, signOrder(c))
		change(c)
		if err := l.apply(cmd(started, c))[0].Err(); !errors.Is(err, want) {
			t.Errorf("%s: %v; want %v", name, err, want)
		}
	}
	same := func(*registrypb.ReleaseRecords) {}
	repeat("while its list exists", ErrDestroyed, same)

	l.apply(cmd(started, testLoss(t, l.s, started, func(c *registrypb.DeclareLoss) {
		c.LostFiles, c.Manifest.Parent = []string{fmt.Sprintf("documents/%x", list.GetDigest())}, list.GetParent()
	}, wenzhou)))

	repeat("without a countersignature", ErrSignature, func(c *registrypb.ReleaseRecords) { c.Terms.Countersigner = "" })
	repeat("for another record", ErrUnknownManifest, func(c *registrypb.ReleaseRecords) {
		c.Terms.Purge.Seq--
		signOrder(c)
	})
	repeat("naming a record", ErrMalformed, func(c *registrypb.ReleaseRecords) {
		c.Records = []*registrypb.ReleasedRecord{{}}
		signOrder(c)
	})
	repeat("after the loss", nil, same)
	repeat("a second time", ErrDestroyed, same)
}

func TestLateOrderNeedsItsPurgeAndAfterTheFirstALoss(t *testing.T) {
	l := newLog(t, append(testNetwork(), cmd(started, testSubmission("old", 2, 1)))...)
	l.apply(testPurge(t, l.s, started, "old", 1)...)
	first := must(l.s.Releases(lossRepository))(t)[0]

	late := func(name string, want error, change func(*registrypb.ReleaseRecords)) {
		t.Helper()
		c := l.order(started, purgeReason, lossRepository)
		c.Id, c.Terms.Late, c.Terms.Purge = first.GetId(), true, &registrypb.PurgeTerms{Seq: first.GetRecords()[0]}
		countersignOrder(hangzhou, signOrder(c))
		change(c)
		if level := levelOf(cmd(started, c)); c.GetTerms().GetLate() && level != lateOrderLevel {
			t.Errorf("%s: level %d; want %d", name, level, lateOrderLevel)
		}
		if err := l.apply(cmd(started, c))[0].Err(); !errors.Is(err, want) {
			t.Errorf("%s: %v; want %v", name, err, want)
		}
	}
	same := func(*registrypb.ReleaseRecords) {}

	late("without a countersignature", ErrSignature, func(c *registrypb.ReleaseRecords) { c.Terms.Countersigner = "" })
	late("without the signed mark", ErrSignature, func(c *registrypb.ReleaseRecords) { c.Terms.Late = false })
	late("for a record that is not purged", ErrUnknownManifest, func(c *registrypb.ReleaseRecords) {
		c.Terms.Purge.Seq--
		signOrder(c)
	})
	late("naming a record", ErrMalformed, func(c *registrypb.ReleaseRecords) {
		c.Records = []*registrypb.ReleasedRecord{{}}
		signOrder(c)
	})
	late("the first", nil, same)
	late("the second", ErrDestroyed, same)

	l.apply(cmd(started, testLoss(t, l.s, started, func(c *registrypb.DeclareLoss) {
		c.LostFiles = []string{fmt.Sprintf("data/%064x", 1)}
	}, wenzhou)))
	late("after a loss", nil, same)
}
