package fournature

import (
	"path"
	"slices"
	"strconv"
	"strings"

	"dengbei/registry/inspection/structure"
	"dengbei/registry/internal/clip"
	"dengbei/registry/internal/secrecy"
)

// HeldScan is a scan in which OCR has found a secrecy mark, or that it has failed to read.
type HeldScan struct {
	Record int
	Path   string
	structure.Location
	Mark string // from [RecognisedMark]; "" if the scan was not read
	Page int    // from 1; 0 if it is not known
}

// ScanPages counts the scanned pages of a submission, and those whose head OCR has read.
type ScanPages struct{ Read, Total int }

// RecognisedMark returns the secrecy mark in the lines that OCR has read from a page, or "".
func RecognisedMark(text string) string { return secrecy.Recognised(text) }

// marksTool says in a report how marks were sought.
func marksTool(ocr bool) Tool {
	tool := Tool{Name: "dengbei-secrecy", Version: "2"}
	if ocr {
		tool.Data = "OCR"
	}
	return tool
}

// SoughtMarks reports whether marks were sought as this program seeks them, and with OCR if that is asked for.
func (r *Report) SoughtMarks(ocr bool) bool {
	return slices.Contains(r.Tools, marksTool(ocr)) || slices.Contains(r.Tools, marksTool(true))
}

// Classified returns the secrecy item that has failed, by itself or by an officer's answer, or nil.
func (r *Report) Classified() *ItemResult {
	for n := range r.Items {
		if i := &r.Items[n]; (i.ID == "X-1" || i.ID == "X-2") && i.Settled() == Fail {
			return i
		}
	}
	return nil
}

// Marks returns the questions of, which only an officer can answer: secrecy marks, levels that are no declaration, and what could
// not be searched for them. Each file with a question has at least one, however many there are.
func (r *Report) Marks() (marks []Finding) {
	for n := range r.Items {
		for _, f := range r.Items[n].Findings {
			if f.isQuestion() || f.Code == "secrecy_mark_text" { // which could fail in release 0.3
				marks = append(marks, f)
			}
		}
	}
	return marks
}

func (f Finding) isQuestion() bool { return f.Result == Open && strings.HasPrefix(f.Code, "secrecy_") }

// addQuestion lists a question. In a full list a file keeps its first one, and another that counts the rest.
func (i *ItemResult) addQuestion(f Finding) {
	last := len(i.Findings) - 1
	if len(i.Findings) >= MaxFindings && i.Findings[last].isQuestion() && i.Findings[last].Record == f.Record && i.Findings[last].Path == f.Path {
		count := f.questions()
		if i.Findings[last].Code == "secrecy_more" {
			count, i.Findings = count+i.Findings[last].questions(), i.Findings[:last]
		}
		f.Code, f.Params = "secrecy_more", map[string]string{"count": strconv.Itoa(count)}
		f.Message = message(f.textKey(), f.Params)
	}
	i.Findings = append(i.Findings, f)
}

// questions returns how many findings f stands for.
func (f Finding) questions() int {
	count, _ := strconv.Atoi(f.Params["count"]) // most have none
	return max(count, 1)
}

func markParams(m structure.Mark) map[string]string {
	params := map[string]string{}
	for name, value := range map[string]string{
		"mark": m.Text, "member": m.Member, "attachment": clip.Bytes(m.Attachment), "part": clip.Bytes(m.Part), "sheet": m.Sheet, "cell": m.Cell,
	} {
		if value != "" {
			params[name] = strings.ToValidUTF8(value[:min(len(value), 1024)], "\uFFFD")
		}
	}
	line := "line"
	if m.Cell != "" {
		line = "row"
	}
	for name, n := range map[string]int{"page": m.Page, line: m.Line, "count": m.More} {
		if n > 0 {
			params[name] = strconv.Itoa(n)
		}
	}
	return params
}

// markProblem is the question about a mark in a file. No mark fails: declassified papers and specimens have them too.
func markProblem(m structure.Mark) problem {
	if m.More > 0 {
		return problem{item: "X-2", code: "secrecy_more", result: Open, params: markParams(m)}
	}
	return problem{item: "X-2", code: "secrecy_mark_text", result: Open, params: markParams(m)}
}

// noteScans adds the scans with a mark to X-2, or else those that were not read.
func (in *inspection) noteScans(i *ItemResult, code string, marked bool) {
	for _, s := range in.p.Scans {
		if (s.Mark != "") == marked {
			i.find(code, Open, s.Record, s.Path, markParams(structure.Mark{Location: s.Location, Text: s.Mark, Page: s.Page}))
		}
	}
}

func (in *inspection) doubts(record int) []Finding {
	if in.p.SecrecyDoubts == nil {
		return nil
	}
	return in.p.SecrecyDoubts(record)
}

// spot is something in a file about which may both ask, since both read tables and metadata.
type spot struct {
	fileOf
	attachment, what string
}

func spotOf(f Finding, what string) spot {
	return spot{fileOf{f.Record, path.Join(f.Path, f.Params["member"])}, f.Params["attachment"], what}
}

// markedLines returns the marks for which X-2 names a line.
func (in *inspection) markedLines() map[spot]bool {
	lines := map[spot]bool{}
	for _, f := range in.contained.on("X-2").Findings {
		if f.Params["line"] != "" && in.runs("X-2") {
			lines[spotOf(f, f.Params["mark"])] = true
		}
	}
	return lines
}

// dropAskedRows leaves to X-1 the rows of tables that it asks about, and the count of further ones.
func (in *inspection) dropAskedRows() {
	row := func(f Finding) spot {
		return spotOf(f, f.Params["sheet"]+"/"+f.Params["row"]+f.Params["line"]+"/"+f.Params["count"])
	}
	asked := map[spot]bool{}
	for n := range in.p.Submission.Records {
		for _, f := range in.doubts(n) {
			if f.Params["row"] != "" || f.Code == "secrecy_more" {
				asked[row(f)] = true
			}
		}
	}
	found := in.contained.on("X-2")
	kept := &ItemResult{Result: Pass, Omitted: found.Omitted}
	for _, f := range found.Findings {
		if !asked[row(f)] {
			kept.add(f)
		}
	}
	in.contained["X-2"] = kept
}
