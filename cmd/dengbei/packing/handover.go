package packing

import (
	"cmp"
	"path"
	"slices"
	"strconv"
	"strings"

	"dengbei/chunkstore/digest"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/intake"
	"dengbei/registry/papers/form"
)

// maxContents is how many items the continuation sheet lists: some 40 pages. The package lists them all.
const maxContents = 1500

// handover is what the forms say of the package: the sender's part. The receiver's stays blank.
func (o *Order) handover(p *plan, r *fournature.Report) *form.Handover {
	s := &o.Slip
	p.recognise(r)
	h := &form.Handover{
		Name: o.title(), Content: s.Content, Fonds: s.Fonds, Years: s.Year, Retention: s.Retention, Secrecy: s.Secrecy,
		Files: len(p.payload), Items: len(p.items), Carriers: s.Carriers, Medium: s.Medium, Remarks: s.Remarks,
		Sender: form.Party{Unit: s.Unit, Preparer: s.Preparer, Reviewer: s.Reviewer, Checks: form.ChecksOf(r)}, Brief: true,
	}
	h.Volumes, _ = strconv.Atoi(s.Volumes) // digits, or nothing
	h.Volumes = cmp.Or(h.Volumes, p.volumes)
	var all int64
	for i := range p.payload {
		h.Bytes += p.payload[i].SizeBytes
	}
	for _, i := range p.items {
		if len(h.Contents) == maxContents {
			h.Omitted++
			continue
		}
		h.Contents = append(h.Contents, form.Content{Code: i.code, Title: i.title, Files: i.files, Bytes: i.bytes, Formats: i.formats})
	}
	for i := range p.files {
		all += p.files[i].SizeBytes
	}
	sha, sm := intake.PackageDigests(p.files)
	h.Packages = []form.Package{{Number: "1", Content: o.name(), Bytes: all, Digests: []digest.Digest{sha, sm}}}
	return h
}

// maxFormats is how many formats of one item are named.
const maxFormats = 5

// recognise notes the formats of the items by the names that people know, of files whose content the inspection has recognised.
func (p *plan) recognise(r *fournature.Report) {
	for _, f := range r.Files {
		n, _, ok := p.itemOf(p.origin[f.Path])
		format := strings.ToUpper(strings.TrimPrefix(path.Ext(f.Path), "."))
		if !ok || f.ID == "" || format == "" {
			continue
		}
		if i := &p.items[n]; len(i.formats) < maxFormats && !slices.Contains(i.formats, format) {
			i.formats = append(i.formats, format)
		}
	}
}
