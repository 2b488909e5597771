package integration

import (
	"bytes"
	"errors"
	"testing"
	"time"

	"dengbei/node/config"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/network/checkpoint"
	"dengbei/registry"
	"dengbei/registry/registrypb"
	tsp "dengbei/registry/timestamp"
	"dengbei/registry/timestamp/timestamptest"
	"dengbei/registry/tlog"
)

func newStampedCentre(t *testing.T, offices ...config.TimeStamping) *servicetest.Centre {
	t.Helper()
	c := servicetest.StartCentre(t, servicetest.FoundStamped(t, offices...))
	fixture.Must(t, c.Cluster.TendKeysOnce(t.Context()))
	return c
}

// Records that were snapshotted before the centre had an SM2 key are signed with it all the same.
func TestRegistrationUnderWayGetsTheSM2Signature(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t, func(cfg *config.Config) { cfg.AuthoritySM2 = true })
	id := c.Accepted(t, "one")
	c.Snapshotted(t, id, func(*registrypb.RegisterSubmission) {})
	if err := c.Cluster.TendKeysOnce(t.Context()); err != nil {
		t.Fatal(err)
	}
	c.Register(t)
	c.Certify(t)
	if v := c.Verify(t, c.CertificateOf(t, c.RecordsOf(t, id)[0].GetNumber())); v.SM2Key == "" || !v.Decision.Checked {
		t.Errorf("SM2 key %q, decision checked: %t; want both signatures under both", v.SM2Key, v.Decision.Checked)
	}
}

// New keys of a centre come with a new SM2 key. Until that is registered Ed25519 signs alone, and no registration waits.
func TestRotationBringsANewSM2Key(t *testing.T) {
	t.Parallel()
	_, tsa, _ := servicetest.NewOffice(t, "Time Office", timestamptest.Options{})
	c := newStampedCentre(t, tsa)
	register := func(content string) string {
		t.Helper()
		id := c.Accepted(t, content)
		c.Register(t)
		c.Certify(t)
		return c.RecordsOf(t, id)[0].GetNumber()
	}
	before := register("before")
	if _, err := c.Checkpoint.Stamper.Stamp(t.Context()); err != nil {
		t.Fatal(err)
	}
	old := c.Verify(t, c.CertificateOf(t, before))
	c.Rotate(t)
	between := register("between")
	if err := c.Cluster.TendKeysOnce(t.Context()); err != nil {
		t.Fatal(err)
	}
	after := register("after")
	if v := c.Verify(t, c.CertificateOf(t, before)); v.SM2Key == "" || v.SM2Key != old.SM2Key || len(v.Times) != 1 {
		t.Errorf("before the rotation: SM2 key %q, %d time-stamps; want %q and one", v.SM2Key, len(v.Times), old.SM2Key)
	}
	if v := c.Verify(t, c.CertificateOf(t, between)); v.SM2Key != "" {
		t.Errorf("between: SM2 key %q; want none", v.SM2Key)
	}
	if v := c.Verify(t, c.CertificateOf(t, after)); v.SM2Key == "" || v.SM2Key == old.SM2Key {
		t.Errorf("after the rotation: SM2 key %q; want a new one", v.SM2Key)
	}
	if _, err := c.Checkpoint.Stamper.Stamp(t.Context()); err != nil {
		t.Fatal(err)
	}
	if v := c.Verify(t, c.CertificateOf(t, after)); len(v.Times) != 1 {
		t.Errorf("after the rotation: %d time-stamps; want one", len(v.Times))
	}
}

// A time-stamp whose certificate ends is renewed in time, though nothing new is published; then certificates carry both.
func TestTimeStampsAreRenewed(t *testing.T) {
	t.Parallel()
	short, first, _ := servicetest.NewOffice(t, "Short Office", timestamptest.Options{Until: time.Now().Add(6 * time.Minute)})
	long, second, _ := servicetest.NewOffice(t, "Long Office", timestamptest.Options{})
	c := newStampedCentre(t, first)
	id := c.Accepted(t, "one")
	c.Register(t)
	c.Certify(t)
	if _, err := c.Checkpoint.Stamper.Stamp(t.Context()); err != nil {
		t.Fatal(err)
	}
	c.Config.TimeStamps.Authorities = []config.TimeStamping{second}
	c.RewireServices(t)
	if _, err := c.Checkpoint.Stamper.Stamp(t.Context()); err != nil || long.Calls != 0 {
		t.Errorf("stamp at once = %v, %d requests; want none before its time", err, long.Calls)
	}
	number := c.RecordsOf(t, id)[0].GetNumber()
	alone := c.CertificateOf(t, number)
	c.Ledger.Now = func() time.Time { return time.Now().Add(3 * time.Minute) } // half of its life
	if _, err := c.Checkpoint.Stamper.Stamp(t.Context()); err != nil || long.Calls == 0 {
		t.Fatalf("the time-stamp is not renewed: %v", err)
	}
	v := c.Verify(t, c.CertificateOf(t, number))
	roots, err := tsp.ParseRoots(append(short.Roots, long.Roots...))
	if err != nil {
		t.Fatal(err)
	}
	if err := v.CheckTimes(roots); err != nil || len(v.Times) != 2 || v.Times[1].Authority != "Long Office" {
		t.Errorf("CheckTimes = %v, %+v; want two", err, v.Times)
	}
	if old := c.Verify(t, alone); len(old.Times) != 1 {
		t.Errorf("the certificate from before has %d time-stamps; want it to hold as it is", len(old.Times))
	}
	newest, err := c.Ledger.State().Timeline()
	if err != nil {
		t.Fatal(err)
	}
	items, err := c.Checkpoint.DueTimestamps(time.UnixMilli(newest.Last.GetRenewAtMillis()).Add(2*checkpoint.StampOverdue), time.Time{})
	if err != nil || len(items) != 1 || items[0].GetUntilMillis() != newest.Last.GetValidUntilMillis() {
		t.Errorf("due when nobody renews = %v, %v; want until when the time-stamps last", items, err)
	}
}

// A leader that passes over the checks leaves rubbish in the registry, and every record its certificate.
func TestRubbishTimeStampTakesNoCertificate(t *testing.T) {
	t.Parallel()
	_, tsa, _ := servicetest.NewOffice(t, "Time Office", timestamptest.Options{})
	c := newStampedCentre(t, tsa)
	id := c.Accepted(t, "one")
	c.Register(t)
	c.Certify(t)
	number := c.RecordsOf(t, id)[0].GetNumber()
	plain := c.CertificateOf(t, number)
	state := c.Ledger.State()
	line, err := state.Timeline()
	if err != nil {
		t.Fatal(err)
	}
	rubbish := &registrypb.Timestamp{Authority: "330000", LogSize: line.LogSize, Size: line.Size, Root: line.Root[:], Token: []byte("rubbish"), RenewAtMillis: 1, ValidUntilMillis: 1 << 42}
	now, err := c.Keys.Signing()
	if err != nil {
		t.Fatal(err)
	}
	rubbish.Vkey = now.VKey
	if rubbish.Signature, err = now.SignFor(state, line.LogSize-1, tlog.TokenStatement(fixture.Origin, rubbish.Token)); err != nil {
		t.Fatal(err)
	}
	entry, err := registry.EncodeEntry(&registrypb.Command{AtMillis: time.Now().UnixMilli(), Kind: &registrypb.Command_PutTimestamp{PutTimestamp: rubbish}})
	if err != nil {
		t.Fatal(err)
	}
	if r, _, err := c.Raft.Propose(t.Context(), entry); err != nil || r.([]registry.Result)[0].Err() != nil {
		t.Fatalf("Propose = %v, %v", r, err)
	}
	if !bytes.Equal(c.CertificateOf(t, number), plain) {
		t.Error("the certificate changed with a time-stamp that is none")
	}
	c.Accepted(t, "two")
	c.Register(t)
	c.Certify(t)
	if _, err := c.Checkpoint.Stamper.Stamp(t.Context()); err != nil {
		t.Fatal(err)
	}
	if v := c.Verify(t, c.CertificateOf(t, number)); len(v.Times) != 1 || v.Times[0].Authority != "Time Office" {
		t.Errorf("Times = %+v; want the next one", v.Times)
	}
}

// The leader takes no centre's word for it.
func TestAdmitChecksTimeStamps(t *testing.T) {
	t.Parallel()
	_, tsa, _ := servicetest.NewOffice(t, "Time Office", timestamptest.Options{})
	c := newStampedCentre(t, tsa)
	c.Accepted(t, "one")
	c.Register(t)
	c.Certify(t)
	state := c.Ledger.State()
	line, err := state.Timeline()
	if err != nil {
		t.Fatal(err)
	}
	token, until, err := c.Checkpoint.Stamper.AskEach(t.Context(), []byte("another text"))
	if err != nil {
		t.Fatal(err)
	}
	propose := func(raw []byte, until time.Time) error {
		return state.Admit(&registrypb.Command{AtMillis: time.Now().UnixMilli(), Kind: &registrypb.Command_PutTimestamp{PutTimestamp: &registrypb.Timestamp{
			Authority: "330000", LogSize: line.LogSize, Size: line.Size, Root: line.Root[:], Token: raw, ValidUntilMillis: until.UnixMilli(),
		}}})
	}
	if err := propose(token.Raw, until); !errors.Is(err, registry.ErrSignature) {
		t.Errorf("Admit of a token over another text = %v; want ErrSignature", err)
	}
	if err := propose([]byte("token"), until); !errors.Is(err, registry.ErrSignature) {
		t.Errorf("Admit of no token = %v; want ErrSignature", err)
	}
	statement := tlog.TimelineStatement(fixture.Origin, line.LogSize, line.Size, line.Root)
	if token, until, err = c.Checkpoint.Stamper.AskEach(t.Context(), statement); err != nil {
		t.Fatal(err)
	}
	if err := propose(token.Raw, until.AddDate(1, 0, 0)); !errors.Is(err, registry.ErrMalformed) {
		t.Errorf("Admit of one that outlives its certificate = %v; want ErrMalformed", err)
	}
	if err := propose(token.Raw, until); err != nil {
		t.Errorf("Admit = %v", err)
	}
}
