package fournature

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"

	"dengbei/registry/intake"
	"dengbei/registry/internal/clip"
	"dengbei/registry/internal/secrecy"
	"dengbei/registry/text/typed"
)

// secrecy is X-1: a delivery that declares a level above the highest that this network takes fails. Any other such level is a question.
func (in *inspection) secrecy(i *ItemResult) {
	i.take(in.contained[i.ID])
	placed, lines := map[fileOf]bool{}, in.markedLines()
	for n := range in.p.Submission.Records {
		asked := map[string]bool{} // by mark
		for _, f := range in.doubts(n) {
			switch asked[f.Params["mark"]] = true; {
			case f.Result == Fail:
				placed[fileOf{n, f.Path}] = true
				i.find("secrecy_refused", Fail, n, f.Path, f.Params)
			case f.Code != "secrecy_element" || !lines[spotOf(f, f.Params["mark"])]:
				i.add(f)
			}
		}
		r := &in.p.Submission.Records[n]
		if intake.CheckRecordSecrecy(n, r) != nil {
			i.find("secrecy_refused", Fail, n, "", nil)
			continue
		}
		for _, e := range r.Metadata { // which repeat what all items have in common
			if level, _ := typed.LevelOf(e.Name, e.Value); level.Classified() && !asked[secrecy.Quote(e.Name, e.Value)] {
				i.find("secrecy_description", Open, n, "", map[string]string{"mark": secrecy.Quote(e.Name, e.Value)})
			}
		}
	}
	for _, f := range in.classified {
		if !placed[f] {
			i.find("secrecy_refused", Fail, f.record, f.path, nil)
		}
	}
}

// search returns the files that say of something that it is classified.
func (in *inspection) search(ctx context.Context) (found []fileOf, _ error) {
	if in.p.Classified == nil || !in.runs("X-1") {
		return nil, nil
	}
	for n := range in.p.Submission.Records {
		paths, err := in.p.Classified(ctx, n)
		if err != nil {
			return nil, fmt.Errorf("secrecy levels of record %d: %w", n, err)
		}
		for _, path := range paths {
			found = append(found, fileOf{n, path})
		}
	}
	return found, nil
}

// marks is X-2: no secrecy marks in titles and names, nor in the text of files. The word alone warns. A mark holds the
// delivery up until a person has looked, whatever the scheme says: what is registered is copied to other centres for good.
func (in *inspection) marks(i *ItemResult) {
	in.dropAskedRows()
	in.contents(i)
	for n := range in.p.Submission.Records {
		if result, params := markOf(in.p.Submission.Records[n].Title); result != Pass {
			i.find("secrecy_mark_title", result, n, "", params)
		}
	}
	for n := range in.formats {
		f := &in.formats[n]
		if result, params := markOf(f.Path); result != Pass {
			i.find("secrecy_mark_path", result, f.Record, f.Path, params)
		}
	}
	in.noteKeptOut(i)
	in.noteScans(i, "secrecy_scan_unread", false)
	i.Files = len(in.formats)
	unread(i, len(in.textless) > 0 || in.unsearchedScans > 0 || in.p.ScanPages.Total > 0) // of a page that OCR has read, only the head was
	if in.noteScanPages(i); i.Code != textUnread || !in.opt.NameUnread {
		return
	}
	for _, f := range in.textless[:min(len(in.textless), maxUnexamined)] {
		i.note(textUnread, f.record, f.path, nil)
	}
	if more := len(in.textless) - maxUnexamined; more > 0 {
		i.note("more_unexamined", -1, "", map[string]string{"count": strconv.Itoa(more)})
	}
}

// markOf is what a title or a name means for X-2.
func markOf(name string) (Result, map[string]string) {
	for part := range strings.SplitSeq(name, "/") {
		if mark := secrecy.Named(part); mark != "" {
			return Open, map[string]string{"word": mark, "mark": mark}
		}
	}
	if word := markWord(name); word != "" {
		return Warn, map[string]string{"word": word}
	}
	return Pass, nil
}

// inItem notes what find in the metadata of an item: of its catalogue only the beginning is read as a text.
func (in *inspection) inItem(o *Described) {
	r := &in.p.Submission.Records[o.Record]
	for _, e := range o.Elements {
		if e.Name == elementTitle && e.Value != r.Title {
			if result, params := markOf(e.Value); result != Pass {
				in.contained.on("X-2").find("secrecy_mark_title", result, o.Record, o.Path, params)
			}
		}
		if r.Opening != intake.OpeningOpen {
			continue
		}
		if kind := cmp.Or(personal(e.Value), personal(e.Name+"："+e.Value)); kind != "" { // the name may say what a mistyped number is
			in.contained.on("X-3").find("personal_open", Fail, o.Record, o.Path, map[string]string{"kind": kind})
		}
	}
}

// textUnread is why an item about texts stays open, and the code of the findings in which X-2 names the files.
const textUnread = "text_unread"

// unread keeps an item about texts from passing if some were not read.
func unread(i *ItemResult, some bool) {
	if some && i.Result == Pass {
		i.leave(Open, textUnread)
	}
}

// opening is X-4: a delivery that gives opening opinions gives one for each record. A backup needs none, a transfer to the archive does.
func (in *inspection) opening(i *ItemResult) {
	if in.opt.Custody != nil {
		i.take(in.described.items[i.ID])
		return
	}
	var without []int
	for n := range in.p.Submission.Records {
		if in.p.Submission.Records[n].Opening == "" {
			without = append(without, n)
		}
	}
	if len(without) == len(in.p.Submission.Records) {
		i.leave(Skip, "no_opening")
		return
	}
	for _, n := range without {
		i.find("opening_missing", Warn, n, "", nil)
	}
}

// persons is X-3: what is open to everybody names nobody by the number of a card.
func (in *inspection) persons(i *ItemResult) {
	in.contents(i)
	unread(i, in.textlessOpen)
	for n := range in.p.Submission.Records {
		r := &in.p.Submission.Records[n]
		if r.Opening != intake.OpeningOpen {
			continue
		}
		texts := []string{r.Title}
		for _, e := range r.Metadata {
			texts = append(texts, e.Value, e.Name+"："+e.Value)
		}
		for _, f := range r.Files {
			texts = append(texts, f.Path)
		}
		for _, s := range texts {
			if kind := personal(s); kind != "" {
				i.find("personal_open", Fail, n, "", map[string]string{"kind": kind})
				break
			}
		}
	}
}

// inText is what find in a piece of the text of a file.
func (in *inspection) inText(e *examined, text string) []problem {
	var found []problem
	if mark := markIn(text); mark != "" {
		found = append(found, problem{item: "X-2", code: "secrecy_mark_text", result: Open, params: map[string]string{"mark": clip.Bytes(mark)}})
	}
	if in.p.Submission.Records[e.record].Opening == intake.OpeningOpen {
		if kind := personal(text); kind != "" {
			found = append(found, problem{item: "X-3", code: "personal_open", result: Fail, params: map[string]string{"kind": kind}})
		}
	}
	return found
}

// legacy is X-6: no file came with digests of old algorithms only. Every file has newer ones from its description on.
func (in *inspection) legacy(i *ItemResult) {
	i.Files = len(in.seen)
	for n := range in.seen {
		e := &in.seen[n]
		var old string
		for _, d := range in.declared.of(e) {
			if !weak(d.algorithm()) {
				old = ""
				break
			}
			old = d.algorithm()
		}
		if old != "" {
			i.find("digest_legacy", Warn, e.record, e.file.Path, map[string]string{"algorithm": old})
		}
	}
}

// paths is X-7: every path can be restored, here and elsewhere.
func (in *inspection) paths(i *ItemResult) {
	i.Files = len(in.seen)
	for n := range in.seen {
		e := &in.seen[n]
		if err := intake.CheckPath(e.file.Path); err != nil {
			i.find("path_unsafe", Fail, e.record, strings.ToValidUTF8(clip.Bytes(e.file.Path), "\uFFFD"), map[string]string{"problem": err.Error()})
			continue
		}
		if stored := intake.StoredPath(e.file.Path); stored != e.file.Path {
			i.find("path_shortened", Pass, e.record, e.file.Path, map[string]string{"stored": stored})
		}
		for _, w := range intake.PathWarnings(e.file.Path) {
			i.find("path_"+string(w), Warn, e.record, e.file.Path, nil)
		}
	}
}
