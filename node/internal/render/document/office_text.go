package document

import (
	"slices"
	"strings"

	"dengbei/node/internal/render/office"
	"dengbei/registry/inspection/delivery"
)

// otherText heads the text that has no place among the paragraphs or cells.
const otherText = "批注、备注及其他文字 Comments, notes and other text"

// read is like open. An Office file also gets its imported parts, comments and the like, and is marked incomplete if something is left.
func (e *Engine) read(f File) (document, *flow, error) {
	doc, content, err := e.open(f)
	if err != nil || content == nil || !slices.Contains([]Kind{Zipped, Flat, Compound, RTF, Workbook}, f.Kind) {
		return doc, content, err
	}
	if tooLargeToSurvey(f, content) {
		content.notes.Incomplete = true
		return nil, content, nil
	}
	e.cfg.Step(programPages * e.cfg.Timeout)
	defer e.cfg.Step(e.cfg.Timeout)
	file, err := readOffice(f, office.Survey)
	if frozen := (File{Kind: f.Kind, Content: inMemory(file.Frozen)}); err == nil && content.notes.TextOnly {
		if f.Kind == Flat {
			frozen.Kind = Zipped
		}
		var printed *flow
		if _, printed, err = e.open(frozen); err == nil && printed != nil {
			content, printed.frozen = printed, &frozen
		}
	}
	content.notes.Incomplete, content.pictures = content.notes.Incomplete || err != nil || file.Unread != "", file.Pictures
	content.add(file.Other)
	return nil, content, nil
}

// tooLargeToSurvey reports a file whose tree of elements might end the worker, which would lose the text that was read as a stream.
func tooLargeToSurvey(f File, content *flow) bool {
	const maxTreeBytes = 24 << 20
	parts, err := delivery.OpenParts(f.Content, f.Content.Size())
	if err != nil || f.Kind != Zipped {
		return content.notes.Truncated
	}
	var sizeBytes uint64
	for name, part := range parts.Entries {
		if strings.HasSuffix(name, ".xml") && !strings.HasPrefix(name, "xl/") {
			sizeBytes += min(part.UncompressedSize64, maxTreeBytes+1)
		}
	}
	return sizeBytes > maxTreeBytes
}

// add appends the passages that a flow lacks.
func (c *flow) add(passages []string) {
	const maxLookups = 1000 // each reads the whole text
	var rows [][]string
	var text strings.Builder
	seen := map[string]bool{}
	for _, p := range passages {
		if p = strings.TrimSpace(p); p != "" && !seen[p] && (len(seen) > maxLookups || !strings.Contains(c.text, p)) {
			rows = append(rows, []string{p})
			text.WriteString("\n" + p)
		}
		seen[p] = true
	}
	switch {
	case rows == nil:
	case c.notes.TextOnly:
		c.notes.Truncated = c.notes.Truncated || len(c.text)+text.Len() > maxShownBytes
		c.text = trim(c.text+"\n"+text.String(), maxShownBytes)
	default:
		c.sheets = append(c.sheets, sheet{name: otherText, rows: rows})
	}
}

// openFlat shows a file that is not well-formed as its characters.
func (e *Engine) openFlat(f File) (document, *flow, error) {
	zipped, err := unflatten(f)
	if err == nil {
		return e.openZipped(zipped)
	}
	content := &flow{notes: Notes{Incomplete: true}}
	content.text, content.notes.Truncated, err = PlainText(f.Content, f.Content.Size(), maxShownBytes)
	return nil, content, err
}

func unflatten(f File) (File, error) {
	b, err := readWhole(fromStart(f.Content), f.Content.Size())
	if err == nil {
		b, err = office.Unflatten(b)
	}
	f.Kind, f.Content = Zipped, inMemory(b)
	return f, err
}
