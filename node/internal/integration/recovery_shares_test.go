package integration

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/node/identity"
	"dengbei/node/internal/admin/setup"
	"dengbei/node/internal/disaster/recovery"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/host/job"
	"dengbei/node/logbook"
	"dengbei/node/nodepb"
	"dengbei/node/officer/account"
	"dengbei/node/officer/escrow"
	"dengbei/node/rpc"
)

func TestSharesBelongToTheirHolders(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	s, holders := c.Recovery, []string{"jia", "yi", "bing"}
	for _, name := range holders {
		_, err := c.Accounts.Assign(account.Assignment{Name: name, Role: identity.Custodian}, time.Now())
		fixture.Must(t, err)
	}
	wantAlarms := func(when string, n int) {
		t.Helper()
		if got, err := s.ShareAlarms(); err != nil || len(got) != n {
			t.Errorf("%s: alarms %v, %v; want %d", when, got, err, n)
		}
	}
	collect := func(name string, ca bool) (string, error) {
		return s.CollectShare(c.Caller(t, name, identity.Custodian), ca)
	}
	fixture.Must(t, s.SplitAmong(t.Context(), holders, 2))
	wantAlarms("before the collection", 2)
	secrets := map[bool]identity.Secret{}
	for _, ca := range []bool{false, true} {
		var shares []identity.Share
		for _, name := range holders[:2] {
			text, err := collect(name, ca)
			share, unread := identity.ParseShare([]byte(text))
			fixture.Must(t, errors.Join(err, unread))
			shares = append(shares, share)
		}
		var err error
		secrets[ca], err = identity.Combine(shares)
		fixture.Must(t, err)
	}
	wantAlarms("after it", 0)
	bundles, err := c.Ledger.State().CAEscrows()
	fixture.Must(t, err)
	for ca, secret := range secrets {
		if _, err := escrow.OpenCA(secret, bundles[0].Sealed); (err == nil) != ca {
			t.Errorf("shares of the CA: %t; opening it: %v", ca, err)
		}
	}

	fixture.Must(t, s.DropShares(time.Now()))
	for _, name := range []string{"jia", "stranger"} {
		if _, err := collect(name, false); !errors.Is(err, rpc.ErrNotFound) {
			t.Errorf("%s collects: %v", name, err)
		}
	}
	fixture.Must(t, c.Accounts.CloseAccount("yi"))
	wantAlarms("after a holder has left", 2)
	_, err = collect("bing", false)
	fixture.Must(t, err)
	wantAlarms("after the last has collected one", 1)
}

// shareCentre is a small archive with some people.
type shareCentre struct {
	*servicetest.Centre
	t *testing.T
}

func newShareCentre(t *testing.T, people ...string) shareCentre {
	c := shareCentre{newTestCentre(t).Centre, t}
	for _, name := range people {
		_, err := c.Accounts.Assign(account.Assignment{Name: name, Role: identity.Custodian}, time.Now())
		fixture.Must(t, err)
	}
	fixture.Must(t, c.Accounts.SetStaffing(account.Small))
	return c
}

func (c shareCentre) split(holders ...string) {
	c.t.Helper()
	fixture.Must(c.t, c.Recovery.SplitAmong(c.t.Context(), holders, 2))
}

func (c shareCentre) collect(holder string) (*nodepb.ShareFile, escrow.File) {
	c.t.Helper()
	v, err := c.Recovery.CollectFile(c.t.Context(), holder)
	fixture.Must(c.t, err)
	f, err := escrow.OpenFile(v.GetContent(), v.GetPassphrase())
	fixture.Must(c.t, err)
	return v, f
}

func (c shareCentre) status() *nodepb.SharesReply {
	c.t.Helper()
	all, err := c.Recovery.Shares()
	fixture.Must(c.t, err)
	return all
}

func (c shareCentre) runJob() {
	c.t.Helper()
	jobs := c.Recovery.Jobs()
	_, err := jobs[slices.IndexFunc(jobs, func(j job.Job) bool { return j.Name == "shares" })].Run(c.t.Context())
	fixture.Must(c.t, err)
}

func (c shareCentre) restart() {
	c.t.Helper()
	fixture.Must(c.t, c.Recovery.LoadShares())
	c.runJob()
}

func (c shareCentre) wantAlarms(when string, n int) {
	c.t.Helper()
	if got, err := c.Recovery.ShareAlarms(); err != nil || len(got) != n {
		c.t.Errorf("%s: alarms %v, %v; want %d", when, got, err, n)
	}
}

func (c shareCentre) wantReminders(at time.Time, want ...string) {
	c.t.Helper()
	var got []string
	for _, item := range c.Recovery.DueShares(at) {
		got = append(got, item.GetSubject()+" "+item.GetParts()[0].GetCode())
	}
	if !slices.Equal(got, want) {
		c.t.Errorf("reminders %q; want %q", got, want)
	}
}

func (c shareCentre) wantNotOnDisk(secrets ...string) {
	c.t.Helper()
	fixture.Must(c.t, filepath.WalkDir(c.Config.DataDir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() {
			return err
		}
		data, err := os.ReadFile(path)
		if slices.ContainsFunc(secrets, func(s string) bool { return bytes.Contains(data, []byte(s)) }) {
			c.t.Errorf("%s has a share or a passphrase", path)
		}
		return err
	}))
}

func encoded(t *testing.T, f escrow.File) [][]byte {
	t.Helper()
	shares, err := f.Encode()
	fixture.Must(t, err)
	return shares
}

func TestOneOfTwoRecoversWithTheEnvelope(t *testing.T) {
	t.Parallel()
	c := newShareCentre(t, "jia", "yi")
	c.split("jia", "yi", recovery.Envelope)
	if _, err := c.Recovery.CollectFile(t.Context(), recovery.Envelope); !errors.Is(err, rpc.ErrNotFound) {
		t.Errorf("the envelope's own download: %v", err)
	}
	a, own := c.collect("jia")
	if len(c.status().GetCentre().GetHolders()[2].GetDownloads()) > 0 {
		t.Error("the envelope is held with one slip")
	}
	if _, err := c.Recovery.DownloadFile(t.Context(), "yi", strings.Replace(a.GetName(), "jia", "yi", 1)); !errors.Is(err, rpc.ErrNotFound) {
		t.Errorf("a download before its passphrase was shown: %v", err)
	}
	b, _ := c.collect("yi")
	for _, guess := range []string{"", a.GetSlip(), a.GetPassphrase()} {
		if _, err := own.OpenEnvelope(a.GetSlip(), guess); !errors.Is(err, escrow.ErrPassphrase) {
			t.Errorf("the envelope, with what one person has seen: %v", err)
		}
	}
	envelope, err := own.OpenEnvelope(b.GetSlip(), a.GetSlip())
	fixture.Must(t, err)
	c.wantNotOnDisk(a.GetPassphrase(), a.GetSlip(), b.GetPassphrase(), b.GetSlip(), string(a.GetContent()[100:140]),
		hex.EncodeToString(own.Centre.Value[:]), hex.EncodeToString(own.CA.Value[:]), hex.EncodeToString(envelope.Centre.Value[:]))

	fixture.Must(t, c.Accounts.CloseAccount("yi"))
	c.restart()
	c.wantAlarms("with one person and the envelope", 0)
	for _, f := range []escrow.File{own, envelope} {
		if _, err := c.Recovery.PresentedSecret(); !errors.Is(err, identity.ErrTooFewShares) {
			t.Errorf("with too few shares: %v", err)
		}
		_, err := c.Recovery.PresentAs(t.Context(), "jia", encoded(t, f)[0])
		fixture.Must(t, err)
	}
	secret, err := c.Recovery.PresentedSecret()
	fixture.Must(t, err)
	_, _, _, err = recovery.OpenEscrow(c.Ledger.State(), c.Config.Centre, secret)
	fixture.Must(t, err)
	if got := c.Recovery.Presenters(); !slices.Equal(got, []string{"jia", recovery.Envelope}) {
		t.Errorf("presented by %q", got)
	}
}

func TestASmallArchiveChecksItsHolders(t *testing.T) {
	t.Parallel()
	c := newShareCentre(t, "jia", "yi", "bing")
	server, ctx := recovery.SharesServer{Service: c.Recovery}, c.Caller(t, "jia", identity.Operator)
	for holders, threshold := range map[string]uint32{
		"jia yi": 2, "jia yi bing": 3, "jia yi jia": 2, "jia yi nobody": 2, "jia yi nobody@330000": 2,
		"jia E yi": 2, "jia E E": 2, "jia yi bing E": 2, "jia a@330000 E": 2,
	} {
		req := &nodepb.SplitAmongRequest{Holders: strings.Fields(strings.ReplaceAll(holders, "E", recovery.Envelope)), Threshold: threshold}
		if _, err := server.Split(ctx, req); err == nil || c.status().GetCentre() != nil {
			t.Fatalf("%d of %s: %v", threshold, holders, err)
		}
	}
	var keys []string
	for range 3 {
		key, _, err := identity.NewOfficerKey()
		fixture.Must(t, err)
		keys = append(keys, key)
	}
	_, own := recovery.EscrowServer{Service: c.Recovery}.Split(ctx, &nodepb.SplitRequest{Threshold: 2, Officers: keys})
	_, ca := recovery.CAEscrowServer{Service: c.Recovery}.Split(ctx, &nodepb.SplitCARequest{Threshold: 2, Officers: keys})
	if !errors.Is(own, rpc.ErrState) || !errors.Is(ca, rpc.ErrState) {
		t.Errorf("splits by public keys: %v; %v", own, ca)
	}
	two := &nodepb.SplitAmongRequest{Holders: []string{"jia", "yi", recovery.Envelope}, Threshold: 2}
	_, err := server.Split(ctx, two)
	fixture.Must(t, errors.Join(err, c.Accounts.SetStaffing(account.Separate)))
	if _, err := server.Split(ctx, two); !errors.Is(err, rpc.ErrInvalid) {
		t.Errorf("an envelope under full separation: %v", err)
	}
	_, err = server.Split(ctx, &nodepb.SplitAmongRequest{Holders: []string{"jia", "yi"}, Threshold: 2})
	fixture.Must(t, err)
}

func TestARestartLosesUncollectedShares(t *testing.T) {
	t.Parallel()
	c := newShareCentre(t, "jia", "yi", "bing")
	at := "@" + c.Config.Centre
	c.split("jia", "yi", "bing")
	c.restart() // nobody has collected, so it splits again
	c.wantAlarms("before the first collection", 2)
	_, first := c.collect("jia")
	c.collect("yi")
	if first.Centre == nil || first.CA == nil || first.Centre.SplitID() == first.CA.SplitID() {
		t.Fatal("want shares of two secrets in one file")
	}
	c.restart()
	c.wantReminders(time.Now(), "jia"+at+" share.never_tried", "yi"+at+" share.never_tried", "bing"+at+" share.lost")
	if r, err := c.Recovery.TryAs("jia", encoded(t, first)); err != nil || r.GetShares()[0].GetOutdated() {
		t.Errorf("a collected share after a restart: %v, %v", r, err)
	}

	for range 2 {
		c.split("jia", "yi", "bing")
		c.wantAlarms("while the earlier split is held", 0)
	}
	fixture.Must(t, c.Accounts.CloseAccount("yi"))
	c.wantAlarms("after one of its two holders has left", 2)
}

func TestSetUpSplitsAgainAfterSharesWereLost(t *testing.T) {
	t.Parallel()
	c := newShareCentre(t, "jia", "yi")
	c.split("jia", "yi", recovery.Envelope)
	c.collect("jia")
	const progress = `{"examined":true,"escrowed":true,"officers":[{"account":"jia","role":"custodian"},{"account":"yi","role":"custodian"}]}`
	fixture.Must(t, os.WriteFile(c.Config.Path("setup.json"), []byte(progress), 0o600))
	for _, want := range []string{"collected", "preparing"} {
		s, err := setup.Open(setup.Config{
			Node: c.Config, Credential: c.Cred, Accounts: c.Accounts, Ledger: c.Ledger, Cluster: c.Cluster, Units: c.Units, Recovery: c.Recovery,
			Offsite: c.Offsite, Superior: c.Superior, Audit: func(logbook.Entry) error { return nil }, Notifies: func() bool { return false },
		})
		fixture.Must(t, err)
		list, err := setup.Server{Service: s}.Checklist(c.Caller(t, "jia", identity.Custodian), nil)
		if err != nil || list.GetShare() != want {
			t.Errorf("the share is %q, %v; want %s", list.GetShare(), err, want)
		}
		c.restart()
	}
}

func TestAReplacementOfTheCAOutlastsARestart(t *testing.T) {
	t.Parallel()
	c := newShareCentre(t, "jia", "yi")
	holders, before := []string{"jia", "yi", recovery.Envelope}, c.Cluster.CAFingerprint()
	c.split(holders...)
	_, err := recovery.SharesServer{Service: c.Recovery}.ReplaceCA(c.Caller(t, "jia", identity.Operator),
		&nodepb.SplitAmongRequest{Holders: holders, Threshold: 2})
	fixture.Must(t, err)
	if _, f := c.collect("jia"); f.Centre == nil || len(c.status().GetCa().GetHolders()[0].GetDownloads()) > 0 {
		t.Error("want the earlier file first, and it must not count for the new CA")
	}
	if v, f := c.collect("jia"); f.Centre != nil || !strings.HasPrefix(v.GetName(), "ca-share-") {
		t.Errorf("%s is not the file of the new CA alone", v.GetName())
	}
	c.restart()
	c.collect("yi")
	if c.runJob(); c.Cluster.CAFingerprint() != before {
		t.Fatal("the CA was replaced with one share each of two splits")
	}
	c.collect("jia")
	if c.runJob(); c.Cluster.CAFingerprint() == before || c.status().GetCaReplacing() {
		t.Error("the CA was not replaced")
	}
}

func TestEachHolderTriesHerFile(t *testing.T) {
	t.Parallel()
	c := newShareCentre(t, "jia", "yi")
	at := "@" + c.Config.Centre
	c.split("jia", "yi", recovery.Envelope)
	_, old := c.collect("jia")
	c.split("jia", "yi", recovery.Envelope)
	_, own := c.collect("jia")
	_, other := c.collect("yi")
	damaged := *own.Centre
	damaged.Value[31] ^= 1
	for name, f := range map[string]escrow.File{"another's": other, "a damaged": {Centre: &damaged}} {
		if _, err := c.Recovery.TryAs("jia", encoded(t, f)); !errors.Is(err, rpc.ErrInvalid) {
			t.Errorf("%s share: %v", name, err)
		}
	}
	r, err := c.Recovery.TryAs("jia", encoded(t, old))
	if got := r.GetShares(); err != nil || !got[0].GetOutdated() || !got[1].GetOutdated() || !got[1].GetCa() || len(c.status().GetCentre().GetTrials()) > 0 {
		t.Errorf("an outdated file: %v, %v", r, err)
	}
	const year = 365 * 24 * time.Hour
	collected := time.Now().Truncate(time.Millisecond)
	c.wantReminders(collected, "jia"+at+" share.never_tried", "yi"+at+" share.never_tried")
	c.wantReminders(collected.Add(year), "jia"+at+" share.untried", "yi"+at+" share.untried")
	for range 10_000 { // until the trial is in a later millisecond
		_, err = c.Recovery.TryAs("jia", encoded(t, own))
		if fixture.Must(t, err); c.status().GetCentre().GetTrials()[0].GetAtMillis() > collected.UnixMilli() {
			break
		}
	}
	c.restart()
	c.wantReminders(collected.Add(year), "jia"+at+" share.slip_untried", "yi"+at+" share.untried")
	if len(c.Recovery.Presenters()) > 0 {
		t.Error("a trial has presented the share")
	}
}

func TestOutdatedSharesOfTheCADoNotAddToTheNewest(t *testing.T) {
	t.Parallel()
	c := newShareCentre(t, "jia", "yi", "bing")
	c.split("jia", "yi", "bing")
	oldName, oldJia := c.collect("jia")
	_, oldYi := c.collect("yi")
	c.split("jia", "yi", "bing")
	if v, _ := c.collect("jia"); v.GetName() == oldName.GetName() {
		t.Errorf("two splits have the file %s", v.GetName())
	}
	_, bing := c.collect("bing")
	for i, step := range []struct {
		file              escrow.File
		outdated, missing int
	}{{oldJia, 1, 2}, {bing, 1, 1}, {oldYi, 2, 0}} {
		r, err := recovery.SharesServer{Service: c.Recovery}.PresentCA(c.Caller(t, "jia", identity.Operator),
			&nodepb.PresentCARequest{Share: encoded(t, step.file)[1]})
		fixture.Must(t, err)
		current := slices.DeleteFunc(slices.Clone(r.GetCa().GetPresented()), (*nodepb.PresentedShare).GetOutdated)
		if i+1-len(current) != step.outdated || int(r.GetCa().GetMissing()) != step.missing {
			t.Errorf("after share %d: %v; want %d outdated, %d missing", i+1, r.GetCa(), step.outdated, step.missing)
		}
	}
}

func TestStoredSharesLeaveTheDisk(t *testing.T) {
	t.Parallel()
	c := newShareCentre(t, "jia", "yi")
	secret, shares, err := identity.Split("test", c.Config.Centre, 2, 2)
	fixture.Must(t, errors.Join(err, c.Recovery.Escrow(t.Context(), secret, 2, 2)))
	texts := encoded(t, escrow.File{Centre: &shares[0], CA: &shares[1]})
	stored := fmt.Sprintf(`{"centre":{"bundle":1,"threshold":2,"holders":[{"account":"jia","share":%q},{"account":"yi","share":%q}]}}`, texts[0], texts[1])
	fixture.Must(t, os.WriteFile(c.Config.Path("shares.json"), []byte(stored), 0o600))
	c.restart()
	c.wantNotOnDisk(hex.EncodeToString(shares[0].Value[:]), hex.EncodeToString(shares[1].Value[:]))
	if _, f := c.collect("yi"); *f.Centre != shares[1] || f.CA != nil {
		t.Error("the file has not the stored share")
	}
}

func TestBothSlipsAreTried(t *testing.T) {
	t.Parallel()
	c := newShareCentre(t, "jia", "yi")
	c.split("jia", "yi", recovery.Envelope)
	a, jia := c.collect("jia")
	b, yi := c.collect("yi")
	c.restart()
	try := func(who string, f escrow.File, slip string) error {
		req := &nodepb.TryShareRequest{Shares: encoded(t, f), Slip: slip}
		return errorOf(recovery.ShareFilesServer{Service: c.Recovery}.Try(c.Caller(t, who, identity.Custodian), req))
	}
	wantCautions := func(want ...string) {
		t.Helper()
		var got []string
		for _, n := range c.Readiness.Assess(t.Context()).GetCautions() {
			got = append(got, n.GetParts()[0].GetCode())
		}
		if !slices.Equal(got, want) {
			t.Errorf("cautions %q; want %q", got, want)
		}
	}

	for _, wrong := range []string{b.GetSlip(), a.GetPassphrase(), a.GetSlip()[1:]} {
		if err := try("jia", jia, wrong); !errors.Is(err, rpc.ErrInvalid) {
			t.Errorf("a wrong slip: %v", err)
		}
	}
	wantCautions("recoverable.untried", "recoverable.slips_untried")

	fixture.Must(t, try("jia", jia, strings.ToLower(strings.ReplaceAll(a.GetSlip(), "-", " "))))
	fixture.Must(t, try("yi", yi, ""))
	wantCautions("recoverable.slips_untried")

	fixture.Must(t, try("yi", yi, b.GetSlip()))
	c.restart()
	wantCautions()
	c.wantReminders(time.Now())
	c.wantNotOnDisk(a.GetSlip(), b.GetSlip())

	c.splitAndCollect()
	wantCautions("recoverable.untried", "recoverable.slips_untried")
}
