package integration

import (
	"os"
	"path/filepath"
	"testing"

	"dengbei/node/identity"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/replication/carrier"
)

// The first medium has the first manifest and the blob that all bags share.
func TestLaterRecordsComeBackWithoutTheFirstMedium(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	v, secret := newVault(t), identity.Secret{1}
	reportLevel(t, v.Centre)
	var numbers, media []string
	for _, text := range []string{"one", "two", "three"} {
		numbers = append(numbers, v.RegisteredRecords(t, text)[0].GetNumber())
		v.Certify(t)
		written, _ := v.fill("a", 0)
		media = append(media, written...)
	}
	must(t, v.Recovery.Escrow(t.Context(), secret, 2, 3))
	v.Permit(t, "unit")

	must(t, os.RemoveAll(filepath.Join(v.dir, media[0])))
	v.Burn(t)
	must(t, v.Recovery.RestoreKeys(secret))
	for _, dir := range carrier.WithParts(filepath.Join(v.dir, media[1]), filepath.Join(v.dir, media[2])) {
		o, err := carrier.Open(dir)
		must(t, err)
		must(t, v.Recovery.BringCarrier(t.Context(), o), o.Close())
	}
	_, err := v.Recovery.Recover(v.Caller(t, "operator", identity.Operator), &secret, nil, servicetest.Quiet)
	must(t, err)

	for i, number := range numbers {
		if err, lost := v.Restore(t, number), i == 0; (err != nil) != lost || v.Losses.Has(number) != lost {
			t.Errorf("record %d: Restore = %v, lost %t; want lost %t", i, err, v.Losses.Has(number), lost)
		}
	}
}
