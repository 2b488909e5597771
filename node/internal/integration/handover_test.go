package integration

import (
	"strings"
	"testing"

	"dengbei/node/client/handover"
	"dengbei/node/nodepb"
	"dengbei/registry"
	"dengbei/registry/certificate"
	"dengbei/registry/papers/form"
)

// What all packages say stands on the forms; what differs has no place there.
func TestFormsTellWhatTheUnitDeclared(t *testing.T) {
	sum := strings.Repeat("ab", 32)
	said := func(pairs ...string) (out []*nodepb.MetadataElement) {
		for i := 0; i < len(pairs); i += 2 {
			out = append(out, &nodepb.MetadataElement{Name: pairs[i], Value: pairs[i+1]})
		}
		return out
	}
	texts, err := certificate.LoadTexts("zh-CN")
	must(t, err)
	formsOf := func(packages []*nodepb.SubmittedPackage) (*form.Handover, error) {
		return handover.In(registry.BuiltinDivisions(), &nodepb.Submission{Packages: packages}, nil, nil, texts)
	}

	h, err := formsOf([]*nodepb.SubmittedPackage{
		{Title: "收文", Files: 3, SizeBytes: 5, Sha256: sum, Sm3: sum, Metadata: said("年度", "2025", "保管期限", "30年", "档号", "J001-WS·2025·D30-0001", "案卷数", "2", "档案数量", "40", "Payload-Oxum", "5.2")},
		{Title: "发文", Files: 1, SizeBytes: 7, Sha256: sum, Sm3: sum, Metadata: said("年度", "2025", "保管期限", "永久", "Payload-Oxum", "7.1")},
	})
	if err != nil {
		t.Fatal(err)
	}
	if h.Years != "2025" || h.Retention != "" || h.Volumes != 2 || len(h.Packages) != 2 || h.Contents[0].Code != "J001-WS·2025·D30-0001" || h.Packages[1].Digests[1].Hex() != sum {
		t.Errorf("the forms say %+v", h)
	}
	if h.Files != 3 || h.Items != 0 || h.Contents[0].Files != 2 {
		t.Errorf("the forms count %d files, %d of them in the first package, and %d items; want 3, 2, and no items since one package does not say", h.Files, h.Contents[0].Files, h.Items)
	}
	if _, err := formsOf([]*nodepb.SubmittedPackage{{Sha256: "ab", Sm3: sum}}); err == nil {
		t.Error("half a digest is printed")
	}
}
