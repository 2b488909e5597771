package console

import (
	"archive/zip"
	"bytes"
	"fmt"
	"strings"
	"testing"

	"dengbei/node/nodepb"
	"dengbei/registry/certificate"
)

func TestAnItemsZipFileHasItsScansInItsFolder(t *testing.T) {
	const id, scan = formRecord + "-0001", "330100-2026-000099-1-0001"
	var packed bytes.Buffer
	d := download{v: &visit{l: catalogue()["zh-CN"]}, zip: zip.NewWriter(&packed)}
	for _, x := range []*nodepb.Item{
		{Id: id, Files: []*nodepb.ItemFile{{Path: "1.jpg", Position: 1}, {Path: "3.jpg", Position: 3}}},
		{Id: scan, ScanOf: id, Files: []*nodepb.ItemFile{{Path: "1.jpg", Position: 2}}},
	} {
		if err := d.Item(&nodepb.ItemStart{Item: x, Proof: []byte("proof")}); err != nil {
			t.Fatal(err)
		}
		for _, f := range x.GetFiles() {
			if err := d.File(f.GetPath(), f, strings.NewReader("page")); err != nil {
				t.Fatal(err)
			}
		}
	}
	if err := d.finish(); err != nil {
		t.Fatal(err)
	}

	z, err := zip.NewReader(bytes.NewReader(packed.Bytes()), int64(packed.Len()))
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, f := range z.File {
		got = append(got, f.Name)
	}
	const proof = certificate.ItemProofExtension
	want := []string{id + proof, id + "/p0001_1.jpg", id + "/p0003_3.jpg", id + " 新扫描件 " + scan + proof, id + "/p0002_1.jpg"}
	if fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("the ZIP file has %q; want %q", got, want)
	}
}
