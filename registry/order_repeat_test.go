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
