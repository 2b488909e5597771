package integration

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"

	"dengbei/chunkstore"
	"dengbei/chunkstore/check"
	"dengbei/chunkstore/digest"
	"dengbei/chunkstore/repository"
	"dengbei/node/identity"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/network/offsite"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/life"
	"dengbei/registry/registrypb"
	"dengbei/replication/carrier"
)

func TestCarriersHaveEverything(t *testing.T) {
	t.Parallel()
	c := servicetest.NewCentre(t)
	var last digest.Digest
	for _, text := range []string{"one", "two", "three"} {
		last = c.Accepted(t, text)
		c.Register(t)
	}
	number := c.RecordsOf(t, last)[0].GetNumber()
	ctx := c.Caller(t, "wang", identity.Custodian)
	s := offsite.CarriersServer{Service: c.Offsite}

	report := func(req *nodepb.ReportCarrierRequest) *nodepb.Carrier {
		t.Helper()
		x, err := s.Report(ctx, req)
		if err != nil {
			t.Fatal(err)
		}
		return x
	}
	sets := func() []string {
		t.Helper()
		v, err := c.RecordsServer().Show(ctx, &nodepb.ShowRecordRequest{Number: number})
		if err != nil {
			t.Fatal(err)
		}
		return v.GetCarrierSets()
	}
	// next writes a carrier that takes a few files, unless everything is written.
	next := func(n int) (*servicetest.LoadStream, bool) {
		t.Helper()
		l := &servicetest.LoadStream{Ctx: ctx, Dir: t.TempDir(), Number: fmt.Sprintf("K-%02d", n)}
		err := s.Load(&nodepb.LoadRequest{Set: "sealed", SizeBytes: 1<<20 + 8*40<<10, Number: l.Number}, l)
		if errors.Is(err, rpc.ErrState) {
			return nil, false
		}
		if err != nil {
			t.Fatal(err)
		}
		return l, true
	}
	var all []*servicetest.LoadStream
	for l, more := next(0); more; l, more = next(len(all)) {
		if all = append(all, l); len(all) > 50 {
			t.Fatal("writing has no end")
		}
		description, err := l.Written.Encode()
		if err != nil {
			t.Fatal(err)
		}
		report(&nodepb.ReportCarrierRequest{Description: description, Place: "3号库房"})
	}
	if len(all) < 3 {
		t.Fatalf("%d carriers; want several", len(all))
	}
	if got := sets(); len(got) > 0 {
		t.Errorf("before any carrier was read back the record is on sets %v; want none", got)
	}
	if due, err := c.Offsite.DueCarriers(time.Now(), time.Time{}); err != nil || len(due) != len(all) {
		t.Errorf("due are %v, %v; want each carrier, which has to be read back", due, err)
	}

	// What lies on all of them is the repository.
	joined := t.TempDir()
	for _, l := range all {
		if got := sets(); len(got) > 0 {
			t.Errorf("before all were read back the record is on sets %v; want none", got)
		}
		r, err := carrier.Read(t.Context(), l.Dir, func(int) {})
		if err != nil || len(r.Faults) > 0 {
			t.Fatalf("Read = %+v, %v", r, err)
		}
		description, err := r.Carrier.Encode()
		if err != nil {
			t.Fatal(err)
		}
		if x := report(&nodepb.ReportCarrierRequest{Description: description, Read: true}); x.GetPlace() != "3号库房" || x.GetReadAtMillis() == 0 {
			t.Errorf("carrier %v; want it read, and where it was", x)
		}
		servicetest.CopyInto(t, filepath.Join(l.Dir, "data", r.Carrier.Repository), joined)
	}
	if got := sets(); !slices.Equal(got, []string{"sealed"}) {
		t.Errorf("after all were read back the record is on sets %v; want sealed", got)
	}
	password, err := identity.ReadPrivate(datadir.RepositoryPasswordPath(c.Config, all[0].Written.Repository))
	if err != nil {
		t.Fatal(err)
	}
	files, err := chunkstore.Open(joined)
	if err != nil {
		t.Fatal(err)
	}
	repo, err := repository.Open(t.Context(), files, strings.TrimSpace(string(password)), repository.Options{})
	if err != nil {
		t.Fatal(err)
	}
	if findings, err := check.Check(t.Context(), repo, check.Options{ReadData: true}); err != nil || len(findings) > 0 {
		t.Errorf("the carriers put together have %v, %v; want a whole repository", findings, err)
	}

	// A damaged one is written again, and all others are read.
	later := time.Now().AddDate(4, 0, 1)
	due, err := c.Offsite.DueCarriers(later, time.Time{})
	if err != nil || len(due) != 1 || due[0].GetCount() != uint32((len(all)+9)/10) {
		t.Fatalf("after four years due are %v, %v; want a tenth of %d carriers", due, err, len(all))
	}
	report(&nodepb.ReportCarrierRequest{Number: "K-01", Read: true, Faults: slices.Repeat([]string{strings.Repeat("坏", 200)}, 1000)})
	if got := sets(); len(got) > 0 {
		t.Errorf("with a damaged carrier the record is on sets %v; want none", got)
	}
	again, more := next(len(all))
	if !more || again.Written.From != all[1].Written.From || again.Written.To != all[1].Written.To {
		t.Errorf("after that %+v is written; want what %+v had", again.Written, all[1].Written)
	}
}

// Two carriers that are written at once would have the same, and what the second was for would be on none.
func TestCarriersWrittenAtOnce(t *testing.T) {
	t.Parallel()
	c := servicetest.NewCentre(t)
	c.Accepted(t, "one")
	c.Register(t)
	ctx, s := c.Caller(t, "wang", identity.Custodian), offsite.CarriersServer{Service: c.Offsite}
	load := func(number, set string, during func()) (*servicetest.LoadStream, error) {
		l := &servicetest.LoadStream{Ctx: ctx, Dir: t.TempDir(), Number: number, During: during}
		return l, s.Load(&nodepb.LoadRequest{Set: set, SizeBytes: 1 << 30, Number: number}, l)
	}
	first, err := load("K-1", "sealed", func() {
		if _, err := load("K-2", "sealed", nil); !errors.Is(err, rpc.ErrState) || !strings.Contains(err.Error(), "K-1") {
			t.Errorf("a second carrier of the set, while the first is sent: %v; want ErrState, and the first named", err)
		}
		if _, err := load("K-3", "offsite", nil); err != nil {
			t.Errorf("a carrier of another set: %v", err)
		}
	})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := load("K-2", "sealed", nil); !errors.Is(err, rpc.ErrState) || !strings.Contains(err.Error(), "K-1") {
		t.Errorf("a second carrier of the set, before the first is registered: %v; want ErrState, and the first named", err)
	}
	description, err := first.Written.Encode()
	if err != nil {
		t.Fatal(err)
	}
	if _, err := s.Report(ctx, &nodepb.ReportCarrierRequest{Description: description}); err != nil {
		t.Fatal(err)
	}
	if _, err := load("K-2", "sealed", nil); !errors.Is(err, rpc.ErrState) || strings.Contains(err.Error(), "K-1") {
		t.Errorf("after that: %v; want to hear that the set has everything", err)
	}
}

// What a voter that leads makes up, or repeats, gives a centre no copy.
func TestCarriersThatTheCentreDidNotReport(t *testing.T) {
	t.Parallel()
	c := servicetest.NewCentre(t)
	c.Accepted(t, "one")
	c.Register(t)
	ctx, s := c.Caller(t, "wang", identity.Custodian), offsite.CarriersServer{Service: c.Offsite}
	l := &servicetest.LoadStream{Ctx: ctx, Dir: t.TempDir(), Number: "K-1"}
	if err := s.Load(&nodepb.LoadRequest{Set: "sealed", SizeBytes: 1 << 30, Number: "K-1"}, l); err != nil {
		t.Fatal(err)
	}
	description, err := l.Written.Encode()
	if err != nil {
		t.Fatal(err)
	}
	for _, faults := range [][]string{nil, {"data/x: missing"}} {
		if _, err := s.Report(ctx, &nodepb.ReportCarrierRequest{Description: description, Read: true, Faults: faults}); err != nil {
			t.Fatal(err)
		}
	}
	var sound *registrypb.Event
	err = c.Ledger.State().RepositoryEvents(l.Written.Repository, []life.Event{life.Carried}, func(e *registrypb.Event) bool { sound = e; return false })
	if err != nil {
		t.Fatal(err)
	}
	repeated := proto.CloneOf(sound)
	repeated.Id, repeated.AtMillis = bytes.Repeat([]byte{1}, 16), time.Now().UnixMilli()
	l.Written.Number = "K-2"
	text, err := json.Marshal(carrier.Report{Carrier: l.Written, Read: true})
	if err != nil {
		t.Fatal(err)
	}
	invented := &registrypb.Event{Repository: sound.GetRepository()}
	if err := c.Outbox.Fill(invented, life.Carried, map[string]string{ledger.EventCarrier: string(text)}); err != nil {
		t.Fatal(err)
	}
	for _, e := range []*registrypb.Event{repeated, invented} {
		if _, err := c.Ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_PutEvent{PutEvent: e}}); err != nil {
			t.Fatal(err)
		}
	}
	r, err := s.List(ctx, &nodepb.ListCarriersRequest{})
	if err != nil || len(r.GetCarriers()) != 1 || len(r.GetCarriers()[0].GetFaults()) != 1 {
		t.Errorf("List = %v, %v; want K-1 alone, which is damaged", r.GetCarriers(), err)
	}
}

func TestCarriersOfOthersAreRefused(t *testing.T) {
	t.Parallel()
	c := servicetest.NewCentre(t)
	c.Accepted(t, "one")
	c.Register(t)
	ctx := c.Caller(t, "wang", identity.Custodian)
	s := offsite.CarriersServer{Service: c.Offsite}
	l := &servicetest.LoadStream{Ctx: ctx, Dir: t.TempDir(), Number: "K-1"}
	if err := s.Load(&nodepb.LoadRequest{Set: "sealed", SizeBytes: 1 << 20, Number: "K-1"}, l); !errors.Is(err, rpc.ErrInvalid) {
		t.Errorf("Load of a carrier without room = %v; want ErrInvalid", err)
	}
	l.Dir = t.TempDir()
	if err := s.Load(&nodepb.LoadRequest{Set: "sealed", SizeBytes: 1 << 30, Number: "K-1"}, l); err != nil {
		t.Fatal(err)
	}
	give := func(change func(*carrier.Carrier)) error {
		x := l.Written
		change(&x)
		b, err := x.Encode()
		if err != nil {
			t.Fatal(err)
		}
		_, err = s.Report(ctx, &nodepb.ReportCarrierRequest{Description: b, Read: true})
		return err
	}
	for _, tt := range []struct {
		name   string
		change func(*carrier.Carrier)
		want   error
	}{
		{"of another centre", func(x *carrier.Carrier) { x.Centre = "330100" }, rpc.ErrInvalid},
		{"with a backup that was never registered", func(x *carrier.Carrier) { x.To.Manifest += 5 }, rpc.ErrInvalid},
		{"of a repository that nobody knows", func(x *carrier.Carrier) { x.Repository = "330000-gold-1" }, registry.ErrNotFound},
		{"as it is", func(*carrier.Carrier) {}, nil},
		{"another one with its number", func(x *carrier.Carrier) { x.Files++ }, rpc.ErrInvalid},
	} {
		if err := give(tt.change); !errors.Is(err, tt.want) {
			t.Errorf("a carrier %s: Report = %v; want %v", tt.name, err, tt.want)
		}
	}
	if _, err := s.Report(ctx, &nodepb.ReportCarrierRequest{Number: "K-9", GivenUp: "lost"}); !errors.Is(err, rpc.ErrNotFound) {
		t.Errorf("Report of a carrier that nobody knows = %v; want ErrNotFound", err)
	}
}

// The clock stands still here, so that all reports fall into one millisecond.
func TestTheLastReportOnACarrierCounts(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := servicetest.NewCentre(t)
		c.Accepted(t, "one")
		c.Register(t)
		ctx, s := c.Caller(t, "wang", identity.Custodian), offsite.CarriersServer{Service: c.Offsite}
		l := &servicetest.LoadStream{Ctx: ctx, Dir: t.TempDir(), Number: "K-1"}
		if err := s.Load(&nodepb.LoadRequest{Set: "sealed", SizeBytes: 1 << 30, Number: "K-1"}, l); err != nil {
			t.Fatal(err)
		}
		description, err := l.Written.Encode()
		if err != nil {
			t.Fatal(err)
		}
		for i := range 10 {
			faults := slices.Repeat([]string{"data/x: missing"}, i)
			if _, err := s.Report(ctx, &nodepb.ReportCarrierRequest{Description: description, Read: true, Faults: faults}); err != nil {
				t.Fatal(err)
			}
			all, err := c.Offsite.CarrierIndex()
			if err != nil {
				t.Fatal(err)
			}
			if got := len(all.Find("K-1").Faults); got != i {
				t.Fatalf("the carrier has %d faults; want the %d of the last report", got, i)
			}
		}
	})
}
