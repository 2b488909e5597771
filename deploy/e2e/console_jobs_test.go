//go:build e2e

package e2e

import (
	"archive/zip"
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"google.golang.org/protobuf/proto"

	"dengbei/deploy/e2e/network"
	"dengbei/node/config"
	"dengbei/node/console"
	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/node/officer/access"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

// secondRegistrar confirms what the first has prepared.
const secondRegistrar identity.Role = "second"

// jobs submits every form of the routine jobs in the browser, and checks its effect at the node.
func (s *shift) jobs(t *testing.T) {
	s.b.t, s.b.lang, s.looked, s.contents = t, "zh-CN", map[string]bool{}, map[string]string{}
	s.b.do(chromedp.EmulateViewport(s.b.width(), 720)).open(s.sites[stranger] + "?lang=" + s.b.lang)
	s.home.AddOfficer(t, "second", identity.Registrar, s.Path("second"))
	s.people[secondRegistrar] = s.load(t, s.Path("second"), "client")
	s.sites[secondRegistrar] = s.b.site(s.people[secondRegistrar])
	for _, part := range []struct {
		name string
		do   func(*testing.T)
	}{
		{"Home", s.homes}, {"Date", s.dateJob},
		{"Agreements", s.agreementJobs}, {"Units", s.unitJobs}, {"Transfers", s.transferJobs}, {"Reports", s.reportJobs}, {"Accounts", s.accountJobs},
		{"Disposal", s.disposalJobs}, {"Conversion", s.conversionJobs}, {"FullText", s.fullTextJobs},
		{"Records", s.recordJobs}, {"Escrow", s.escrowJobs}, {"Settings", s.settingsJobs}, {"Administration", s.administrationJobs}, {"Media", s.mediaJobs}, {"Keys", s.keyJobs},
		{"Divisions", s.divisionJobs}, {"Addresses", s.addressJobs}, {"Closure", s.closureJobs}, {"Members", s.memberJobs},
	} {
		t.Run(part.name, func(t *testing.T) {
			s.b.t = t
			part.do(t)
		})
	}
	if s.b.t = t; s.b.axe != "" {
		s.findBarriers(t)
	}
	s.b.mu.Lock()
	defer s.b.mu.Unlock()
	for _, p := range console.Pages() {
		verb, path, _ := strings.Cut(p.Pattern, " ")
		if verb == "POST" && p.Form && !isImportPage(p) && strings.Count(path, "/") == 2 && !slices.Contains(s.b.asked, "POST /console"+path) && !slices.Contains(slices.Concat(countyJobs, smallJobs, pairJobs, offlineJobs, seedingJobs, recoveryJobs, trustJobs, amendmentJobs, lossJobs, regionJobs), path[1:]) {
			t.Errorf("nobody has submitted %s", path)
		}
	}
}

// dateJob confirms the date, which only the leader's centre can.
func (s *shift) dateJob(t *testing.T) {
	if leader := s.Leader(t); leader != s.home {
		must(t, s.CLI(t.Context(), nil, "network", "transfer-leadership", "--to", s.home.Code, "--config", leader.File))
	}

	today := time.Now().In(time.FixedZone("UTC+8", 8*60*60)).Format(time.DateOnly)
	s.done(identity.Registrar, "members/date", "today", today)
}

// fullTextJobs uses a centre without OCR, at which no item is withheld.
func (s *shift) fullTextJobs(*testing.T) {
	s.visit(identity.Registrar, "full-text").sees("扫描页没有全文")
	s.done(identity.Custodian, "full-text/pause")
	s.done(identity.Custodian, "full-text/resume")
	s.done(identity.Registrar, "full-text/limit", "scan_from", "20", "scan_until", "6")
	s.visit(identity.Registrar, "full-text/answer").sees("没有待核实的件").text(`fetch(location.href, {method: "POST", body: new URLSearchParams()})
		.then(r => r.text()).then(page => { window.answer = page; return "" })`)
	s.b.until(`window.answer.includes("没有待核实的件")`)
}

// visit opens a page, and checks it the first time.
func (s *shift) visit(role identity.Role, page string) *browser {
	s.b.t.Helper()
	s.as(role, page)
	if path, _, _ := strings.Cut(page, "?"); !s.looked[path] {
		s.looked[path] = true
		s.look("job-" + strings.ReplaceAll(path, "/", "-"))
	}
	return s.b
}

// look is [browser.look], but keeps the page's content for [shift.findBarriers]: loading axe for each page takes longer than all the rest.
func (s *shift) look(name string) *browser {
	s.b.t.Helper()
	axe := s.b.axe
	defer func() { s.b.axe = axe }()
	s.b.axe, s.contents[name] = "", s.b.text(`document.querySelector("nav") ? document.querySelector("main").innerHTML : ""`)
	if s.contents[name] == "" { // a page for printing has a frame of its own
		s.b.axe = axe
	}
	return s.b.look(name)
}

// findBarriers puts each kept content into the frame that they share, and has axe check it.
func (s *shift) findBarriers(t *testing.T) {
	contents, err := json.Marshal(s.contents)
	must(t, err)
	b := s.as(identity.Operator, "keys")
	b.text(b.axe + `; window.contents = ` + string(contents) + `; ""`)
	for name := range s.contents {
		found := b.text(fmt.Sprintf(`document.querySelector("main").innerHTML = contents[%q];
			axe.run("main", {resultTypes: ["violations"], preload: false}).then(r => r.violations.filter(v => /serious|critical/.test(v.impact))
			.map(v => v.id + " " + v.nodes[0].html.slice(0, 200)).join("\n"))`, name))
		if found != "" {
			b.barriers = append(b.barriers, name+": "+found)
		}
	}
}

// submit fills in a job's form, given names and values, and sends it.
func (s *shift) submit(role identity.Role, page string, fields ...string) *browser {
	s.b.t.Helper()
	b := s.visit(role, page)
	for pair := range slices.Chunk(fields, 2) {
		field := fmt.Sprintf("#job [name=%q]", pair[0])
		switch b.text(fmt.Sprintf("document.querySelector(%q)?.type ?? document.body.innerText", field)) {
		case "file":
			b.choose(field, pair[1])
		case "checkbox":
			b.text(fmt.Sprintf(`document.querySelectorAll(%q).forEach(x => x.checked = x.value == %q); ""`, field, pair[1]))
		default:
			b.fill(field, pair[1])
		}
	}
	return b.click("#job .main")
}

func (s *shift) done(role identity.Role, page string, fields ...string) *browser {
	s.b.t.Helper()
	if strings.HasPrefix(page, "settings/") {
		return s.submit(role, page, fields...).sees("已保存。")
	}
	return s.submit(role, page, fields...).sees("已办结：")
}

// reply makes a gRPC call as somebody.
func reply[R proto.Message](t *testing.T, p *person, method string, request proto.Message, into R) R {
	t.Helper()
	raw, err := p.call(t, method, request)
	must(t, err, proto.Unmarshal(raw, into))
	return into
}

// approve has a second officer approve what somebody has prepared last.
func (s *shift) approve(role identity.Role) *nodepb.Review {
	t := s.b.t
	t.Helper()
	s.b.sees("已提交复核：")
	r := reply(t, s.people[role], "Reviews/List", &nodepb.ListReviewsRequest{}, &nodepb.ListReviewsReply{}).GetReviews()[0]
	second := access.Of(access.Full(r.GetMethod())).Review.By[0]
	if second == role {
		second = secondRegistrar
	}
	return reply(t, s.people[second], "Reviews/Decide", &nodepb.DecideReviewRequest{Id: r.GetId(), Approve: true}, &nodepb.Review{})
}

// byTwo does a job that needs a second officer.
func (s *shift) byTwo(role identity.Role, page string, fields ...string) *browser {
	s.b.t.Helper()
	s.submit(role, page, fields...)
	switch r := s.approve(role); {
	case r.GetCollect():
		s.as(role, "reviews").click("#review-" + r.GetId() + " [action$=collect] button")
	case r.GetState() != "done":
		s.b.t.Fatalf("%s: %v", page, r)
	}
	return s.b
}

func (s *shift) secret() string {
	return s.b.text(`document.querySelector("#secret")?.innerText ?? ""`)
}

// saved writes the files that a page offers into a new folder.
func (s *shift) saved(t *testing.T) string {
	dir := t.TempDir()
	for line := range strings.Lines(s.b.text(`[...document.querySelectorAll("a[download]")].map(a => a.download + " " + a.href.split(",")[1]).join("\n")`)) {
		name, encoded, _ := strings.Cut(strings.TrimSpace(line), " ")
		content, err := base64.StdEncoding.DecodeString(encoded)
		must(t, err, os.WriteFile(filepath.Join(dir, name), content, 0o600))
	}
	return dir
}

func about(page, id string) string { return page + "?id=" + url.QueryEscape(id) }

func (s *shift) homes(*testing.T) {
	for role, work := range map[identity.Role]string{
		identity.Operator: "copies", identity.Security: "people", identity.Auditor: "audit", identity.Registrar: "submissions",
		identity.Verifier: "verifications", identity.Registrant: "hand-in",
	} {
		s.as(role, "").until(`document.querySelector(".menu [href='/console/%s']") && document.querySelectorAll(".menu a").length <= 9`, work)
		s.look("home-" + string(role))
	}
}

func (s *shift) agreementJobs(t *testing.T) {
	states := func(id string) (all []string) {
		r := reply(t, s.people[identity.Operator], "Network/Agreements", &nodepb.AgreementsRequest{Level: nodepb.ReadLevel_LINEARIZABLE}, &nodepb.AgreementsReply{})
		for _, a := range r.GetAgreements() {
			if strings.HasPrefix(a.GetId(), id) {
				all = append(all, fmt.Sprint(a.GetOwner(), " ", registry.InForce(a, time.Now().UnixMilli()+1000), " ", a.GetEnded()))
			}
		}
		return all
	}
	want := func(id string, inForce, ended bool) {
		t.Helper()
		both := []string{fmt.Sprint(s.home.Code, " ", inForce, " ", ended), fmt.Sprint(s.holder.Code, " ", inForce, " ", ended)}
		if got := states(id); !slices.Equal(got, both) {
			t.Errorf("agreement %s is %q; want %q", id, got, both)
		}
	}
	s.submit(identity.Operator, "agreements/propose", "until", "2001-01-01", "paper", "甲").sees("这个日期已经过去").
		until(`document.querySelector("[name=paper]").value == "甲"`).look("job-refused")
	s.byTwo(identity.Operator, "agreements/propose", "class", "important", "paper", "杭甬1号")
	want("杭甬1号", false, false)
	must(t, s.CLI(t.Context(), nil, "agreement", "approve", "杭甬1号", "--mutual", "--config", s.holder.File))
	want("杭甬1号", true, false)
	s.byTwo(identity.Operator, about("agreements/end", "杭甬1号"))
	want("杭甬1号", false, true)

	must(t, s.CLI(t.Context(), nil, "agreement", "propose", "甬杭2号", "--owner", s.holder.Code, "--holder", s.home.Code, "--mutual", "--config", s.holder.File))
	want("甬杭2号", false, false)
	s.visit(identity.Operator, "agreements").sees("等待本中心同意")
	s.byTwo(identity.Operator, about("agreements/accept", "甬杭2号"))
	want("甬杭2号", true, false)
}

func (s *shift) unitJobs(t *testing.T) {
	const registrar = identity.Registrar
	id, own := s.home.Code+"/u001", s.home.Registrant.ID
	unit := func(id string) *registrypb.Unit {
		return reply(t, s.people[registrar], "Registrants/Show", &nodepb.ShowUnitRequest{Id: id}, &nodepb.UnitEntry{}).GetUnit()
	}
	s.done(registrar, "units/add", "unit_name", "<b>西湖书社</b>", "scope", "voluntary").sees("<b>西湖书社</b>")
	s.done(registrar, about("units/correct", id), "fonds", "Z009")
	s.done(registrar, about("units/rename", id), "new_name", "西泠书社")
	s.done(registrar, about("units/apply", id), "reason", "社史档案")
	s.done(registrar, about("units/decide", id), "decision", "approved")
	if u := unit(id); u.GetName() != "西泠书社" || u.GetFonds() != "Z009" || u.GetApplication() != "approved" {
		t.Errorf("the unit is %v", u)
	}
	s.visit(registrar, about("units/show", id)).sees("还没有开通")

	credential := func() string {
		dir := s.saved(t)
		archive, err := zip.OpenReader(filepath.Join(dir, "u001.zip"))
		must(t, err)
		must(t, os.CopyFS(dir, archive), archive.Close())
		dir = filepath.Join(dir, "u001")
		must(t, os.Chmod(filepath.Join(dir, "client.key"), 0o600), os.Chmod(filepath.Join(dir, "signing.key"), 0o600))
		return dir
	}
	submits := func(dir string) error {
		return s.CLI(t.Context(), nil, "submit", "--title", "社史", lay(t, map[string]string{"社史.txt": dir}), "--node", s.home.Config.Peer.Listen, "--credential", dir)
	}
	s.submit(registrar, about("units/credential", id)).look("job-credential")
	old := credential()
	must(t, submits(old))
	var submission string
	network.Until(t, time.Minute, "a submission of the unit is inspected", func(ctx context.Context) error {
		r, err := s.home.Registrar.Submissions.List(ctx, &nodepb.ListSubmissionsRequest{Registrant: id, State: "inspected"})
		if len(r.GetSubmissions()) == 0 {
			return fmt.Errorf("none yet: %v", err)
		}
		submission = r.GetSubmissions()[0].GetId()
		return nil
	})
	s.people[registrar].form(t, "submissions/"+submission+"/decide", accepting).want(t, http.StatusSeeOther)
	s.people[registrar].json(t, "GET Submissions/Watch?until=published&id="+submission, "").want(t, http.StatusOK, "event: end")
	s.byTwo(registrar, about("units/credential", id), "replace_credential", "on")
	s.submit(registrar, about("units/credential", id), "replace_credential", "on")
	if must(t, submits(credential())); submits(old) == nil {
		t.Error("the replaced credential still submits")
	}
	s.byTwo(registrar, about("units/end", id), "reason", "并入", "successors", own)
	if u := unit(id); u.GetUntilMillis() == 0 || !slices.Equal(u.GetSuccessors(), []string{own}) {
		t.Errorf("the unit is %v", u)
	}
	s.visit(registrar, about("units/show", id)).sees("不能再移交档案")
	s.byTwo(registrar, about("units/assign", id))
	s.byTwo(registrar, about("units/secrets", id))
	s.as(identity.Registrant, "records/"+s.shown(t, submission).GetRecord().GetNumber()).sees("含商业秘密")

	s.byTwo(registrar, about("units/propose", own), "agreement", "协议2027", "use", "on", "keep_daily", "7", "keep_monthly", "12")
	s.visit(identity.Registrant, "unit").sees("待单位签署").sees("每个版本保留 7 天")
	s.visit(identity.Registrant, "units/sign").choose("#key", filepath.Join(s.credential, "signing.key")).
		until(`document.querySelector("[name=signature]").value`).click("#job .main").sees("已办结：")
	if a := unit(own).GetAgreement(); a.GetId() != "协议2027" || !a.GetUse() || a.GetRetention().GetMonthly() != 12 {
		t.Errorf("the agreement is %v", a)
	}
	if s.done(registrar, about("units/withdraw", own)); unit(own).GetAgreement() != nil {
		t.Error("the agreement has not ended")
	}
}

// register submits what the hand-in page holds, has it accepted, and returns its number.
func (s *shift) register(t *testing.T) string {
	s.b.fill("[name=secrecy]", "GK").choose("#key", filepath.Join(s.credential, "signing.key")).click(".main").sees("完整检测报告")
	id := s.here()
	s.people[identity.Registrar].form(t, "submissions/"+id+"/decide", accepting).want(t, http.StatusSeeOther)
	s.people[identity.Registrar].json(t, "GET Submissions/Watch?until=published&id="+id, "").want(t, http.StatusOK, "event: end")
	return s.shown(t, id).GetRecord().GetNumber()
}

func (s *shift) reportJobs(t *testing.T) {
	year := fmt.Sprint(registry.Year(time.Now().UnixMilli()))
	s.submit(identity.Registrant, "unit/report", "year", year, "volumes", "3", "items", "40", "electronic", "7", "gigabytes", "1.5").look("job-annual").
		choose("#attachments", filepath.Join(lay(t, map[string]string{"制度.txt": "归档制度"}), "制度.txt"))
	first := s.register(t)
	s.as(identity.Registrant, "records/"+first).sees("附件/制度.txt").click(".links a").
		fill("[name=volumes]", "3", "[name=items]", "41", "[name=electronic]", "7", "[name=gigabytes]", "1.5").click("#job .main")
	if s.register(t); s.shown(t, first).GetState() != "superseded" {
		t.Error("the second report has not amended the first")
	}
	s.visit(identity.Registrar, "reports?year="+year).sees("已报 1 个").sees("41 件，其中电子档案 7 件、1.5 GB").sees("市水利局").download("[href*=xlsx]", "missing-reports-*.xlsx")
}

func (s *shift) accountJobs(t *testing.T) {
	account := func() *nodepb.Account {
		all := reply(t, s.people[identity.Auditor], "Accounts/List", &nodepb.ListAccountsRequest{}, &nodepb.ListAccountsReply{}).GetAccounts()
		return all[max(0, slices.IndexFunc(all, func(a *nodepb.Account) bool { return a.GetName() == "wangfang" }))]
	}
	s.byTwo(identity.Operator, "people/add", "full_name", "王芳", "account", "wangfang", "role", "custodian")
	link, err := url.Parse(s.secret())
	if must(t, err); account().GetRole() != "custodian" {
		t.Errorf("the account is %v", account())
	}
	s.people[stranger].ask(t, "GET "+link.Path, nil).want(t, http.StatusOK, "王芳")
	if s.byTwo(identity.Registrar, "people/reset", "account", "wangfang"); s.secret() == "" {
		t.Error("no password is shown")
	}
	s.byTwo(identity.Operator, about("people/replace", "wangfang"), "role", "supervisor")
	s.byTwo(identity.Security, about("people/limit", "wangfang"), "public_only", "on", "centres", s.home.Code)
	if a := account(); a.GetRole() != "supervisor" || !a.GetLimits().GetPublicOnly() || !slices.Equal(a.GetLimits().GetCentres(), []string{s.home.Code}) {
		t.Errorf("the account is %v", a)
	}
	if s.byTwo(identity.Operator, about("people/close", "wangfang"), "final", "on"); account().GetState() != "closed" {
		t.Errorf("the account is %v", account())
	}
}

func (s *shift) shown(t *testing.T, number string) *nodepb.Record {
	return reply(t, s.people[identity.Registrar], "Records/Show", &nodepb.ShowRecordRequest{Number: number}, &nodepb.Record{})
}

func (s *shift) disposalJobs(t *testing.T) {
	s.visit(identity.Registrar, "copies/guard").sees("未开启")
	const registrar = identity.Registrar
	s.byTwo(registrar, "policy/sign", "accept", "WARN")
	s.visit(registrar, "policy").sees("全部登记单位")
	parcel, err := s.home.Registrant.Pack("二〇〇一年值班记录", map[string][]byte{"正文.txt": []byte("无事")}, func(r *intake.Record) {
		r.Metadata = []intake.Element{{Name: "年度", Value: "2001"}, {Name: "保管期限", Value: "10年"}}
	})
	must(t, err)
	handIn(t.Context(), []*delivery{{Parcel: parcel, centre: s.home}}, 1).wait(t)
	s.people[registrar].json(t, "GET Submissions/Watch?until=offsite&id="+parcel.ID, "").want(t, http.StatusOK, "event: end") // by the policy
	s.byTwo(registrar, "policy/end")
	s.as(registrar, "policy").sees("没有生效的策略")
	s.done(registrar, "policy/statement", "process", "两人经办").sees("两人经办")
	s.done(registrar, "policy/withdraw").sees("现在没有常设声明")
	expired := s.shown(t, parcel.ID).GetRecord().GetNumber()

	appraise := func(page, number, verdict string) string {
		s.submit(registrar, page, number, verdict, "archive_name", "市档案馆", "archive_people", "甲", "unit_name", "某局", "unit_people", "乙", "opinion", "同意").sees("已提出：")
		return s.b.text(`new URLSearchParams(location.search).get("id")`)
	}
	s.done(identity.Custodian, about("disposals/stop", appraise("disposals/terms", s.record.number, "10")), "reason", "填错了").sees("已中止")
	s.done(secondRegistrar, about("disposals/approve", appraise("disposals/terms", s.record.number, "permanent")))
	if until := s.shown(t, s.record.number).GetRecord().GetKeepUntilMillis(); until != registry.KeptForEver {
		t.Errorf("the record without a term is kept until %d", until)
	}
	s.as(registrar, "disposals/terms").until(`!document.querySelector("[name='%s'], [name='%s']")`, s.record.number, expired)

	network.Until(t, time.Minute, "the record is due", func(ctx context.Context) error {
		if due, err := s.home.Registrar.Disposals.Due(ctx, &nodepb.DueRecordsRequest{}); len(due.GetRecords()) == 0 {
			return fmt.Errorf("nothing is: %v", err)
		}
		return nil
	})
	id := appraise("disposals/appraise", expired, "destroy")
	s.done(secondRegistrar, about("disposals/approve", id))
	network.Until(t, time.Minute, "the record is destroyed", func(context.Context) error { // the holder may first have to fetch something
		s.submit(registrar, about("disposals/destroy", id), "witness_one", "丙", "witness_two", "丁", "final", "on")
		if state := s.shown(t, expired).GetState(); state != "destroyed" {
			return fmt.Errorf("it is %s: %s", state, s.b.text("document.body.innerText"))
		}
		return nil
	})
	s.submit(registrar, about("records/purge", expired), "reason", "保密局通知").sees("已封存")
	s.visit(registrar, about("records/purge-progress", expired)).sees("保密局通知").download("[href*=purge-report]", "purge-*.html")
	s.submit(registrar, about("records/approve-purge", expired), "final", "on").until(`document.querySelector("[role=alert]")`) // see TestPurge
	if s.byTwo(registrar, about("records/unblock", expired), "reason", "不涉密"); registry.Blocked(s.shown(t, expired).GetRecord()) {
		t.Error("the record is still blocked")
	}
	s.visit(registrar, "disposals").sees("已中止")
	s.visit(registrar, about("disposals/show", id)).sees("丙、丁")
	s.visit(registrar, about("disposals/print", id)).sees("销毁证明")
}

func (s *shift) recordJobs(t *testing.T) {
	const registrar = identity.Registrar
	s.submit(identity.Custodian, about("records/inspect", s.number)).sees("长期保存").until(`!document.querySelector("nav")`) // the report
	if s.done(identity.Custodian, about("records/hold", s.number), "reason", "诉讼"); !registry.Held(s.shown(t, s.number).GetRecord()) {
		t.Error("the record is not held")
	}
	for _, job := range []string{"records/confirm-version", "records/reload-failed"} {
		s.submit(registrar, about(job, s.number), "reason", "已核实").sees("不是本中心数据系列的版本")
	}
	s.submit(registrar, about("records/lift", s.number), "reason", "结案").sees("已提出：")
	if s.done(secondRegistrar, about("records/lift", s.number), "reason", "结案"); registry.Held(s.shown(t, s.number).GetRecord()) {
		t.Error("the record is still held")
	}
	s.submit(registrar, about("records/cancel", s.number), "reason", "重复登记").sees("以下任何一人均可复核").
		until(`!document.querySelector("[href*=confirm-cancellation]")`)
	s.submit(registrar, about("records/confirm-cancellation", s.number), "final", "on").until(`document.querySelector("[role=alert]")`)
	if s.done(secondRegistrar, about("records/confirm-cancellation", s.number), "final", "on"); s.shown(t, s.number).GetState() != "cancelled" {
		t.Error("the record is not cancelled")
	}
}

func (s *shift) escrowJobs(t *testing.T) {
	const operator = identity.Operator
	keepers := []identity.Role{identity.Custodian, identity.Auditor}
	var recipients, keys []string
	for _, role := range keepers {
		s.submit(role, "escrow/key")
		recipients, keys = append(recipients, s.secret()), append(keys, filepath.Join(s.saved(t), "escrow-key-"+string(role)+".txt"))
	}
	s.byTwo(operator, "escrow/split", "officers", strings.Join(recipients, "\n"), "threshold", "2").look("job-shares")
	shares, confirm := s.saved(t), s.b.text(`document.querySelector("main form").action.split("/console/")[1]`)
	s.visit(operator, "escrow").sees("密钥尚未分存")
	s.done(operator, confirm).sees("任意 2 份")
	for i, role := range keepers {
		s.submit(role, "escrow/present", "share", filepath.Join(shares, fmt.Sprintf("share-%d.age", i+1)), "share_key", keys[i]).sees(fmt.Sprintf("现有 %d 份", i+1))
	}
	s.submit(operator, "escrow/try").sees("验证成功")
	s.done(operator, "escrow/contacts", "contacts", "值班室 0571-1234")
	s.visit(operator, "escrow/plan").sees("值班室 0571-1234")
}

func (s *shift) settingsJobs(t *testing.T) {
	const operator = identity.Operator
	var told atomic.Int32
	hook := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { told.Add(1) }))
	defer hook.Close()
	s.done(operator, "copies/place", "longitude", "120.7", "latitude", "28.0").sees("相距 2") // without a restart
	s.done(operator, "copies/place", "longitude", "120.209", "latitude", "30.246").sees("相距 1")
	s.done(operator, "settings/change", "site", "新馆", "drill_days", "45")
	s.done(operator, "recipients/mail", "mail_server", hook.Listener.Addr().String(), "sender", "dengbei@example.org", "mail_user", "dengbei", "mail_password", "口令 4711")
	s.done(operator, "recipients/add", "recipient", "群机器人", "webhook", hook.URL+"/token-4711")
	s.visit(operator, "recipients").sees("群机器人").until(`!document.body.innerHTML.includes("4711/") && !document.body.innerHTML.includes("token-")`).
		click("[action$=test] button")
	if told.Load() == 0 {
		t.Error("the new recipient has got no message")
	}
	s.done(operator, about("recipients/remove", "群机器人"))
	s.visit(operator, "due/recovered").sees("没有完成过灾难恢复")
	s.visit(operator, "due/reinstate").text(`fetch(location.href, {method: "POST", body: new URLSearchParams({reinstate: "officer:clerk"})})
		.then(r => r.text()).then(page => { window.answer = page; return "" })`)
	s.b.until(`window.answer.includes("没有待确认的事项")`)
	c, err := config.Load(s.home.File)
	must(t, err)
	if c.Domain.Site != "新馆" || c.DrillEvery != 45*24*time.Hour || c.AuditEvery != 5*time.Second || len(c.Notifications.Rules) != 1 ||
		textOf(t, c.Notifications.SMTP.PasswordFile) != "口令 4711\n" {
		t.Errorf("the configuration is:\n%s", textOf(t, s.home.File))
	}
}

func (s *shift) mediaJobs(t *testing.T) {
	const custodian = identity.Custodian
	run := func(into any, line string) {
		t.Helper()
		must(t, s.CLI(t.Context(), into, strings.Fields(strings.ReplaceAll(line, "@", s.Path()+"/"))...))
	}
	var offer struct {
		Key string `json:"key_sha256"`
	}
	run(&offer, "shipment offer 黄山1号 --owner "+s.home.Code+" --holder 341000 --name 黄山市档案馆 --dir @holder -o @offer")
	s.byTwo(identity.Operator, "media/offer", "offer", s.Path("offer"), "offer_key", offer.Key[:16])
	run(nil, "carrier write --own-disk --set at-341000 --gb 1 @K-1 --config "+s.home.File)
	run(nil, "policy get -o @policy --config "+s.home.File)
	s.submit(custodian, "media/send", "seal", "0047")
	run(nil, "shipment receive "+filepath.Join(s.saved(t), s.repository+".list")+" @K-1 --policy @policy --seal 0047 --dir @holder -o @receipt")
	s.done(custodian, "media/receipt", "receipt", s.Path("receipt"))
	copies := reply(t, s.people[custodian], "Placement/Plan", &nodepb.PlanRequest{}, &nodepb.PlanReply{}).GetRepositories()
	if !slices.ContainsFunc(copies, func(p *nodepb.RepositoryPlan) bool {
		return slices.ContainsFunc(p.GetCopies(), func(c *nodepb.PlannedCopy) bool { return c.GetCentre() == "341000" && c.GetSequence() > 0 })
	}) {
		t.Errorf("the receipt does not count: %v", copies)
	}
	s.done(custodian, about("media/move", "K-1"), "place", "三号柜")
	s.visit(custodian, "media").sees("三号柜")
	s.done(custodian, about("media/give-up", "K-1"), "reason", "遗失").sees("已报废")
}

func (s *shift) member(t *testing.T, code string) *registrypb.Member {
	all := reply(t, s.people[identity.Operator], "Network/Members", &nodepb.MembersRequest{Level: nodepb.ReadLevel_LINEARIZABLE}, &nodepb.MembersReply{})
	for _, m := range all.GetMembers() {
		if m.GetMember().GetCode() == code {
			return m.GetMember()
		}
	}
	return nil
}

func (s *shift) keyJobs(t *testing.T) {
	logKey := func() string {
		policy := reply(t, s.people[identity.Operator], "Network/Policy", &nodepb.PolicyRequest{}, &nodepb.PolicyReply{}).GetPolicy()
		return string(regexp.MustCompile(`(?m)^log .*`).Find(policy))
	}
	before, oldLog := s.member(t, s.home.Code), logKey()
	s.visit(identity.Operator, "keys")
	for _, key := range []string{"signing", "credential", "log", "gossip"} {
		s.byTwo(identity.Operator, "keys/"+key, "rotate", "on")
	}
	if now := s.member(t, s.home.Code); now.GetAuthorityVkey() == before.GetAuthorityVkey() || slices.Equal(now.GetCredentialSha256(), before.GetCredentialSha256()) {
		t.Errorf("the keys were %v, and are %v", before, now)
	}
	network.Until(t, time.Minute, "the log has another key", func(context.Context) error {
		if logKey() == oldLog {
			return fmt.Errorf("it has %q", oldLog)
		}
		return nil
	})
}

func (s *shift) divisionJobs(t *testing.T) {
	const operator = identity.Operator
	table := func() *registry.DivisionTable {
		table, err := s.home.Registrar.DivisionTable(t.Context())
		must(t, err)
		return table
	}
	confirm := func() {
		s.b.click("#job .main")
		if r := s.approve(operator); r.GetState() != "done" {
			t.Fatal(r)
		}
	}
	list := filepath.Join(lay(t, map[string]string{"区划.csv": "代码,名称\n430000,湖南省\n430100,长沙市\n430121,长沙县\n"}), "区划.csv")
	s.submit(operator, "divisions/import", "division_list", list).sees("长沙县").look("job-divisions-preview")
	if confirm(); table().Name("430121") != "长沙县" {
		t.Error("the list is not imported")
	}
	s.submit(operator, about("divisions/edit", s.holder.Code), "parent", "430000").sees("湖南省")
	confirm()
	s.visit(operator, "divisions").sees("待其同意")
	s.byTwo(operator, "divisions/withdraw")
	s.as(operator, "divisions").until(`!document.body.innerText.includes("待其同意")`)

	s.submit(operator, about("divisions/edit", s.holder.Code), "parent", "430000")
	confirm()
	moved := &shift{doors: &doors{Network: s.Network, home: s.holder, people: map[identity.Role]*person{}}, b: s.b, looked: s.looked, contents: s.contents}
	for _, role := range []identity.Role{operator, identity.Registrar} {
		moved.people[role] = moved.load(t, s.holder.Config.Path("credentials"), string(role))
	}
	moved.sites = map[identity.Role]string{operator: s.b.site(moved.people[operator])}
	network.Until(t, time.Minute, "the holder knows of the change", func(ctx context.Context) error {
		if r, err := s.holder.Registrar.Divisions.List(ctx, &nodepb.ListDivisionsRequest{RegisteredOnly: true}); len(r.GetMoves()) == 0 {
			return fmt.Errorf("it does not: %v", err)
		}
		return nil
	})
	moved.byTwo(operator, "divisions/consent")
	if s.member(t, s.holder.Code); !table().Supervises("430000", s.holder.Code) { // the first call waits for the newest state
		t.Error("the consent has not put the change in force")
	}
}

func (s *shift) memberJobs(t *testing.T) {
	const operator = identity.Operator
	s.byTwo(operator, about("members/invite", "local"), "division_code", "341021", "division_name", "歙县", "city_code", "341000", "city_name", "黄山市").look("job-invitation")
	if table, err := s.home.Registrar.DivisionTable(t.Context()); s.secret() == "" || !table.Supervises("341000", "341021") {
		t.Errorf("there is no invitation, or no division: %v", err)
	}

	county, err := s.Join(t.Context(), network.Spec{Code: "330102", Name: "上城区", Longitude: 120.17, Latitude: 30.25, Bare: true})
	must(t, err)
	await := func(healthy bool) {
		t.Helper()
		network.Until(t, time.Minute, "the leader has seen it", func(ctx context.Context) error {
			h, err := s.home.Registrar.Network.Health(ctx, &nodepb.HealthRequest{})
			if !slices.ContainsFunc(h.GetMembers(), func(m *nodepb.MemberHealth) bool {
				return strings.HasPrefix(m.GetServerId(), county.Code) && m.GetHealthy() == healthy
			}) {
				return fmt.Errorf("%v, %v", h, err)
			}
			return nil
		})
	}
	await(true)
	for _, job := range []string{"promote", "demote"} {
		if s.byTwo(operator, about("members/"+job, county.Code)); s.member(t, county.Code).GetVoter() != (job == "promote") {
			t.Errorf("%s has not changed the vote", job)
		}
	}
	s.visit(operator, "members").sees("上城区")

	lost := s.member(t, county.Code).GetSerial()
	county.Destroy(t)
	await(false)
	s.byTwo(operator, about("members/reinvite", county.Code), "lost", "on")
	must(t, s.Alone(t.Context(), s.secret(), nil, "node", "enrol", "--token", "-", "--config", county.File))
	if s.member(t, county.Code).GetSerial() <= lost {
		t.Error("the invitation has not enrolled the county again")
	}

	rules := reply(t, s.people[identity.Registrar], "Placement/Protection", &nodepb.ProtectionRequest{}, &nodepb.ProtectionReply{}).GetProtection()
	reply(t, s.people[identity.Registrar], "Placement/Prepare", &nodepb.PrepareProtectionRequest{Protection: rules, Reason: "汛期"}, &nodepb.ProtectionReply{})
	s.done(secondRegistrar, "due/protection")

	s.submit(identity.Registrar, about("members/remove", county.Code), "reason", "撤并").sees("已提出：")
	if s.done(secondRegistrar, about("members/confirm-removal", county.Code), "final", "on"); s.member(t, county.Code) != nil {
		t.Error("the county is still a member")
	}
}
