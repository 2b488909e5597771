package node

import (
	"bytes"
	"cmp"
	"encoding/hex"
	"fmt"
	"image"
	"image/png"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/network/cluster"
	"dengbei/node/nodepb"
	"dengbei/node/use"
	"dengbei/registry/intake"
)

// markedItem has a marker of its own in its title, in the name of its file and in its text.
type markedItem struct {
	place string // imported, delivered, transferred, waiting, or alone in its record
	kind  string // plain, restricted, secret, foreign (of another fonds), withheld, blocked, purged, rescanned, or by a correction closed or moved

	id, number, submission string
	scan                   string            // the path, if this stands for a new scan of the item
	replaced               bool              // by a later scan; its text is the part "old"
	codes                  map[string]string // for the public page, by ID and number
}

// markerPattern finds the place, the kind and the part.
var markerPattern = regexp.MustCompile(`zq([a-z]+)0([a-z]+)0(title|file|text|mark|old)`)

// commonWord is in every title and text, so that one search finds all.
const commonWord = "水利"

func (m *markedItem) marker(part string) string { return "zq" + m.place + "0" + m.kind + "0" + part }
func (m *markedItem) title() string             { return commonWord + m.marker("title") }
func (m *markedItem) path() string              { return cmp.Or(m.scan, m.marker("file")+"/1.txt") }

func (m *markedItem) text() string {
	if m.replaced {
		return commonWord + m.marker("old")
	}
	return commonWord + m.marker("text")
}

func (m *markedItem) fonds() string {
	if m.kind == "foreign" || m.kind == "moved" {
		return "J002"
	}
	return "J001"
}

func (m *markedItem) level() string {
	return cmp.Or(map[string]string{"restricted": "内部", "secret": "商业秘密", "closed": "商业秘密"}[m.kind], "公开")
}

func (m *markedItem) keeper() string {
	if m.place == "imported" {
		return "archive"
	}
	return "unit"
}

// markedCentre is a lone centre with each kind of closed item.
type markedCentre struct {
	*usedCentre
	items                []*markedItem
	imported, use        string // IDs of the import, and of an approved request for everything
	transfer, readersUse string // IDs of the transfer, and of an approved request for some items
}

func newMarkedCentre(t *testing.T) *markedCentre {
	c := &markedCentre{usedCentre: &usedCentre{reader: newScanReader(t), source: t.TempDir(), values: map[string][]string{}}}
	c.staffedCentre = newStaffedCentre(t, usedCode, c.machineSettings()+fmt.Sprintf("units_view_own: true\nimport: {folders: [%q]}\n", c.source))
	c.do(cluster.Found(c.cfg, cluster.FoundOptions{Name: "test"}))
	c.start()
	c.hire()
	awaitWhole(t, c.liveCentre)
	fixture.Must(t, c.node().Escrow(t.Context(), identity.Secret{1}, 2, 3))
	c.enterUnits()

	c.deliverMarked()
	c.importMarked()
	c.findIDs()
	c.scanAndCorrect(c.item("imported", "closed"), "密级=商业秘密")
	c.scanAndCorrect(c.item("imported", "moved"), "全宗号=J002")
	c.transfer = c.transferRecord(c.item("transferred", "plain").number)
	c.replaceTwice(c.item("transferred", "rescanned"))
	c.noteCodes()
	c.closeMarked()

	c.use = c.approve(&nodepb.Selection{All: true})
	forReader := &nodepb.Selection{}
	for _, m := range c.items {
		if m.kind == "rescanned" || m == c.item("imported", "plain") {
			forReader.Items = append(forReader.Items, m.id)
		}
	}
	c.readersUse = c.approve(forReader)
	return c
}

// catalogued adds items, and returns their files with a catalogue.
func (c *markedCentre) catalogued(place string, kinds ...string) map[string]string {
	files := map[string]string{"目录.csv": "档号,题名,全宗号,密级,责任者,日期,保管期限\n"}
	for _, kind := range kinds {
		m := &markedItem{place: place, kind: kind, replaced: kind == "rescanned"}
		first := m
		if kind == "closed" || kind == "moved" {
			first = &markedItem{kind: "plain"}
		}
		files["目录.csv"] += fmt.Sprintf("%s,%s,%s,%s,某局,19900305,永久\n", m.marker("file"), m.title(), first.fonds(), first.level())
		files[m.path()], c.items = m.text(), append(c.items, m)
	}
	return files
}

func (c *markedCentre) item(place, kind string) *markedItem {
	return c.items[slices.IndexFunc(c.items, func(m *markedItem) bool { return m.place == place && m.kind == kind })]
}

func (c *markedCentre) deliverMarked() {
	c.do(c.people["custodian"].FullText.Pause(c.t.Context(), &nodepb.PauseFullTextRequest{}))
	c.reader.reads(c.t, "文头", "文头") // the inspection misses the mark
	var scan bytes.Buffer
	fixture.Must(c.t, png.Encode(&scan, &image.Gray{Pix: bytes.Repeat([]byte{255}, 400*400), Stride: 400, Rect: image.Rect(0, 0, 400, 400)}))
	files := c.catalogued("delivered", "secret", "restricted", "foreign", "plain", "withheld")
	files[c.item("delivered", "withheld").marker("file")+"/2.png"] = scan.String()
	number := c.accept(c.submit(intake.Record{Title: "文书", Form: "table"}, files))

	c.accept(c.submit(intake.Record{Title: "旧文书", Form: "table"}, c.catalogued("transferred", "secret", "rescanned", "plain")))

	registered := len(c.items)
	waiting := c.submit(intake.Record{Title: "文书（更正）", Form: "table", Amends: number}, c.catalogued("waiting", "secret", "foreign", "plain"))
	for _, m := range c.items[registered:] {
		m.submission = waiting
	}

	for _, kind := range []string{"secret", "blocked", "purged"} {
		m := &markedItem{place: "alone", kind: kind}
		metadata := []intake.Element{{Name: "全宗号", Value: m.fonds()}, {Name: "密级", Value: m.level()}}
		c.accept(c.submit(intake.Record{Title: m.title(), Metadata: metadata}, map[string]string{m.path(): m.text()}))
		c.items = append(c.items, m)
	}
}

func (c *markedCentre) importMarked() {
	for name, content := range c.catalogued("imported", "secret", "closed", "moved", "foreign", "plain") {
		name = filepath.Join(c.source, name)
		fixture.Must(c.t, os.MkdirAll(filepath.Dir(name), 0o700))
		fixture.Must(c.t, os.WriteFile(name, []byte(content), 0o600))
	}

	ctx, custodian, settings := c.t.Context(), c.people["custodian"], c.importSettings()
	status, err := custodian.Imports.Plan(ctx, &nodepb.PlanImportRequest{Settings: settings})
	fixture.Must(c.t, err)
	c.imported = status.GetId()
	await(c.t, "the plan", func() bool {
		status, _ = custodian.Imports.Show(ctx, &nodepb.ImportRequest{Id: c.imported})
		return status.GetPlan() != ""
	})
	if status.GetSums().GetWaiting().GetItems() != 5 {
		c.t.Fatalf("the plan is %v; want five items", status)
	}

	start := &nodepb.StartImportRequest{Id: c.imported, Plan: status.GetPlan(), Name: settings.GetName(), Folder: c.source, Sums: status.GetSums()}
	c.approvedBy("registrar")(custodian.Imports.Start(ctx, start))
}

// findIDs waits until the registered items are indexed and can be proved.
func (c *markedCentre) findIDs() {
	ctx, custodian := c.t.Context(), c.people["custodian"]
	for _, m := range c.items {
		if m.place == "waiting" {
			continue
		}
		await(c.t, m.title(), func() bool {
			found, _ := custodian.ItemSearch.List(ctx, &nodepb.ListItemsRequest{}) // a search would wait for the scan
			for _, hit := range found.GetHits() {
				if x := hit.GetItem(); x.GetTitle() == m.title() {
					m.id, m.number = x.GetId(), x.GetRecord()
				}
			}
			_, err := custodian.Items.Proof(ctx, &nodepb.ShowItemRequest{Id: m.id})
			return err == nil
		})
		m.submission = hex.EncodeToString(c.record(m.number).GetSubmission())
	}
}

// addScan gives an item a new scan with the same markers. replaced says that another will follow.
func (c *markedCentre) addScan(m *markedItem, replaced bool) {
	scan := &markedItem{place: m.place, kind: m.kind, replaced: replaced}
	ctx, custodian, content := c.t.Context(), c.people["custodian"], []byte(scan.text()+"补扫")
	file := &nodepb.ItemFile{Path: fmt.Sprint(m.marker("file"), len(c.items), ".txt"), SizeBytes: uint64(len(content)), Sha256: digest.Of(content).Hex(), Sm3: digest.OfSM3(content).Hex()}
	stream, err := custodian.ItemScans.Add(ctx)
	fixture.Must(c.t, err)
	announced := &nodepb.NewScan{Item: m.id, Reason: "漏页", Replaces: m.replaced, Files: []*nodepb.ItemFile{file}}
	fixture.Must(c.t, stream.Send(&nodepb.AddScanRequest{Part: &nodepb.AddScanRequest_Scan{Scan: announced}}))
	fixture.Must(c.t, stream.Send(&nodepb.AddScanRequest{Part: &nodepb.AddScanRequest_Data{Data: content}}))
	fixture.Must(c.t, stream.CloseSend())
	added, err := stream.Recv()
	fixture.Must(c.t, err)

	scan.submission = added.GetSubmission()
	c.awaitSubmission(scan.submission, func(s *nodepb.Submission) bool { return s.GetInspection() != "" })
	scan.number = c.accept(scan.submission)
	c.retry("the list of the scan", func() error {
		x, err := custodian.Items.Show(ctx, &nodepb.ShowItemRequest{Id: firstItem(scan.number)})
		if err == nil {
			scan.id, scan.scan = x.GetId(), x.GetFiles()[0].GetPath()
		}
		return err
	})
	c.items = append(c.items, scan)
	c.awaitIndex()
}

func (c *markedCentre) replaceTwice(m *markedItem) {
	c.addScan(m, true)
	c.addScan(m, false)
}

// noteCodes keeps what papers carry that were printed before their records were blocked.
func (c *markedCentre) noteCodes() {
	for _, m := range c.items {
		if m.place != "waiting" {
			code := func(subject string) string {
				return c.node().services.Certificates.PaperCheck(c.record(m.number), subject).GetCode()
			}
			m.codes = map[string]string{m.id: code(m.id), m.number: code(m.number)}
		}
	}
}

// scanAndCorrect gives an item a new scan, which the correction must close too.
func (c *markedCentre) scanAndCorrect(m *markedItem, change string) {
	ctx, custodian := c.t.Context(), c.people["custodian"]
	c.addScan(m, false)

	req, err := custodian.Corrections.Check(ctx, servicetest.CorrectionOf(m.id, change))
	fixture.Must(c.t, err)
	if len(req.GetEffects()) > 0 {
		c.approvedBy("registrar")(custodian.Corrections.Correct(ctx, req))
	} else {
		c.do(custodian.Corrections.Correct(ctx, req))
	}
	c.awaitIndex()
}

func (c *markedCentre) awaitIndex() {
	await(c.t, "the index", func() bool {
		found, err := c.people["custodian"].ItemSearch.List(c.t.Context(), &nodepb.ListItemsRequest{})
		return err == nil && !found.GetCoverage().GetIncomplete()
	})
}

func (c *markedCentre) closeMarked() {
	ctx, custodian := c.t.Context(), c.people["custodian"]
	c.reader.reads(c.t, "机密★10年", "机密★10年")
	c.do(custodian.FullText.Resume(ctx, &nodepb.PauseFullTextRequest{}))

	c.awaitFileLists()
	c.do(custodian.Purges.Block(ctx, &nodepb.BlockRecordRequest{Number: c.item("alone", "blocked").number, Reason: "待查"}))
	number := c.item("alone", "purged").number
	purge, err := c.people["registrar"].Purges.Block(ctx, &nodepb.BlockRecordRequest{Number: number, Reason: "涉密"})
	fixture.Must(c.t, err)
	c.do(c.people["deputy"].Purges.Approve(ctx, &nodepb.ApprovePurgeRequest{Number: number, Id: purge.GetId()}))

	await(c.t, "the withheld item and the purge", func() bool {
		status, _ := custodian.FullText.Show(ctx, &nodepb.ShowFullTextRequest{})
		return len(status.GetWithheld()) == 1 && c.record(number).GetPurgedAtMillis() != 0
	})
}

// approve returns a request that leaves only the rights to an item between a custodian and its content.
func (c *markedCentre) approve(sel *nodepb.Selection) string {
	ctx := c.t.Context()
	id := use.NewID(time.Now())
	c.retry("the request", func() error { // it needs the catalogue
		req := &nodepb.UseRequest{Id: id, Selection: sel, Purpose: "审理", Recipient: "某法院", Basis: "调取函"}
		return errorOf(c.people["registrar"].Uses.Request(ctx, req))
	})
	c.do(c.people["custodian"].Uses.Decide(ctx, &nodepb.DecideUseRequest{Id: id, Approve: true, Restores: 1000}))
	return id
}
