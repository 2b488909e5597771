package integration

import (
	"context"
	"errors"
	"io"
	"reflect"
	"strings"
	"testing"
	"time"

	"dengbei/node/identity"
	"dengbei/node/internal/access/retrieval"
	"dengbei/node/internal/custody/opening"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/holdings/visibility"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/use"
	"dengbei/registry/life"
)

// scansWithoutOCR has two scanned items and one of text, at a centre that has no OCR.
func scansWithoutOCR(t *testing.T) *scanning {
	centre := servicetest.NewCentre(t, servicetest.Waiting(0))
	reflect.ValueOf(centre.Search).Elem().Set(reflect.ValueOf(centre.WithoutOCR()).Elem())
	c := scanningAt(t, centre, map[string]string{
		"目录.csv": "档号,题名,日期,保管期限\nA,章程,19900305,永久\nB,通知,19900305,永久\nC,报告,19900305,永久\n",
		"A.txt":  servicetest.Scanned("封面"), "B.txt": servicetest.Scanned("海塘"), "C.txt": "泵站",
	})
	(&testCentre{c.Centre}).staffMember(t, "wang", identity.Custodian)
	c.Catalogued(t)
	return c
}

func (c *scanning) askForReader(selection *nodepb.Selection) string {
	c.t.Helper()
	req := &nodepb.UseRequest{Id: use.NewID(time.Now()), Selection: selection, Recipient: "读者", Purpose: "查考", Basis: "介绍信"}
	must(c.t, errorOf(retrieval.UsesServer{Service: c.Retrieval}.Request(c.staff, req)))
	return req.GetId()
}

// release approves a request if it is not approved yet, and returns what its reader still waits for.
func (c *scanning) release(by context.Context, request string, names ...string) string {
	c.t.Helper()
	u, err := retrieval.UsesServer{Service: c.Retrieval}.Decide(by, &nodepb.DecideUseRequest{Id: request, Approve: true, Restores: 9, Release: names})
	must(c.t, err)
	return strings.Join(u.GetUnread(), " ")
}

func (c *scanning) custodian() context.Context { return c.Caller(c.t, "custodian", identity.Custodian) }

func (c *scanning) download(request string, ids ...string) error {
	return c.Items().Get(&nodepb.GetItemsRequest{Use: request, Ids: ids}, &itemStream{ctx: c.staff})
}

func (c *scanning) restoreAs(by context.Context, req *nodepb.RestoreRequest) error {
	return retrieval.UsesServer{Service: c.Retrieval}.Restore(req, &servicetest.Received{Ctx: by})
}

func (c *scanning) wantUnread(what string, err error) {
	c.t.Helper()
	if !errors.Is(err, rpc.ErrState) || !strings.Contains(err.Error(), "has unread pages") {
		c.t.Errorf("%s: %v; want it to wait for a release", what, err)
	}
}

func (c *scanning) wantReleaseTasks(requests ...string) {
	c.t.Helper()
	due, err := c.Retrieval.DueUnread(c.staff)
	must(c.t, err)

	var got []string
	for _, task := range due {
		got = append(got, task.GetSubject())
	}
	wantEqual(c.t, "the requests that are tasks", strings.Join(got, " "), strings.Join(requests, " "))
}

func TestAPageThatIsUnreadAfterTheApprovalWaitsForARelease(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	page := func(c *scanning, req *nodepb.RecordPageRequest) error {
		req.Number = c.rec.GetNumber()
		return errorOf(c.Viewer.RecordPage(c.staff, req))
	}

	for way, give := range map[string]func(c *scanning, request string) error{
		"download": func(c *scanning, request string) error { return c.download(request) },
		"view": func(c *scanning, request string) error {
			return page(c, &nodepb.RecordPageRequest{Item: c.id(2), Use: request})
		},
		"file": func(c *scanning, request string) error {
			return page(c, &nodepb.RecordPageRequest{Path: "B.txt", Use: request})
		},
		"copy": func(c *scanning, request string) error {
			return page(c, &nodepb.RecordPageRequest{Item: c.id(2), Use: request, Copy: true, ToRelease: true})
		},
	} {
		t.Run(way, func(t *testing.T) {
			c, ocr := unreadScans(t)
			c.Indexed(t, ocr.Service)
			request := c.askForReader(&nodepb.Selection{Items: []string{c.id(2)}})
			c.release(c.custodian(), request, c.id(2)) // OCR has not read it, so she was told of nothing
			c.wantReleaseTasks()

			c.wantUnread("after the approval", give(c, request))
			c.wantReleaseTasks(request)
			wantEqual(t, "the request names", strings.Join(c.shownUse(request).GetUnread(), " "), c.id(2))
			must(t, page(c, &nodepb.RecordPageRequest{Item: c.id(2), Use: request, ToRelease: true}))

			wantEqual(t, "left after the release", c.release(c.staff, request, c.id(2)), "")
			c.wantReleaseTasks()
			must(t, give(c, request))
			must(t, give(c, c.approvedRequest(c.id(2))))
		})
	}
}

func TestAFileThatIsShownByItsPathIsSearchedFirst(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c, ocr := unreadScans(t)
	c.Indexed(t, ocr.Service)

	req := &nodepb.RecordPageRequest{Number: c.rec.GetNumber(), Path: "A.txt", Use: c.approvedRequest(c.id(1))}
	if err := errorOf(c.Viewer.RecordPage(c.staff, req)); !errors.Is(err, visibility.ErrWithheld) {
		t.Errorf("the marked file: %v; want it withheld", err)
	}
}

func TestAnApprovalReleasesWhatItsOfficerWasToldOf(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c := scansWithoutOCR(t)
	all := &nodepb.Selection{Items: []string{c.id(1), c.id(2), c.id(3)}}

	early := c.approveReader(all)
	c.wantReleaseTasks()
	c.wantUnread("before the index has counted the pages", c.download(early))
	must(t, c.download(early, c.id(3)))

	c.Indexed(t, c.Search)
	request := c.askForReader(all)
	wantEqual(t, "the approver is told of", strings.Join(c.shownUse(request).GetUnread(), " "), c.id(1)+" "+c.id(2))
	wantEqual(t, "left after her approval", c.release(c.custodian(), request, c.id(1)), c.id(2))
	must(t, c.download(request, c.id(1)))
	c.wantUnread("the item that she left out", c.download(request, c.id(2)))
	c.wantUnread("another reader's request", c.download(early, c.id(1)))

	must(t, errorOf(retrieval.UsesServer{Service: c.Retrieval}.Decide(c.custodian(), &nodepb.DecideUseRequest{Id: early, Reason: "撤回"})))
	c.wantReleaseTasks(request)
}

func TestARestoreForAReaderWaitsForARelease(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c, ocr := unreadScans(t)
	c.Catalogued(t)
	c.Indexed(t, ocr.Service)
	number := c.rec.GetNumber()
	whole := &nodepb.Selection{Numbers: []string{number}}
	request := c.askForReader(whole)
	c.release(c.custodian(), request)

	c.wantUnread("with a catalogue", c.restoreAs(c.custodian(), &nodepb.RestoreRequest{Use: request, Catalogue: true}))
	c.wantUnread("as registered", c.restoreAs(c.custodian(), &nodepb.RestoreRequest{Use: request}))
	c.wantReleaseTasks(request)
	oneFile := &nodepb.Selection{Numbers: []string{number}, Files: []string{"C.txt"}}
	must(t, c.restoreAs(c.custodian(), &nodepb.RestoreRequest{Use: request, Selection: oneFile}))

	wantEqual(t, "left after the release", c.release(c.staff, request, number), "")
	got := c.Restored(t, c.custodian(), &nodepb.RestoreRequest{Use: request, Payload: true})
	if len(got.Missing) != 1 || !strings.HasSuffix(got.Missing[0].GetPath(), "A.txt") {
		t.Errorf("the reader lacks %v; want the marked item alone", got.Missing)
	}
	c.wantUnread("another reader's request", c.restoreAs(c.custodian(), &nodepb.RestoreRequest{Use: c.approveReader(whole)}))
}

func TestUnitsAndExportsDoNotWaitForARelease(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c := scansWithoutOCR(t)
	scans := c.Listed("", map[string]string{"a.txt": servicetest.Scanned("海塘")})
	c.Catalogued(t)
	c.Indexed(t, c.Search)
	unit, named := c.Caller(t, "unit", identity.Registrant), []string{scans.GetNumber()}

	own := c.Approved(t, unit, c.Asks("330000/unit", &nodepb.Selection{Numbers: named}))
	must(t, c.restoreAs(unit, &nodepb.RestoreRequest{Use: own}))
	must(t, c.restoreAs(c.custodian(), &nodepb.RestoreRequest{Use: c.approveReader(&nodepb.Selection{All: true})}))
	c.wantReleaseTasks()

	onPaper := c.approveReader(&nodepb.Selection{Numbers: named, Unit: "330000/unit"})
	c.wantUnread("a custodian's restore", c.restoreAs(c.custodian(), &nodepb.RestoreRequest{Use: onPaper}))
	must(t, c.restoreAs(unit, &nodepb.RestoreRequest{Use: onPaper}))
}

func TestAnOpeningReleasesThePagesThatItsReviewNamed(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c := scansWithoutOCR(t)
	s := opening.Server{Service: c.Openings}
	listed, err := s.List(c.staff, &nodepb.ListOpeningsRequest{Ids: []string{c.id(1)}})
	must(t, err)
	untold := &nodepb.DecideOpeningRequest{Items: []*nodepb.ReviewedItem{listed.GetItems()[0].GetItem()}, Decision: "opened", Reason: "期满"}

	for _, when := range []string{"is not indexed", "has pages that are not counted"} {
		if err := errorOf(s.Decide(c.staff, untold)); !errors.Is(err, rpc.ErrState) {
			t.Fatalf("opening an item that %s: %v; want ErrState", when, err)
		}
		must(t, errorOf(c.Search.IndexLists(t.Context())))
	}

	c.open(c.id(1))
	served := c.serve(c.id(1))
	wantEqual(t, "its reader waits for", strings.Join(served.GetUnread(), " "), "")
	must(t, c.download(served.GetId()))

	must(t, errorOf(s.Withdraw(c.staff, &nodepb.WithdrawOpeningRequest{Ids: []string{c.id(1)}, Reason: "隐私"})))
	c.wantUnread("after the withdrawal", c.download(c.approvedRequest(c.id(1))))
}

func TestAnEarlierOpeningIsAReleaseOnlyWithoutOCR(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	serveOpenedEarlier := func(c *scanning) string {
		events := ledger.SignedEvents[map[string]any]{Outbox: c.Outbox, Keys: c.Keys, Kind: life.OpeningDecided, Domain: "dengbei/opening/v1"}
		opened, err := events.New(c.rec.GetSeq(), map[string]any{"state": "opened", "items": []int{2}, "reason": "期满", "inherited": true}, "registrar", "")
		must(t, err)
		c.Propose(t, opened)
		c.Indexed(t, c.Search)
		return c.serve(c.id(2)).GetId()
	}

	c := scansWithoutOCR(t)
	must(t, c.download(serveOpenedEarlier(c)))

	c, _ = unreadScans(t)
	request := serveOpenedEarlier(c)
	c.wantUnread("with OCR", c.download(request))
	wantEqual(t, "the next reader waits for", strings.Join(c.serve(c.id(2)).GetUnread(), " "), c.id(2))
	c.release(c.staff, request, c.id(2))
	c.wantReleaseTasks()
	must(t, c.download(request))
}

func TestARecordWithoutItsListCountsAsUnread(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	centre := newTestCentre(t)
	number := centre.RecordsOf(t, centre.HandIn(t, "330000/jia", "one", "", ""))[0].GetNumber()
	c := &scanning{ItemDisposal: &servicetest.ItemDisposal{Centre: centre.Centre}, t: t, staff: centre.Caller(t, "wang", identity.Custodian)}
	restore := &nodepb.RestoreRequest{Use: c.approveReader(&nodepb.Selection{Numbers: []string{number}})}

	c.wantUnread("before the list is made", c.restoreAs(c.staff, restore))
	c.wantReleaseTasks(restore.GetUse())

	c.ListItems(t)
	must(t, c.restoreAs(c.staff, restore))
	c.wantReleaseTasks()
}

func TestANewScanIsReleasedByItself(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c := scansWithoutOCR(t)
	batch := c.batch("", "", servicetest.Scanned("新"))
	batch.Scans[0].Files[0].Path = "new.txt"
	batch.Open = func(string) (io.ReadCloser, error) {
		return io.NopCloser(strings.NewReader(servicetest.Scanned("新"))), nil
	}
	must(t, errorOf(c.Rescan.Register(c.staff, batch, c.Officer("deputy"))))
	fixture.Until(t, "the scan is listed", func() bool {
		scans := c.show(c.id(3)).GetScans()
		return len(scans) == 1 && len(scans[0].GetFiles()) == 1
	})
	c.Indexed(t, c.Search)

	scan, request := c.show(c.id(3)).GetScans()[0].GetId(), c.askForReader(&nodepb.Selection{Items: []string{c.id(3)}})
	wantEqual(t, "left after the approval", c.release(c.custodian(), request, c.id(3)), scan)
	c.wantUnread("the item with its scan", c.download(request))
	c.release(c.staff, request, scan)
	must(t, c.download(request))
}

func TestADownloadWaitsForTheOtherItemsInItsFile(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	centre := servicetest.NewCentre(t, servicetest.Waiting(0))
	ocr := centre.UseOCR()
	c := scanningAt(t, centre, map[string]string{
		"目录.csv": "档号,题名,日期,保管期限,文件名\nA,章程,19900305,永久,卷.txt\nB,通知,19900305,永久,卷.txt\n", "卷.txt": servicetest.Scanned("海塘", ""),
	})
	(&testCentre{c.Centre}).staffMember(t, "wang", identity.Custodian)
	ocr.ReadAll(t)

	request := c.askForReader(&nodepb.Selection{Items: []string{c.id(1), c.id(2)}})
	c.release(c.custodian(), request, c.id(1))
	c.wantUnread("the file of both", c.download(request, c.id(1)))
	c.release(c.staff, request, c.id(2))
	must(t, c.download(request, c.id(1)))
}
