package fournature

import (
	"cmp"
	"slices"
	"strings"

	"dengbei/registry/internal/litter"
)

// longTerm is 3-5: the content is in a format that the scheme counts on for long.
func (in *inspection) longTerm(i *ItemResult) {
	i.Files, i.Bytes = in.here, in.bytes
	for n := range in.formats {
		f := &in.formats[n]
		if isPDFA(f) && slices.Contains(in.scheme.LongTerm, f.ID) && in.lists(i.ID, "claim_unvalidated") {
			i.find("claim_unvalidated", Open, f.Record, f.Path, map[string]string{"format": strings.TrimSpace("PDF/A " + f.Version)})
		}
		if f.Size == 0 || litter.Is(f.Path, f.Size) || slices.Contains(in.scheme.LongTerm, f.ID) {
			continue
		}
		if f.ID == "" {
			i.find("format_unjudged", Warn, f.Record, f.Path, nil)
			continue
		}
		i.find("format_short_lived", Warn, f.Record, f.Path, map[string]string{"format": f.Name, "id": f.ID})
	}
	in.countUnlisted(i)
}

// isPDFA reports a file whose metadata say that it is PDF/A, which is all that the recogniser goes by.
func isPDFA(f *FileFormat) bool { return strings.Contains(f.Name, "PDF/A") }

// packing is 3-8: nothing in the delivery is encrypted, packed in a way of its own, or starts a program when it is opened.
func (in *inspection) packing(i *ItemResult) {
	in.contents(i)
	for n := range in.formats {
		if f := &in.formats[n]; f.ID != "" && slices.Contains(in.scheme.Refused, f.ID) {
			i.find("format_refused", Fail, f.Record, f.Path, map[string]string{"format": f.Name, "id": f.ID})
		}
	}
	if i.Result == Open && !in.hiddenContent && in.left == "" { // only formats without a reader: an archive takes those too
		i.Blocking = false
	}
}

// allowed is 3-3: files are what their names say, and of the formats that the unit archives, if it has a list.
func (in *inspection) allowed(i *ItemResult) {
	in.contents(i)
	m, result := in.opt.Metadata, Fail
	if m.Advisory {
		result = Warn
	}
	for n := range in.formats {
		if f := &in.formats[n]; len(m.Formats) > 0 && f.Size > 0 && !litter.Is(f.Path, f.Size) && !slices.Contains(m.Formats, f.ID) {
			i.find("format_unlisted", result, f.Record, f.Path, map[string]string{"id": cmp.Or(f.ID, "?")})
		}
	}
}
