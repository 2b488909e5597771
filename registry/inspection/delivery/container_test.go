package delivery

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"testing"

	"golang.org/x/text/encoding/simplifiedchinese"

	"dengbei/registry/intake"
)

// zipped packs files as most programs do.
func zipped(t testing.TB, files map[string]string) string {
	t.Helper()
	var b bytes.Buffer
	z := zip.NewWriter(&b)
	for _, p := range slices.Sorted(maps.Keys(files)) {
		w, err := z.Create(p)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := io.WriteString(w, files[p]); err != nil {
			t.Fatal(err)
		}
	}
	if err := z.Close(); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

// zipOf packs entries with the headers given.
func zipOf(t testing.TB, headers ...*zip.FileHeader) string {
	t.Helper()
	var b bytes.Buffer
	z := zip.NewWriter(&b)
	for _, h := range headers {
		w, err := z.CreateRaw(h)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := w.Write(make([]byte, h.CompressedSize64)); err != nil {
			t.Fatal(err)
		}
	}
	if err := z.Close(); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

func tarred(t testing.TB, headers ...*tar.Header) string {
	t.Helper()
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	for _, h := range headers {
		if err := w.WriteHeader(h); err != nil {
			t.Fatal(err)
		}
		if _, err := w.Write(bytes.Repeat([]byte("x"), int(h.Size))); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

func gbk(s string) string {
	out, err := simplifiedchinese.GBK.NewEncoder().String(s)
	if err != nil {
		panic(err)
	}
	return out
}

func TestBagInContainers(t *testing.T) {
	files := validBag()
	d := read(t, map[string]string{"袋.ZIP": zipped(t, files)}, Options{})
	if d.Form != "bagit+zip" || len(d.Faults) > 0 || len(d.Metadata) == 0 {
		t.Errorf("in a ZIP: %+v%s", d, faults(d))
	}
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	for _, p := range slices.Sorted(maps.Keys(files)) {
		if err := errors.Join(w.WriteHeader(&tar.Header{Name: "./袋/" + p, Size: int64(len(files[p])), Mode: 0o644}), second(io.WriteString(w, files[p]))); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	packed := map[string]string{"bag.tar": b.String()}
	for _, form := range []string{"", "bagit", "bagit+tar"} {
		if d := read(t, packed, Options{Form: form}); d.Form != "bagit+tar" || len(d.Faults) > 0 {
			t.Errorf("in a TAR, as %q: %+v%s", form, d, faults(d))
		}
	}
	if d := read(t, packed, Options{Form: FormFolder}); d.Form != FormFolder || len(d.Faults) > 0 {
		t.Errorf("as a folder: %+v", d)
	}
	files["data/收文.txt"] = "changed"
	if d := read(t, map[string]string{"b.zip": zipped(t, files)}, Options{}); !strings.Contains(codes(d), "bag_file_differs!") {
		t.Errorf("a changed file in a ZIP: %s", codes(d))
	}
}

func second(_ int, err error) error { return err }

func TestHostileZip(t *testing.T) {
	good := func(name string) *zip.FileHeader { return &zip.FileHeader{Name: name} }
	link := good("link")
	link.SetMode(fs.ModeSymlink | 0o777)
	secret := good("secret")
	secret.Flags = 1
	flipped := zipOf(t, &zip.FileHeader{Name: "a", CompressedSize64: 4, UncompressedSize64: 4, CRC32: 1})
	whole := zipped(t, map[string]string{"a.txt": "text"})
	folder := &zip.FileHeader{Name: "a", CompressedSize64: 4, UncompressedSize64: 4, CRC32: 1}
	folder.SetMode(fs.ModeDir | 0o755)
	slash := strings.ReplaceAll(zipOf(t, &zip.FileHeader{Name: "a_", CompressedSize64: 4, UncompressedSize64: 4}), "a_", "a/")
	// An entry that begins where no file reaches, by its ZIP64 field (APPNOTE 4.5.3).
	outside := []byte(zipOf(t, &zip.FileHeader{Name: "a", Extra: binary.LittleEndian.AppendUint64([]byte{1, 0, 8, 0}, 1<<63+1)}))
	binary.LittleEndian.PutUint32(outside[bytes.Index(outside, []byte("PK\x01\x02"))+42:], 1<<32-1)
	many := []byte(whole)
	binary.LittleEndian.PutUint16(many[len(many)-22+10:], 0xFFFF)
	for name, row := range map[string]struct{ zip, want string }{
		"a path that climbs out":      {zipOf(t, good("../../etc/passwd"), good("a")), "container_path!"},
		"an absolute path":            {zipOf(t, good("/etc/passwd")), "container_path!"},
		"a drive of Windows":          {zipOf(t, good("C:/x")), "container_path!"},
		"backslashes that lead out":   {zipOf(t, good(`a\..\..\b`)), "container_path!"},
		"a link":                      {zipOf(t, link), "container_link!"},
		"a folder with content":       {zipOf(t, folder), "container_folder!"},
		"another one":                 {slash, "container_folder!"},
		"an encrypted entry":          {zipOf(t, secret), "container_encrypted!"},
		"a compression nobody knows":  {zipOf(t, &zip.FileHeader{Name: "a", Method: 99}), "container_method!"},
		"the same name twice":         {zipOf(t, good("a"), good("a")), "container_twice!"},
		"a file that is a folder too": {zipOf(t, good("a/b"), good("a"), good("a-b")), "container_twice!"},
		"an entry out of reach":       {string(outside), "file_damaged!"},
		"names that differ in case":   {zipOf(t, good("a"), good("A")), "name_alike"},
		"names in two normalisations": {zipOf(t, &zip.FileHeader{Name: "\u00e9", Flags: 0x800}, &zip.FileHeader{Name: "e\u0301", Flags: 0x800}), "name_alike"},
		"a ZIP in the ZIP":            {zipped(t, map[string]string{"in.zip": whole}), "container_nested"},
		"a bomb":                      {zipOf(t, &zip.FileHeader{Name: "a", Method: zip.Deflate, CompressedSize64: 1 << 10, UncompressedSize64: 1 << 40}), "container_bomb!"},
		"many small bombs":            {zipOf(t, bombs(30)...), "container_bomb!"},
		"a size that is not so":       {zipOf(t, &zip.FileHeader{Name: "a", CompressedSize64: 10, UncompressedSize64: 11}), "file_damaged!"},
		"changed bytes":               {flipped, "file_damaged!"},
		"the first half":              {whole[:len(whole)/2], "container_damaged!"},
		"more entries than there are": {string(many), "container_damaged!"},
		"nothing":                     {"", "container_damaged!"},
	} {
		t.Run(name, func(t *testing.T) {
			if d := read(t, map[string]string{"x.zip": row.zip}, Options{}); !strings.Contains(codes(d), row.want) || d.Form != "zip" {
				t.Errorf("%s: faults = %q; want %s%s", d.Form, codes(d), row.want, faults(d))
			}
		})
	}
}

// bombs are entries of which none is conspicuous alone.
func bombs(n int) (all []*zip.FileHeader) {
	for i := range n {
		all = append(all, &zip.FileHeader{Name: fmt.Sprint(i), Method: zip.Deflate, CompressedSize64: 1 << 10, UncompressedSize64: 200 << 20})
	}
	return all
}

// TestMillionEntries: what a file claims to hold costs nothing.
func TestMillionEntries(t *testing.T) {
	end := make([]byte, 56+20+22)
	copy(end, "PK\x06\x06")
	binary.LittleEndian.PutUint64(end[32:], 1_000_000)
	copy(end[56:], "PK\x06\x07")
	copy(end[76:], "PK\x05\x06")
	if d := read(t, map[string]string{"x.zip": string(end)}, Options{}); codes(d) != "container_many!" {
		t.Errorf("faults = %s", codes(d))
	}
}

func TestNamesInZip(t *testing.T) {
	field := func(name string) []byte { // Unicode Path, APPNOTE 4.6.9
		b := binary.LittleEndian.AppendUint16(nil, 0x7075)
		b = binary.LittleEndian.AppendUint16(b, uint16(5+len(name)))
		b = append(b, 1, 0, 0, 0, 0)
		return append(b, name...)
	}
	for name, row := range map[string]struct {
		headers []*zip.FileHeader
		want    string
	}{
		"GBK, as Windows writes them":           {[]*zip.FileHeader{{Name: gbk("档案/一.txt"), NonUTF8: true}, {Name: gbk("一.txt"), NonUTF8: true}}, "一.txt 档案/一.txt"},
		"a second byte that is a backslash":     {[]*zip.FileHeader{{Name: gbk("誠.txt"), NonUTF8: true}}, "誠.txt"},
		"UTF-8 without the flag, as macOS does": {[]*zip.FileHeader{{Name: "档案.txt", NonUTF8: true}}, "档案.txt"},
		"a Unicode Path field for another name": {[]*zip.FileHeader{{Name: "a.txt", Extra: field("b.txt")}}, "a.txt"},
		"UTF-8 with the flag":                   {[]*zip.FileHeader{{Name: "档案.txt", Flags: 0x800}}, "档案.txt"},
	} {
		t.Run(name, func(t *testing.T) {
			r := &reading{ctx: t.Context(), out: &Delivery{}, faults: map[faultKind]int{}, checked: map[string]*Checked{}}
			b := zipOf(t, row.headers...)
			all, err := r.zip("x.zip", strings.NewReader(b), int64(len(b)))
			if err != nil {
				t.Fatal(err)
			}
			var got []string
			for i := range all {
				got = append(got, all[i].file.Path)
			}
			slices.Sort(got)
			if strings.Join(got, " ") != row.want {
				t.Errorf("names = %q; want %q%s", got, row.want, faults(r.out))
			}
		})
	}
}

func TestHostileTar(t *testing.T) {
	whole := tarred(t, &tar.Header{Name: "a", Size: 2000}, &tar.Header{Name: gbk("收文.txt"), Size: 1, Format: tar.FormatGNU})
	huge := []byte(tarred(t, &tar.Header{Name: "a", Size: 1}))
	copy(huge[124:], "77777777777\x00") // 8 GB
	sum := 0
	copy(huge[148:], "        ")
	for _, c := range huge[:512] {
		sum += int(c)
	}
	copy(huge[148:], fmt.Sprintf("%06o\x00 ", sum))
	for name, row := range map[string]struct{ tar, want string }{
		"a whole one":             {whole, ""},
		"a path that climbs out":  {tarred(t, &tar.Header{Name: "../a"}), "container_path!"},
		"a link":                  {tarred(t, &tar.Header{Name: "a", Typeflag: tar.TypeSymlink, Linkname: "/etc/passwd"}), "container_link!"},
		"a hard link":             {tarred(t, &tar.Header{Name: "a"}, &tar.Header{Name: "b", Typeflag: tar.TypeLink, Linkname: "a"}), "container_link!"},
		"a folder with content":   {tarred(t, &tar.Header{Name: "a", Mode: 0o40755, Size: 4}), "container_folder!"},
		"a device":                {tarred(t, &tar.Header{Name: "a", Typeflag: tar.TypeChar}), "container_link!"},
		"the same name twice":     {tarred(t, &tar.Header{Name: "a"}, &tar.Header{Name: "./a"}), "container_twice!"},
		"the first half":          {whole[:1000], "container_damaged!"},
		"more bytes than it has":  {string(huge), "container_damaged!"},
		"something else entirely": {strings.Repeat("x", 4000), "container_damaged!"},
	} {
		t.Run(name, func(t *testing.T) {
			if d := read(t, map[string]string{"x.tar": row.tar}, Options{}); codes(d) != row.want || d.Form != "tar" {
				t.Errorf("%s: faults = %q; want %q%s", d.Form, codes(d), row.want, faults(d))
			}
		})
	}
}

// TestLongNameInTar: a name of a megabyte, which PAX headers allow, does not go into the report.
func TestLongNameInTar(t *testing.T) {
	d := read(t, map[string]string{"x.tar": tarred(t, &tar.Header{Name: strings.Repeat("a", 100_000), Format: tar.FormatPAX})}, Options{})
	if codes(d) != "container_path!" || len(d.Faults[0].Path) > intake.MaxPathBytes {
		t.Errorf("faults = %s, path of %d bytes", codes(d), len(d.Faults[0].Path))
	}
}

// TestTarOfNames: names are held in memory, so that there are only so many bytes of them.
func TestTarOfNames(t *testing.T) {
	one := tarred(t, &tar.Header{Name: strings.Repeat("a", 1_000_000), Format: tar.FormatPAX})
	b := bytes.Repeat([]byte(one[:len(one)-1024]), maxTarNames/1_000_000+2) // without the end
	d, err := Read(t.Context(), Tree{Files: []intake.File{{Path: "x.tar", SizeBytes: int64(len(b))}}, Open: func(string) (io.ReadCloser, error) { return inMemory{bytes.NewReader(b)}, nil }}, Options{})
	if err != nil || !strings.Contains(codes(d), "container_many!") {
		t.Errorf("Read = %+v, %v", d, err)
	}
}

// TestFailingDisk: a disk that fails is no fault of the package.
func TestFailingDisk(t *testing.T) {
	broken := &fs.PathError{Op: "read", Path: "x", Err: errors.New("input/output error")}
	for _, name := range []string{"x.zip", "x.tar"} {
		tr := Tree{Files: []intake.File{{Path: name, SizeBytes: 5000}}, Open: func(string) (io.ReadCloser, error) { return failing{broken}, nil }}
		if d, err := Read(t.Context(), tr, Options{}); !errors.Is(err, broken) {
			t.Errorf("%s: %+v, %v; want the disk's error", name, d, err)
		}
	}
}

type failing struct{ err error }

func (f failing) Read([]byte) (int, error)          { return 0, f.err }
func (f failing) ReadAt([]byte, int64) (int, error) { return 0, f.err }
func (f failing) Close() error                      { return nil }

func FuzzContainer(f *testing.F) {
	f.Add([]byte(zipped(f, validBag())), true)
	f.Add([]byte(zipOf(f, &zip.FileHeader{Name: gbk("收文")}, &zip.FileHeader{Name: "../a"})), true)
	f.Add([]byte(tarred(f, &tar.Header{Name: "bagit.txt", Size: 10})), false)
	f.Fuzz(func(t *testing.T, b []byte, asZip bool) {
		name := "x.tar"
		if asZip {
			name = "x.zip"
		}
		files := map[string]string{name: string(b)}
		read(t, files, Options{})
		for _, files := range []map[string]string{files, {"outer.zip": zipped(t, files)}} {
			if _, err := Classified(t.Context(), tree(files), nil); err != nil {
				t.Errorf("Classified takes what is wrong with a package for a disk that fails: %v", err)
			}
		}
	})
}
