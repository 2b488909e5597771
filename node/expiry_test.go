package node

import (
	"crypto/sha256"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/chunkstore/chunktest"
	"dengbei/node/identity"
	"dengbei/node/internal/access/retrieval"
	"dengbei/node/internal/custody/preservation"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/holdings/search"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/people/units"
	"dengbei/node/nodepb"
	"dengbei/node/status/alarm"
	"dengbei/registry"
	"dengbei/registry/papers/drill"
	"dengbei/registry/registrypb"
)

// night is one version of a dump.
type night struct {
	record  *registrypb.Record
	content string
	chunks  [][]byte
}

// chunkBytes returns the size of the distinct chunks of some versions, which is the least that a repository of them takes.
func chunkBytes(nights []night) (sum int64) {
	seen := map[[sha256.Size]byte]bool{}
	for _, n := range nights {
		for _, chunk := range n.chunks {
			if id := sha256.Sum256(chunk); !seen[id] {
				seen[id], sum = true, sum+int64(len(chunk))
			}
		}
	}
	return sum
}

// TestSixtyNights submits a dump every night under a rule of 7 days and 4 weeks, to an owner and a holder.
func TestSixtyNights(t *testing.T) {
	chunktest.Long(t)
	t.Parallel()
	const nights, heldNight, dumpBytes, changedBytes, wait = 60, 2, 3 << 20, 256 << 10, 5 * oneDay
	w := newOrderNetwork(t)
	// Every run begins on a Monday at noon in Shanghai, so that the same versions are kept.
	w.pass(t, time.Until(time.Now().Truncate(7*oneDay).Add(7*oneDay+4*time.Hour)))
	holder := w.addHolder(t, "330100", wait)
	secret := identity.Secret{1}
	if err := w.services.Recovery.Escrow(t.Context(), secret, 2, 3); err != nil {
		t.Fatal(err)
	}
	signed := w.Offer(t, &nodepb.ProposeUnitAgreementRequest{Use: true, Retention: &registrypb.RetentionRule{Daily: 7, Weekly: 4}})
	if _, err := (units.RegistrantsServer{Service: w.services.Units}).Agree(w.Caller(t, "unit", identity.Registrant), signed); err != nil {
		t.Fatal(err)
	}

	var all []night
	var atOwner []int64 // after each night
	dump := noise(0, dumpBytes)
	for i := range nights {
		copy(dump[i*changedBytes%(dumpBytes/2):], noise(byte(i+1), changedBytes)) // the second half never changes
		v := w.Version(t, "db", string(dump))
		if err := w.services.Series.Submit(v); err != nil {
			t.Fatal(err)
		}
		id := servicetest.IDOf(t, v.Reply)
		w.Accept(t, id)
		w.Register(t)
		all = append(all, night{w.RecordsOf(t, id)[0], v.Content, v.Chunks})
		w.ListItems(t)
		if i == heldNight {
			hold := &nodepb.HoldRecordRequest{Number: all[i].record.GetNumber(), Reason: "法院调查"}
			if _, err := (preservation.DisposalsServer{Service: w.services.Preservation}).Hold(w.Caller(t, "registrar", identity.Registrar), hold); err != nil {
				t.Fatal(err)
			}
		}
		if i == 5 {
			w.Indexed(t, w.services.Search)
		}
		w.pass(t, time.Hour)
		w.reclaim(t)
		_, size := w.onDisk(t, all[0].record.GetRepository())
		atOwner = append(atOwner, size)
		if i < nights-1 {
			w.pass(t, oneDay-time.Hour)
		}
	}

	repository := all[0].record.GetRepository()
	var kept []night
	for i, n := range all {
		const last = nights - 1
		stays := i == heldNight || last-i <= 7 || i%7 == 0 && last-i < 28
		r := &servicetest.Received{Ctx: w.Caller(t, "custodian", identity.Custodian)}
		err := retrieval.UsesServer{Service: w.services.Retrieval}.Restore(&nodepb.RestoreRequest{Selection: &nodepb.Selection{Numbers: []string{n.record.GetNumber()}}}, r)
		switch {
		case stays && (err != nil || r.Payload() != "正文.txt="+n.content):
			t.Errorf("night %d does not come back byte for byte: %v", i, err)
		case stays:
			kept = append(kept, n)
		case !errors.Is(err, registry.ErrDestroyed) || !strings.Contains(err.Error(), "expired"):
			t.Errorf("restore of night %d: %v; want to hear that it has expired", i, err)
		}
	}
	least, without := chunkBytes(kept), chunkBytes(all)
	own, size := w.onDisk(t, repository)
	_, waiting := holder.onDisk(t, repository)
	t.Logf("%d of %d versions are kept: their chunks %d bytes, at the owner %d, at the waiting holder %d; all versions %d", len(kept), nights, least,
		size, waiting, without)
	if most := least*5/4 + 1<<20; size > most || most > without*3/4 || slices.Max(atOwner[30:]) > without*3/4 {
		t.Errorf("the owner has %d bytes, night by night %d; want at most %d, and no growth towards %d", size, atOwner, most, without)
	}
	if waiting <= size {
		t.Errorf("the holder has %d bytes, the owner %d; want it to keep what expired in its waiting time", waiting, size)
	}
	w.pass(t, wait)
	w.settle(t)
	if held, _ := holder.onDisk(t, repository); !slices.Equal(held, own) {
		t.Errorf("after its wait the holder has %v; want the owner's %v", held, own)
	}

	w.Certify(t)
	gone := &nodepb.ShowRecordRequest{Number: all[1].record.GetNumber()}
	reader := w.Caller(t, "unit", identity.Registrant)
	if v, err := w.recordsService().Show(reader, gone); err != nil || !v.GetRecord().GetExpired() {
		t.Errorf("Show = %v, %v; want it expired", v, err)
	}
	if _, err := w.recordsService().Certificate(reader, gone); err != nil {
		t.Errorf("the certificate of an expired version: %v", err)
	}
	w.takesExpiryForNoDamage(t, kept, &secret)
}

// takesExpiryForNoDamage runs everything that reads all records of a centre, and wants it to find just the kept versions.
func (w *orderNetwork) takesExpiryForNoDamage(t *testing.T, kept []night, secret *identity.Secret) {
	t.Helper()
	repository := kept[0].record.GetRepository()
	w.Indexed(t, w.services.Search)
	found, err := search.Server{Service: w.services.Search}.List(w.Caller(t, "unit", identity.Registrant), &nodepb.ListItemsRequest{Text: "正文"})
	if err != nil || int(found.GetCount()) != len(kept) {
		t.Errorf("the item search finds %d versions, %v; want %d", found.GetCount(), err, len(kept))
	}
	w.Catalogued(t)
	later := func() time.Time { return time.Now().AddDate(10, 0, 0) }
	if n, err := w.services.Preservation.ReinspectRound(t.Context(), later, nil); err != nil || n != len(kept) {
		t.Errorf("%d versions were re-inspected, %v; want %d", n, err, len(kept))
	}
	for _, whole := range []bool{false, true} {
		if r := w.DrillReport(t, whole); r.Result() != drill.Back {
			t.Errorf("drill, whole %t: %+v", whole, r)
		}
	}
	// The dump is noise in a text file, which a re-inspection remarks on.
	damage := func(a alarm.Alarm) bool { return !strings.Contains(a.Text, "its bytes are unchanged") }
	if len(w.losses.Alarms()) > 0 || slices.ContainsFunc(w.alarms.Incidents(), damage) {
		t.Errorf("alarms: %v, %v", w.losses.Alarms(), w.alarms.Incidents())
	}

	if err := errors.Join(os.Remove(datadir.RepositoryPasswordPath(w.cfg, repository)), os.RemoveAll(w.cfg.Path("orders"))); err != nil {
		t.Fatal(err)
	}
	w.Burn(t)
	report, err := w.services.Recovery.Recover(w.Caller(t, "operator", identity.Operator), secret, nil, servicetest.Quiet)
	if err != nil || len(report.GetLost()) > 0 {
		t.Fatalf("Recover = %v, %v; want nothing lost", report, err)
	}
	if err := w.base.Storage.FollowAll(t.Context()); err != nil || slices.ContainsFunc(w.alarms.Incidents(), damage) {
		t.Errorf("the recovered centre follows its old orders: %v, alarms %v", err, w.alarms.Incidents())
	}
	for _, n := range kept {
		r := w.Restored(t, w.Caller(t, "custodian", identity.Custodian), &nodepb.RestoreRequest{Selection: &nodepb.Selection{Numbers: []string{n.record.GetNumber()}}})
		if r.Payload() != "正文.txt="+n.content {
			t.Errorf("version %d differs after the recovery", n.record.GetVersion())
		}
	}
}

func TestReplacedCopyAwaitsAnExpiryWithoutAnAlarm(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	w := newOrderNetwork(t)
	signed := w.Offer(t, &nodepb.ProposeUnitAgreementRequest{Use: true, Retention: &registrypb.RetentionRule{Daily: 1}})
	_, err := units.RegistrantsServer{Service: w.services.Units}.Agree(w.Caller(t, "unit", identity.Registrant), signed)
	fixture.Must(t, err)
	submit := func(seed byte) (repository string) {
		v := w.Version(t, "db", string(noise(seed, 256<<10))+string(noise(0, 3<<20))) // or it would be suspect
		fixture.Must(t, w.services.Series.Submit(v))
		id := servicetest.IDOf(t, v.Reply)
		w.Accept(t, id)
		w.Register(t)
		w.ListItems(t)
		w.fetch(t)
		return w.RecordsOf(t, id)[0].GetRepository()
	}

	replaced := w.addHolder(t, "330100", 0)
	repository := submit(1)
	w.endAgreement(t, replaced)
	w.holders = nil
	w.addHolder(t, "330200", 0)
	w.addHolder(t, "330300", 0)
	submit(2)
	w.pass(t, 40*oneDay)
	w.reclaim(t)

	if orders, err := w.ledger.State().ReleasesAfter(repository, 0); err != nil || len(orders) == 0 {
		t.Fatalf("the first version has not expired: %v", err)
	}

	_, before := replaced.onDisk(t, repository)
	for _, silent := range []bool{true, false} {
		for _, n := range append([]*Node{w.Node}, w.holders...) {
			code, serial, err := registry.ParseServerID(n.serverID)
			fixture.Must(t, err)
			w.Propose(t, &registrypb.Command{Kind: &registrypb.Command_NoteSilence{NoteSilence: &registrypb.NoteSilence{Code: code, Serial: serial, Heard: !silent}}})
		}

		fixture.Must(t, replaced.base.Storage.FollowAll(t.Context()))
		if _, now := replaced.onDisk(t, repository); (now >= before) != silent {
			t.Errorf("the others are silent: %t; the copy has %d bytes of %d", silent, now, before)
		}
	}
}
