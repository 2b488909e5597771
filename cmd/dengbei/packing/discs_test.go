package packing

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"dengbei/chunkstore/digest"
	"dengbei/registry/inspection/delivery"
	"dengbei/registry/intake"
)

// Every file is on one disc, each disc is a bag that fits, and the catalogue lists what they have together.
func TestPackForDiscs(t *testing.T) {
	given := records()
	for _, name := range []string{"a", "b", "c"} {
		given["扫描件/"+name+".txt"] = strings.Repeat(name, 600_000)
	}
	folder := office(t, given)
	o := order(folder)
	o.DiscBytes = discBytes + 1<<20
	r, err := Pack(t.Context(), o)
	if err != nil || r.Package == "" {
		t.Fatalf("Pack = %+v, %v", r, err)
	}
	discs := names(t, r.Package)
	if want := []string{filepath.Base(r.Catalogue), "盘01", "盘02", "盘03"}; !slices.Equal(discs, want) || len(r.Handover.Packages) != 3 {
		t.Fatalf("made are %q, and forms for %d discs; want %q", discs, len(r.Handover.Packages), want)
	}
	found := map[string]string{}
	for i, disc := range discs[1:] {
		dir, size := filepath.Join(r.Package, disc), 0
		files, err := intake.ReadFolder(t.Context(), dir, intake.FolderOptions{})
		if err != nil {
			t.Fatal(err)
		}
		for path, text := range contents(t, dir) {
			if size += len(text); strings.HasPrefix(path, "data/") {
				found[strings.TrimPrefix(path, "data/")] += text
			}
		}
		if int64(size) > o.DiscBytes {
			t.Errorf("%s has %d bytes", disc, size)
		}
		bag, err := delivery.Read(t.Context(), delivery.Tree{Files: files, Open: opener(dir)}, delivery.Options{})
		if err != nil || bag.Form != delivery.FormBag || len(bag.Faults) > 0 {
			t.Errorf("%s is read as %+v, %v", disc, bag, err)
		}
		if sha, _ := intake.PackageDigests(files); r.Handover.Packages[i].Digests[0] != sha || r.Handover.Packages[i].Bytes != int64(size) {
			t.Errorf("the forms say %+v of %s; its digest is %s", r.Handover.Packages[i], disc, sha)
		}
	}
	files, err := intake.ReadFolder(t.Context(), r.Catalogue, intake.FolderOptions{})
	if err != nil {
		t.Fatal(err)
	}
	absent, err := delivery.Absent(t.Context(), delivery.Tree{Files: files, Open: opener(r.Catalogue)})
	if err != nil || len(absent) != len(given) {
		t.Errorf("the catalogue lists %d files, %v; want %d", len(absent), err, len(given))
	}
	for _, f := range absent {
		if name := strings.TrimPrefix(f.Path, "data/"); found[name] != given[name] || f.SHA256 != digest.Of([]byte(found[name])) {
			t.Errorf("%s is not on the discs as it was", name)
		}
	}
	if left := names(t, filepath.Dir(folder)); len(left) != 3 {
		t.Errorf("beside the folder lie %q; want the discs and the forms", left)
	}

	o.DiscBytes, o.Target = discBytes+500_000, folder+"-2"
	r, err = Pack(t.Context(), o)
	if err != nil || r.Package != "" || len(r.Advice) != 3 || !r.Advice[0].Stops {
		t.Errorf("with discs that are too small Pack = %+v, %v; want advice on three files", r, err)
	}
	o.ZIP = true
	if _, err := Pack(t.Context(), o); !errors.Is(err, ErrNoCatalogue) {
		t.Errorf("a ZIP file for discs: %v; want ErrNoCatalogue", err)
	}
}

func opener(dir string) func(string) (io.ReadCloser, error) {
	return func(p string) (io.ReadCloser, error) { return os.Open(filepath.Join(dir, filepath.FromSlash(p))) }
}
