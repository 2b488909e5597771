package integration

import (
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"

	"dengbei/chunkstore/chunktest"
	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/internal/custody/opening"
	"dengbei/node/internal/custody/purge"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/holdings/search"
	"dengbei/node/nodepb"
	"dengbei/registry/intake"
	"dengbei/registry/item"
)

var itemSeed = flag.Uint64("item-seed", 1, "chooses the sequences of TestEveryViewOfAnItemAgrees")

// itemModel is what should be true of item A. Its record also has B, with the same term, and C, which is permanent.
type itemModel struct {
	title, term string
	parts       []modelPart // oldest first
	conversions []modelConversion

	secret, held, leftOut, cancelled, purged bool
	shared, neighbourDestroyed               bool
	neighbourDropped                         bool // an amendment does not keep the entry of a destroyed item
}

// modelPart is the registered files or a scan. Each file has its name as its text.
type modelPart struct {
	id               string
	files            []string
	replaced, opened bool
}

type modelConversion struct {
	record, file string
	part         int
}

func (m *itemModel) inForce() bool { return !m.cancelled && !m.purged }

func (m *itemModel) files(replaced bool) (all []string) {
	for _, p := range m.parts {
		if p.replaced == replaced {
			all = append(all, p.files...)
		}
	}
	return all
}

// modelledItem is a centre, with the model of one of its items.
type modelledItem struct {
	*scanning
	vault  *vault
	search *search.Service
	itemModel
}

// itemKinds has the files of A and of B.
var itemKinds = map[string][2]string{"plain": {"own.txt", "next.txt"}, "shared": {"own.txt;volume.txt", "next.txt;volume.txt"}, "entry": {"", "next.txt"}}

func modelTable(rows ...string) map[string]string {
	files := map[string]string{"目录.csv": "档号,题名,日期,保管期限,文件名\n" + strings.Join(rows, "\n") + "\n"}
	for _, row := range rows {
		for _, name := range textsOf(row[strings.LastIndex(row, ",")+1:]) {
			files[name+".txt"] = name
		}
	}
	return files
}

func textsOf(names string) []string {
	return strings.Fields(strings.NewReplacer(".txt", "", ";", " ").Replace(names))
}

func newModelledItem(t *testing.T, kind string) *modelledItem {
	v, files := newVault(t), itemKinds[kind]
	c := &scanning{ItemDisposal: servicetest.NewItemDisposal(t, v.Centre), t: t, staff: v.Caller(t, "registrar", identity.Registrar)}
	delivered := modelTable("A,章程,19900305,10年,"+files[0], "B,通知,19900305,10年,"+files[1], "C,名册,19900305,永久,last.txt")
	var metadata []intake.Element
	if kind == "entry" { // only a catalogue in the form of an import can have one
		delivered["目录.csv"] = "档号,题名,日期,保管期限,数字化状态,文件路径\nA,章程,19900305,10年,未数字化,\nB,通知,19900305,10年,,next.txt\nC,名册,19900305,永久,,last.txt\n"
		metadata = []intake.Element{{Name: "目录列对应", Value: "存量导入目录=目录.csv"}}
	}
	c.rec = c.Listed("table", delivered, metadata...)

	model := itemModel{title: "章程", term: "10", parts: []modelPart{{id: c.id(1), files: textsOf(files[0])}}, shared: kind == "shared"}
	return &modelledItem{c, v, c.WithoutOCR(), model}
}

// itemAction does nothing where the product does not offer it. One that needs the archive's custody transfers the record first.
type itemAction struct {
	name string
	do   func(*modelledItem)
}

var itemActions = []itemAction{
	{"correct", (*modelledItem).correct}, {"relabel", (*modelledItem).relabel},
	{"scan", func(m *modelledItem) { m.addScan(false) }}, {"replace", func(m *modelledItem) { m.addScan(true) }},
	{"convert", (*modelledItem).convert}, {"appraise", (*modelledItem).appraise}, {"hold", (*modelledItem).hold},
	{"open", (*modelledItem).openAll}, {"withdraw", (*modelledItem).withdraw}, {"amend", (*modelledItem).amendNeighbour},
	{"transfer", func(m *modelledItem) { m.inCustody() }}, {"cancel", (*modelledItem).cancel},
	{"destroy", (*modelledItem).destroyNeighbour}, {"purge", (*modelledItem).purgeNeighbour},
}

func (m *modelledItem) inCustody() bool {
	if m.inForce() && m.transfer == "" {
		m.transfer = m.Transferred(m.t, m.rec.GetNumber())
	}
	return m.inForce()
}

func (m *modelledItem) correct() {
	if m.inCustody() {
		m.title, m.term = m.title+"改", item.Permanent
		m.Corrected(m.t, m.id(1), "题名="+m.title, "保管期限=永久")
	}
}

func (m *modelledItem) relabel() {
	if m.inCustody() && !m.secret {
		m.Corrected(m.t, m.id(1), "密级=商业秘密")
		m.secret, m.parts[0].opened = true, false
	}
}

func (m *modelledItem) register(id digest.Digest, err error) string {
	must(m.t, err)
	m.Inspected(m.t, id, "PASS")
	must(m.t, m.Pipeline.Decide(id, "accept", m.Officer("deputy"), nil))
	m.Register(m.t)
	return m.RecordsOf(m.t, id)[0].GetNumber()
}

func (m *modelledItem) addScan(replaces bool) {
	if !m.inCustody() || m.leftOut {
		return
	}
	text := fmt.Sprint("scan", len(m.parts))
	b := m.batch(text)
	b.Scans[0].Replaces = replaces
	id := item.ID{Record: m.register(m.Rescan.Submit(m.staff, b)), Ordinal: 1}

	for i := range m.parts {
		m.parts[i].replaced = m.parts[i].replaced || replaces
	}
	m.parts = append(m.parts, modelPart{id: id.String(), files: []string{text}})
}

// convert registers a conversion of the newest files, with the fields that the item was first registered with.
func (m *modelledItem) convert() {
	part := len(m.parts) - 1
	if !m.inForce() || m.leftOut || len(m.parts[part].files) == 0 {
		return
	}
	id, err := item.ParseID(m.parts[part].id)
	must(m.t, err)

	text := fmt.Sprint("converted", len(m.conversions))
	sub := fixture.Submission(text)
	sub.Batch = recordinfo.ConversionBatch(id)
	r := &sub.Records[0]
	r.Converts, r.Files[0].Path, r.Metadata = id.Record, text+".txt", []intake.Element{{Name: "年度", Value: "1990"}, {Name: "保管期限", Value: "10年"}}

	number := m.register(m.Ingest.SubmitDerived(m.staff, sub, func(string) (io.ReadCloser, error) { return io.NopCloser(strings.NewReader(text)), nil }))
	m.conversions = append(m.conversions, modelConversion{number, text, part})
}

func (m *modelledItem) appraise() {
	if !m.purged && m.term == "10" {
		must(m.t, errorOf(m.Decide(2090, m.id(1))))
		m.term = "100"
	}
}

func (m *modelledItem) hold() {
	if !m.purged {
		must(m.t, errorOf(m.Server.Hold(m.staff, &nodepb.HoldRecordRequest{Number: m.rec.GetNumber(), Reason: "诉讼"})))
		m.held = true
	}
}

func (m *modelledItem) openAll() {
	if !m.inCustody() || m.secret {
		return
	}
	for i, p := range m.parts {
		if !p.opened && (i == 0 || !p.replaced) {
			m.review(p.id)
			m.parts[i].opened = true
		}
	}
}

func (m *modelledItem) review(id string) {
	s := opening.Server{Service: m.Openings}
	listed, err := s.List(m.staff, &nodepb.ListOpeningsRequest{Ids: []string{id}})
	if err != nil || len(listed.GetItems()) != 1 {
		m.t.Fatalf("the review lists %v, %v; want %s", listed, err, id)
	}
	items := []*nodepb.ReviewedItem{listed.GetItems()[0].GetItem()}
	must(m.t, errorOf(s.Decide(m.staff, &nodepb.DecideOpeningRequest{Items: items, Decision: "opened", Reason: "期满"})))
}

func (m *modelledItem) withdraw() {
	if m.inForce() && m.parts[0].opened {
		must(m.t, errorOf(opening.Server{Service: m.Openings}.Withdraw(m.staff, &nodepb.WithdrawOpeningRequest{Ids: []string{m.id(1)}, Reason: "有误"})))
		m.parts[0].opened = false
	}
}

func (m *modelledItem) amendNeighbour() {
	if m.inForce() && !m.leftOut {
		m.Delivered(m.t, intake.Record{Title: "更正", Form: "table", Amends: m.rec.GetNumber()}, modelTable("C,名册,19900305,永久,last.txt"))
		m.leftOut, m.neighbourDropped = true, m.neighbourDestroyed
	}
}

func (m *modelledItem) cancel() {
	if !m.inForce() || m.leftOut {
		return
	}
	r, err := m.RecordsServer().PrepareCancellation(m.staff, &nodepb.PrepareCancellationRequest{Number: m.rec.GetNumber(), Reason: "误登"})
	must(m.t, err)

	decision := &nodepb.CancelRequest{Number: m.rec.GetNumber(), Seed: r.GetRecord().GetCancellation().GetSeed()}
	must(m.t, errorOf(m.RecordsServer().Cancel(m.Caller(m.t, "deputy", identity.Registrar), decision)))
	m.cancelled = true
}

func (m *modelledItem) destroyNeighbour() {
	if !m.purged && !m.held && !m.neighbourDestroyed {
		m.Destroy(m.id(2))
		m.neighbourDestroyed = true
	}
}

// purgeNeighbour takes the whole record. What A gets back when it comes in again has tests of its own.
func (m *modelledItem) purgeNeighbour() {
	if !m.purged && !m.held {
		m.FinishPurge(m.t, m.Block(m.t, m.rec.GetNumber()))
		m.purged = true

		// The amendment has a version of C, and was blocked with it.
		purged, err := m.Ledger.State().RecordBySeq(m.rec.GetSeq())
		must(m.t, err)
		if amendment := purged.GetEnded().GetSuccessor(); amendment != "" {
			req := &nodepb.BlockRecordRequest{Number: amendment, Reason: "不涉密"}
			must(m.t, errorOf(purge.Server{Service: m.Purge}.Unblock(m.Caller(m.t, "deputy", identity.Registrar), req)))
		}
	}
}

// settle does what the background jobs would.
func (m *modelledItem) settle() {
	m.ListItems(m.t)
	m.Catalogued(m.t)
	must(m.t, errorOf(m.Base.Outbox.Some(m.t.Context())), m.search.DropDestroyedText(m.t.Context()))
	m.Indexed(m.t, m.search)
}

type itemSequence struct {
	kind    string
	actions []itemAction
}

// itemSequences returns every ordered pair of actions and some longer sequences, for each kind of item. The gate gets a sample.
func itemSequences(seed uint64) []itemSequence {
	random := rand.New(rand.NewPCG(seed, 0))
	var pairs, longer []itemSequence
	for i := range 30 {
		s := itemSequence{kind: []string{"plain", "shared", "entry"}[i%3]}
		for range 6 {
			s.actions = append(s.actions, itemActions[random.IntN(len(itemActions))])
		}
		longer = append(longer, s)
	}
	for _, s := range longer[:3] {
		for _, first := range itemActions {
			for _, second := range itemActions {
				pairs = append(pairs, itemSequence{s.kind, []itemAction{first, second}})
			}
		}
	}

	if os.Getenv(chunktest.EnvLong) != "1" {
		random.Shuffle(len(pairs), func(i, j int) { pairs[i], pairs[j] = pairs[j], pairs[i] })
		pairs, longer = pairs[:9], longer[:9]
	}

	// Few random sequences get this far before the record has ended.
	return append(slices.Concat(pairs, longer), itemSequence{"plain", slices.Concat(itemActions[2:10], itemActions[:1])})
}

func TestEveryViewOfAnItemAgrees(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	for _, s := range itemSequences(*itemSeed) {
		name := s.kind
		for _, a := range s.actions {
			name += "," + a.name
		}

		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := newModelledItem(t, s.kind)
			m.settle()
			for _, a := range s.actions {
				a.do(m)
				m.settle()
			}
			m.checkViews()
		})
	}
}
