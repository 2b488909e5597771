package integration

import (
	"os"
	"testing"

	"dengbei/node/identity"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/nodepb"
)

// Releases up to 0.5 stored a lost record again without the key to its fields. This one does not, so the test lends it the key for that step.
func TestRecordStoredAgainWithoutItsKeyIsLost(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	t.Run("until the key returns", func(t *testing.T) { storeAgainWithoutKey(t, true) })
	t.Run("until it is cancelled", func(t *testing.T) { storeAgainWithoutKey(t, false) })
}

func storeAgainWithoutKey(t *testing.T, keyReturns bool) {
	t.Parallel()
	c, secret := newTestCentre(t), identity.Secret{1}
	reportLevel(t, c.Centre)
	id := c.Accepted(t, "one")
	c.Register(t)
	c.Certify(t)
	c.Permit(t, "unit")
	must(t, c.Recovery.Escrow(t.Context(), secret, 2, 3))
	keyFile := c.Config.Path("keys", "sealing.key")
	key, err := os.ReadFile(keyFile)
	must(t, err)

	recoverWith := func(secret *identity.Secret) {
		must(t, errorOf(c.Recovery.Recover(c.Caller(t, "operator", identity.Operator), secret, nil, servicetest.Quiet)))
	}
	wantLost := func(want bool) {
		t.Helper()
		rec := c.RecordsOf(t, id)[0]
		if alarms := c.Losses.Alarms(); (len(alarms) > 0) != want || c.Losses.Of(rec) != want {
			t.Fatalf("alarms %v, lost %t; want %t", alarms, c.Losses.Of(rec), want)
		}
		if err := c.Restore(t, rec.GetNumber()); (err != nil) != want {
			t.Fatalf("Restore = %v; want lost %t", err, want)
		}
	}

	c.Burn(t)
	recoverWith(nil)
	must(t, os.WriteFile(keyFile, key, 0o600))
	c.ReloadKeys(t)
	c.Accepted(t, "one")
	c.Register(t)
	must(t, c.Loss.RegisterAll(t.Context()))
	wantLost(false)

	must(t, os.Remove(keyFile))
	c.ReloadKeys(t)
	for range 2 {
		must(t, c.Loss.RegisterAll(t.Context()))
		wantLost(true)
	}

	if keyReturns {
		recoverWith(&secret)
		must(t, c.Loss.RegisterAll(t.Context()))
		wantLost(false)
		return
	}

	(&capturedCentre{Centre: c.Centre, t: t}).retireKeys() // registers a new sealing key, as an enrolment does
	records, number := c.RecordsServer(), c.RecordsOf(t, id)[0].GetNumber()
	v, err := records.PrepareCancellation(c.Caller(t, "registrar", identity.Registrar), &nodepb.PrepareCancellationRequest{Number: number, Reason: "密钥丢失"})
	must(t, err)
	_, err = records.Cancel(c.Caller(t, "deputy", identity.Registrar), &nodepb.CancelRequest{Number: number, Seed: v.GetRecord().GetCancellation().GetSeed()})
	must(t, err, c.Loss.RegisterAll(t.Context()))
	if alarms := c.Losses.Alarms(); len(alarms) > 0 {
		t.Errorf("after the cancellation the alarms are %v", alarms)
	}
}
