// Package handover fills the forms of a hand-over in with what a node answers, for the command line and the console alike.
package handover

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/host/beijing"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/certificate"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/inspection/transfer"
	"dengbei/registry/item"
	"dengbei/registry/papers/form"
)

// In puts together what is known of a submission that was shown with its packages. unit and report may be nil. It names the centre by a
// network's table of divisions.
func In(divisions *registry.DivisionTable, s *nodepb.Submission, unit *nodepb.UnitEntry, report *fournature.Report, texts *certificate.Texts) (*form.Handover, error) {
	sender, fonds, ofUnit := UnitAt(unit, s.GetReceivedAtMillis())
	receiver, ofCentre := CentreAt(divisions, s.GetCentre(), s.GetReceivedAtMillis())
	h := &form.Handover{
		Name: cmp.Or(s.GetBatch(), s.GetTitle()), Fonds: fonds, Bytes: int64(s.GetSizeBytes()), Numbers: s.GetNumbers(),
		Sender:   form.Party{Unit: cmp.Or(sender, s.GetRegistrant())},
		Receiver: form.Party{Unit: cmp.Or(s.GetArchiveName(), receiver), Reviewer: s.GetDeciderName(), Checks: form.ChecksWith(s.GetHandover().GetChecks())},
		Receipt:  s.GetReceiptNumber(), Received: at(s.GetReceivedAtMillis()).In(beijing.Zone).Format(time.DateTime),
		Later: slices.Concat(ofUnit, ofCentre, Later(s.GetHandover().GetLater())),
		Brief: s.GetHandover() == nil || s.GetHandover().GetBrief(),
	}
	if s.GetDecidedBy() != "" || len(s.GetNumbers()) > 0 {
		h.Receiver.Conclusion = texts.Text("state." + strings.ToLower(s.GetState()))
		if reasons := s.GetReasons(); len(reasons) > 0 {
			h.Receiver.Conclusion += ": " + strings.Join(reasons, "; ")
		}
	}
	if s.GetProvisional() { // a sealed paper would outlast a number that changes
		h.Numbers = nil
	}
	if report != nil {
		h.Receiver.Checks = form.ChecksOf(report)
	}
	packages := slices.Concat(s.GetPackages(), s.GetHandover().GetPackages())
	if err := addPackages(h, packages); err != nil {
		return nil, err
	}
	h.Secrecy = cmp.Or(h.Secrecy, secrecyOf(packages, texts))
	AddContents(h, rpc.ContentsOf(s.GetContents()), texts)
	return h, nil
}

// secrecyOf returns the levels that packages were submitted under, or "" if that of one is not known.
func secrecyOf(packages []*nodepb.SubmittedPackage, texts *certificate.Texts) string {
	var words []string
	for _, p := range packages {
		if p.GetSecrecy() == "" {
			return ""
		}
		if word := texts.Text("handover." + p.GetSecrecy()); !slices.Contains(words, word) {
			words = append(words, word)
		}
	}
	return texts.List(words)
}

// AddContents fills in what the centre has read of the items, if anything.
func AddContents(h *form.Handover, c *item.Contents, texts *certificate.Texts) {
	if c == nil {
		return
	}
	h.Items, h.Fonds = c.Items, cmp.Or(h.Fonds, texts.List(c.Fonds))
	h.Years, h.Retention = cmp.Or(h.Years, c.Years()), cmp.Or(h.Retention, texts.Terms(c.Retention))
	h.Contents, h.Omitted = nil, c.Items-len(c.Rows)
	for _, r := range c.Rows {
		h.Contents = append(h.Contents, form.Content{Code: r.Code, Title: texts.RowTitle(r), Files: r.Files, Bytes: r.SizeBytes, Formats: r.Formats})
	}
}

// addPackages adds what the unit has declared. Of what differs from package to package the forms have room for none.
func addPackages(h *form.Handover, packages []*nodepb.SubmittedPackage) error {
	said := map[string]string{}
	itemsKnown, filesKnown := true, true
	for i, p := range packages {
		row := form.Package{Number: strconv.Itoa(i + 1), Content: p.GetTitle(), Bytes: int64(p.GetSizeBytes())}
		if p.GetSha256() != "" {
			sha, err := digest.Parse(digest.SHA256.String() + ":" + p.GetSha256())
			sm, smErr := digest.Parse(digest.SM3.String() + ":" + p.GetSm3())
			if err := errors.Join(err, smErr); err != nil {
				return fmt.Errorf("digests of package %d: %w", i+1, err)
			}
			row.Digests = []digest.Digest{sha, sm}
		}
		h.Packages = append(h.Packages, row)
		items, files := countsOf(p.GetMetadata())
		files = cmp.Or(files, int(p.GetFiles()))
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
	if slices.ContainsFunc(h.Packages, func(p form.Package) bool { return p.Digests == nil }) { // what that one declared may have differed
		return nil
	}
	for name, to := range textFields(h) {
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

// textFields returns the fields of a form by the metadata element that fills each.
func textFields(h *form.Handover) map[string]*string {
	return map[string]*string{
		"内容描述": &h.Content, "年度": &h.Years, "保管期限": &h.Retention, "密级": &h.Secrecy, "载体起止顺序号": &h.Carriers, "载体类型": &h.Medium, "备注": &h.Remarks,
	}
}

// Prints reports whether the forms use a metadata element.
func Prints(name string) bool {
	return textFields(&form.Handover{})[name] != nil || slices.Contains([]string{"档号", "交接工作名称", "案卷数", transfer.Count, "Payload-Oxum"}, name)
}

// countsOf returns how many items and files a package says that it holds, 0 if it does not. What describes the package is none of them.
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
