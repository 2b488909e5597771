package integration

import (
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/internal/custody/preservation"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/host/job"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/nodepb"
	"dengbei/registry"
	"dengbei/registry/catalogue"
	"dengbei/registry/intake"
)

func TestRetentionComesFromTheItems(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	contents := []string{"档号,题名,日期,保管期限\nA,甲,2005.3.5,十年\nB,乙,20040412,10\n", "甲", "乙"}
	paths := []string{"0目录.csv", "A.txt", "B.txt"}
	sub := fixture.Submission("")
	sub.Records[0].Form, sub.Records[0].Files = "table", nil
	for i, text := range contents {
		sub.Records[0].Files = append(sub.Records[0].Files,
			intake.File{Path: paths[i], SizeBytes: int64(len(text)), SHA256: digest.Of([]byte(text)), SM3: digest.OfSM3([]byte(text))})
	}
	id, signature := c.Sign(t, sub)
	in, err := c.Quarantine.Receive(sub, signature, time.Now())
	for i := 0; i < len(paths) && err == nil; i++ {
		err = in.Put(t.Context(), 0, paths[i], strings.NewReader(contents[i]))
	}
	if err == nil {
		err = in.Commit(t.Context())
	}
	if err != nil {
		t.Fatal(err)
	}
	c.Accept(t, id)
	c.Register(t)
	if _, err := c.Catalogue.CatchUp(t.Context(), c.Ledger.State()); err != nil {
		t.Fatal(err)
	}
	due, err := preservation.DisposalsServer{Service: c.Preservation}.Due(c.Caller(t, "registrar", identity.Registrar), &nodepb.DueRecordsRequest{})
	if all := due.GetRecords(); err != nil || len(all) != 1 || all[0].GetFormed() != 2005 || all[0].GetRetentionYears() != 10 {
		t.Fatalf("Due = %v, %v; want the record, with ten years from 2005", due, err)
	}

	// The release before sealed no terms with such a record.
	old := proto.CloneOf(c.RecordsOf(t, id)[0])
	hidden, err := c.Keys.OpenHidden(old.GetContent().GetSealed())
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{keyring.SealedFormed, keyring.SealedRetention, keyring.SealedByItem} {
		delete(hidden.Fields, name)
	}
	if old.Content.Sealed, err = c.Keys.SealHidden(c.Ledger.State(), hidden); err != nil {
		t.Fatal(err)
	}
	if got, err := c.Preservation.TermsOf(t.Context(), old); err != nil || got != (catalogue.Terms{Formed: 2005, Retention: 10}) {
		t.Errorf("terms of an older record = %+v, %v; want ten years from 2005", got, err)
	}
	if items, err := c.Preservation.WithCurrentTerms(t.Context(), nil, time.Now()); err != nil || len(items) != 1 || items[0].GetCount() != 1 {
		t.Errorf("WithCurrentTerms = %v, %v; want a reminder of the older record", items, err)
	}
}

func TestACodeAsTheRecordsTermKeepsItsItems(t *testing.T) {
	t.Parallel()
	c := servicetest.NewItemDisposal(t, servicetest.NewCentre(t, servicetest.Waiting(0)))
	files := map[string]string{"目录.csv": "档号,题名,年度,保管期限\nA1,甲,2001,10年\nA2,乙,2001,1\n", "A1.txt": "甲", "A2.txt": "乙"}

	c.Listed("table", files, intake.Element{Name: "保管期限", Value: "50"})
	if got := c.Due(0); len(got) > 0 {
		t.Errorf("due are %q; want nothing", got)
	}

	c.Listed("table", files)
	if got := c.Due(0); !slices.Equal(got, []string{"甲 shares 0"}) {
		t.Errorf("without the record's term, due are %q; want the item with ten years", got)
	}
}

func TestItemTermsAreReadOnce(t *testing.T) {
	t.Parallel()
	c := servicetest.NewItemDisposal(t, servicetest.NewCentre(t, servicetest.Waiting(0)))
	read := func(when string, at time.Time, records, reminded int) {
		t.Helper()
		if n, err := c.Preservation.ReadTerms(t.Context(), at); n != records || err != nil {
			t.Errorf("%s: read the terms of %d records, %v; want %d", when, n, err, records)
		}
		due, err := c.Preservation.DueItems(t.Context(), time.Now())
		if err != nil || len(due) != min(reminded, 1) || reminded > 0 && int(due[0].GetCount()) != reminded {
			t.Errorf("%s: reminders are %v, %v; want one of %d records", when, due, err, reminded)
		}
	}
	c.Listed("", map[string]string{"通知.txt": "一个文件夹只有一个期限"})
	even := c.Listed("table", map[string]string{"目录.csv": "档号,题名,日期,保管期限\nA1,甲,20010305,10年\nA2,乙,20010305,10年\n", "A1.txt": "甲", "A2.txt": "乙"})
	c.Delivered(t, intake.Record{Title: "文书档案", Form: "table"}, servicetest.MixedDelivery())
	c.Catalogued(t)
	read("one list is not registered", time.Now(), 2, 0)
	c.ListItems(t)
	later := time.Now().Add(2 * time.Hour)
	read("later", later, 1, 1)

	c.Rewire(t)
	read("after a start", later, 0, 1)

	if _, err := c.Decide(registry.Year(time.Now().UnixMilli())+1, servicetest.ItemID(even, 2)); err != nil {
		t.Fatal(err)
	}
	read("one item has got a longer term", later, 1, 2)
}

func TestShorterLookBackBringsRemindersForward(t *testing.T) {
	t.Parallel()
	c := servicetest.NewItemDisposal(t, servicetest.NewCentre(t, servicetest.Waiting(0)))
	for _, tt := range []struct{ lookBackYears, reminders int }{{100, 0}, {0, 1}} {
		c.Config.LookBackYears = tt.lookBackYears
		if c.Rewire(t); tt.reminders == 0 {
			c.Listed("table", servicetest.MixedDelivery())
		}
		jobs := c.Preservation.Jobs()
		if _, err := jobs[slices.IndexFunc(jobs, func(j job.Job) bool { return j.Name == "retention" })].Run(t.Context()); err != nil {
			t.Fatal(err)
		}
		if due, err := c.Preservation.DueItems(t.Context(), time.Now()); err != nil || len(due) != tt.reminders {
			t.Errorf("with %d years, reminders are %v, %v; want %d", tt.lookBackYears, due, err, tt.reminders)
		}
	}
}
