package ingest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry/inspection/delivery"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/intake"
)

// FaultKind says why an item cannot be imported.
type FaultKind int

// The kinds, each graver than the one before.
const (
	FaultAsked      FaultKind = iota + 1 // nothing was found, and [ImportItem.Asked] is set
	FaultQuestion                        // an officer has to look at it: a secrecy mark, a broken signature, a file that was not searched
	FaultInspection                      // it has failed a check
	FaultChanged                         // a file has not the size or the digests that were given for it
	FaultRegistered                      // a record of this centre has its archival code
	FaultClassified                      // it declares a secrecy level
)

// ItemFault is the gravest kind of what was found in an item.
type ItemFault struct {
	Item     int // in [ImportRecord.Items]
	Kind     FaultKind
	Findings []ItemFinding // of that kind; none if it is classified or only asked about
}

// ItemFinding is one thing that was found.
type ItemFinding struct {
	Path     string // of the item's file; empty if it is about its row, or about all of it
	Page     int    // of that file, from 1; 0 = not known
	Why      *message.Message
	Record   string // with [FaultRegistered], the record's number
	Question string // with [FaultQuestion], or if damage is all that has failed: a digest of the finding and of the item's files, which an [Answer] names
	Suspects bool   // the question is about a secrecy mark or level that was found
}

// Answer is an officer's word that questions about an item are no obstacle. It may be stored as JSON.
type Answer struct {
	Questions []string                `json:"questions"`
	Word      fournature.Confirmation `json:"word"`
	Approver  string                  `json:"approver,omitempty"` // the second officer, without whom no damage is accepted
}

// NewAnswer returns an officer's answer to some [ItemFinding.Question]s. It counts only with a reason.
func NewAnswer(questions []string, officer identity.Subject, reason string, at time.Time) Answer {
	return Answer{Questions: questions, Word: fournature.Confirmation{
		Result: fournature.Pass, Officer: officer.String(), Role: deskOf(officer), Reason: reason, At: at.UTC(),
	}}
}

// tooSlow stands in for the report of an inspection that has run out of time.
var tooSlow = fournature.Question{Item: "TIME", Finding: fournature.Finding{
	Result: fournature.Fail, Message: fournature.Message{Zh: "检测超时", En: "the inspection took too long"},
}}

// refused is the result for a record that the quarantine has not taken.
func (r *ImportRecord) refused(ctx context.Context, cause error) (ImportResult, error) {
	var rule *intake.RuleError
	if !errors.As(cause, &rule) {
		return ImportResult{}, cause
	}
	text := rule.Error()
	found := []fournature.Question{{Item: string(rule.Rule), Finding: fournature.Finding{
		Result: fournature.Fail, Path: rule.Item, Message: fournature.Message{Zh: text, En: text},
	}}}
	if rule.Rule == intake.RuleSecrecy { // the gate names only the first, and each round copies the record
		faults, err := delivery.Classified(ctx, r.tree(), delivery.Columns(r.Record.Metadata))
		if err != nil {
			return ImportResult{}, err
		}
		for _, f := range faults {
			found = append(found, fournature.Question{Item: string(rule.Rule), Finding: fournature.Finding{
				Result: fournature.Fail, Path: f.Path, Params: f.Params,
			}})
		}
	}
	result, _, err := r.judge(ctx, found)
	result.Scans = r.Scans
	return result, err
}

func (r *ImportRecord) tree() delivery.Tree {
	return delivery.Tree{Files: r.Record.Files, Open: r.Open}
}

// judge traces obstacles to their items. If officers have answered them all, it returns the answers by ID, and else the result.
func (r *ImportRecord) judge(ctx context.Context, obstacles []fournature.Question) (ImportResult, map[string]fournature.Confirmation, error) {
	if i := slices.IndexFunc(obstacles, concernsCentre); i >= 0 {
		return ImportResult{}, nil, message.New("submission.import_check", "item", obstacles[i].Item).Wrap(rpc.ErrState)
	}
	places, err := r.places(ctx)
	if err != nil {
		return ImportResult{}, nil, err
	}
	faults, answers := make([]ItemFault, len(r.Items)), map[string]fournature.Confirmation{}
	unanswered, untraced := map[int]bool{}, false
	for _, q := range obstacles {
		n, file, ok := places.of(q.Finding)
		if len(r.Items) > 1 && (!ok || q.Code == "scan_failed") { // a scanner that has failed is not asked about the files that follow
			untraced = true
			continue
		}
		kind := kindOf(q)
		page, _ := strconv.Atoi(q.Params["page"])
		f := ItemFinding{Path: file, Page: page,
			Why: message.Worded(q.Item+": "+q.Message.En, "submission.import_finding", "item", q.Item, "text", q.Message.Zh)}
		word, answered := fournature.Confirmation{}, false
		switch kind {
		case FaultRegistered:
			f.Record = q.Params["number"]
		case FaultInspection:
			if q.Damaged() && file != "" {
				f.Question = questionOf(q, file, places.contents[n])
			}
		case FaultQuestion:
			f.Question, f.Suspects = questionOf(q, file, places.contents[n]), q.Suspects()
			word, answered = r.Items[n].answerTo(f.Question)
		}
		answers[q.ID], unanswered[n] = word, unanswered[n] || !answered
		if kind > faults[n].Kind {
			faults[n] = ItemFault{Item: n, Kind: kind}
		}
		if kind == faults[n].Kind && kind != FaultClassified {
			faults[n].Findings = append(faults[n].Findings, f)
		}
	}
	faults = slices.DeleteFunc(faults, func(f ItemFault) bool { return f.Kind == 0 || !unanswered[f.Item] })
	for _, f := range faults {
		f.dropUselessQuestions()
	}
	if len(faults) > 0 {
		return ImportResult{Faults: faults}, nil, nil
	}
	if untraced {
		return ImportResult{Split: true}, nil, nil
	}
	return ImportResult{}, answers, nil
}

// asked returns the faults of the items with an earlier question.
func (r *ImportRecord) asked() (faults []ItemFault) {
	for n, it := range r.Items {
		if it.Asked {
			faults = append(faults, ItemFault{Item: n, Kind: FaultAsked})
		}
	}
	return faults
}

// concernsCentre reports a check that stays open whatever the record holds: it needs a person, or a scanner that does not answer.
func concernsCentre(q fournature.Question) bool {
	return q.Record < 0 && q.Result == fournature.Open && q.Params["count"] == "" && q.Code != "structure_left"
}

func kindOf(q fournature.Question) FaultKind {
	switch rule := intake.Rule(q.Item); {
	case q.Result != fournature.Fail && !q.Damaged():
		return FaultQuestion
	case rule == intake.RuleSecrecy:
		return FaultClassified
	case q.Code == "code_registered":
		return FaultRegistered
	case q.Code == "" && (rule == intake.RuleDigest || rule == intake.RuleBytes): // on arrival
		return FaultChanged
	}
	return FaultInspection
}

// questionOf names a finding by what is the same in every record that its item may be in.
func questionOf(q fournature.Question, file string, content digest.Digest) string {
	text := fmt.Appendf(nil, "%s %s %s", content.Hex(), q.Item, q.Code)
	varying := []string{"problem", "row", "line", "cell"}
	if file != "" {
		text, varying = fmt.Appendf(text, " %q", q.Path), varying[:1]
	}
	for _, name := range slices.Sorted(maps.Keys(q.Params)) {
		if !slices.Contains(varying, name) {
			text = fmt.Appendf(text, " %s=%q", name, q.Params[name])
		}
	}
	return digest.Of(text).Hex()[:32]
}

func (it *ImportItem) answerTo(question string) (fournature.Confirmation, bool) {
	for _, a := range slices.Backward(it.Answers) {
		if slices.Contains(a.Questions, question) && a.Word.Result == fournature.Pass && strings.TrimSpace(a.Word.Reason) != "" {
			return a.Word, true
		}
	}
	return fournature.Confirmation{}, false
}

// itemPlaces finds the item that a finding is about.
type itemPlaces struct {
	files, rows map[string]int    // items by path, and by the place of their row as the reader of catalogues names it
	sheet       map[string]string // what precedes the number in such a place, by catalogue
	multiline   bool              // some rows have several lines
	contents    []digest.Digest   // of the paths and digests of each item's files

	holders map[string]itemlist.Holders // of shared files, by path
}

func (r *ImportRecord) places(ctx context.Context) (*itemPlaces, error) {
	p := &itemPlaces{files: map[string]int{}, rows: map[string]int{}, sheet: map[string]string{}, holders: map[string]itemlist.Holders{}}
	sums := map[string]digest.Digest{}
	for _, f := range r.Record.Files {
		sums[f.Path] = f.SHA256
	}
	for n, it := range r.Items {
		var text []byte
		for _, name := range slices.Sorted(slices.Values(it.Files)) {
			p.files[name], text = n, fmt.Appendf(text, "%q %s\n", name, sums[name].Hex())
		}
		p.contents = append(p.contents, digest.Of(text))
	}
	row := 0
	_, err := delivery.Read(ctx, r.tree(), delivery.Options{Form: r.Record.Form, Columns: delivery.Columns(r.Record.Metadata), Skim: true,
		Item: func(it *delivery.Item) error {
			p.multiline = p.multiline || slices.ContainsFunc(it.Metadata, func(e intake.Element) bool { return strings.Contains(e.Value, "\n") })
			if n := row; n < len(r.Items) {
				row++
				catalogue, _, _ := strings.Cut(it.Path, ":")
				p.rows[it.Path], p.sheet[catalogue] = n, strings.TrimRight(it.Path, "0123456789")
				if h := itemlist.HolderOf(n+1, it); h.Last > 0 {
					for _, name := range it.Files {
						p.holders[name] = append(p.holders[name], h)
					}
				}
			}
			return nil
		}})
	return p, err
}

// of returns the item of a finding, and the file if it is in one. Without ok, the item is the first.
func (p *itemPlaces) of(f fournature.Finding) (item int, file string, ok bool) {
	page, _ := strconv.Atoi(f.Params["page"])
	if on := p.holders[f.Path].On(page); len(on) > 0 { // of two, the one that begins there, where a mark stands
		return on[len(on)-1].Ordinal - 1, f.Path, true
	}
	for file = f.Path; file != ""; file = file[:max(0, strings.LastIndexByte(file, '/'))] { // it may be a member of a container
		if item, ok = p.files[file]; ok {
			return item, file, true
		}
	}
	if item, ok = p.rows[f.Path]; ok {
		return item, "", true
	}
	row := f.Params["row"]
	if !p.multiline {
		row = cmp.Or(row, f.Params["line"])
	}
	item, ok = p.rows[p.sheet[f.Path]+row]
	return item, "", ok
}

// dropArtefacts takes from the readings of an imported record what compares its rows with rows that the plan has put into other records.
func dropArtefacts(readings []fournature.Reading) {
	const sequence = "2-6"
	for i := range readings {
		r := &readings[i]
		r.Items = slices.DeleteFunc(r.Items, func(item string) bool { return item == sequence })
		r.Faults = slices.DeleteFunc(r.Faults, func(f fournature.Fault) bool { return f.Item == sequence || f.Finding.Code == "cell_volume" })
	}
}
