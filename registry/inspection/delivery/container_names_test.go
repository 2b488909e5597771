package delivery

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"slices"
	"testing"

	"golang.org/x/text/encoding/traditionalchinese"
)

func big5(t *testing.T, s string) string {
	t.Helper()
	out, err := traditionalchinese.Big5.NewEncoder().String(s)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// containersOf packs empty files, whose names are any bytes, into each kind of container that is listed in its own way.
func containersOf(t *testing.T, names ...string) map[string]string {
	t.Helper()
	var entries []*zip.FileHeader
	var headers []*tar.Header
	for _, name := range names {
		entries = append(entries, &zip.FileHeader{Name: name, NonUTF8: true})
		headers = append(headers, &tar.Header{Name: name, Format: tar.FormatGNU})
	}

	var compressed bytes.Buffer
	w := gzip.NewWriter(&compressed)
	if err := errors.Join(second(io.WriteString(w, tarred(t, headers...))), w.Close()); err != nil {
		t.Fatal(err)
	}

	return map[string]string{"x.zip": zipOf(t, entries...), "zip.rar": zipOf(t, entries...), "x.tar": tarred(t, headers...), "x.tgz": compressed.String()}
}

func pathsInside(t *testing.T, container Tree) (paths []string) {
	t.Helper()
	inner, end, err := Inside(t.Context(), container, "")
	if err != nil {
		t.Fatal(err)
	}
	defer end.Close()

	for _, f := range inner.Files {
		paths = append(paths, f.Path)
	}
	return paths
}

func TestEachNameInAContainerIsDecodedByItself(t *testing.T) {
	names := []string{
		"收文/工作总结.txt", gbk("收文/会议纪要.txt"), big5(t, "收文/會議紀錄.txt"), big5(t, "收文\\許功蓋.txt"),
		"收文/" + gbk("图1.jpg"), "收文/A·1.txt", gbk("收文/张") + "\xaa\xa1.txt",
	}
	want := []string{"收文/工作总结.txt", "收文/会议纪要.txt", "收文/會議紀錄.txt", "收文/許功蓋.txt", "收文/图1.jpg", "收文/A·1.txt", "收文/张\ue000.txt"}
	slices.Sort(want)

	for name, content := range containersOf(t, names...) {
		files := map[string]string{name: content}
		if got := pathsInside(t, tree(files)); !slices.Equal(got, want) {
			t.Errorf("%s has %q; want %q", name, got, want)
		}
		if d := read(t, files, Options{}); len(d.Faults) > 0 {
			t.Errorf("%s: %s", name, faults(d))
		}
	}
}

func TestANameThatMayBeGarbledIsReported(t *testing.T) {
	for raw, want := range map[string]string{"\x95\xf1\x8d\x90\x8f\x91.txt": "container_guessed", "caf\x82.txt": "container_encoding!"} {
		for name, content := range containersOf(t, raw) {
			if d := read(t, map[string]string{name: content}, Options{}); codes(d) != want {
				t.Errorf("%q in %s: faults = %q; want %s", raw, name, codes(d), want)
			}
		}
	}
}

// 替換 in Big5 is 蠢传 in GBK, and 丁磊 in GBK is ordinary text in Big5.
func TestANameWithTwoOrdinaryReadingsNeedsOthersToVouchForIt(t *testing.T) {
	for name, tt := range map[string]struct {
		names []string
		want  string
	}{
		"alone":              {[]string{big5(t, "替換.txt")}, "container_guessed"},
		"among both":         {[]string{gbk("丁磊.txt"), big5(t, "會議紀錄.txt"), gbk("会议纪要.txt"), gbk("工作总结.txt")}, "container_guessed"},
		"among its own kind": {[]string{gbk("丁磊.txt"), gbk("会议纪要.txt")}, ""},
	} {
		if d := read(t, map[string]string{"x.zip": containersOf(t, tt.names...)["x.zip"]}, Options{}); codes(d) != tt.want {
			t.Errorf("%s: faults = %q; want %q", name, codes(d), tt.want)
		}
	}
}

func TestEarlierRecordsKeepTheirGarbledNames(t *testing.T) {
	inZip, inOthers := []string{"会议.txt", "宸ヤ綔鎬荤粨.txt", "目录.txt", "穦某.txt"}, []string{"Ŀ¼.txt", "会议.txt", "工作总结.txt", "穦某.txt"}

	for name, content := range containersOf(t, "工作总结.txt", gbk("会议.txt"), gbk("目录.txt"), big5(t, "會議.txt")) {
		want := inOthers
		if name == "x.zip" {
			want = inZip
		}

		earlier := tree(map[string]string{name: content})
		earlier.EarlierNames = true
		if got := pathsInside(t, earlier); !slices.Equal(got, want) {
			t.Errorf("%s has %q; want %q", name, got, want)
		}
	}
}
