package fournature

import (
	"bytes"
	"context"
	"encoding/pem"
	"io"
	"maps"
	"slices"
	"strings"
	"testing"

	"dengbei/registry/inspection/structure"
	"dengbei/registry/inspection/structure/structuretest"
)

// TestSignaturesBeside: signatures and time-stamps in files of their own are held against the files that they lengthen the names of, also in a package.
func TestSignaturesBeside(t *testing.T) {
	text := []byte("关于登记备份的通知\n")
	sign, _, err := structuretest.Signer("民政局")
	if err != nil {
		t.Fatal(err)
	}
	signature, err := sign(text)
	if err != nil {
		t.Fatal(err)
	}
	stamp, _, err := structuretest.Stamper()
	if err != nil {
		t.Fatal(err)
	}
	reply, err := stamp(text)
	if err != nil {
		t.Fatal(err)
	}
	files := map[string][]byte{
		"a.txt": text, "a.txt.P7S": signature, "a.txt.p7s.tsr": reply, "a.txt.tsr": reply, "a.txt-b": text,
		"b.txt": []byte("另一件\n"), "b.txt.p7s": signature, "c.p7s": pem.EncodeToMemory(&pem.Block{Type: "PKCS7", Bytes: signature}), "d.txt": text, "d.txt.p7s": make([]byte, structure.MaxDetachedBytes+1),
	}
	want := []string{
		"1-1b signature_untrusted MANUAL a.txt.P7S",
		"1-1b signature_broken WARN b.txt.p7s",
		"1-1b signature_unread MANUAL c.p7s",
		"1-1b signature_unread MANUAL d.txt.p7s",
		"1-1d stamp_unread MANUAL a.txt.p7s.tsr", // the signature's name has other letters
		"1-1d stamp_untrusted MANUAL a.txt.tsr",
	}
	signatures := func(r *Report) []string {
		return slices.DeleteFunc(found(r), func(s string) bool { return !strings.HasPrefix(s, "1-1") })
	}
	r := inspect(t, pack(t, files))
	if got := signatures(r); !slices.Equal(got, want) {
		t.Errorf("findings %q; want %q", got, want)
	}
	for path, want := range map[string]string{"a.txt.tsr": "rfc3161", "c.p7s": "fmt/670"} {
		if i := slices.IndexFunc(r.Files, func(f FileFormat) bool { return f.Path == path }); r.Files[i].ID != want {
			t.Errorf("%s is recognised as %+v; want %s", path, r.Files[i], want)
		}
	}
	for _, i := range r.Items {
		for _, f := range i.Findings {
			if f.Path == "b.txt.p7s" && i.ID == "1-1b" && (!strings.Contains(f.Message.Zh, "内容不符：b.txt") || !strings.Contains(f.Message.En, "b.txt")) {
				t.Errorf("%+v names one file only", f.Message)
			}
		}
	}

	p := pack(t, map[string][]byte{"all.zip": text})
	p.Inside = func(_ context.Context, _ int, visit func(Inner) error) error {
		for _, path := range slices.Sorted(maps.Keys(files)) {
			err := visit(Inner{Path: "all.zip/" + path, SizeBytes: int64(len(files[path])), Open: func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(files[path])), nil }})
			if err != nil {
				return err
			}
		}
		return nil
	}
	for i := range want {
		fields := strings.Fields(want[i])
		want[i] = strings.Join(fields[:3], " ") + " all.zip/" + fields[3]
	}
	if got := signatures(inspect(t, p)); !slices.Equal(got, want) {
		t.Errorf("in a package: findings %q; want %q", got, want)
	}
}
