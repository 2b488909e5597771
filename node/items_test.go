package node

import (
	"archive/zip"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/chunkstore"
	"dengbei/chunkstore/digest"
	"dengbei/chunkstore/restore"
	"dengbei/node/identity"
	"dengbei/node/internal/checkpoint"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/itemlist"
	"dengbei/node/internal/records"
	"dengbei/node/internal/retrieval"
	"dengbei/node/nodepb"
	"dengbei/node/recipient"
	"dengbei/node/rpc"
	"dengbei/registry/certificate"
	"dengbei/registry/intake"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// cataloguedDelivery has three items, of which the second has two files and the third is a trade secret.
func cataloguedDelivery() map[string]string {
	return map[string]string{
		"目录.csv": "档号,题名,责任者,日期,保管期限,密级\n" +
			"Z109-WS·2024·Y-0001,退休审批表,人事科,20240305,永久,\n" +
			"Z109-WS·2024·D30-0002,土地登记申请,地籍科,2024年4月1日,30年,\n" +
			"Z109-WS·2024·D10-0003,采购报价,财务科,20240506,10年,商业秘密\n",
		"Z109-WS·2024·Y-0001.txt":       "批准退休",
		"Z109-WS·2024·D30-0002/001.txt": "宗地图",
		"Z109-WS·2024·D30-0002/002.txt": "权属证明",
		"Z109-WS·2024·D10-0003.txt":     "单价",
	}
}

func zipped(t *testing.T, files map[string]string) map[string]string {
	t.Helper()
	var b bytes.Buffer
	z := zip.NewWriter(&b)
	for _, name := range slices.Sorted(maps.Keys(files)) {
		w, err := z.Create(name)
		if err == nil {
			_, err = io.WriteString(w, files[name])
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := z.Close(); err != nil {
		t.Fatal(err)
	}
	return map[string]string{"移交.zip": b.String()}
}

// delivered registers one record of these files.
func (c *testCentre) delivered(t *testing.T, rec intake.Record, files map[string]string) *registrypb.Record {
	t.Helper()
	for _, path := range slices.Sorted(maps.Keys(files)) {
		content := []byte(files[path])
		rec.Files = append(rec.Files, intake.File{Path: path, SizeBytes: int64(len(content)), SHA256: digest.Of(content), SM3: digest.OfSM3(content)})
	}
	sub := &intake.Submission{Registrant: "330000/unit", Authority: "330000", Records: []intake.Record{rec}}
	id, signature := c.sign(t, sub)
	in, err := c.quarantine.Receive(sub, signature, time.Now())
	for _, f := range rec.Files {
		if err == nil {
			err = in.Put(t.Context(), 0, f.Path, strings.NewReader(files[f.Path]))
		}
	}
	if err == nil {
		err = in.Commit(t.Context())
	}
	if err != nil {
		t.Fatal(err)
	}
	c.accept(t, id)
	c.register(t)
	return c.recordsOf(t, id)[0]
}

// listItems registers every item list that waits, and publishes a checkpoint over them.
func (c *testCentre) listItems(t *testing.T) {
	t.Helper()
	for _, step := range []func(context.Context) (int, error){c.checkpoint.Signer.Some, c.lister.RegisterSome, c.lister.MakeSome} {
		if _, err := step(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	if n, err := c.lists.Unlisted(); n != 0 || err != nil {
		t.Fatalf("%d records are not listed, %v", n, err)
	}
	for range 2 { // the first may only bring the policy into force
		if err := c.checkpoint.NewPublisher().Publish(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
}

// itemsOf returns a line for each item of a record.
func (c *testCentre) itemsOf(t *testing.T, rec *registrypb.Record) (lines []string) {
	t.Helper()
	err := c.lists.Each(t.Context(), rec, func(_ item.ID, it *item.Item) error {
		line := fmt.Sprintf("%s|%s|%s|%s", it.Title, it.Code, it.Date, it.Retention)
		for _, f := range it.Files {
			line += "|" + f.FullPath()
		}
		if it.Accompanying {
			line = "beside: " + line
		}
		lines = append(lines, line)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return lines
}

func itemID(rec *registrypb.Record, ordinal int) string {
	return item.ID{Record: rec.GetNumber(), Ordinal: ordinal}.String()
}

func TestItemsAreWhatTheDeliveryDescribes(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	described := func(in string) []string {
		return []string{
			"退休审批表|Z109-WS·2024·Y-0001|2024-03-05|permanent|" + in + "Z109-WS·2024·Y-0001.txt",
			"土地登记申请|Z109-WS·2024·D30-0002|2024-04-01|30|" + in + "Z109-WS·2024·D30-0002/001.txt|" + in + "Z109-WS·2024·D30-0002/002.txt",
			"采购报价|Z109-WS·2024·D10-0003|2024-05-06|10|" + in + "Z109-WS·2024·D10-0003.txt",
		}
	}
	plain := map[string]string{"通知.txt": "一", "附件/名单.txt": "二"}
	tests := []struct {
		name, form string
		files      map[string]string
		want       []string
	}{
		{"a catalogue with its files", "table", cataloguedDelivery(), described("")},
		{"the same in a ZIP file", "table+zip", zipped(t, cataloguedDelivery()), append(described("移交.zip/"), "beside: 目录|||30|移交.zip/目录.csv")},
		{"a catalogue alone", "catalogue", map[string]string{"目录.csv": cataloguedDelivery()["目录.csv"]}, []string{
			"退休审批表|Z109-WS·2024·Y-0001|2024-03-05|permanent", "土地登记申请|Z109-WS·2024·D30-0002|2024-04-01|30", "采购报价|Z109-WS·2024·D10-0003|2024-05-06|10",
		}},
		{"a plain folder", "", plain, []string{"通知|||30|通知.txt", "名单|||30|附件/名单.txt"}},
		{"a plain folder in a ZIP file", "zip", zipped(t, plain), []string{"通知|||30|移交.zip/通知.txt", "名单|||30|移交.zip/附件/名单.txt"}},
		{"one file", "", map[string]string{"a.txt": "三"}, []string{"one file|||30|a.txt"}},
	}
	var all []*registrypb.Record
	for _, tt := range tests {
		all = append(all, c.delivered(t, intake.Record{Title: tt.name, Form: tt.form, Metadata: []intake.Element{{Name: "保管期限", Value: "30年"}}}, tt.files))
	}
	manifests := c.manifests(t)
	c.listItems(t)
	if now := c.manifests(t); now != manifests {
		t.Errorf("%d backups more: the list of a new record is in the record's own snapshot", now-manifests)
	}
	for i, tt := range tests {
		if got := c.itemsOf(t, all[i]); !slices.Equal(got, tt.want) {
			t.Errorf("%s:\n got %q\nwant %q", tt.name, got, tt.want)
		}
	}
}

func (c *testCentre) manifests(t *testing.T) uint64 {
	t.Helper()
	head, err := c.ledger.State().Head("330000-standard-1")
	if err != nil {
		t.Fatal(err)
	}
	return head.GetSequence()
}

// itemStream is both ends of a call of Items.Get.
type itemStream struct {
	nodepb.Items_GetServer
	ctx     context.Context
	replies []*nodepb.GetItemsReply
}

func (s *itemStream) Context() context.Context { return s.ctx }

func (s *itemStream) Send(m *nodepb.GetItemsReply) error {
	s.replies = append(s.replies, m)
	return nil
}

type itemReplies struct {
	nodepb.Items_GetClient
	left []*nodepb.GetItemsReply
}

func (r *itemReplies) Recv() (m *nodepb.GetItemsReply, err error) {
	if len(r.left) == 0 {
		return nil, io.EOF
	}
	m, r.left = r.left[0], r.left[1:]
	return m, nil
}

// savedItems keeps "name=content" of each file.
type savedItems []string

func (*savedItems) Start(*nodepb.ItemsStart) error { return nil }
func (*savedItems) Item(*nodepb.ItemStart) error   { return nil }

func (s *savedItems) File(name string, _ *nodepb.ItemFile, content io.Reader) error {
	text, err := io.ReadAll(content)
	*s = append(*s, name+"="+string(text))
	return err
}

func (c *testCentre) items() retrieval.ItemsServer {
	return retrieval.ItemsServer{Service: c.retrieval}
}

func (c *testCentre) getItems(ctx context.Context, use string, ids ...string) (string, error) {
	stream, saved := &itemStream{ctx: ctx}, &savedItems{}
	if err := c.items().Get(&nodepb.GetItemsRequest{Use: use, Ids: ids}, stream); err != nil {
		return fmt.Sprint(len(stream.replies), " messages"), err
	}
	err := recipient.ReceiveItems(&itemReplies{left: stream.replies}, saved)
	return strings.Join(*saved, " "), err
}

// approved has a custodian approve a request.
func (c *testCentre) approved(t *testing.T, asker context.Context, req *nodepb.UseRequest) string {
	t.Helper()
	uses := retrieval.UsesServer{Service: c.retrieval}
	u, err := uses.Request(asker, req)
	if err == nil {
		_, err = uses.Decide(c.caller(t, "custodian", identity.Custodian), &nodepb.DecideUseRequest{Id: u.GetId(), Approve: true})
	}
	if err != nil {
		t.Fatal(err)
	}
	return u.GetId()
}

func (c *testCentre) provedItem(t *testing.T, ctx context.Context, id string) *certificate.VerifiedItem {
	t.Helper()
	r, err := c.items().Proof(ctx, &nodepb.ShowItemRequest{Id: id})
	if err != nil {
		t.Fatal(err)
	}
	policy, err := tlog.ParsePolicy(r.GetPolicy())
	if err != nil {
		t.Fatal(err)
	}
	v, err := certificate.VerifyItem(r.GetProof(), policy)
	if err != nil {
		t.Fatal(err)
	}
	return v
}

func TestARequestForItemsGivesOutThoseItemsAlone(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	unit, uses := c.caller(t, "unit", identity.Registrant), retrieval.UsesServer{Service: c.retrieval}
	for form, files := range map[string]map[string]string{"table": cataloguedDelivery(), "table+zip": zipped(t, cataloguedDelivery())} {
		rec := c.delivered(t, intake.Record{Title: form, Form: form}, files)
		c.listItems(t)
		first, second, secret := itemID(rec, 1), itemID(rec, 2), itemID(rec, 3)
		if _, err := uses.Request(unit, c.asks("330000/unit", &nodepb.Selection{Items: []string{itemID(rec, 9)}})); !errors.Is(err, rpc.ErrNotFound) {
			t.Errorf("%s: a request for an item that is not there: %v", form, err)
		}
		use := c.approved(t, unit, c.asks("330000/unit", &nodepb.Selection{Items: []string{second, secret}}))
		for id, want := range map[string]string{first: "", second: use} {
			if x, err := c.items().Show(unit, &nodepb.ShowItemRequest{Id: id}); err != nil || x.GetUse() != want || x.GetUnitName() != "某单位" {
				t.Errorf("%s: Show(%s) = %v, %v; want request %q", form, id, x, err, want)
			}
		}
		if u, err := uses.Show(unit, &nodepb.ShowUseRequest{Id: use}); err != nil || len(u.GetItems()) != 2 || u.GetItems()[0].GetTitle() != "土地登记申请" {
			t.Errorf("%s: the request shows %v, %v; want the titles of its items", form, u.GetItems(), err)
		}
		custodian := c.caller(t, "custodian", identity.Custodian)
		for name, try := range map[string]func() (string, error){
			"an item that it does not name":   func() (string, error) { return c.getItems(unit, use, first) },
			"a trade secret, for a custodian": func() (string, error) { return c.getItems(custodian, use, secret) },
			"a registrar, who did not ask":    func() (string, error) { return c.getItems(c.caller(t, "registrar", identity.Registrar), use, second) },
			"the unit, without any request":   func() (string, error) { return c.getItems(unit, "", second) },
		} {
			if got, err := try(); !errors.Is(err, rpc.ErrDenied) || got != "0 messages" {
				t.Errorf("%s: %s: %s, %v; want ErrDenied", form, name, got, err)
			}
		}
		if err := uses.Restore(&nodepb.RestoreRequest{Use: use}, &received{ctx: unit}); !errors.Is(err, rpc.ErrInvalid) {
			t.Errorf("%s: the whole record under a request for items: %v", form, err)
		}
		if got, err := c.getItems(unit, use, second); err != nil || got != "001.txt=宗地图 002.txt=权属证明" {
			t.Errorf("%s: one item: %s, %v", form, got, err)
		}
		if got, err := c.getItems(unit, use); err != nil || got != "001.txt=宗地图 002.txt=权属证明 Z109-WS·2024·D10-0003.txt=单价" {
			t.Errorf("%s: all items of the request: %s, %v", form, got, err)
		}
		if got, err := c.getItems(unit, use, second); err == nil {
			t.Errorf("%s: a third download under an approval of two items: %s", form, got)
		}
		whole := c.approved(t, unit, c.asks("330000/unit", &nodepb.Selection{Numbers: []string{rec.GetNumber()}}))
		if got, err := c.getItems(unit, whole, first); err != nil || got != "Z109-WS·2024·Y-0001.txt=批准退休" {
			t.Errorf("%s: an item under a request for its record: %s, %v", form, got, err)
		}
		whole = c.approved(t, unit, c.asks("330000/unit", &nodepb.Selection{Numbers: []string{rec.GetNumber()}}))
		restored := &received{ctx: custodian}
		if err := uses.Restore(&nodepb.RestoreRequest{Use: whole}, restored); len(restored.missing) != 1 ||
			!strings.Contains(restored.missing[0].String(), secret) ||
			slices.ContainsFunc(restored.content, func(b bytes.Buffer) bool { return b.String() == "单价" }) {
			t.Errorf("%s: the whole record for a custodian lacks %v, %v; want it to lack the trade secret", form, restored.missing, err)
		}
		if v := c.provedItem(t, unit, first); v.Item.Title != "退休审批表" || v.Item.Files[0].SHA256 != digest.Of([]byte("批准退休")).Hex() {
			t.Errorf("%s: the proof shows %+v", form, v.Item)
		}
	}
}

func TestOthersLearnNothingOfItems(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	rec := c.delivered(t, intake.Record{Title: "2024年文书档案", Form: "table"}, cataloguedDelivery())
	c.listItems(t)
	officer := func(code string, limits identity.Limits) context.Context {
		subject := identity.Subject{Network: "test", Code: code, Serial: 1, Account: "custodian", Roles: []identity.Role{identity.Custodian}}
		return rpc.WithCaller(t.Context(), identity.Peer{Subject: subject, Verified: true, Limits: limits})
	}
	for name, ctx := range map[string]context.Context{
		"another unit":               c.caller(t, "other", identity.Registrant),
		"the node's own credential":  c.caller(t, "node", identity.Centre),
		"a lower centre":             officer("330200", identity.Limits{}),
		"an officer for other units": officer("330000", identity.Limits{Units: []string{"330000/other"}}),
	} {
		var answers []string
		for _, ordinal := range []int{1, 9} { // one is there, and one is not
			id := itemID(rec, ordinal)
			_, shown := c.items().Show(ctx, &nodepb.ShowItemRequest{Id: id})
			_, proved := c.items().Proof(ctx, &nodepb.ShowItemRequest{Id: id})
			_, got := c.getItems(ctx, "", id)
			if shown == nil || proved == nil || got == nil {
				t.Errorf("%s, item %d: Show %v, Proof %v, Get %v", name, ordinal, shown, proved, got)
			}
			answers = append(answers, fmt.Sprint(shown, proved, got))
		}
		if answers[0] != answers[1] {
			t.Errorf("%s can tell how many items there are:\n%s\n%s", name, answers[0], answers[1])
		}
	}
	cleared := officer("330000", identity.Limits{PublicOnly: true})
	for ordinal, want := range map[int]error{1: nil, 3: rpc.ErrDenied} {
		if _, err := c.items().Proof(cleared, &nodepb.ShowItemRequest{Id: itemID(rec, ordinal)}); !errors.Is(err, want) {
			t.Errorf("clearance for public records, item %d: %v; want %v", ordinal, err, want)
		}
	}
}

// withoutLists registers a record as a build without item lists did.
func (c *testCentre) withoutLists(t *testing.T, rec intake.Record, files map[string]string) *registrypb.Record {
	t.Helper()
	c.pipeline.SpoolDir = "/nowhere"
	defer func() { c.pipeline.SpoolDir = c.cfg.Path() }()
	return c.delivered(t, rec, files)
}

func TestAnOlderRecordIsReadAgainForItsItems(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t, waiting(0))
	expired := []intake.Element{{Name: "年度", Value: "2001"}, {Name: "保管期限", Value: "10年"}}
	kept := c.withoutLists(t, intake.Record{Title: "kept", Form: "table+zip"}, zipped(t, cataloguedDelivery()))
	old := c.withoutLists(t, intake.Record{Title: "old", Metadata: expired}, map[string]string{"a.txt": "old"})
	recent := c.delivered(t, intake.Record{Title: "recent", Metadata: expired}, map[string]string{"b.txt": "recent"})
	manifests := c.manifests(t)
	c.listItems(t)
	if now := c.manifests(t); now != manifests+1 {
		t.Errorf("%d backups more; want one for both lists", now-manifests)
	}
	custodian := c.caller(t, "custodian", identity.Custodian)
	before := c.provedItem(t, custodian, itemID(kept, 2))
	if before.Record.RegisteredAt.UnixMilli() != kept.GetRegisteredAtMillis() || !before.ListedAt.After(before.Record.RegisteredAt) {
		t.Errorf("registered at %v, listed at %v", before.Record.RegisteredAt, before.ListedAt)
	}

	// A list names every file, so it goes with its record. The one that shared its snapshot stays.
	c.catalogued(t)
	c.destroyed(t, old, recent)
	own := c.sound(t)
	for e, err := range own.Files.List(t.Context(), chunkstore.Snapshot) {
		if err != nil {
			t.Fatal(err)
		}
		for _, rec := range []*registrypb.Record{old, recent} {
			if _, err := restore.Find(t.Context(), own.Repo, e.Name.ID, itemlist.PathOf(rec)); err == nil {
				t.Errorf("snapshot %s has the list of destroyed record %s", e.Name.ID, rec.GetNumber())
			}
		}
	}
	if after := c.provedItem(t, custodian, itemID(kept, 2)); after.Seq != before.Seq || after.Item.Title != "土地登记申请" {
		t.Errorf("after the destruction of others: %+v", after)
	}
	if err := checkpoint.RecheckLog(t.Context(), c.ledger.State(), 0); err != nil {
		t.Error(err)
	}
}

func TestALostItemListIsMadeAgain(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	rec := c.withoutLists(t, intake.Record{Title: "2024年文书档案", Form: "table"}, cataloguedDelivery())
	c.listItems(t)
	before := c.itemsOf(t, rec)
	root, err := c.ledger.State().ItemRootOf(rec.GetSeq())
	if err != nil {
		t.Fatal(err)
	}
	own := c.sound(t)
	snapshot, err := digest.Parse(root.GetSnapshot())
	if err == nil {
		err = own.Files.Remove(t.Context(), chunkstore.Name{Kind: chunkstore.Snapshot, ID: snapshot})
	}
	if err := errors.Join(err, c.repos.Close(own.ID, "a snapshot is lost")); err != nil { // as a recovery does that cannot find it
		t.Fatal(err)
	}
	c.repos.Forget(own.ID)
	if _, err := c.lists.Find(t.Context(), rec, 1); !errors.Is(err, rpc.ErrLost) {
		t.Fatalf("Find = %v; want ErrLost", err)
	}
	c.listItems(t)
	if after := c.itemsOf(t, rec); !slices.Equal(after, before) {
		t.Errorf("the new list has %q; want %q", after, before)
	}
}

func TestFilesInsideAContainerAreFound(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	recent := c.delivered(t, intake.Record{Title: "recent", Form: "table+zip"}, zipped(t, cataloguedDelivery()))
	old := c.withoutLists(t, intake.Record{Title: "old", Form: "zip"}, zipped(t, map[string]string{"a.txt": "甲", "b.txt": "乙"}))
	c.catalogued(t) // before their lists are registered
	c.listItems(t)
	c.catalogued(t)
	unit := c.caller(t, "unit", identity.Registrant)
	for content, want := range map[string]string{
		"权属证明":                         itemID(recent, 2) + " data/移交.zip/Z109-WS·2024·D30-0002/002.txt",
		cataloguedDelivery()["目录.csv"]: itemID(recent, 4) + " data/移交.zip/目录.csv",
		"乙":                            itemID(old, 2) + " data/移交.zip/b.txt",
	} {
		for _, sum := range []digest.Digest{digest.Of([]byte(content)), digest.OfSM3([]byte(content))} {
			r, err := c.recordsService().Find(unit, &nodepb.FindRecordsRequest{Digest: sum.String()})
			if err != nil || len(r.GetFound()) != 1 {
				t.Fatalf("Find(%s) = %v, %v", sum, r, err)
			}
			if x := r.GetFound()[0]; x.GetItem()+" "+x.GetPath() != want || !certificate.IsItemProof(x.GetItemProof()) {
				t.Errorf("found %s %s with a proof of %d bytes; want %s", x.GetItem(), x.GetPath(), len(x.GetItemProof()), want)
			}
		}
	}
	question := &nodepb.Question{Files: []string{fixture.SHA256("乙"), fixture.SHA256("丙")}, Purpose: "诉讼"}
	v, err := records.VerificationsServer{Service: c.records}.Ask(c.caller(t, "registrar", identity.Registrar), &nodepb.AskRequest{Question: question})
	if err != nil {
		t.Fatal(err)
	}
	if findings := c.held(t, v.GetReport()).Findings; findings[0].Result != certificate.Yes || findings[1].Result != certificate.No {
		t.Errorf("a verification finds %+v; want yes and no", findings)
	}
}
