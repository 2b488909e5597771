package integration

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"dengbei/node/identity"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/network/offsite"
	"dengbei/node/nodepb"
	"dengbei/registry/intake"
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

// The second record's content lies only on the first medium, although its certificate is on the second.
func TestEncryptedSetSaysThatARecordNeedsAllItsMedia(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	v, secret := newVault(t), identity.Secret{1}
	reportLevel(t, v.Centre)
	var numbers, media []string
	for _, title := range []string{"通知", "转发的通知"} {
		numbers = append(numbers, v.Delivered(t, intake.Record{Title: title}, map[string]string{"甲.txt": "正文"}).GetNumber())
		v.ListItems(t)
		written, _ := v.fill("a", 0)
		media = append(media, written...)
	}
	v.wantSet("a", 2)

	wantIn(t, filepath.Join(v.dir, media[1], "说明.txt"), true, "Any record can need any medium")
	printed, err := v.Print(v.ctx, &nodepb.PrintSetRequest{Set: "a", Lang: "zh-CN"})
	if must(t, err); strings.Count(string(printed.GetData()), "恢复须用本套全部在用载体") != 2*len(media) {
		t.Error("a row of the register or a label does not say that the other media are needed")
	}

	must(t, os.RemoveAll(filepath.Join(v.dir, media[0])))
	must(t, errorOf(offsite.CarriersServer{Service: v.Offsite}.Report(v.ctx, &nodepb.ReportCarrierRequest{Number: media[0], GivenUp: "遗失"})))
	v.wantSet("a", 0)
	written, _ := v.fill("a", 0)
	v.wantSet("a", 2)

	must(t, v.Recovery.Escrow(t.Context(), secret, 2, 3))
	v.Permit(t, "unit")
	v.Burn(t)
	must(t, v.Recovery.RestoreKeys(secret))
	for _, dir := range carrier.WithParts(filepath.Join(v.dir, media[1]), filepath.Join(v.dir, written[0])) {
		o, err := carrier.Open(dir)
		must(t, err)
		must(t, v.Recovery.BringCarrier(t.Context(), o), o.Close())
	}
	must(t, errorOf(v.Recovery.Recover(v.Caller(t, "operator", identity.Operator), &secret, nil, servicetest.Quiet)))
	must(t, v.Restore(t, numbers[0]), v.Restore(t, numbers[1]))
}
