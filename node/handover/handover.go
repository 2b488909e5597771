// Package handover fills the forms of a hand-over in with what a node answers, for the command line and the console alike.
package handover

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"dengbei/chunkstore/digest"
	"dengbei/node/nodepb"
	"dengbei/registry"
	"dengbei/registry/certificate"
	"dengbei/registry/form"
	"dengbei/registry/fournature"
	"dengbei/registry/transfer"
)

// Of puts together what is known of a submission that was shown with its packages. unit and report may be nil. It names the
// centre by the built-in table of divisions.
func Of(s *nodepb.Submission, unit *nodepb.UnitEntry, report *fournature.Report, texts *certificate.Texts) (*form.Handover, error) {
	return In(registry.BuiltinDivisions(), s, unit, report, texts)
}

// In is [Of] with a network's table of divisions.
func In(divisions *registry.DivisionTable, s *nodepb.Submission, unit *nodepb.UnitEntry, report *fournature.Report, texts *certificate.Texts) (*form.Handover, error) {
	h := &form.Handover{
		Name: cmp.Or(s.GetBatch(), s.GetTitle()), Fonds: unit.GetUnit().GetFonds(), Bytes: int64(s.GetSizeBytes()), Numbers: s.GetNumbers(),
		Sender: form.Party{Unit: cmp.Or(unit.GetUnit().GetName(), unit.GetPerson(), s.GetRegistrant())}, Receiver: form.Party{Unit: s.GetCentre()},
	}
	if name := divisions.FullName(s.GetCentre()); name != "" {
		h.Receiver.Unit += " " + name
	}
	if s.GetDecidedBy() != "" {
		h.Receiver.Conclusion = texts.Text("state." + strings.ToLower(s.GetState()))
		if reasons := s.GetReasons(); len(reasons) > 0 {
			h.Receiver.Conclusion += ": " + strings.Join(reasons, "; ")
		}
	}
	if report != nil {
		h.Receiver.Checks = form.ChecksOf(report)
	}
	if err := addPackages(h, s.GetPackages()); err != nil {
		return nil, err
	}
	return h, nil
}

// addPackages adds what the unit has declared. Of what differs from package to package the forms have room for none.
func addPackages(h *form.Handover, packages []*nodepb.SubmittedPackage) error {
	said := map[string]string{}
	itemsKnown, filesKnown := true, true
	for i, p := range packages {
		row := form.Package{Number: strconv.Itoa(i + 1), Content: p.GetTitle(), Bytes: int64(p.GetSizeBytes())}
		sha, err := digest.Parse(digest.SHA256.String() + ":" + p.GetSha256())
		sm, smErr := digest.Parse(digest.SM3.String() + ":" + p.GetSm3())
		if err := errors.Join(err, smErr); err != nil {
			return fmt.Errorf("digests of package %d: %w", i+1, err)
		}
		row.Digests = []digest.Digest{sha, sm}
		h.Packages = append(h.Packages, row)
		items, files := countsOf(p.GetMetadata())
		h.Items += items
		h.Files += files
		itemsKnown, filesKnown = itemsKnown && items > 0, filesKnown && files > 0
		content := form.Content{Title: p.GetTitle(), Files: files, Bytes: int64(p.GetSizeBytes())}
		for _, e := range p.GetMetadata() {
			if e.GetName() == "档号" {
				content.Code = e.GetValue()
			}
			if before, known := said[e.GetName()]; known && before != e.GetValue() {
				said[e.GetName()] = ""
			} else {
				said[e.GetName()] = e.GetValue()
			}
		}
		h.Contents = append(h.Contents, content)
	}
	if !itemsKnown {
		h.Items = 0
	}
	if !filesKnown {
		h.Files = 0
	}
	for name, to := range map[string]*string{
		"内容描述": &h.Content, "年度": &h.Years, "保管期限": &h.Retention, "密级": &h.Secrecy, "载体起止顺序号": &h.Carriers, "载体类型": &h.Medium, "备注": &h.Remarks,
	} {
		*to = said[name]
	}
	if name := said["交接工作名称"]; name != "" {
		h.Name = name
	}
	if n, err := strconv.Atoi(said["案卷数"]); err == nil {
		h.Volumes = n
	}
	return nil
}

// countsOf returns how many items and files a package says that it holds, 0 if it does not. What describes the package is none of them, so
// nobody else can count.
func countsOf(metadata []*nodepb.MetadataElement) (items, files int) {
	for _, e := range metadata {
		switch e.GetName() {
		case transfer.Count:
			items, _ = strconv.Atoi(e.GetValue())
		case "Payload-Oxum": // bytes.files
			_, n, _ := strings.Cut(e.GetValue(), ".")
			files, _ = strconv.Atoi(n)
		}
	}
	return items, files
}
