package node

import (
	"bytes"
	"crypto/ed25519"
	"encoding/hex"
	"fmt"
	"image"
	"image/png"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/internal/accession/importplan"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/network/cluster"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/node/officer/account"
	"dengbei/node/rpc"
	"dengbei/node/use"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/item"
	"dengbei/registry/papers/supervision"
	"dengbei/registry/registrypb"
)

const (
	usedCode = "330100"
	usedUnit = usedCode + "/unit"
)

// usedCentre is a city that has used every feature. It lies between a province and a county, which both hold its copies.
type usedCentre struct {
	*staffedCentre
	province, county *staffedCentre

	reader  scanReader
	source  string // of the import
	media   string // for offline sets
	unitKey ed25519.PrivateKey
	secret  identity.Secret

	undecided string // ID of a submission

	// values are what the calls that read are asked about, by "field" or "Service.field".
	values map[string][]string
}

func newUsedCentre(t *testing.T) *usedCentre {
	c := &usedCentre{reader: newScanReader(t), source: t.TempDir(), media: t.TempDir(), secret: identity.Secret{1}, values: map[string][]string{}}
	c.province = newStaffedCentre(t, "330000", "longitude: 116.4\nlatitude: 39.9\n")
	c.county = newStaffedCentre(t, "330102", "longitude: 104.1\nlatitude: 30.7\n")
	c.staffedCentre = newStaffedCentre(t, usedCode, c.machineSettings()+"longitude: 120.2\nlatitude: 30.3\n"+
		fmt.Sprintf("import: {folders: [%q]}\ncarriers: {folders: [%q]}\n", c.source, c.media))

	c.do(cluster.Found(c.province.cfg, cluster.FoundOptions{Name: "test"}))
	c.province.start()
	c.province.hire()
	c.county.join(c.province)
	c.join(c.province)
	awaitWhole(t, c.province.liveCentre, c.liveCentre, c.county.liveCentre)
	liftGuards(t, c.province.liveCentre, c.liveCentre, c.county.liveCentre) // until guardAndAppoint

	for _, step := range []func(){
		c.agreeOnCopies, c.enterUnits, c.changeSettings, c.limitAccounts,
		c.submitScans, c.submitAndAmend, c.submitSeries, c.transferAndOpen, c.importHoldings, c.correctItem, c.holdAndBlock, c.limitOCR, c.purgeAndDispose,
		c.purgeItem, c.requestAccess, c.supervise, c.leaveWorkInHand, c.guardAndAppoint, c.drillAndWriteOffline, c.seedAndPause,
	} {
		step()
	}
	return c
}

// machineSettings are those that a new machine has before its recovery.
func (c *usedCentre) machineSettings() string {
	return fmt.Sprintf("viewer: {tesseract: %q}\n", c.reader.program)
}

func (c *usedCentre) note(field string, values ...string) {
	c.values[field] = append(c.values[field], values...)
}

func (c *usedCentre) agreeOnCopies() {
	for _, other := range []*staffedCentre{c.province, c.county} {
		for _, party := range []*staffedCentre{c.staffedCentre, other} {
			party.catchUp()
			agreement := &registrypb.Agreement{Id: "with-" + other.cfg.Centre, Owner: usedCode, Holder: other.cfg.Centre, Class: "standard"}
			req := &nodepb.PutAgreementRequest{Agreement: agreement, Mutual: other == c.county}
			party.approvedBy("registrar")(party.people["operator"].Network.PutAgreement(c.t.Context(), req))
		}
	}

	c.catchUp()
	fixture.Must(c.t, c.node().Escrow(c.t.Context(), c.secret, 2, 3))
}

func (c *usedCentre) enterUnits() {
	ctx, registrar := c.t.Context(), c.people["registrar"]
	for _, id := range []string{usedCode + "/stranger", usedUnit} {
		public, key, err := ed25519.GenerateKey(nil)
		fixture.Must(c.t, err)
		csr, err := identity.CSR(key)
		fixture.Must(c.t, err)
		c.do(registrar.Network.AddRegistrant(ctx, &nodepb.AddRegistrantRequest{Id: id, Name: "单位" + id, Csr: csr, PublicKey: public}))
		c.unitKey = key
		c.note("Registrants.id", id)
	}
	c.note("unit", usedUnit)
	c.note("registrant", usedUnit)

	offer := &nodepb.ProposeUnitAgreementRequest{Id: usedUnit, Agreement: "协议〔2026〕1号", Use: true, Custody: registry.CustodyAtRegistration}
	c.approvedBy("deputy")(registrar.Registrants.Propose(ctx, offer))
	entry, err := registrar.Registrants.Show(ctx, &nodepb.ShowUnitRequest{Id: usedUnit})
	fixture.Must(c.t, err)
	signature := ed25519.Sign(c.unitKey, registry.UnitAgreementStatement(usedUnit, entry.GetUnit().GetProposal()))
	c.do(c.people["unit"].Registrants.Agree(ctx, &nodepb.AgreeRequest{Signature: signature}))
}

func (c *usedCentre) changeSettings() {
	ctx, operator, registrar := c.t.Context(), c.people["operator"], c.people["registrar"]
	shown, err := operator.Settings.Show(ctx, &nodepb.ShowSettingsRequest{})
	fixture.Must(c.t, err)
	shown.Values.CertificateTitle, shown.Values.PublicUrl, shown.Values.AutomaticVerification = "登记证明", new("https://da.example"), new(false)
	c.do(operator.Settings.Change(ctx, &nodepb.ChangeSettingsRequest{Revision: shown.GetRevision(), Values: shown.GetValues()}))

	c.approvedBy("registrar")(operator.Administration.ChangeNames(ctx, &nodepb.InstitutionNames{Authority: "某市档案局", Archive: "某市档案馆"}))
	c.do(registrar.Administration.PutTarget(ctx, &nodepb.CoverageTarget{Name: "规划", Area: usedCode, By: "2099-12-31", Percent: 80}))
	c.do(registrar.Statements.Put(ctx, &nodepb.PutStatementRequest{Scanner: "杀毒软件每日更新", Process: "专人专机接收"}))
	c.do(operator.Recovery.ChangePlan(ctx, &nodepb.ChangePlanRequest{Contacts: []string{"值班室"}}))

	policy := &nodepb.AutoApproveRequest{Name: "夏季", Registrant: usedCode + "/stranger", Results: []string{"PASS"}, ValidSeconds: 200 * 24 * 3600}
	c.approvedBy("deputy")(registrar.Network.AutoApprove(ctx, policy))

	c.stop() // settings take effect at a start
	c.start()
	c.catchUp()
}

func (c *usedCentre) limitAccounts() {
	for name, limits := range map[string]*nodepb.Limits{"limited": {Units: []string{usedCode + "/stranger"}}, "reader": {PublicOnly: true}} {
		c.approvedBy("operator")(c.people["security"].Accounts.Limit(c.t.Context(), &nodepb.LimitRequest{Account: name, Limits: limits}))
	}
}

// submit sends one record as the unit, and returns the ID of the submission once it is inspected.
func (c *usedCentre) submit(rec intake.Record, files map[string]string, change ...func(*intake.Submission)) string {
	c.t.Helper()
	var contents []*nodepb.SubmitRequest
	for i, path := range slices.Sorted(maps.Keys(files)) {
		content := []byte(files[path])
		rec.Files = append(rec.Files, intake.File{Path: path, SizeBytes: int64(len(content)), SHA256: digest.Of(content), SM3: digest.OfSM3(content)})
		contents = append(contents, &nodepb.SubmitRequest{Part: &nodepb.SubmitRequest_File{File: &nodepb.FileData{File: uint32(i), Data: content, Last: true}}})
	}

	sub := &intake.Submission{Registrant: usedUnit, Authority: usedCode, Records: []intake.Record{rec}}
	for _, f := range change {
		f(sub)
	}
	description, err := intake.Encode(sub)
	fixture.Must(c.t, err)
	id, signature := c.helpers().Sign(c.t, sub)

	stream, err := c.people["unit"].Submissions.Submit(c.t.Context())
	fixture.Must(c.t, err)
	announcement := &nodepb.SubmitRequest_Announcement{Announcement: &nodepb.Announcement{Submission: description, Signature: signature}}
	for _, m := range append([]*nodepb.SubmitRequest{{Part: announcement}}, contents...) {
		fixture.Must(c.t, stream.Send(m))
	}
	for err = stream.CloseSend(); err == nil; {
		_, err = stream.Recv()
	}
	if err != io.EOF {
		c.t.Fatalf("submit %s: %v", rec.Title, err)
	}

	c.awaitSubmission(id.Hex(), func(s *nodepb.Submission) bool { return s.GetInspection() != "" })
	return id.Hex()
}

// helpers returns those of the services' tests, for the node that runs now.
func (c *usedCentre) helpers() *servicetest.Centre {
	centre := &testCentre{c.node(), &servicetest.Centre{Unit: c.unitKey}}
	centre.share()
	return centre.Centre
}

func (c *usedCentre) awaitSubmission(id string, holds func(*nodepb.Submission) bool) (s *nodepb.Submission) {
	c.t.Helper()
	await(c.t, "submission "+id, func() bool {
		var err error
		s, err = c.people["registrar"].Submissions.Show(c.t.Context(), &nodepb.ShowSubmissionRequest{Id: id})
		return err == nil && holds(s)
	})
	return s
}

// accept has a submission registered, and returns the number of its record.
func (c *usedCentre) accept(id string) string {
	c.t.Helper()
	c.do(c.people["registrar"].Submissions.Decide(c.t.Context(), &nodepb.DecideRequest{Id: id, Verdict: "accept", Acknowledgement: "已核对"}))
	number := c.awaitSubmission(id, func(s *nodepb.Submission) bool { return len(s.GetNumbers()) > 0 }).GetNumbers()[0]

	return number
}

// askAbout adds a record that was submitted to the questions, with its submission and first item.
func (c *usedCentre) askAbout(number string) string {
	submission := hex.EncodeToString(c.record(number).GetSubmission())
	c.note("Submissions.id", submission)
	c.note("Viewer.id", submission)
	c.noteRecord(number)
	return number
}

func (c *usedCentre) noteRecord(number string) {
	c.note("number", number)
	c.note("Items.id", firstItem(number))
}

func (c *usedCentre) register(title string, metadata ...intake.Element) string {
	c.t.Helper()
	c.note("digest", fixture.SHA256(title+"的正文"))
	return c.askAbout(c.accept(c.submit(intake.Record{Title: title, Metadata: metadata}, map[string]string{"正文.txt": title + "的正文"})))
}

func (c *usedCentre) record(number string) *registrypb.Record {
	rec, err := c.node().ledger.State().RecordByNumber(number)
	fixture.Must(c.t, err)
	return rec
}

func (c *usedCentre) submitAndAmend() {
	first := c.register("社保名册")
	c.accept(c.submit(intake.Record{Title: "社保名册（更正）", Amends: first}, map[string]string{"正文.txt": "更正后的名册"}))

	whole := c.askAbout(c.accept(c.submit(intake.Record{Title: "工资表"}, map[string]string{"一月.txt": "一", "二月.txt": "二", "三月.txt": "三"})))
	part := c.accept(c.submit(intake.Record{Title: "工资表（更正）", Amends: whole}, map[string]string{"一月.txt": "壹"}))
	withdrawal := &nodepb.WithdrawLeftOutRequest{Number: whole, Items: []string{item.ID{Record: whole, Ordinal: 2}.String()}, Reason: "误收"}
	c.approvedBy("deputy")(c.people["registrar"].Amendments.Withdraw(c.t.Context(), withdrawal))
	c.note("Amendments.id", fmt.Sprintf("%x", c.record(part).GetSubmission()))
	c.note("Items.id", item.ID{Record: whole, Ordinal: 3}.String()) // it stays

	catalogued := c.askAbout(c.accept(c.submit(intake.Record{Title: "文书档案", Form: "table"}, servicetest.CataloguedDelivery())))
	c.note("Items.id", item.ID{Record: catalogued, Ordinal: 3}.String()) // a trade secret
	c.note("text", "退休", "采购报价", "权属证明")

	c.accept(c.submit(intake.Record{Title: "联办件"}, map[string]string{"正文.txt": "联办"}, func(sub *intake.Submission) {
		sub.Case, sub.Agencies = "案件1号", []string{usedCode + "/stranger", usedUnit}
	}))
	c.note("Records.id", "案件1号")
	c.note("case", "案件1号")

	ctx, mistaken := c.t.Context(), c.register("重复登记")
	c.do(c.people["registrar"].Records.PrepareCancellation(ctx, &nodepb.PrepareCancellationRequest{Number: mistaken, Reason: "重复"}))
	c.do(c.people["deputy"].Records.Cancel(ctx, &nodepb.CancelRequest{Number: mistaken, Seed: c.record(mistaken).GetCancellation().GetSeed()}))
}

func (c *usedCentre) submitSeries() {
	for _, content := range []string{"数据库第一版", "数据库第二版"} {
		v := c.helpers().Version(c.t, "db", content, func(sub *intake.Submission) {
			sub.Registrant, sub.Authority, sub.Records[0].Metadata = usedUnit, usedCode, nil
		})
		fixture.Must(c.t, c.node().services.Series.Submit(v))
		c.awaitSubmission(v.Reply.GetId(), func(s *nodepb.Submission) bool { return s.GetInspection() != "" })
		c.accept(v.Reply.GetId())
	}
	c.note("Series.name", "db")
}

// transferRecord takes a record through a whole transfer, and returns the ID of that.
func (c *usedCentre) transferRecord(number string) string {
	ctx, registrar, unit := c.t.Context(), c.people["registrar"], c.people["unit"]
	var x *nodepb.CustodyTransfer
	c.retry("the transfer", func() (err error) { // it needs the item list
		x, err = registrar.Custody.Open(ctx, &nodepb.OpenTransferRequest{Unit: usedUnit, Numbers: []string{number}})
		return err
	})
	id := x.GetId()
	c.do(unit.Custody.Opinion(ctx, &nodepb.OpeningOpinionRequest{Id: id, Disclosure: "依申请公开"}))
	c.retry("the unit's signature", func() (err error) { // it follows the inspection
		if x, err = unit.Custody.Show(ctx, &nodepb.ShowTransferRequest{Id: id}); err == nil {
			signature := ed25519.Sign(c.unitKey, registry.TransferStatement(x.GetRegistered()))
			_, err = unit.Custody.Sign(ctx, &nodepb.SignTransferRequest{Id: id, Signature: signature})
		}
		return err
	})
	c.approvedBy("deputy")(registrar.Custody.Accept(ctx, &nodepb.AcceptTransferRequest{Id: id, Unit: usedUnit, Count: x.GetCount(), Statement: x.GetStatement()}))
	return id
}

func (c *usedCentre) transferAndOpen() {
	ctx, registrar := c.t.Context(), c.people["registrar"]
	number := c.accept(c.submit(intake.Record{Title: "旧文书", Form: "table"}, map[string]string{
		"目录.csv": "档号,题名,责任者,日期,保管期限\nA,章程,某甲,19900305,永久\nB,纪要,某乙,19900306,永久\n", "A.txt": "一", "B.txt": "二",
	}))

	c.noteRecord(number)
	c.note("Items.id", item.ID{Record: number, Ordinal: 2}.String())

	c.note("Custody.id", c.transferRecord(number))

	var due *nodepb.ListOpeningsReply
	await(c.t, "two items to open", func() bool {
		due, _ = registrar.Openings.List(ctx, &nodepb.ListOpeningsRequest{})
		return len(due.GetItems()) == 2
	})
	for i, decision := range []string{"opened", "closed"} {
		req := &nodepb.DecideOpeningRequest{Items: []*nodepb.ReviewedItem{due.GetItems()[i].GetItem()}, Decision: decision, Reason: "已审核"}
		c.approvedBy("deputy")(registrar.Openings.Decide(ctx, req))
		c.note("Openings.state", decision)
	}
}

// retry repeats a call that is refused until a job has done its work.
func (c *usedCentre) retry(what string, call func() error) {
	c.t.Helper()
	var err error
	defer func() {
		if err != nil {
			c.t.Log(err)
		}
	}()
	await(c.t, what, func() bool {
		err = call()
		return err == nil
	})
}

func (c *usedCentre) importSettings() *nodepb.ImportSettings {
	return &nodepb.ImportSettings{Name: "旧馆藏", Folder: c.source, Catalogues: []string{filepath.Join(c.source, "目录.csv")}}
}

// importHoldings imports five items. Three look classified: one is cleared, one confirmed, and one question stays open.
func (c *usedCentre) importHoldings() {
	ctx, custodian := c.t.Context(), c.people["custodian"]
	settings, rows := c.importSettings(), "档号,题名,责任者,日期,保管期限\n"
	for i, text := range []string{"通知", "批复", "机密★10年\n已解密", "机密★10年\n确系涉密", "机密★10年\n待核实"} {
		code := fmt.Sprintf("J001-WS·2020-Y-%04d", i+1)
		rows += fmt.Sprintf("%s,馆藏%d号,某县政府,20200305,永久\n", code, i+1)
		fixture.Must(c.t, os.WriteFile(filepath.Join(c.source, code+".txt"), []byte(text+"\n"), 0o600))
	}
	fixture.Must(c.t, os.WriteFile(settings.GetCatalogues()[0], []byte(rows), 0o600))

	status, err := custodian.Imports.Plan(ctx, &nodepb.PlanImportRequest{Settings: settings})
	fixture.Must(c.t, err)
	id := status.GetId()
	awaitImport := func(what string, holds func() bool) {
		await(c.t, what, func() bool {
			status, _ = custodian.Imports.Show(ctx, &nodepb.ImportRequest{Id: id})
			return holds()
		})
	}

	awaitImport("the plan", func() bool { return status.GetPlan() != "" })
	start := &nodepb.StartImportRequest{Id: id, Plan: status.GetPlan(), Name: settings.GetName(), Folder: c.source, Sums: status.GetSums()}
	c.approvedBy("registrar")(custodian.Imports.Start(ctx, start))
	awaitImport("two items", func() bool { return status.GetSums().GetRegistered().GetItems() == 2 })

	_, err = c.people["registrar"].Browsers.Invite(ctx, &nodepb.InviteBrowserRequest{Unit: usedCode + "/archive"})
	waitingID(c.t, err) // its first key would open what was imported

	questions, err := custodian.Imports.Problems(ctx, &nodepb.ListImportProblemsRequest{Id: id, Kind: importplan.KindQuestion})
	if err != nil || len(questions.GetProblems()) != 3 {
		c.t.Fatalf("the questions are %v, %v; want three", questions, err)
	}
	for i, answer := range []string{"cleared", "confirmed"} {
		items := []string{questions.GetProblems()[i].GetItem()}
		c.do(custodian.Imports.Answer(ctx, &nodepb.AnswerImportRequest{Id: id, Items: items, Answer: answer, Reason: "已核实"}))
	}
	awaitImport("the cleared item", func() bool { return status.GetSums().GetRegistered().GetItems() == 3 && status.GetEndedAtMillis() != 0 })
	c.do(custodian.Imports.Limit(ctx, &nodepb.LimitImportRequest{Id: id, Limits: &nodepb.ImportLimits{BytesPerSecond: 1 << 30}}))

	c.retry("the name of the fonds", func() error { // it needs the index
		return errorOf(custodian.FondsNames.Put(ctx, &nodepb.FondsName{Fonds: "J001", Name: "某县人民委员会"}))
	})

	c.note("Imports.id", id)
	c.note("ImportChecks.id", id)
	c.note("Imports.item", questions.GetProblems()[1].GetItem(), questions.GetProblems()[2].GetItem())
	c.note("Imports.path", c.source)
	c.note("text", "馆藏")
	fixture.Must(c.t, c.node().ledger.State().Imported(usedCode, 0, func(rec *registrypb.Record) bool {
		c.noteRecord(rec.GetNumber())
		c.note("Corrections.id", servicetest.ItemID(rec, 1))
		return false
	}))
	c.addScan(c.values["Corrections.id"][0])
}

// addScan gives an item a further page, which its answers then list.
func (c *usedCentre) addScan(item string) {
	page := []byte("补扫的一页")
	scan := &nodepb.NewScan{Item: item, Reason: "漏扫", Files: []*nodepb.ItemFile{
		{Path: "补.txt", SizeBytes: uint64(len(page)), Sha256: digest.Of(page).Hex(), Sm3: digest.OfSM3(page).Hex()},
	}}
	var id string
	var err error
	await(c.t, "the item's list", func() bool {
		id, err = c.people["custodian"].AddScan(c.t.Context(), scan, func(int) (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(page)), nil })
		return rpc.Reason(err) != "NOT_PUBLISHED"
	})
	fixture.Must(c.t, err)
	c.awaitSubmission(id, func(s *nodepb.Submission) bool { return s.GetInspection() != "" })
	c.accept(id)
}

// correctItem changes fields that the catalogue lacks. A plan that is made again would list any other as a difference.
func (c *usedCentre) correctItem() {
	ctx, corrections := c.t.Context(), c.people["custodian"].Corrections
	req, err := corrections.Check(ctx, servicetest.CorrectionOf(c.values["Corrections.id"][0], "文号=县政发1号", "开放利用意见=开放"))
	fixture.Must(c.t, err)
	c.approvedBy("registrar")(corrections.Correct(ctx, req))
}

// submitScans has OCR read a name on one scan, and a secrecy mark on another, which the inspection has missed.
func (c *usedCentre) submitScans() {
	ctx, custodian := c.t.Context(), c.people["custodian"]
	scan := func(title string, width int) string {
		var b bytes.Buffer
		fixture.Must(c.t, png.Encode(&b, &image.Gray{Pix: bytes.Repeat([]byte{255}, width*400), Stride: width, Rect: image.Rect(0, 0, width, 400)}))
		return c.accept(c.submit(intake.Record{Title: title}, map[string]string{"扫描.png": b.String()}))
	}

	c.do(custodian.FullText.Pause(ctx, &nodepb.PauseFullTextRequest{}))
	c.reader.reads(c.t, "文头", "文头")
	scan("退休证", 300)
	c.note("FullText.item", firstItem(c.askAbout(scan("会议材料", 500))))

	c.reader.reads(c.t, "王秀英", "机密★10年")
	c.do(custodian.FullText.Resume(ctx, &nodepb.PauseFullTextRequest{}))
	c.note("text", "王秀英", "重读", "会议材料")
}

// limitOCR waits for the text of both scans, and then pauses and limits OCR.
func (c *usedCentre) limitOCR() {
	ctx, custodian := c.t.Context(), c.people["custodian"]
	await(c.t, "the name in one scan, and the other withheld", func() bool {
		found, _ := custodian.ItemSearch.List(ctx, &nodepb.ListItemsRequest{Text: "王秀英"})
		status, _ := custodian.FullText.Show(ctx, &nodepb.ShowFullTextRequest{})
		return len(found.GetHits()) == 1 && len(status.GetWithheld()) == 1
	})

	await(c.t, "the backup of the text", func() bool { // its job would wait until the centre is idle
		c.do(c.node().services.Search.BackUpScans(ctx))
		unsaved, err := c.node().services.ItemIndex.Unsaved(ctx, time.Now(), 1)
		return err == nil && len(unsaved) == 0
	})

	c.reader.reads(c.t, "重读", "重读") // a page that is read twice changes the answers
	c.do(custodian.FullText.Limit(ctx, &nodepb.FullTextLimits{Hours: "22-6", Units: []string{usedUnit}}))
	c.do(custodian.FullText.Pause(ctx, &nodepb.PauseFullTextRequest{}))
}

func expiredTerms() []intake.Element {
	return []intake.Element{{Name: "年度", Value: "2001"}, {Name: "保管期限", Value: "10年"}}
}

func (c *usedCentre) holdAndBlock() {
	ctx, custodian := c.t.Context(), c.people["custodian"]
	c.do(custodian.Disposals.Hold(ctx, &nodepb.HoldRecordRequest{Number: c.register("涉诉合同", expiredTerms()...), Reason: "诉讼"}))

	blocked := c.register("封存材料")
	c.awaitFileLists()
	c.do(custodian.Purges.Block(ctx, &nodepb.BlockRecordRequest{Number: blocked, Reason: "待查"}))
	c.note("text", "封存材料")
}

func (c *usedCentre) purgeAndDispose() {
	ctx, registrar, deputy := c.t.Context(), c.people["registrar"], c.people["deputy"]
	expired, secret := c.register("值班记录", expiredTerms()...), c.register("误交密件")
	mixed := c.accept(c.submit(intake.Record{Title: "混合期限", Form: "table"}, map[string]string{
		"目录.csv": "档号,题名,责任者,日期,保管期限\nC,决定,某甲,20010305,永久\nD,会议通知,某乙,20010305,10年\n", "C.txt": "三", "D.txt": "四",
	}))
	c.noteRecord(mixed)
	c.awaitFileLists()
	c.awaitCopies()

	expiredItem := item.ID{Record: mixed, Ordinal: 2}.String()
	c.note("Items.id", expiredItem)
	var disposal *nodepb.Disposal
	c.retry("the appraisal", func() (err error) { // it needs the item list
		report := servicetest.ReportOn(c.t, c.record(expired), &registrypb.Record{Number: expiredItem})
		disposal, err = registrar.Disposals.Appraise(ctx, &nodepb.AppraiseRequest{Report: report})
		return err
	})
	c.do(deputy.Disposals.Approve(ctx, &nodepb.DecideDisposalRequest{Id: disposal.GetId()}))
	await(c.t, "the release", func() bool { // it waits for the holders
		released, err := deputy.Disposals.Release(ctx, &nodepb.ReleaseDisposalRequest{Id: disposal.GetId(), Witnesses: []string{"甲", "乙"}})
		fixture.Must(c.t, err)
		return released.GetDestroyed() > 0
	})
	c.note("Disposals.id", disposal.GetId())

	purge, err := registrar.Purges.Block(ctx, &nodepb.BlockRecordRequest{Number: secret, Reason: "涉密"})
	fixture.Must(c.t, err)
	c.do(deputy.Purges.Approve(ctx, &nodepb.ApprovePurgeRequest{Number: secret, Id: purge.GetId()}))
	c.note("text", "值班记录", "误交密件")

	await(c.t, "the end of the disposal and the purge", func() bool {
		d, _ := registrar.Disposals.Show(ctx, &nodepb.ShowDisposalRequest{Id: disposal.GetId()})
		p, _ := registrar.Purges.Show(ctx, &nodepb.ShowPurgeRequest{Number: secret})
		return d.GetState() == "done" && p.GetState() == "done"
	})
}

func (c *usedCentre) purgeItem() {
	ctx, registrar := c.t.Context(), c.people["registrar"]
	number := c.accept(c.submit(intake.Record{Title: "夹带密件"}, map[string]string{"1布防.txt": "五", "2通知.txt": "六"}))
	c.awaitFileLists()

	classified := []string{firstItem(number)}
	var purge *nodepb.RecordPurge
	c.retry("the block", func() (err error) {
		if _, err = registrar.Items.Show(ctx, &nodepb.ShowItemRequest{Id: classified[0]}); err == nil {
			purge, err = registrar.Purges.Block(ctx, &nodepb.BlockRecordRequest{Number: number, Reason: "涉密", Items: classified})
		}
		return err
	})
	c.do(c.people["deputy"].Purges.Approve(ctx, &nodepb.ApprovePurgeRequest{Number: number, Id: purge.GetId(), Items: classified}))
	await(c.t, "the end of the item's purge", func() bool {
		purge, _ = registrar.Purges.Show(ctx, &nodepb.ShowPurgeRequest{Number: number})
		return purge.GetState() == "done"
	})

	c.note("Items.id", classified[0], item.ID{Record: number, Ordinal: 2}.String())
}

// awaitFileLists waits until the catalogue has the files of every record.
func (c *usedCentre) awaitFileLists() {
	c.t.Helper()
	await(c.t, "the file lists", func() bool {
		watermark, _ := c.node().services.Catalogue.Watermark(c.t.Context())
		_, unlisted, err := c.node().services.Catalogue.Formats(c.t.Context())
		return err == nil && unlisted == 0 && watermark == c.node().ledger.State().Size()
	})
}

// awaitCopies waits until both holders have confirmed the newest backup.
func (c *usedCentre) awaitCopies() {
	c.t.Helper()
	await(c.t, "two off-site copies", func() bool {
		reply, _ := c.people["operator"].Backups.Holders(c.t.Context(), &nodepb.ListHoldersRequest{})
		behind := func(h *nodepb.Holder) bool { return h.GetSequence() < h.GetNewest() }
		return len(reply.GetHolders()) >= 2 && !slices.ContainsFunc(reply.GetHolders(), behind)
	})
}

func (c *usedCentre) requestAccess() {
	ctx, unit := c.t.Context(), c.people["unit"]
	for _, verdict := range []string{"approved", "refused", "open"} {
		req := &nodepb.UseRequest{Id: hex.EncodeToString(ledger.NewDatedID(time.Now())), Selection: &nodepb.Selection{Unit: usedUnit}, Purpose: "原件受潮"}
		req.Signature = ed25519.Sign(c.unitKey, use.Statement(usedCode, usedUnit, req))
		c.do(unit.Uses.Request(ctx, req))
		if verdict != "open" {
			c.do(c.people["custodian"].Uses.Decide(ctx, &nodepb.DecideUseRequest{Id: req.GetId(), Approve: verdict == "approved", Reason: "已审核"}))
		}
		c.note("Uses.id", req.GetId())
		c.note("Uses.use", req.GetId())
	}

	question := &nodepb.Question{Files: []string{fixture.SHA256("别人的")}, Purpose: "核对", Others: true}
	asked, err := unit.Verifications.Ask(ctx, &nodepb.AskRequest{Question: question})
	fixture.Must(c.t, err)
	c.note("Verifications.id", asked.GetId())
}

func (c *usedCentre) supervise() {
	step := &nodepb.MatterStep{Kind: supervision.Plan, Text: "年度检查", UntilMillis: time.Now().AddDate(0, 1, 0).UnixMilli()}
	matter, err := c.people["registrar"].Supervision.Add(c.t.Context(), &nodepb.AddStepRequest{Unit: usedUnit, Step: step})
	fixture.Must(c.t, err)
	c.note("Supervision.id", matter.GetId())
}

// leaveWorkInHand leaves a submission without a decision, and a call without its second officer.
func (c *usedCentre) leaveWorkInHand() {
	c.undecided = c.submit(intake.Record{Title: "待审材料"}, map[string]string{"正文.txt": "尚未决定"})

	_, err := c.people["operator"].Accounts.Close(c.t.Context(), &nodepb.AccountRequest{Account: "supervisor"})
	waitingID(c.t, err)
}

func (c *usedCentre) guardAndAppoint() {
	ctx := c.t.Context()
	c.do(c.people["registrar"].Guards.TurnOn(ctx, &nodepb.GuardRequest{}))
	c.province.do(c.province.people["security"].Guards.Stop(ctx, &nodepb.GuardRequest{Centre: usedCode}))

	c.approvedBy("operator")(c.people["security"].Staffing.Change(ctx, &nodepb.ChangeStaffingRequest{Staffing: string(account.Small)})) // only it appoints
	c.appoint(c.province)

	fixture.Must(c.t, c.county.node().accounts.SetStaffing(account.Small))
	c.county.appoint(c.staffedCentre)
	c.note("Duties.centre", c.county.cfg.Centre)
	c.note("LowerLogbooks.server_id", c.county.node().serverID)
}

func (c *usedCentre) offlineSet() *nodepb.WriteSetRequest {
	return &nodepb.WriteSetRequest{Set: "a", Medium: "drive", Folder: c.media, OwnDisk: true}
}

func (c *usedCentre) drillAndWriteOffline() {
	ctx, operator := c.t.Context(), c.people["operator"]
	c.awaitCopies()
	fixture.Must(c.t, invoke(ctx, operator, nodepb.Drills_Run_FullMethodName, &nodepb.RunDrillRequest{}))
	drills, err := operator.Drills.List(ctx, &nodepb.ListDrillsRequest{})
	fixture.Must(c.t, err)
	c.note("Drills.id", drills.GetDrills()[0].GetId())

	c.do(operator.OfflineSets.Write(ctx, c.offlineSet()))
	await(c.t, "the offline set", func() bool {
		run, _ := operator.OfflineSets.Run(ctx, &nodepb.ShowOfflineSetsRequest{})
		return run.GetState() == "done"
	})
	c.note("OfflineSets.set", c.offlineSet().GetSet())
}

func (c *usedCentre) seedAndPause() {
	ctx := c.t.Context()
	c.awaitCopies()
	fixture.Must(c.t, c.county.node().Escrow(ctx, identity.Secret{2}, 2, 3)) // this makes its repository
	c.catchUp()

	drives := &nodepb.AnnounceDrivesRequest{Holder: usedCode, UntilMillis: time.Now().AddDate(0, 0, 20).UnixMilli()}
	c.do(c.county.people["operator"].Seedings.Announce(ctx, drives))
	c.do(c.people["operator"].Transport.Pause(ctx, &nodepb.PauseRequest{Centre: c.county.cfg.Centre, Reason: "线路检修"}))
}

func firstItem(number string) string { return item.ID{Record: number, Ordinal: 1}.String() }
