package integration

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"filippo.io/age"

	"dengbei/node/identity"
	"dengbei/node/internal/disaster/recovery"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/store/storage"
	"dengbei/node/nodepb"
	"dengbei/node/officer/escrow"
	"dengbei/node/rpc"
	"dengbei/registry/registrypb"
)

func (c shareCentre) retire(holders ...string) {
	c.t.Helper()
	req := &nodepb.SplitAmongRequest{Holders: holders, Threshold: 2}
	must(c.t, errorOf(recovery.SealingKeysServer{Service: c.Recovery}.Retire(c.Caller(c.t, "jia", identity.Operator), req)))
}

// collectBundle has holders collect their shares, and returns what these open.
func (c shareCentre) collectBundle(holders ...string) (identity.Secret, escrow.Bundle) {
	c.t.Helper()
	var shares []identity.Share
	for _, name := range holders {
		text, err := c.Recovery.CollectShare(c.Caller(c.t, name, identity.Custodian), false)
		share, unread := identity.ParseShare([]byte(text))
		must(c.t, errors.Join(err, unread))
		shares = append(shares, share)
	}
	secret, err := identity.Combine(shares)
	must(c.t, err)
	b, _, _, err := recovery.OpenEscrow(c.Ledger.State(), c.Config.Centre, secret)
	must(c.t, err)
	return secret, b
}

func (c shareCentre) unseals(b escrow.Bundle, sealed []byte) bool {
	for _, text := range b.Sealing {
		key, err := identity.ParseSealingKey(text)
		must(c.t, err)
		if _, err := key.Open(sealed); err == nil {
			return true
		}
	}
	return false
}

func (c shareCentre) wantOpens(what string, b escrow.Bundle, rec *registrypb.Record, want bool) {
	c.t.Helper()
	repo, err := c.Ledger.State().Repository(rec.GetRepository())
	must(c.t, err)
	_, files := b.Password(repo.GetId(), func(p string) bool { return storage.TryPassword(c.t.Context(), repo, p) == nil })
	if fields := c.unseals(b, rec.GetContent().GetSealed()); files != want || fields != want {
		c.t.Errorf("%s: the files in %s open: %t, the fields: %t; want %t", what, repo.GetId(), files, fields, want)
	}
}

func TestRetiredKeysOpenNothingNew(t *testing.T) {
	t.Parallel()
	c := newShareCentre(t, "jia", "yi", "bing", "ding")
	reportLevel(t, c.Centre)
	c.split("jia", "yi", "bing")
	_, old := c.collectBundle("jia", "yi")
	first, second := c.Version(t, "db", "first"), c.Version(t, "db", "second")
	must(t, c.Series.Submit(first))
	c.Accept(t, servicetest.IDOf(t, first.Reply))

	c.retire("jia", "bing", "ding")
	c.collect("jia")
	c.runJob()
	early := c.RegisteredRecords(t, "early")[0]
	c.wantOpens("old shares, while too few new ones are collected", old, early, true)
	must(t, c.Series.Submit(second)) // it waits in the quarantine as changes to the old repository

	_, fresh := c.collectBundle("bing", "ding")
	c.runJob()
	if s := c.status(); s.GetKeysRetiring() || s.GetKeysRetiredAtMillis() == 0 || s.GetCentre().GetEarlierHeld() {
		t.Errorf("after the collection: %v; want the keys retired", s)
	}
	version := servicetest.IDOf(t, second.Reply)
	c.Accept(t, version)
	late := []*registrypb.Record{c.RegisteredRecords(t, "late")[0], c.RecordsOf(t, version)[0]}
	must(t, c.Cluster.TendKeysOnce(t.Context()))
	c.ReloadKeys(t)
	restarted := c.RegisteredRecords(t, "after a restart")[0]
	if restarted.GetRepository() != late[0].GetRepository() {
		t.Errorf("a restart has begun %s; want %s continued", restarted.GetRepository(), late[0].GetRepository())
	}
	for _, rec := range append(late, restarted) {
		c.wantOpens("old shares", old, rec, false)
		c.wantOpens("new shares", fresh, rec, true)
	}
	c.wantOpens("new shares, an old record", fresh, early, true)
	c.Readable(t, version, "second")
	c.Readable(t, servicetest.IDOf(t, first.Reply), "first")
	must(t, errorOf(c.Keys.OpenRecord(early)))

	profile, err := c.Keys.SealForRecovery(c.Ledger.State(), []byte("officers"))
	must(t, err)
	for what, sealed := range map[string][]byte{"the profile": profile, "the log's key": c.RegisteredMember().GetSealedLogKey()} {
		if c.unseals(old, sealed) || !c.unseals(fresh, sealed) {
			t.Errorf("%s: want it opened by the new shares only", what)
		}
	}
	if exposed, err := c.Recovery.NotEscrowed(); err != nil || len(exposed) > 0 {
		t.Errorf("NotEscrowed = %v, %v; want nothing", exposed, err)
	}
}

func TestARegistrationDoesNotOvertakeARetirement(t *testing.T) {
	t.Parallel()
	c := newShareCentre(t, "jia", "yi", "bing")
	reportLevel(t, c.Centre)
	c.split("jia", "yi", "bing")
	_, old := c.collectBundle("jia", "yi")

	c.retire("jia", "yi", "bing")
	_, fresh := c.collectBundle("jia", "yi")
	rec := c.RegisteredRecords(t, "before the job has run")[0]
	c.wantOpens("old shares", old, rec, false)
	c.wantOpens("new shares", fresh, rec, true)
}

func TestRetirementWaitsForASplitByCommand(t *testing.T) {
	t.Parallel()
	c := shareCentre{newTestCentre(t).Centre, t}
	reportLevel(t, c.Centre)
	split := func() {
		req := &nodepb.SplitRequest{Threshold: 2}
		for range 2 {
			//lint:ignore SA1019 the released formats have X25519 keys
			officer, err := age.GenerateX25519Identity()
			must(t, err)
			req.Officers = append(req.Officers, officer.Recipient().String())
		}
		s, ctx := recovery.EscrowServer{Service: c.Recovery}, c.Caller(t, "jia", identity.Operator)
		r, err := s.Split(ctx, req)
		must(t, err)
		must(t, errorOf(s.Escrow(ctx, &nodepb.EscrowRequest{Split: r.GetSplit()})))
	}
	want := func(when string, alarms, retired int) {
		t.Helper()
		got, err := c.Recovery.ShareAlarms()
		if keys := c.RegisteredMember().GetRetiredRecipients(); err != nil || len(got) != alarms || len(keys) != retired {
			t.Errorf("%s: alarms %v, %v, retired %v; want %d and %d", when, got, err, keys, alarms, retired)
		}
	}
	split()
	for round := range 2 {
		c.retire()
		c.ReloadKeys(t)
		must(t, c.Recovery.LoadShares())
		c.runJob()
		want("before the split", 1, round)
		split()
		want("after it", 0, round+1)
	}
}

func TestALostKeyIsNotReplacedByARetiredOne(t *testing.T) {
	t.Parallel()
	c := newShareCentre(t, "jia", "yi", "bing")
	reportLevel(t, c.Centre)
	c.retire("jia", "yi", "bing")
	secret, _ := c.collectBundle("jia", "yi")
	c.runJob()
	files, err := filepath.Glob(c.Config.Path("keys", "sealing-*.key"))
	must(t, err)
	must(t, os.Remove(files[0]))
	c.ReloadKeys(t)
	if _, err := c.Repos.Class(t.Context(), storage.DefaultClass); !errors.Is(err, rpc.ErrState) {
		t.Errorf("a repository without the new key: %v; want ErrState", err)
	}
	must(t, errorOf(c.Recovery.Recover(c.Caller(t, "jia", identity.Operator), &secret, nil, servicetest.Quiet)))
	if got := c.RegisteredRecords(t, "late")[0].GetRepository(); got != "330000-standard-2" {
		t.Errorf("after the recovery a record is in %s; want the second repository", got)
	}
}
