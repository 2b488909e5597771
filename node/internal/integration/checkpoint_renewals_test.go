package integration

import (
	"bytes"
	"fmt"
	"math/big"
	"slices"
	"testing"
	"time"

	"dengbei/node/internal/fixture"
	"dengbei/registry"
	"dengbei/registry/certificate"
	"dengbei/registry/registrypb"
	tsp "dengbei/registry/timestamp"
	"dengbei/registry/timestamp/timestamptest"
	"dengbei/registry/tlog"
)

// stampAt registers a real token at a time in the future, past the leader's check of the clock.
func (c *testCentre) stampAt(t *testing.T, office *timestamptest.Authority, at time.Time) {
	t.Helper()
	state := c.Ledger.State()
	line, err := state.Timeline()
	fixture.Must(t, err)
	request := tsp.Request{Message: tlog.TimelineStatement(fixture.Origin, line.LogSize, line.Size, line.Root), Hash: tsp.SHA256, Nonce: big.NewInt(1)}
	query, err := request.Encode()
	fixture.Must(t, err)
	office.Now = func() time.Time { return at }
	reply, err := office.Answer(query)
	fixture.Must(t, err)
	token, err := request.Token(reply)
	fixture.Must(t, err)
	keys, err := c.Keys.Signing()
	fixture.Must(t, err)
	stamp := &registrypb.Timestamp{Authority: "330000", Vkey: keys.VKey, LogSize: line.LogSize, Size: line.Size, Root: line.Root[:], Token: token.Raw,
		ValidUntilMillis: token.Ends().UnixMilli(), RenewAtMillis: token.Ends().AddDate(0, 0, -90).UnixMilli()}
	stamp.Signature, err = keys.SignFor(state, line.LogSize-1, tlog.TokenStatement(fixture.Origin, token.Raw))
	fixture.Must(t, err)
	entry, err := registry.EncodeEntry(&registrypb.Command{AtMillis: at.UnixMilli(), Kind: &registrypb.Command_PutTimestamp{PutTimestamp: stamp}})
	fixture.Must(t, err)
	results, _, err := c.Raft.Propose(t.Context(), entry)
	fixture.Must(t, err)
	fixture.Must(t, results.([]registry.Result)[0].Err())
}

// The authority replaces its five-year certificate every year.
func TestProofOfTimeLasts45Years(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c := newTestCentre(t)
	id := c.Accepted(t, "one")
	c.Register(t)
	c.Certify(t)
	number, began := c.RecordsOf(t, id)[0].GetNumber(), time.Now()
	var shown []certificate.Time
	var pem []byte
	for year := range 46 {
		from := began.AddDate(year, 0, 0)
		office, err := timestamptest.New(fmt.Sprint("Office ", year), timestamptest.Options{From: from.Add(-time.Hour), Until: from.AddDate(5, 0, 0)})
		fixture.Must(t, err)
		now := from.AddDate(0, 10, 0)
		c.stampAt(t, office, from)
		c.stampAt(t, office, now)
		pem = append(pem, office.Roots...)
		roots, err := tsp.ParseRoots(pem)
		fixture.Must(t, err)
		v := c.Verify(t, c.CertificateOf(t, number))
		fixture.Must(t, v.CheckTimes(roots))
		if len(v.Times) != 1+year/4 || !v.Times[len(v.Times)-1].Until.After(from.AddDate(1, 0, 0)) {
			t.Fatalf("year %d: %d links, until %s; want one for every four years", year, len(v.Times), v.Times[len(v.Times)-1].Until)
		}
		if !slices.EqualFunc(shown, v.Times[:len(shown)], func(a, b certificate.Time) bool { return bytes.Equal(a.Token, b.Token) }) {
			t.Fatalf("year %d: a link that was shown has changed", year)
		}
		shown = v.Times
		if alarms, err := c.Checkpoint.EndingRenewals(now); err != nil || (len(alarms) > 0) != (year >= 44) {
			t.Errorf("year %d: alarms %v, %v; want one from year 44, since the last link ends in year 49", year, alarms, err)
		}
	}
}
