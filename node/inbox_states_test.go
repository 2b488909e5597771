package node

import (
	"context"
	"crypto/ed25519"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/internal/access/retrieval"
	"dengbei/node/internal/accession/ingest"
	"dengbei/node/internal/custody/opening"
	"dengbei/node/internal/custody/preservation"
	"dengbei/node/internal/custody/transfer"
	"dengbei/node/internal/disaster/offline"
	"dengbei/node/internal/disaster/recovery"
	"dengbei/node/internal/disaster/rollback"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/host/beijing"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/network/offsite"
	"dengbei/node/internal/people/matters"
	"dengbei/node/internal/people/settings"
	"dengbei/node/internal/people/units"
	"dengbei/node/internal/trust/approval"
	"dengbei/node/logbook"
	"dengbei/node/nodepb"
	"dengbei/node/officer/account"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/papers/supervision"
	"dengbei/registry/registrypb"
)

// waitingStates takes each procedure through the states in which it waits for somebody. A key names the kinds of rows that it looks for.
func waitingStates() map[string]func(*testing.T, *office) {
	const unit, registrars, staff = "330000/unit", "registrar deputy", "registrar deputy custodian"
	soon := time.Now().Add(30 * 24 * time.Hour).UnixMilli()
	return map[string]func(*testing.T, *office){
		"decision correction own_correction case": func(t *testing.T, o *office) {
			rec := intake.Record{Title: "社保办件", Metadata: []intake.Element{{Name: "办结时间", Value: fmt.Sprintf("%d-10-12", registry.Year(time.Now().UnixMilli())-2)}}}
			id := o.Hand(t, unit, rec, "正文.txt", "一", time.Now())
			fixture.Must(t, o.Pipeline.Inspect(t.Context(), id))
			o.waits("decision", staff, `href="/submissions/`+id.Hex()+`"`, "社保办件", "某单位")
			o.waits("case", registrars)
			fixture.Must(t, o.Pipeline.Inspect(t.Context(), o.Received(t, "二")))
			o.waits("decision", staff, "（2 批）", "!社保办件")
			fixture.Must(t, o.Pipeline.Decide(id, "return", o.Officer("registrar"), []string{"缺件"}))
			o.waits("correction", registrars)
			o.waits("own_correction", "unit", id.Hex(), "社保办件")
		},
		"blocked purged destroyed": func(t *testing.T, o *office) {
			all := o.Expired(t, "一", "二")
			o.Certify(t)
			o.Catalogued(t)
			block := o.Block(t, all[0].GetNumber())
			o.waits("blocked", "unit", all[0].GetNumber(), "保密工作机构")
			o.FinishPurge(t, block)
			o.waits("blocked", "")
			o.waits("purged", "unit", all[0].GetNumber(), "不得再次移交")
			o.Destroyed(t, all[1])
			o.waits("destroyed", "unit", all[1].GetNumber())
		},
		"same_file": func(t *testing.T, o *office) {
			others := o.RecordsOf(t, o.HandIn(t, "330000/other", "三号高地", "", ""))[0]
			id := o.Received(t, "三号高地")
			o.Certify(t)
			o.ListItems(t)
			o.FinishPurge(t, o.Block(t, others.GetNumber()))
			o.waits("same_file", "unit", intake.ReceiptNumber(id.Hex()), "保密工作机构")
		},
		"later_decisions": func(t *testing.T, o *office) {
			o.Jump(t, "330100", true)
			o.waits("later_decisions", staff, "/members/later-decisions")
		},
		"withheld": func(_ *testing.T, o *office) {
			o.injected = []*nodepb.DueItem{{Kind: "withheld", Subject: "330000"}}
			o.waits("withheld", staff+" operator security", "/members/withheld")
		},
		"unregistered refused_restriction": func(_ *testing.T, o *office) {
			for _, kind := range []string{"unregistered", "refused_restriction"} {
				o.injected = []*nodepb.DueItem{{Kind: kind, Subject: unit, SinceMillis: 1}}
				o.waits(kind, staff, "某单位")
			}
		},
		"only_here": func(_ *testing.T, o *office) {
			o.injected = []*nodepb.DueItem{{Kind: "only_here", Subject: "330000", SinceMillis: 1}}
			o.waits("only_here", staff, "尚未告知其他中心")
		},
		"successor": func(t *testing.T, o *office) {
			r := account.Replacement{By: "registrar", Replaced: "leaver", Successor: "next", At: time.Now()}
			o.add(account.Assignment{Name: r.Replaced, Role: identity.Custodian}, r.At)
			fixture.Must(t, o.accounts.Replace(r, "孙丽", account.NewLinkSecret()))
			o.waits("successor", "operator", "/escrow/retire")
		},
		"break_in": func(_ *testing.T, o *office) {
			o.injected = []*nodepb.DueItem{{Kind: "break_in", Subject: "330000", SinceMillis: 1}}
			o.waits("break_in", staff, "/members/later-decisions")
		},
		"stolen_keys": func(_ *testing.T, o *office) {
			o.injected = []*nodepb.DueItem{{Kind: "stolen_keys", Subject: "330000", SinceMillis: 1}}
			o.waits("stolen_keys", "operator", "/escrow/retire")
		},
		"lost": func(t *testing.T, o *office) {
			rec := o.Expired(t, largeText(1, "lost"))[0]
			o.base.Repos.NoteDamaged(fixture.Owned, spoil(t, rec, dataLoss, o.Node))
			fixture.Must(t, o.services.Loss.RegisterAll(t.Context()))
			o.waits("lost", staff, "/copies/lost")
			o.says(o.page("custodian", "/copies/lost"), rec.GetNumber(), "登记丢失", "不再等待的档案")
		},
		"silent_holder": func(_ *testing.T, o *office) {
			o.injected = []*nodepb.DueItem{{Kind: "silent_holder", Subject: "330102", SinceMillis: 1}}
			o.waits("silent_holder", staff, "/copies/lost", "上城区")
		},
		"countersign guard": func(_ *testing.T, o *office) {
			o.injected = []*nodepb.DueItem{{Kind: "countersign", Subject: "330102", SinceMillis: 1}, {Kind: "guard", Subject: "330102", SinceMillis: 1}}
			o.waits("countersign", staff, "上城区")
			o.waits("guard", staff, "/copies/guard")
		},
		"secrecy parts own_parts": func(t *testing.T, o *office) {
			fixture.Must(t, o.Pipeline.Inspect(t.Context(), o.Received(t, "机密★10年\n一\n")))
			o.waits("secrecy", staff, "/questions")
			o.waits("decision", "")
			d := o.Deliver(t, "后到")
			d.Messages = d.Messages[:1]
			d.Messages[0].GetAnnouncement().FilesLater = true
			fixture.Must(t, ingest.SubmissionsServer{Service: o.Ingest}.Submit(d))
			o.waits("parts", staff)
			o.waits("own_parts", "unit")
		},
		"mark classified": func(t *testing.T, o *office) {
			rec := o.Delivered(t, intake.Record{Title: "文书"}, map[string]string{"章程.txt": servicetest.Scanned("海塘", servicetest.MarkedPage)})
			o.ListItems(t)
			o.WithOCR().ReadAll(t)
			page := "/full-text/answer?id=" + servicetest.ItemID(rec, 1)
			o.waits("mark", staff, page, "文书")
			o.says(o.page("custodian", "/full-text"), page, "待核实")
			o.says(o.page("custodian", page), "机密★10年", "查看第 2 页", `name="marks" value="0.1.2"`)
			o.open("custodian", page, "marks=0.1.2&mark_answer=confirmed&reason=", http.StatusConflict)
			o.open("custodian", page, "marks=0.1.2&mark_answer=confirmed&reason=确系涉密", http.StatusOK)
			o.waits("mark", "")
			o.waits("classified", staff, page)
			o.says(o.page("registrar", page), "records/purge?id="+rec.GetNumber())
		},
		"unread": func(t *testing.T, o *office) {
			rec := o.Delivered(t, intake.Record{Title: "文书"}, map[string]string{"章程.txt": servicetest.Scanned("海塘")})
			o.ListItems(t)
			o.Indexed(t, o.WithoutOCR())
			id := servicetest.ItemID(rec, 1)
			request := o.Asks("", &nodepb.Selection{Items: []string{id}})
			request.Signature, request.Recipient, request.Basis = nil, "王女士", "介绍信"

			page := "/uses/" + o.Approved(t, o.as("registrar"), request)
			o.waits("unread", staff, page, "未能识别的页面")
			o.says(o.page("registrar", page), `name="release" value="`+id+`"`, "release=1")

			o.open("registrar", page, "verdict=approve&release="+id, http.StatusOK)
			o.waits("unread", "")
		},
		"certificate use request approval verification": func(t *testing.T, o *office) {
			o.Accepted(t, "尚未发证")
			o.Register(t)
			o.Catalogued(t)
			o.waits("certificate", "")
			o.Certify(t)
			o.Catalogued(t)
			o.waits("certificate", "unit", "/certificate")
			if later, err := o.Records.DueCertificates(o.as("unit"), time.Now().AddDate(0, 0, 8)); err != nil || len(later) > 0 {
				t.Errorf("after eight days: %v, %v", later, err)
			}
			uses := retrieval.UsesServer{Service: o.Retrieval}
			u, err := uses.Request(o.as("unit"), o.Asks(unit, &nodepb.Selection{Unit: unit}))
			fixture.Must(t, err)
			o.waits("use", "custodian", "/uses/"+u.GetId(), "原件受潮")
			o.do(uses.Decide(o.as("custodian"), &nodepb.DecideUseRequest{Id: u.GetId(), Approve: true}))
			o.waits("approval", "unit", "/uses/"+u.GetId())
			o.Restored(t, o.as("unit"), &nodepb.RestoreRequest{Use: u.GetId()})
			o.waits("approval", "")

			o.Permit(t, "unit")
			own := o.Asks("", &nodepb.Selection{Unit: unit})
			own.Signature, own.Recipient, own.Basis = nil, "王女士", "单位的书面申请"
			o.do(uses.Request(o.as("custodian"), own))
			o.waits("use", registrars)
			o.waits("request", "")
			o.says(o.page("custodian", "/reviews"), `data-kind="request"`, "姓名deputy")

			question := &nodepb.Question{Files: []string{fixture.SHA256("别人的")}, Purpose: "核对", Others: true}
			v, err := o.people["unit"].Verifications.Ask(t.Context(), &nodepb.AskRequest{Question: question})
			fixture.Must(t, err)
			o.waits("verification", registrars, "/verifications/"+v.GetId())
		},
		"review password enrolment invitation": func(t *testing.T, o *office) {
			longAgo := time.Now().Add(-2 * account.LinkValid)
			o.add(account.Assignment{Name: "wang", FullName: "王芳", Role: identity.Custodian}, longAgo)
			o.waits("password", staff, "王芳", "people/reset?id=wang")
			_, err := o.people["registrar"].Accounts.Reset(t.Context(), &nodepb.AccountRequest{Account: "wang"})
			id := waitingID(t, err)
			o.waits("password", "")
			o.waits("review", "security", `value="approve"`, "王芳")
			o.do(o.people["security"].Reviews.Decide(t.Context(), &nodepb.DecideReviewRequest{Id: id, Approve: true}))
			o.waits("review", "registrar", "/collect")
			fixture.Must(t, o.accounts.Reset("wang", account.NewOneTimePassword(), longAgo))
			o.open("registrar", "/reviews/"+id, "verdict=refuse", http.StatusOK)
			o.waits("enrolment", "operator", "王芳")
			fixture.Must(t, o.accounts.SetStaffing(account.Small))
			o.waits("invitation", staff+" operator security", "王芳")
		},
		"cancellation lift purge": func(t *testing.T, o *office) {
			all, s := o.RegisteredRecords(t, "重复", "涉诉", "涉密"), preservation.DisposalsServer{Service: o.Preservation}
			o.do(o.recordsService().PrepareCancellation(o.as("registrar"), &nodepb.PrepareCancellationRequest{Number: all[0].GetNumber(), Reason: "重复"}))
			o.waits("cancellation", "deputy", all[0].GetNumber())
			hold := &nodepb.HoldRecordRequest{Number: all[1].GetNumber(), Reason: "诉讼"}
			o.do(s.Hold(o.as("custodian"), hold))
			o.waits("lift", "")
			o.do(s.Lift(o.as("deputy"), hold))
			o.waits("lift", "registrar", all[1].GetNumber(), "姓名deputy")
			o.Block(t, all[2].GetNumber())
			o.waits("purge", "deputy", all[2].GetNumber())
		},
		"retention appraisal disposal carrier offline_copies": func(t *testing.T, o *office) {
			rec, s := o.Expired(t, "到期", "保留")[0], preservation.DisposalsServer{Service: o.Preservation}
			o.Certify(t)
			o.Catalogued(t)
			o.waits("retention", registrars, "（2 批）")
			carriers, load := offsite.CarriersServer{Service: o.Offsite}, &servicetest.LoadStream{Ctx: o.as("custodian"), Dir: t.TempDir(), Number: "K-01"}
			fixture.Must(t, carriers.Load(&nodepb.LoadRequest{Set: "K-01", SizeBytes: 1 << 30, Number: "K-01"}, load))
			description, err := load.Written.Encode()
			fixture.Must(t, err)
			o.do(carriers.Report(load.Ctx, &nodepb.ReportCarrierRequest{Description: description}))
			o.waits("carrier", "operator custodian", "K-01")
			d := o.Appraised(t, rec)
			o.waits("appraisal", "deputy")
			o.waits("retention", registrars, "!批）")
			o.do(s.Approve(o.as("deputy"), &nodepb.DecideDisposalRequest{Id: d.GetId()}))
			o.waits("disposal", registrars)
			o.do(s.Release(o.as("deputy"), &nodepb.ReleaseDisposalRequest{Id: d.GetId(), Witnesses: []string{"甲", "乙"}}))
			o.waits("offline_copies", "operator custodian", "K-01")
		},
		"signature unit_agreement transfer custody opening catalogue": func(t *testing.T, o *office) {
			signed := o.Offer(t, &nodepb.ProposeUnitAgreementRequest{Custody: registry.CustodyAtRegistration, UntilMillis: soon})
			o.waits("signature", "unit", "协议〔2026〕1号")
			o.do(units.RegistrantsServer{Service: o.Units}.Agree(o.as("unit"), signed))
			o.waits("signature", "")
			o.waits("unit_agreement", registrars, "某单位")
			rec := o.Delivered(t, intake.Record{Title: "文书", Form: "table"}, map[string]string{
				"目录.csv": "档号,题名,责任者,日期,保管期限\nA,章程,某甲,19900305,永久\n", "A.txt": "一",
			})
			o.ListItems(t)
			o.Catalogued(t)
			o.waits("transfer", staff, "某单位")
			s := transfer.Server{Service: o.Transfers}
			x, err := s.Open(o.as("registrar"), &nodepb.OpenTransferRequest{Unit: unit, Numbers: []string{rec.GetNumber()}})
			fixture.Must(t, err)
			o.waits("custody", "unit")
			o.do(s.Opinion(o.as("unit"), &nodepb.OpeningOpinionRequest{Id: x.GetId(), Disclosure: "依申请公开"}))
			o.do(s.Job().Run(t.Context()))
			o.waits("custody", "unit")
			x, err = s.Show(o.as("unit"), &nodepb.ShowTransferRequest{Id: x.GetId()})
			fixture.Must(t, err)
			o.do(s.Sign(o.as("unit"), &nodepb.SignTransferRequest{Id: x.GetId(), Signature: ed25519.Sign(o.Unit, registry.TransferStatement(x.GetRegistered()))}))
			o.waits("custody", staff, "某单位")
			o.do(s.Accept(o.as("registrar"), &nodepb.AcceptTransferRequest{Id: x.GetId(), Unit: unit, Count: x.GetCount(), Statement: x.GetStatement()}))
			o.do(o.Openings.Job().Run(t.Context()))
			o.waits("opening", staff)

			openings := opening.Server{Service: o.Openings}
			due, err := openings.List(o.as("registrar"), &nodepb.ListOpeningsRequest{State: "due"})
			fixture.Must(t, err)
			items := []*nodepb.ReviewedItem{due.GetItems()[0].GetItem()}
			o.do(openings.Decide(o.as("registrar"), &nodepb.DecideOpeningRequest{Items: items, Decision: "opened", Reason: "期满"}))
			o.open("registrar", "/openings/publish", "catalogue_fields=title", http.StatusOK)
			o.Block(t, rec.GetNumber())
			o.do(o.Openings.CatalogueJob().Run(t.Context()))
			o.waits("catalogue", staff, `href="/openings/publish"`)
		},
		"report own_report application credential succession": func(t *testing.T, o *office) {
			s, registrar := units.RegistrantsServer{Service: o.Units}, o.as("registrar")
			o.do(s.Change(registrar, &nodepb.ChangeUnitRequest{Id: unit, Change: registry.UnitEntered, OnMillis: time.Now().AddDate(-3, 0, 0).UnixMilli()}))
			o.waits("report", registrars)
			o.waits("own_report", "unit")
			o.do(s.Change(registrar, &nodepb.ChangeUnitRequest{Id: "330000/firm", Change: registry.UnitEntered, Name: new("某公司"), Scope: new("voluntary")}))
			o.do(s.Apply(registrar, &nodepb.ApplicationRequest{Id: "330000/firm", Reason: "自愿"}))
			o.waits("application", registrars, "某公司")
			o.Propose(t, &registrypb.Command{Kind: &registrypb.Command_PutRegistrant{PutRegistrant: &registrypb.PutRegistrant{Registrant: &registrypb.Registrant{
				Id: "330000/firm", Authority: "330000", Name: "某公司", PublicKey: fixture.ReceiptKeyOf("firm").Public().(ed25519.PublicKey),
				CredentialSha256: digest.Of([]byte("firm")).Bytes(), CredentialUntilMillis: soon,
			}}}})
			o.waits("credential", registrars, "某公司")
			o.RegisteredRecords(t, "留下的")
			o.do(s.Change(registrar, &nodepb.ChangeUnitRequest{Id: "330000/heir", Change: registry.UnitEntered, Name: new("某厅")}))
			o.do(s.Change(registrar, &nodepb.ChangeUnitRequest{Id: unit, Change: registry.UnitEnded, Successors: []string{"330000/heir"}}))
			o.waits("succession", registrars, "某单位")
		},
		"supervision own_supervision policy failure": func(t *testing.T, o *office) {
			var m *nodepb.Matter
			step := func(who, kind string, until int64) {
				req := &nodepb.AddStepRequest{Id: m.GetId(), Seen: uint32(len(m.GetSteps())), Step: &nodepb.MatterStep{Kind: kind, Text: "内容", UntilMillis: until}}
				if m == nil {
					req.Unit = unit
				}
				var err error
				m, err = matters.SupervisionServer{Service: o.Matters}.Add(o.as(who), req)
				fixture.Must(t, err)
			}
			step("registrar", supervision.Plan, soon)
			o.waits("supervision", registrars, "某单位")
			step("registrar", supervision.Finding, 0)
			step("registrar", supervision.Notice, soon)
			o.waits("own_supervision", "unit")
			step("unit", supervision.Reply, 0)
			o.waits("own_supervision", "")
			o.waits("supervision", registrars)
			policy := approval.Policy{Name: "夏季", Authority: "330000", Registrant: "*", Results: []string{"PASS"}, ValidUntil: time.UnixMilli(soon)}
			fixture.Must(t, o.Cluster.SignApproval(policy))
			o.waits("policy", registrars, "夏季")
			fixture.Must(t, os.WriteFile(approval.Path(o.cfg), []byte("{"), 0o600))
			o.waits("failure", staff+" operator security supervisor")
		},
		"agreement renewal copies pause removal protection": func(t *testing.T, o *office) {
			o.RegisteredRecords(t, "一")
			const noCopy = "有档案在其他中心还没有完整副本"
			o.waits("copies", "operator", noCopy)
			if page := o.page("operator", "/due"); strings.Count(page, "<b>"+noCopy) != 1 {
				t.Errorf("one shortage has several rows:\n%s", page)
			}
			m := fixture.MemberOf(t, "330100")
			m.Voter = false
			o.Enrol(t, m)
			agree := func(by string) {
				for id, way := range map[string][2]string{"a": {"330000", "330100"}, "a-r": {"330100", "330000"}} {
					o.Propose(t, &registrypb.Command{Kind: &registrypb.Command_PutAgreement{PutAgreement: &registrypb.PutAgreement{By: by, Agreement: &registrypb.Agreement{
						Id: id, Owner: way[0], Holder: way[1], Class: "standard", FromMillis: 1, UntilMillis: soon,
					}}}})
				}
			}
			agree("330100")
			o.waits("agreement", "operator", "杭州市")
			agree("330000")
			o.waits("renewal", "operator", "杭州市")
			o.do(o.people["operator"].Transport.Pause(t.Context(), &nodepb.PauseRequest{Centre: "330100"}))
			o.waits("pause", "operator", "杭州市")
			rules, err := o.ledger.State().Protection()
			fixture.Must(t, err)
			o.do(o.people["registrar"].Placement.Prepare(t.Context(), &nodepb.PrepareProtectionRequest{Protection: rules, Reason: "汛期"}))
			o.waits("protection", "deputy")
			order, err := o.ledger.State().ProtectionOrder()
			fixture.Must(t, err)
			o.open("deputy", "/due/protection", fmt.Sprintf("seen=%x", order.GetId()), http.StatusOK)
			o.waits("protection", "")
			removal := &nodepb.PrepareRemovalRequest{Code: "330100", Reason: "撤销"}
			o.do(o.people["deputy"].Network.PrepareRemoval(t.Context(), removal))
			o.waits("removal", "registrar", "杭州市")
			o.says(o.page("deputy", "/network"), "!confirm-removal")
			o.says(o.page("registrar", "/network"), "confirm-removal")
		},
		"recoverability": func(t *testing.T, o *office) {
			o.RegisteredRecords(t, "一")
			fixture.Must(t, o.Recovery.SplitAmong(t.Context(), []string{"auditor", "registrar", "custodian"}, 2))
			o.waits("recoverability", "operator", "加密离线备份")
		},
		"date": func(t *testing.T, o *office) {
			o.SettableClock()(9 * oneDay)
			fixture.Must(t, o.Cluster.CompareClocks(t.Context(), 0))
			o.waits("date", "operator registrar deputy custodian", "members/date")
			o.open("registrar", "/members/date", "today="+o.Ledger.Now().In(beijing.Zone).Format(time.DateOnly), http.StatusOK)
			o.waits("date", "")
		},
		"voters": func(t *testing.T, o *office) {
			var online []string
			for _, code := range []string{"330102", "330200"} {
				m := fixture.MemberOf(t, code)
				m.Voter = false
				online = append(online, o.Enrol(t, m))
			}
			o.Readiness.Online = func() []string { return online }
			o.waits("voters", "operator", "宁波市", "members/promote?id=330200")
		},
		"share own_share sheet departure": func(t *testing.T, o *office) {
			split := &nodepb.SplitAmongRequest{Holders: []string{"auditor", "registrar", "custodian"}, Threshold: 2}
			o.do(recovery.SharesServer{Service: o.Recovery}.Split(o.as("operator"), split))
			o.waits("share", "operator", "姓名auditor")
			o.waits("own_share", "auditor registrar custodian")
			o.waits("alarm", "")

			o.holdAll(t, "330300", 120_672_100, 28_000_600)
			o.waits("sheet", "operator", "/escrow/sheet", "温州市")

			o.add(account.Assignment{Name: "leaver", Role: identity.Custodian}, time.Now())
			fixture.Must(t, o.Recovery.SplitAmong(t.Context(), []string{"leaver", "registrar", "custodian"}, 2))
			fixture.Must(t, o.accounts.CloseAccount("leaver"))
			o.waits("departure", "operator", "/escrow/retire", "!重新分存")
			o.says(o.page("operator", "/escrow"), "/escrow/retire", "!/escrow/among")
		},
		"version inspection offline": func(t *testing.T, o *office) {
			for i, size := range []int{5000, 5000, 37} {
				v := o.Version(t, "db", strings.Repeat(fmt.Sprint(i), size))
				fixture.Must(t, o.Series.Submit(v))
				o.Accept(t, servicetest.IDOf(t, v.Reply))
				o.Register(t)
			}
			o.waits("version", staff+" unit")
			o.RegisteredRecords(t, "将损坏")
			o.LosePacks(t)
			o.do(o.Preservation.ReinspectRound(t.Context(), func() time.Time { return time.Now().AddDate(2, 0, 0) }, nil))
			o.waits("inspection", staff)

			req := &nodepb.WriteSetRequest{Set: "a", Medium: "drive", Folder: o.cfg.Carriers.Folders[0], OwnDisk: true, WithoutEscrow: true}
			o.do(offline.Server{Service: o.Offline}.Write(o.as("custodian"), req))
			fixture.Must(t, os.Remove(req.GetFolder())) // the drive is pulled out
			fixture.Must(t, os.WriteFile(req.GetFolder(), nil, 0o600))
			fixture.RunUntilEnd(t, func(ctx context.Context) { _, _ = o.Offline.Job().Run(ctx) })
			fixture.Until(t, "the run has failed", func() bool { return len(o.Offline.Due()) > 0 })
			o.waits("offline", "operator custodian")
		},
		"import import_question": func(t *testing.T, o *office) {
			folder := o.cfg.Import.Folders[0]
			catalogue := filepath.Join(folder, "目录.csv")
			fixture.Must(t, os.WriteFile(catalogue, []byte("档号,题名\nJ1-1,通知\nJ1-2,机密★10年\n"), 0o600))
			for _, name := range []string{"J1-1.txt", "J1-2.txt"} {
				fixture.Must(t, os.WriteFile(filepath.Join(folder, name), []byte("正文"), 0o600))
			}
			settings := &nodepb.ImportSettings{Name: "旧馆藏", Folder: folder, Catalogues: []string{catalogue}}
			o.do(o.people["custodian"].Imports.Plan(t.Context(), &nodepb.PlanImportRequest{Settings: settings}))
			fixture.Must(t, o.Imports.PlanAll(t.Context()))
			o.waits("import", "custodian", "旧馆藏")
			o.waits("import_question", staff, "旧馆藏")
		},
		"import_classified": func(t *testing.T, o *office) {
			number := o.RegisteredRecords(t, "涉密页")[0].GetNumber()
			o.injected = []*nodepb.DueItem{{Kind: "import_classified", Subject: number, SinceMillis: 1}}
			o.waits("import_classified", staff, "/records/purge?id="+number)
		},
		"proposal receipt": func(t *testing.T, o *office) {
			lost := digest.Of([]byte("lost")).Hex()
			fixture.Must(t, datadir.SaveProgress(o.cfg, "recovered", "state", map[string]any{
				"recovered_at": time.Now(),
				"receipts":     []logbook.Entry{{Action: rollback.ActionReceipt, Actor: unit, Object: lost}},
				"proposals": []settings.Entry{
					{Kind: settings.Setting, Name: "public_url", Value: "https://da.example"}, {Kind: settings.Setting, Name: "units_view_own", Value: "true"},
					{Kind: settings.Setting, Name: "carriers", Value: "{folders: [/media]}"},
					{Kind: "policy", Name: "auto-approval", Value: "{name: 日常, registrant: '*', results: [PASS], valid_until: '2999-01-01 00:00:00'}"},
				},
			}))
			o.rewireServices(t)
			o.serve()
			o.waits("proposal", "operator")
			o.waits("receipt", staff+" unit")
			o.says(o.page("unit", "/due/recovered"), intake.ReceiptNumber(lost), "!"+lost[:12])
			o.rows("unit") // so that the next page has its counts at once
			o.says(o.page("unit", "/submissions"), "due/recovered")
			o.says(o.page("operator", "/due/recovered"), "公众查验地址", "<td>是", "/media", "!public_url", "!units_view_own", "!folders")
			o.says(o.page("operator", "/due/recovered"), "自动受理策略", "全部登记单位", "!PASS", "未办结的复核")
		},

		// These take another node, a device, or days. The tests of their services show that they make such reminders.
		"term delivery own_delivery quota former_copy deletion keys chain time-stamp division region closure stand-in appointment": func(t *testing.T, o *office) {
			for _, tt := range []struct {
				item         *nodepb.DueItem
				kind, people string
			}{
				{&nodepb.DueItem{Kind: "retention", Subject: unit, UntilMillis: soon}, "term", registrars},
				{&nodepb.DueItem{Kind: "delivery", Subject: unit}, "delivery", registrars},
				{&nodepb.DueItem{Kind: "delivery", Subject: unit, Text: "own"}, "own_delivery", "unit"},
				{&nodepb.DueItem{Kind: "quota", Subject: "330100-standard-1"}, "quota", "operator"},
				{&nodepb.DueItem{Kind: "deletion", Subject: "330100-standard-1", UntilMillis: soon}, "deletion", "operator"},
				{&nodepb.DueItem{Kind: "former_copy", Subject: "330100-standard-1"}, "former_copy", "operator"},
				{&nodepb.DueItem{Kind: "keys"}, "keys", "operator"},
				{&nodepb.DueItem{Kind: "chain"}, "chain", "operator"},
				{&nodepb.DueItem{Kind: "time-stamp"}, "time-stamp", "operator"},
				{&nodepb.DueItem{Kind: "division", Subject: "330200"}, "division", "operator"},
				{&nodepb.DueItem{Kind: "region", Target: "330200"}, "region", "operator"},
				{&nodepb.DueItem{Kind: "closure", Subject: "330200"}, "closure", "operator"},
				{&nodepb.DueItem{Kind: "stand-in"}, "stand-in", staff + " operator security auditor supervisor"},
				{&nodepb.DueItem{Kind: "appointment"}, "appointment", "operator security"},
			} {
				o.injected = []*nodepb.DueItem{tt.item}
				o.waits(tt.kind, tt.people)
			}
		},
	}
}
