package integration

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/chunkstore/chunktest"
	"dengbei/chunkstore/digest"
	"dengbei/chunkstore/repository"
	"dengbei/chunkstore/restore"
	"dengbei/node/identity"
	"dengbei/node/internal/access/retrieval"
	"dengbei/node/internal/custody/correction"
	"dengbei/node/internal/custody/opening"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/holdings/search"
	"dengbei/node/internal/store/snapshotpath"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/use"
	"dengbei/registry/certificate"
	"dengbei/registry/intake"
	"dengbei/registry/item"
	"dengbei/registry/papers/appraisal"
	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// newCorrectable returns a centre with one record in its custody.
func newCorrectable(t *testing.T, files map[string]string, metadata ...intake.Element) (*servicetest.ItemDisposal, *registrypb.Record) {
	c := servicetest.NewItemDisposal(t, servicetest.NewCentre(t, servicetest.Waiting(0)))
	rec := c.Listed("table", files, metadata...)
	c.Transferred(t, rec.GetNumber())
	return c, rec
}

func twoItemsKeptFor(term string) map[string]string {
	return map[string]string{
		"目录.csv": fmt.Sprintf("档号,题名,责任者,日期,保管期限\nA,值班记录,甲科,19900305,%[1]s\nB,会议通知,甲科,19900305,%[1]s\n", term),
		"A.txt":  "当夜无事", "B.txt": "周一开会",
	}
}

func TestCorrectedItemIsFoundByItsNewDescription(t *testing.T) {
	t.Parallel()
	c, rec := newCorrectable(t, servicetest.CataloguedDelivery())
	s := c.WithoutOCR()
	c.Indexed(t, s)

	c.Corrected(t, servicetest.ItemID(rec, 1), "题名=离休呈报表", "文号=人〔2024〕7号")
	c.Corrected(t, servicetest.ItemID(rec, 2), "密级=商业秘密")
	c.Indexed(t, s)

	for words, want := range map[string]int{"离休呈报表": 1, "退休审批表": 0, "呈报 批准退休": 1, "人〔2024〕7号": 1, "土地登记": 1, "宗地图": 0} {
		r, err := search.Server{Service: s}.List(c.Caller(t, "registrar", identity.Registrar), &nodepb.ListItemsRequest{Text: words})
		if err != nil || len(r.GetHits()) != want {
			t.Errorf("%d hits for %s, %v; want %d", len(r.GetHits()), words, err, want)
		}
	}

	x := c.ShownItem(t, servicetest.ItemID(rec, 1))
	if r := x.GetRevisions(); len(r) != 1 || r[0].GetChanges()[0].GetFrom() != "退休审批表" || len(x.GetFiles()) != 1 {
		t.Errorf("the item is %v; want its file and its former title", x)
	}
	if officers := x.GetRevisions()[0].GetOfficers(); len(officers) != 1 {
		t.Errorf("it was corrected by %q; want one officer", officers)
	}
	if closed := c.ShownItem(t, servicetest.ItemID(rec, 2)).GetClosed(); closed == "" {
		t.Error("staff can still view the item that has become a trade secret")
	}
}

func TestProofOfACorrectedItemShowsBothDescriptions(t *testing.T) {
	t.Parallel()
	c, rec := newCorrectable(t, servicetest.CataloguedDelivery())
	prove := func(ordinal int, withCorrection bool) *nodepb.ItemProofReply {
		req := &nodepb.ShowItemRequest{Id: servicetest.ItemID(rec, ordinal), AsRegistered: !withCorrection}
		r, err := c.Items().Proof(c.Caller(t, "registrar", identity.Registrar), req)
		must(t, err)
		return r
	}
	earlier := prove(1, true).GetProof()

	c.Rotate(t)
	c.Corrected(t, servicetest.ItemID(rec, 1), "题名=离休呈报表")
	c.Corrected(t, servicetest.ItemID(rec, 2), "题名=林权登记申请")
	c.ListItems(t)
	if !bytes.Equal(prove(1, false).GetProof(), earlier) {
		t.Error("the proof as registered is another than before")
	}

	proof := prove(1, true)
	policy, err := tlog.ParsePolicy(proof.GetPolicy())
	must(t, err)
	v, err := certificate.VerifyItem(proof.GetProof(), policy)
	must(t, err)
	var page strings.Builder
	must(t, certificate.RenderItemHTML(&page, v, certificate.Page{Lang: "zh-CN"}))
	for text, want := range map[string]bool{"退休审批表": true, "离休呈报表": true, "林权": false, "核对原件": false, "registrar": false} {
		if strings.Contains(page.String(), text) != want || bytes.Contains(proof.GetProof(), []byte(text)) != want {
			t.Errorf("the proof and its page should have %s: %t", text, want)
		}
	}

	own, other := strings.SplitAfterN(string(proof.GetProof()), "\n", 4), strings.SplitAfterN(string(prove(2, true).GetProof()), "\n", 4)
	must(t, errorOf(certificate.VerifyItem([]byte(own[3]), policy)))
	for name, forged := range map[string]string{
		"another title":             strings.ReplaceAll(string(proof.GetProof()), "离休", "病休"),
		"another time":              own[0] + own[1] + strings.Replace(own[2], `"listed_at":"2`, `"listed_at":"3`, 1) + own[3],
		"another signer":            own[0] + own[1] + strings.Replace(own[2], `"signature"`, `"handovers":[{"successor":"330000","terms":"","signature":""}],"signature"`, 1) + own[3],
		"another item's correction": strings.Join(other[:3], "") + own[3],
		"two corrections":           strings.Join(own[:3], "") + string(proof.GetProof()),
	} {
		if _, err := certificate.VerifyItem([]byte(forged), policy); err == nil {
			t.Errorf("a proof with %s holds", name)
		}
	}
}

func TestCorrectionsThatTakeTwoOfficers(t *testing.T) {
	t.Parallel()
	c, rec := newCorrectable(t, servicetest.CataloguedDelivery())
	s, officer := correction.Server{Service: c.Corrections}, c.Caller(t, "registrar", identity.Registrar)

	for _, tt := range []struct {
		ordinal      int
		change, want string
	}{
		{1, "题名=离休呈报表", ""},
		{2, "保管期限=永久", ""},
		{2, "日期=20240402", ""},
		{1, "密级=内部", ""},
		{1, "保管期限=30年", "disposal"},
		{2, "保管期限=长期", "disposal"},
		{2, "年度=1994", "disposal"},
		{1, "日期=19940305", "opening"},
		{3, "密级=内部", "access"},
		{3, "密级=", "access"},
		{1, "开放利用意见=开放", "access"},
		{1, "全宗号=Z110", "fonds"},
		{1, "档号=Z110-WS·2024·Y-0001", "fonds"},
		{1, "题名=退休审批表（机密）", "mark"},
		{1, "备注=此件涉密", "mark"},
	} {
		req, err := s.Check(officer, servicetest.CorrectionOf(servicetest.ItemID(rec, tt.ordinal), tt.change))
		if got := strings.Join(req.GetEffects(), " "); err != nil || got != tt.want {
			t.Errorf("%s has the effects %q, %v; want %q", tt.change, got, err, tt.want)
		} else if got != "" {
			alone := errorOf(s.Correct(officer, req))
			req.Effects = nil
			wantErrors(t, []refusal{{tt.change + " alone", alone, rpc.ErrDenied}, {tt.change + " undeclared", errorOf(s.Correct(officer, req)), rpc.ErrState}})
		}
	}
}

func TestCorrectionsThatAreRefused(t *testing.T) {
	t.Parallel()
	c, rec := newCorrectable(t, servicetest.CataloguedDelivery())
	s, officer, id := correction.Server{Service: c.Corrections}, c.Caller(t, "registrar", identity.Registrar), servicetest.ItemID(rec, 1)
	check := func(id string, changes ...string) error {
		return errorOf(s.Check(officer, servicetest.CorrectionOf(id, changes...)))
	}

	overtaken, err := s.Check(officer, servicetest.CorrectionOf(id, "责任者=甲科"))
	must(t, err)
	c.Corrected(t, id, "责任者=乙科")
	ofUnit := c.Listed("table", twoItemsKeptFor("永久"))

	wantErrors(t, []refusal{
		{"a state secret", check(id, "密级=机密"), rpc.ErrInvalid},
		{"an unknown level", check(id, "密级=乙等"), rpc.ErrInvalid},
		{"a term that may be a code", check(id, "保管期限=1"), rpc.ErrInvalid},
		{"no date", check(id, "日期=20241345"), rpc.ErrInvalid},
		{"no title", check(id, "题名="), rpc.ErrInvalid},
		{"an unknown element", check(id, "颜色=红"), rpc.ErrInvalid},
		{"one element twice", check(id, "文号=1号", "文件编号=2号"), rpc.ErrInvalid},
		{"its files", check(id, "计算机文件名=别的.txt"), rpc.ErrInvalid},
		{"a long value", check(id, "题名="+strings.Repeat("长", 2001)), rpc.ErrInvalid},
		{"no reason", errorOf(s.Check(officer, &nodepb.CorrectItemRequest{Id: id})), rpc.ErrInvalid},
		{"no such item", check(servicetest.ItemID(rec, 9), "题名=甲"), rpc.ErrNotFound},
		{"in its unit's custody", check(servicetest.ItemID(ofUnit, 1), "题名=甲"), rpc.ErrState},
		{"by another centre", errorOf(s.Check(officerOf(t, "330100"), overtaken)), rpc.ErrDenied},
		{"after a colleague's", errorOf(s.Correct(officer, overtaken)), rpc.ErrState},
	})
}

func TestConversionIsClosedWithItsItem(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	rec := c.Delivered(t, intake.Record{Title: "文书", Form: "table"}, twoItemsKeptFor("永久"))
	c.ListItems(t)
	c.Transferred(t, rec.GetNumber())
	conversion := c.convertedAs(t, rec.GetNumber(), "当夜无事", "Quiet night", "present") + "-0001"

	c.Corrected(t, servicetest.ItemID(rec, 2), "密级=商业秘密")
	if x := c.ShownItem(t, conversion); x.GetClosed() != "" {
		t.Errorf("another item has closed the conversion: %v", x)
	}
	c.Corrected(t, servicetest.ItemID(rec, 1), "密级=商业秘密", "全宗号=J002")
	if x := c.ShownItem(t, conversion); x.GetClosed() == "" || x.GetFonds() != "J002" {
		t.Errorf("the conversion is %v; want it closed, and in the new fonds", x)
	}
}

func TestReaderGetsACorrectionOnlyAfterItsReview(t *testing.T) {
	t.Parallel()
	c, rec := newCorrectable(t, twoItemsKeptFor("永久"))
	officer, openings, ids := c.Caller(t, "custodian", identity.Custodian), opening.Server{Service: c.Openings}, []string{servicetest.ItemID(rec, 1)}
	review := func() {
		listed, err := openings.List(officer, &nodepb.ListOpeningsRequest{Ids: ids})
		must(t, err)
		items := []*nodepb.ReviewedItem{listed.GetItems()[0].GetItem()}
		must(t, errorOf(openings.Decide(officer, &nodepb.DecideOpeningRequest{Items: items, Decision: "opened", Reason: "期满"})))
	}
	wantTitle := func(want bool) {
		form := &nodepb.ServeReaderRequest{Id: use.NewID(time.Now()), Items: ids, Recipient: "读者", Purpose: "编修"}
		served, err := retrieval.ReadersServer{Service: c.Retrieval}.Serve(officer, form)
		stream := &itemStream{ctx: officer}
		must(t, err, c.Items().Get(&nodepb.GetItemsRequest{Use: served.GetId()}, stream))

		got := stream.replies[1].GetItem()
		if strings.Contains(got.GetItem().GetTitle(), "王建国") != want || bytes.Contains(got.GetProof(), []byte("王建国")) != want {
			t.Errorf("the reader gets %v; want the new title: %t", got, want)
		}
	}

	review()
	c.Corrected(t, ids[0], "题名=王建国值班记录")
	c.ListItems(t)
	wantTitle(false)
	review()
	wantTitle(true)
}

func TestLongerTermStopsTheAppraisalAndKeepsTheRecord(t *testing.T) {
	t.Parallel()
	c, rec := newCorrectable(t, twoItemsKeptFor("10年"))
	d, err := c.Decide(appraisal.Destroy, rec.GetNumber())
	must(t, err)

	if stopped := c.Corrected(t, servicetest.ItemID(rec, 1), "责任者=乙科").GetStoppedAppraisals(); len(stopped) > 0 {
		t.Errorf("another author has stopped %q", stopped)
	}
	if stopped := c.Corrected(t, servicetest.ItemID(rec, 1), "保管期限=永久").GetStoppedAppraisals(); !slices.Equal(stopped, []string{d.GetId()}) {
		t.Errorf("stopped are %q; want %s", stopped, d.GetId())
	}
	if errorOf(c.Release(d)) == nil || errorOf(c.Decide(appraisal.Destroy, rec.GetNumber())) == nil {
		t.Error("the record with a permanent item can be destroyed")
	}
	if due := c.Due(0); !slices.Equal(due, []string{"会议通知 shares 0"}) {
		t.Errorf("due are %q; want the other item", due)
	}
}

func TestShorterTermMakesOnlyItsItemDue(t *testing.T) {
	t.Parallel()
	c, rec := newCorrectable(t, twoItemsKeptFor("永久"), intake.Element{Name: "保管期限", Value: "永久"})
	id, before := servicetest.ItemID(rec, 1), c.Due(0)

	c.Corrected(t, id, "保管期限=10年", "题名=值班日志")
	if due := c.Due(0); len(before) > 0 || !slices.Equal(due, []string{"值班日志 shares 0"}) {
		t.Fatalf("due were %q, and are %q; want the corrected item", before, due)
	}

	d, err := c.Decide(appraisal.Destroy, id)
	must(t, err)
	c.Corrected(t, id, "全宗号=J002")
	if errorOf(c.Release(d)) == nil {
		t.Error("the appraisal has outlived a change of the fonds")
	}

	c.Destroy(id)
	if x := c.ShownItem(t, id); x.GetTitle() != "值班日志" || x.GetCorrectable() {
		t.Errorf("the destroyed item is %v; want its last description, for good", x)
	}
}

func TestCorrectingManyItemsStoresNoFileAgain(t *testing.T) {
	t.Parallel()
	count := 100
	if os.Getenv(chunktest.EnvLong) == "1" {
		count = 10_000
	}
	files, rows := map[string]string{}, []string{"档号,题名,责任者,日期,保管期限"}
	for i := range count {
		rows = append(rows, fmt.Sprintf("A-%05[1]d,通知%[1]d号,甲科,19900305,永久", i))
		files[fmt.Sprintf("A-%05d.txt", i)] = rand.Text()
	}
	files["目录.csv"] = strings.Join(rows, "\n")
	c, rec := newCorrectable(t, files)

	batch := correction.Batch{Reason: "补充备注", Officers: []string{"registrar@330000"}}
	must(t, c.Lists.Each(t.Context(), rec, func(id item.ID, it *item.Item) error {
		batch.Changes = append(batch.Changes, correction.Change{ID: id, Metadata: append(it.Metadata, item.Element{Name: "备注", Value: "已核"})})
		return nil
	}))
	own, err := c.Repos.Registered(t.Context(), fixture.Owned)
	must(t, err)
	dataBlobs := func() (n int) {
		for l := range own.Repo.Blobs() {
			if l.Blob.Type == repository.DataBlob {
				n++
			}
		}
		return n
	}

	state := c.Ledger.State()
	blobs, leaves := dataBlobs(), state.Size()
	must(t, c.Corrections.Apply(t.Context(), batch), c.Corrections.Apply(t.Context(), batch))

	head, err := state.Head(fixture.Owned)
	must(t, err)
	snapshot, err := digest.Parse(head.GetSnapshot())
	must(t, err)
	list, err := restore.Find(t.Context(), own.Repo, snapshot, snapshotpath.CorrectionsOf(rec))
	must(t, err)
	if added := dataBlobs() - blobs; added != len(list.Content) || state.Size() != leaves+1 {
		t.Errorf("%d blobs and %d leaves were added; want the list's %d, and one", added, state.Size()-leaves, len(list.Content))
	}
	if last := c.ShownItem(t, servicetest.ItemID(rec, count)); len(last.GetRevisions()) != 1 {
		t.Errorf("the last item is %v; want it corrected once", last)
	}
}
