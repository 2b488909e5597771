package certificate_test

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"dengbei/chunkstore/digest"
	"dengbei/registry/certificate"
	"dengbei/registry/item"
	"dengbei/registry/tlog"
)

func itemFile(path, content string) item.File {
	return item.File{Path: path, SizeBytes: int64(len(content)), SHA256: digest.Of([]byte(content)).Hex(), SM3: digest.OfSM3([]byte(content)).Hex()}
}

// itemProof registers a list of count items and returns the proof of one, which has two files.
func (n *network) itemProof(t testing.TB, ordinal, count int) *certificate.ItemProof {
	t.Helper()
	var list bytes.Buffer
	for i := 1; i <= count; i++ {
		it := &item.Item{Title: fmt.Sprintf("<b>退休审批表%d号", i), Code: fmt.Sprintf("Z109-WS·2024·Y-%04d", i), Retention: item.Permanent, Files: []item.File{
			itemFile(fmt.Sprintf("%d/001.tif", i), fmt.Sprint("first page of ", i)), itemFile(fmt.Sprintf("%d/002.tif", i), fmt.Sprint("second page of ", i)),
		}}
		if err := item.Write(&list, it); err != nil {
			t.Fatal(err)
		}
	}
	p := &certificate.ItemProof{
		Number: "330102-2026-000217-4", Position: 3, Index: leafIndex, RegisteredAt: "2026-10-08T09:15:00.250+08:00", ListedAt: "2027-01-04T10:00:00.000+08:00",
	}
	tree, err := item.Read(&list, func(i int, line []byte) error {
		if i == ordinal {
			p.Line = bytes.Clone(line)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	statement := tlog.ItemStatement(netOrigin, p.Number, p.Position, tree.Root())
	p.Path, p.Signature = tree.Prove(ordinal), n.sign(t, statement)
	n.placeItems(t, p, statement)
	return p
}

func (n *network) placeItems(t testing.TB, p *certificate.ItemProof, statement []byte) {
	var in certificate.Input
	n.publish(t, &in, tlog.ItemsLeaf(statement, p.Signature, p.RegisteredAt, p.ListedAt))
	p.Hashes, p.Checkpoint = in.Hashes, in.Checkpoint
}

func (n *network) provedItem(t testing.TB, ordinal, count int) ([]byte, *certificate.VerifiedItem) {
	t.Helper()
	raw, err := n.itemProof(t, ordinal, count).Encode(n.policy(t))
	if err != nil {
		t.Fatal(err)
	}
	v, err := certificate.VerifyItem(raw, n.policy(t))
	if err != nil {
		t.Fatal(err)
	}
	return raw, v
}

func TestItemProofShowsOneItemAndBothDates(t *testing.T) {
	n := newNetwork(t, 3, 2)
	for _, place := range [][2]int{{1, 1}, {1, 2}, {3, 3}, {5, 7}, {8, 8}, {9, 9}} {
		raw, v := n.provedItem(t, place[0], place[1])
		if want := fmt.Sprintf("330102-2026-000217-4-%04d", place[0]); v.ID.String() != want || v.Item.Title != fmt.Sprintf("<b>退休审批表%d号", place[0]) {
			t.Errorf("item %v of the list: %s, %q", place, v.ID, v.Item.Title)
		}
		if v.Record.RegisteredAt.Year() != 2026 || v.ListedAt.Year() != 2027 || v.Record.Authority != "330102" || len(v.Record.Cosigned) != 2 {
			t.Errorf("item %v: record %+v, listed at %v", place, v.Record, v.ListedAt)
		}
		if got := bytes.Count(raw, []byte("退休审批表")); got != 1 {
			t.Errorf("the proof of item %v names %d items", place, got)
		}
	}
}

func TestEveryChangedByteOfAnItemProofIsRefused(t *testing.T) {
	n := newNetwork(t, 1, 1)
	raw, _ := n.provedItem(t, 2, 3)
	policy := n.policy(t)
	for i := range raw {
		changed := bytes.Clone(raw)
		changed[i] ^= 1
		if _, err := certificate.VerifyItem(changed, policy); !errors.Is(err, certificate.ErrRefused) {
			t.Fatalf("byte %d changed: %v", i, err)
		}
	}
}

func TestItemProofNeedsItsPlaceAndItsAuthority(t *testing.T) {
	n := newNetwork(t, 1, 1)
	for name, tt := range map[string]struct {
		change func(*certificate.ItemProof)
		rule   certificate.Rule
	}{
		"another ordinal":           {func(p *certificate.ItemProof) { p.Path.Ordinal = 2 }, certificate.RuleInclusion},
		"a list with the same path": {func(p *certificate.ItemProof) { p.Path.Count = 4 }, certificate.RuleInclusion},
		"an earlier date":           {func(p *certificate.ItemProof) { p.ListedAt = p.RegisteredAt }, certificate.RuleInclusion},
		"a list that nobody signed": {func(p *certificate.ItemProof) {
			root, _ := p.Path.Root(p.Line)
			p.Signature = n.sign(t, []byte("something else"))
			n.placeItems(t, p, tlog.ItemStatement(netOrigin, p.Number, p.Position, root))
		}, certificate.RuleStatement},
	} {
		p := n.itemProof(t, 1, 3)
		tt.change(p)
		var refused *certificate.RefusedError
		if _, err := p.Encode(n.policy(t)); !errors.As(err, &refused) || refused.Rule != tt.rule {
			t.Errorf("%s: %v; want rule %s", name, err, tt.rule)
		}
	}
}

func TestItemFiles(t *testing.T) {
	raw, v := newNetwork(t, 1, 1).provedItem(t, 2, 3)
	const first, second = "first page of 2", "second page of 2"
	for name, tt := range map[string]struct {
		files map[string]string
		want  string
	}{
		"as they are given out":  {map[string]string{"001.tif": first, "002.tif": second}, ""},
		"in their folder":        {map[string]string{"2/001.tif": first, "2/002.tif": second}, ""},
		"renamed by a browser":   {map[string]string{"001 (1).tif": first, "002.tif": second}, ""},
		"with the proof":         {map[string]string{"001.tif": first, "002.tif": second, "a.item-proof": string(raw)}, ""},
		"one byte changed":       {map[string]string{"001.tif": first, "002.tif": "Second page of 2"}, "002.tif changed"},
		"pages swapped":          {map[string]string{"001.tif": second, "002.tif": first}, "001.tif changed, 002.tif changed"},
		"in another folder":      {map[string]string{"a/2/001.tif": first, "b/002.tif": second}, ""},
		"swapped in a folder":    {map[string]string{"a/001.tif": second, "a/002.tif": first}, "a/001.tif changed, a/002.tif changed"},
		"swapped, in upper case": {map[string]string{"001.TIF": second, "002.TIF": first}, "001.TIF changed, 002.TIF changed"},
		"one name for both":      {map[string]string{"001.tif": first, "a/001.tif": second}, "a/001.tif extra, 2/002.tif missing"},
		"renamed and changed":    {map[string]string{"a.tif": first + ".", "002.tif": second}, "a.tif extra, 2/001.tif missing"},
		"a page twice":           {map[string]string{"001.tif": first, "b.tif": first}, "b.tif extra, 2/002.tif missing"},
		"a page of another item": {map[string]string{"001.tif": first, "002.tif": second, "003.item-proof": "first page of 3"}, "003.item-proof extra"},
		"nothing":                {nil, "2/001.tif missing, 2/002.tif missing"},
	} {
		dir := t.TempDir()
		for path, content := range tt.files {
			path = filepath.Join(dir, path)
			if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(content), 0o600)); err != nil {
				t.Fatal(err)
			}
		}
		report, err := certificate.VerifyItemFiles(t.Context(), v, dir)
		var got []string
		for _, p := range report.Problems {
			got = append(got, p.Path+" "+string(p.Problem))
		}
		if err != nil || strings.Join(got, ", ") != tt.want || tt.want == "" && report.Files != 2 {
			t.Errorf("%s: %q, %d files, %v; want %q", name, got, report.Files, err, tt.want)
		}
	}
}

func TestFoldersTellItemFilesOfOneNameApart(t *testing.T) {
	v := &certificate.VerifiedItem{Item: &item.Item{Files: []item.File{itemFile("1/正本/a.txt", "同意"), itemFile("1/草稿/a.txt", "不同意")}}}
	for folders, holds := range map[[2]string]bool{{"x/正本", "x/草稿"}: true, {"x/草稿", "x/正本"}: false, {"草稿/x", "正本/x"}: false} {
		dir := t.TempDir()
		write(t, filepath.Join(dir, folders[0], "a.txt"), "同意")
		write(t, filepath.Join(dir, folders[1], "a.txt"), "不同意")
		if report, err := certificate.VerifyItemFiles(t.Context(), v, dir); err != nil || report.Holds() != holds {
			t.Errorf("in %q: %v, %v; want holds %t", folders, report.Problems, err, holds)
		}
	}
}

func TestWithheldPartOfALineIsBound(t *testing.T) {
	var list bytes.Buffer
	if err := item.WriteShown(&list, &item.Item{Title: "whole"}, &item.Item{Title: "shown"}); err != nil {
		t.Fatal(err)
	}
	line := bytes.TrimSpace(list.Bytes())
	if it, err := item.Parse(line); err != nil || it.Title != "whole" {
		t.Errorf("Parse = %v, %v", it, err)
	}
	if _, err := item.Parse(bytes.Replace(line, []byte("whole"), []byte("other"), 1)); !errors.Is(err, item.ErrMalformed) {
		t.Errorf("Parse of a changed line = %v", err)
	}
}

func TestItemPage(t *testing.T) {
	_, v := newNetwork(t, 1, 1).provedItem(t, 2, 3)
	for _, lang := range certificate.Languages() {
		var page strings.Builder
		if err := certificate.RenderItemHTML(&page, v, certificate.Page{Lang: lang}); err != nil {
			t.Fatal(err)
		}
		for _, want := range []string{"&lt;b&gt;退休审批表2号", "2026-10-08 09:15:00", "2027-01-04 10:00:00", v.Item.Files[1].SHA256, v.Item.Files[1].SM3} {
			if !strings.Contains(page.String(), want) {
				t.Errorf("the page in %s lacks %q", lang, want)
			}
		}
	}
}

func FuzzVerifyItem(f *testing.F) {
	n := newNetwork(f, 1, 1)
	raw, proved := n.provedItem(f, 2, 3)
	policy := n.policy(f)
	f.Add(raw)
	f.Fuzz(func(t *testing.T, data []byte) {
		// Each fuzzing process draws other salts, so the bytes of a sound proof differ between them.
		if v, err := certificate.VerifyItem(data, policy); err == nil && (v.ID != proved.ID || v.Item.Title != proved.Item.Title) {
			t.Fatalf("a proof of %s, %q holds", v.ID, v.Item.Title)
		}
	})
}

func TestEveryChangedByteOfAnInheritedDescriptionIsRefused(t *testing.T) {
	n := newNetwork(t, 1, 1)
	p, policy := n.itemProof(t, 2, 3), n.policy(t)
	p.Inherited = &certificate.InheritedProof{Line: []byte(`{"title":"简章","retention":"30"}`)}
	p.Inherited.Signature = n.sign(t, p.InheritedStatement(netOrigin))
	raw, err := p.Encode(policy)
	if err != nil {
		t.Fatal(err)
	}
	if v, err := certificate.VerifyItem(raw, policy); err != nil || v.Inherited.Item.Title != "简章" || len(v.Inherited.Item.Files) != 2 {
		t.Fatalf("VerifyItem() = %+v, %v; want the present title with the registered files", v, err)
	}

	for i := range bytes.Index(raw, []byte("dengbei/item-proof/v1")) {
		changed := bytes.Clone(raw)
		changed[i] ^= 1
		if _, err := certificate.VerifyItem(changed, policy); !errors.Is(err, certificate.ErrRefused) {
			t.Fatalf("byte %d changed: %v", i, err)
		}
	}

	neighbour := n.itemProof(t, 1, 3)
	neighbour.Inherited = p.Inherited
	if _, err := neighbour.Encode(n.policy(t)); !errors.Is(err, certificate.ErrRefused) {
		t.Errorf("the description of another item: %v; want it refused", err)
	}
}
