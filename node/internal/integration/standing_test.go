package integration

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"mime/multipart"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"dengbei/node/client/handover"
	"dengbei/node/identity"
	"dengbei/node/internal/access/papercheck"
	"dengbei/node/internal/access/verification"
	"dengbei/node/internal/accession/ingest"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/people/units"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/certificate"
	"dengbei/registry/intake"
	"dengbei/registry/papers/appraisal"
	"dengbei/registry/papers/form"
	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// reasonWords are what a paper says of one reason, and of no other.
var reasonWords = map[string]string{
	"amended": "更正替代", "cancelled": "已注销", "blocked": "已封存", "purged": "涉密清除", "destroyed": "经鉴定已于", "expired": "保留规则",
	"items_destroyed": "其中 1 件",
}

func wantReasons(t *testing.T, what, text string, reasons ...string) {
	t.Helper()
	for reason, words := range reasonWords {
		if want := slices.Contains(reasons, reason); strings.Contains(text, words) != want {
			t.Errorf("%s gives the reason %s: %t", what, reason, !want)
		}
	}
}

// issued is a record with the papers that it got while it was in force.
type issued struct {
	*registrypb.Record
	content, code, form    string
	certificate, itemProof []byte
}

func (v *vault) issue(rec *registrypb.Record, content string) issued {
	v.t.Helper()
	v.ListItems(v.t)
	officer := v.Caller(v.t, "registrar", identity.Registrar)
	printed, err := v.Certificates.Certificate(officer, &nodepb.ShowRecordRequest{Number: rec.GetNumber(), ForPrinting: true})
	must(v.t, err)
	proof, err := v.Items().Proof(officer, &nodepb.ShowItemRequest{Id: servicetest.ItemID(rec, 1)})
	must(v.t, err)
	signed, _ := v.forms(rec)
	return issued{rec, content, printed.GetCheck().GetCode(), signed, printed.GetCertificate(), proof.GetProof()}
}

// box registers two items whose term has ended.
func (v *vault) box(name string) issued {
	v.t.Helper()
	return v.issue(v.Delivered(v.t, intake.Record{Title: name, Form: "table"}, map[string]string{name + "1.txt": name, name + "2.txt": name + "的附件",
		"目录.csv": fmt.Sprintf("档号,题名,日期,保管期限\n%[1]s1,%[1]s号通知,20010305,10年\n%[1]s2,附件,20010305,10年\n", name)}), name)
}

// forms prints the hand-over forms of a record, and returns their signed part and the kinds of the later events.
func (v *vault) forms(rec *registrypb.Record) (signed string, later []string) {
	v.t.Helper()
	s, err := ingest.SubmissionsServer{Service: v.Ingest}.Show(v.Caller(v.t, "registrar", identity.Registrar),
		&nodepb.ShowSubmissionRequest{Id: hex.EncodeToString(rec.GetSubmission()), Packages: true, ForPrinting: true})
	must(v.t, err)
	texts, err := certificate.LoadTexts("zh-CN")
	must(v.t, err)
	h, err := handover.In(registry.BuiltinDivisions(), s, nil, nil, texts)
	must(v.t, err)
	for _, e := range h.Later {
		later = append(later, e.Kind)
	}
	h.Later = nil
	var page strings.Builder
	must(v.t, form.Render(&page, h, "zh-CN", form.Kinds()...))
	return page.String(), later
}

var headlinePattern = regexp.MustCompile(`<h1 class="(\w+)">([^<]*)|<p class="answer (\w+)">([^<]*)`)

// verify posts the form of the public page, and returns the answer with the class and the text of its headline.
func (v *vault) verify(paper []byte, fields ...string) (status int, page, tone, headline string) {
	v.t.Helper()
	var body bytes.Buffer
	w := multipart.NewWriter(&body)
	part, err := w.CreateFormFile("certificate", "a")
	must(v.t, err)
	_, err = part.Write(paper)
	for field := range slices.Chunk(fields, 2) {
		err = errors.Join(err, w.WriteField(field[0], field[1]))
	}
	must(v.t, err, w.Close())
	r, reply := httptest.NewRequest(http.MethodPost, "/verify", &body), httptest.NewRecorder()
	r.Header.Set("Content-Type", w.FormDataContentType())
	checker := papercheck.New(papercheck.Config{Node: &v.Config, Keys: v.Keys, Ledger: v.Ledger, Repositories: v.Repos, Lists: v.Lists,
		Certificates: v.Certificates, Info: v.Info, Verifications: v.Verifications})
	papercheck.NewHandler(checker, slog.New(slog.DiscardHandler), func() string { return "某档案局" }, "").ServeAnswer(reply, r)
	if m := headlinePattern.FindStringSubmatch(reply.Body.String()); m != nil {
		tone, headline = m[1]+m[3], m[2]+m[4]
	}
	return reply.Code, reply.Body.String(), tone, headline
}

// standingCase is what every answer about one record must say.
type standingCase struct {
	name     string
	x        issued
	reasons  []string             // the decisive one first
	reported certificate.Standing // empty: there is no answer
	notice   tlog.LeafKind        // of its status file; 0: there is none
}

func (tt standingCase) has(reasons ...string) bool {
	return slices.ContainsFunc(tt.reasons, func(r string) bool { return slices.Contains(reasons, r) })
}

func (tt standingCase) gone() bool { return tt.has("destroyed", "expired", "purged") }

// inEveryState takes one record into each state.
func (v *vault) inEveryState() []standingCase {
	t, disposal := v.t, servicetest.NewItemDisposal(v.t, v.Centre)
	var ahead atomic.Int64
	v.Ledger.Now = func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }
	cancel := func(x issued) {
		r, err := v.RecordsServer().PrepareCancellation(v.Caller(t, "registrar", identity.Registrar),
			&nodepb.PrepareCancellationRequest{Number: x.GetNumber(), Reason: "误登"})
		must(t, err)
		must(t, errorOf(v.RecordsServer().Cancel(v.Caller(t, "deputy", identity.Registrar),
			&nodepb.CancelRequest{Number: x.GetNumber(), Seed: r.GetRecord().GetCancellation().GetSeed()})))
	}
	version := func(content string) issued {
		stream := v.Version(t, "db", content)
		must(t, v.Series.Submit(stream))
		id := servicetest.IDOf(t, stream.Reply)
		v.Accept(t, id)
		v.Register(t)
		return v.issue(v.RecordsOf(t, id)[0], content)
	}
	signed := v.Offer(t, &nodepb.ProposeUnitAgreementRequest{Use: true, Retention: &registrypb.RetentionRule{Daily: 1}})
	must(t, errorOf(units.RegistrantsServer{Service: v.Units}.Agree(v.Caller(t, "unit", identity.Registrant), signed)))
	inForce, amended, cancelled, blocked, purged := v.box("A"), v.box("B"), v.box("C"), v.box("D"), v.box("E")
	disposed, partly, both, twice, expired := v.box("F"), v.box("G"), v.box("H"), v.box("J"), version("第一版")
	version("第二版")

	v.Amending(t, amended.GetNumber(), "更正")
	v.Register(t)
	cancel(cancelled)
	cancel(both)
	v.ListItems(t)
	v.Catalogued(t)
	disposal.Destroy(disposed.GetNumber(), both.GetNumber(), twice.GetNumber(), servicetest.ItemID(partly.Record, 1))
	ahead.Store(int64(3 * 24 * time.Hour))
	v.Propose(t, fixture.NoteKeys())
	must(t, errorOf(v.Preservation.Reclaim(t.Context())))
	v.FinishPurge(t, v.Block(t, purged.GetNumber()))
	v.FinishPurge(t, v.Block(t, twice.GetNumber()))
	v.Block(t, blocked.GetNumber())
	v.Certify(t)
	return []standingCase{
		{"in force", inForce, nil, certificate.InForce, 0},
		{"amended", amended, []string{"amended"}, certificate.Superseded, tlog.LeafSupersession},
		{"cancelled", cancelled, []string{"cancelled"}, certificate.Cancelled, tlog.LeafCancellation},
		{"blocked", blocked, []string{"blocked"}, "", 0},
		{"purged", purged, []string{"purged"}, "", tlog.LeafDestruction},
		{"disposed", disposed, []string{"destroyed"}, certificate.Destroyed, tlog.LeafDestruction},
		{"expired", expired, []string{"expired"}, certificate.Destroyed, tlog.LeafDestruction},
		{"partly destroyed", partly, []string{"items_destroyed"}, certificate.InForce, 0},
		{"cancelled, then disposed", both, []string{"cancelled", "destroyed"}, certificate.Cancelled, tlog.LeafCancellation},
		{"disposed, then purged", twice, []string{"purged", "destroyed"}, "", tlog.LeafDestruction},
	}
}

func TestEveryAnswerGivesTheSameState(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	v := newVault(t)
	cases := v.inEveryState()
	sets, runs := map[string]string{}, map[string]*nodepb.OfflineRun{}
	for _, set := range []string{"r", "e"} {
		runs[set] = v.await(v.Write(v.ctx, v.request(set)))
		sets[set], _ = v.join(runs[set].GetMedia()...)
	}
	if r, e := runs["r"], runs["e"]; r.GetOmitted()["blocked"] != 1 || len(r.GetIncomplete()) > 0 ||
		e.GetIncomplete()["blocked"] != 1 || len(e.GetOmitted()) > 0 {
		t.Errorf("the runs are %v; want the blocked record left out of the readable set alone", runs)
	}
	for _, tt := range cases {
		t.Run(tt.name, func(t *testing.T) {
			v.t = t
			v.wantPublicPage(tt)
			v.wantReports(tt)
			v.wantPapers(tt)
			wantSets(t, tt, sets)
		})
	}
	v.t = t
	a, b := cases[0].x, cases[1].x
	for _, button := range []string{"page", ""} {
		if status, _, _, _ := v.verify(a.certificate, "number", b.GetNumber(), "answer", button); status != http.StatusBadRequest {
			t.Errorf("one paper with the number of another: status %d", status)
		}
	}
	if status, _, _, _ := v.verify(a.certificate, "number", a.GetNumber(), "code", b.code, "answer", "page"); status != http.StatusNotFound {
		t.Errorf("one paper with the code of another: status %d", status)
	}
}

// ofFirstItem returns the reasons of a record's first item, which is the one that is destroyed alone. The amendment leaves it out.
func (tt standingCase) ofFirstItem() []string {
	if tt.has("amended") {
		return nil
	}
	if tt.has("items_destroyed") {
		return []string{"destroyed"}
	}
	return tt.reasons
}

// wantPublicPage asks with each paper and each button, without a file, with a genuine one and with an altered one.
func (v *vault) wantPublicPage(tt standingCase) {
	t, x := v.t, tt.x
	for _, ask := range []struct {
		name    string
		paper   []byte
		fields  []string
		reasons []string
	}{
		{"the code", nil, []string{"number", x.GetNumber(), "code", x.code, "answer", "page"}, tt.reasons},
		{"the certificate", x.certificate, []string{"answer", "page"}, tt.reasons},
		{"the item's proof", x.itemProof, []string{"answer", "page"}, tt.ofFirstItem()},
		{"the report", x.certificate, nil, tt.reasons},
	} {
		for file, sum := range map[string]string{"no": "", "its": fixture.SHA256(x.content), "an altered": fixture.SHA256(x.content + "改")} {
			what := fmt.Sprintf("%s with %s file", ask.name, file)
			status, page, tone, headline := v.verify(ask.paper, append([]string{"files", sum}, ask.fields...)...)
			if tt.reported == "" {
				if wantReasons(t, what, page); status != http.StatusNotFound || !strings.Contains(page, "没有查到") {
					t.Errorf("%s: status %d; want the answer for an unknown record", what, status)
				}
				continue
			}
			wantReasons(t, what, page, ask.reasons...)
			inForce := len(ask.reasons) == 0 || ask.reasons[0] == "items_destroyed"
			wrongFile := file == "an altered" || file == "its" && tt.has("items_destroyed")
			if green := tone == "good" || tone == "yes"; status != http.StatusOK || green != (inForce && !wrongFile) {
				t.Errorf("%s: status %d, and the headline %q is %s", what, status, headline, tone)
			}
			if inForce && sum != "" && ask.fields != nil && !strings.HasPrefix(headline, "所选文件") {
				t.Errorf("%s: the headline %q is not about the file", what, headline)
			}
		}
	}
}

// wantReports has an officer ask for the record by its number, its certificate and one of its files.
func (v *vault) wantReports(tt standingCase) {
	t, x := v.t, tt.x
	ask := func(q *nodepb.Question, paper []byte) (*nodepb.Verification, error) {
		q.Purpose = "审理需要"
		return verification.VerificationsServer{Service: v.Verifications}.Ask(v.Caller(t, "registrar", identity.Registrar),
			&nodepb.AskRequest{Question: q, Certificate: paper})
	}
	texts, err := certificate.LoadTexts("zh-CN")
	must(t, err)
	for number, paper := range map[string][]byte{x.GetNumber(): nil, "": x.certificate} {
		answer, err := ask(&nodepb.Question{Number: number}, paper)
		if tt.reported == "" {
			if tt.has("blocked") && !errors.Is(err, registry.ErrBlocked) || tt.has("purged") && !strings.Contains(fmt.Sprint(err), "purge") {
				t.Errorf("a report: %v, %v; want it refused with the reason", answer, err)
			}
			continue
		}
		must(t, err)
		r := v.Held(t, answer.GetReport())
		if words := r.Words(texts, "").Records[0]; r.Records[0].Standing != tt.reported || strings.Contains(words, "保管期满") {
			t.Errorf("the report says %s, in words %q; want %s, and no reason that it does not have", r.Records[0].Standing, words, tt.reported)
		}
	}
	v.Catalogued(t)
	answer, err := ask(&nodepb.Question{Files: []string{fixture.SHA256(x.content)}}, nil)
	must(t, err)
	r := v.Held(t, answer.GetReport())
	if tt.gone() || tt.reported == "" {
		if r.Answer() != certificate.Unknown || len(r.Records) > 0 {
			t.Errorf("the report on its file is %s; want it unknown", servicetest.Found(r))
		}
		return
	}

	want := []string{x.GetNumber(), string(tt.reported)}
	if tt.has("amended") {
		want = append(want, servicetest.ItemID(x.Record, 1), string(certificate.InForce))
	} else if tt.has("items_destroyed") {
		want = append(want, servicetest.ItemID(x.Record, 1), string(certificate.Destroyed))
	}
	var got []string
	for _, named := range r.Records {
		got = append(got, named.Number, string(named.Standing))
	}
	if !slices.Equal(got, want) {
		t.Errorf("the report on its file names %v; want %v", got, want)
	}
}

func (v *vault) wantPapers(tt standingCase) {
	t, x, officer := v.t, tt.x, v.Caller(v.t, "registrar", identity.Registrar)
	show := &nodepb.ShowRecordRequest{Number: x.GetNumber(), ForPrinting: true}
	policy, err := v.Ledger.State().Policy()
	must(t, err)
	printed, err := v.Certificates.Certificate(officer, show)
	must(t, err)
	held, err := certificate.Verify(printed.GetCertificate(), policy)
	must(t, err)
	var page strings.Builder
	must(t, certificate.RenderHTML(&page, held, certificate.Page{Changes: new(rpc.LaterOf(printed.GetStatus().GetChanges()))}))
	wantReasons(t, "the certificate", page.String(), tt.reasons...)

	status, err := v.Certificates.Status(officer, show)
	must(t, err)
	if tt.notice == 0 && len(status.GetFile()) > 0 {
		t.Error("it has a status file")
	} else if tt.notice != 0 {
		ended, err := certificate.VerifyStatus(status.GetFile(), policy)
		must(t, err)
		if said := ended.Refusal().Error(); ended.Kind != tt.notice || strings.Contains(said, "retention") {
			t.Errorf("the status file says %q; want kind %d, and no reason that it does not have", said, tt.notice)
		}
	}

	proof, err := v.Items().Proof(officer, &nodepb.ShowItemRequest{Id: servicetest.ItemID(x.Record, 1)})
	if refused := tt.gone() || tt.has("blocked"); refused != (err != nil) {
		t.Errorf("the item's proof: %v; want it refused: %t", err, refused)
	} else if !refused {
		proved, err := certificate.VerifyItem(proof.GetProof(), policy)
		must(t, err)
		page.Reset()
		must(t, certificate.RenderItemHTML(&page, proved, rpc.ItemPage(proof, "", "")))
		wantReasons(t, "the item's proof", page.String(), tt.ofFirstItem()...)
	}

	signed, later := v.forms(x.Record)
	if !slices.Equal(later, tt.reasons) {
		t.Errorf("the forms have the later events %v; want %v", later, tt.reasons)
	}
	list := regexp.MustCompile(`(?s)<section id="continuation".*?</section>`)
	if tt.reported == "" && strings.Contains(signed, "号通知") || tt.reported != "" && list.FindString(signed) != list.FindString(x.form) {
		t.Errorf("the forms list the items as %s; when they were signed, as %s", list.FindString(signed), list.FindString(x.form))
	}
}

func wantSets(t *testing.T, tt standingCase, sets map[string]string) {
	number := tt.x.GetNumber()
	for set, dir := range sets {
		lines := func(name string) []string {
			text, err := os.ReadFile(filepath.Join(dir, "system", name))
			must(t, err)
			return slices.DeleteFunc(strings.Split(string(text), "\n"), func(l string) bool { return !strings.Contains(l, number) })
		}
		var reasons []string
		for _, line := range lines("states.txt") {
			if fields := strings.Fields(line); fields[0] == number {
				reasons = append(reasons, fields[1])
			}
		}
		if !slices.Equal(reasons, tt.reasons) {
			t.Errorf("set %s gives the reasons %v; want %v", set, reasons, tt.reasons)
		}
		for name, want := range map[string]bool{
			"expected.txt": !tt.gone() && !tt.has("blocked"), "deleted.txt": tt.gone() || set == "r" && tt.has("items_destroyed"),
			"omitted.txt": set == "r" && tt.has("blocked"), "incomplete.txt": set == "e" && tt.has("blocked"),
		} {
			if len(lines(name)) > 0 != want {
				t.Errorf("%s of set %s has the record: %t", name, set, !want)
			}
		}
	}
	pages, err := filepath.Glob(filepath.Join(sets["r"], "records", "*", number+"*", "index.html"))
	if must(t, err); (len(pages) == 0) != (tt.gone() || tt.has("blocked")) {
		t.Errorf("the readable set has the pages %v", pages)
	}
	for _, name := range pages {
		page, err := os.ReadFile(name)
		must(t, err)
		wantReasons(t, "the page on the readable set", string(page), tt.reasons...)
	}
}

func TestFormsSayWhyTheyListNoItems(t *testing.T) {
	t.Parallel()
	v := newVault(t)
	rec := v.Expired(t, "正文")[0]
	if _, later := v.forms(rec); !slices.Equal(later, []string{"list_unread"}) {
		t.Errorf("before its list is registered, the later events are %v", later)
	}
	v.Destroyed(t, rec)
	if _, later := v.forms(rec); !slices.Equal(later, []string{"list_destroyed", "destroyed"}) {
		t.Errorf("after an order without its list, the later events are %v", later)
	}
}

func TestCertificateOfDestructionNamesOtherCopies(t *testing.T) {
	t.Parallel()
	v := newVault(t)
	original := v.box("A")
	conversion := v.Delivered(t, intake.Record{Title: "转换件", Converts: original.GetNumber(),
		Metadata: []intake.Element{{Name: "年度", Value: "2001"}, {Name: "保管期限", Value: "10年"}}}, map[string]string{"甲.txt": "另一种格式"})
	v.ListItems(t)
	v.Catalogued(t)
	v.Restored(t, v.ctx, &nodepb.RestoreRequest{Selection: &nodepb.Selection{Numbers: []string{conversion.GetNumber()}}})
	req := v.request("e")
	req.Place = "三号库房"
	medium := v.await(v.Write(v.ctx, req)).GetMedia()[0]

	d := servicetest.NewItemDisposal(t, v.Centre).Destroy(conversion.GetNumber())
	papers, err := handover.DisposalPapers(v.Ledger.State().Divisions(), d)
	must(t, err)
	var page strings.Builder
	must(t, appraisal.Render(&page, papers, "zh-CN", appraisal.PaperCertificate))
	for _, text := range []string{medium, "三号库房", "曾恢复或导出 1 次", original.GetNumber() + "</td><td colspan=\"3\">本中心的另一项登记"} {
		if !strings.Contains(page.String(), text) {
			t.Errorf("the certificate of destruction lacks %q: %v", text, d.GetReleases())
		}
	}
}
