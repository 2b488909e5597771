package registry

import (
	"crypto/ed25519"
	"errors"
	"testing"

	"google.golang.org/protobuf/proto"

	"dengbei/registry/registrypb"
)

func TestAmendmentTakesOverWhenBothHaveApproved(t *testing.T) {
	l, next := newLog(t, testNetwork()...), testAgreement("a2")
	next.Amends, next.FromMillis = "a1", started+day
	for i, by := range []string{shangcheng, wenzhou} {
		err := l.apply(cmd(started, &registrypb.PutAgreement{Agreement: next, By: by}))[0].Err()
		if old := must(l.s.Agreement("a1"))(t); err != nil || !InForce(old, started+day-1) || InForce(old, started+day) != (i == 0) {
			t.Errorf("approved by %s: %v; the one before is %v", by, err, old)
		}
	}
	next.Id, next.Holder = "a3", hangzhou
	if err := l.apply(cmd(started, next))[0].Err(); !errors.Is(err, ErrMalformed) {
		t.Errorf("an amendment of what others have agreed: %v", err)
	}
}

// testOffer is an agreement that somebody has signed as a holder by media.
func testOffer(holder string) *registrypb.Agreement {
	a, key := testAgreement("m"+holder), testKey("receipt", holder)
	a.Holder, a.ByMedia = holder, &registrypb.MediaHolder{Name: "某市档案馆", EveryDays: 90, ReceiptKey: key.Public().(ed25519.PublicKey)}
	a.ByMedia.Signature = ed25519.Sign(key, OfferStatement(a))
	return a
}

func testArrival(manifest int, signer string) *registrypb.PutArrival {
	r := testReceipt(manifest, 0)
	r.Holder = "341000"
	c := &registrypb.PutArrival{Owner: shangcheng, Agreement: "m341000", Receipt: r, ListedAtMillis: started + int64(manifest)}
	r.Signature = ed25519.Sign(testKey("receipt", signer), ArrivalStatement(c))
	return c
}

func TestHolderByMedia(t *testing.T) {
	l := newLog(t, append(testNetwork(), cmd(started, testSubmission("one", 1, 1)), cmd(started, testSubmission("two", 1, 2)))...)
	altered, member := testOffer("341000"), testReceipt(1, 1)
	altered.ByMedia.LatitudeE6++
	member.Holder = hangzhou
	for _, tt := range []struct {
		name string
		give proto.Message
		want error
	}{
		{"a receipt before the agreement", testArrival(1, "341000"), ErrNoAgreement},
		{"other terms than were offered", altered, ErrSignature},
		{"the offer", testOffer("341000"), nil},
		{"a receipt that the owner has signed", testArrival(1, shangcheng), ErrSignature},
		{"for a backup that is not there", testArrival(3, "341000"), ErrUnknownManifest},
		{"the receipt", testArrival(2, "341000"), nil},
		{"an earlier one", testArrival(1, "341000"), nil},
		{"an offer in the name of a member", testOffer(hangzhou), nil},
		{"binds its node to nothing", member, ErrNoAgreement},
	} {
		if err := l.apply(cmd(started, tt.give))[0].Err(); !errors.Is(err, tt.want) {
			t.Errorf("%s: %v; want %v", tt.name, err, tt.want)
		}
	}
	if got := must(l.s.Arrival(member.GetRepository(), "341000"))(t).GetReceipt().GetManifestSequence(); got != 2 {
		t.Errorf("it has backup %d; want 2", got)
	}
}
