package integration

import (
	"archive/zip"
	"bytes"
	"io/fs"
	"testing"
	"time"

	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/nodepb"
	"dengbei/node/recipient"
)

func TestARestoreMarksReplacedFiles(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c := scanningAt(t, servicetest.NewCentre(t, servicetest.Waiting(0)), map[string]string{
		"目录.csv": "档号,题名\nA,章程\nB,通知\n", "A.txt": "一", "B.txt": "二",
	})
	first, second := c.scan("模糊"), c.scan("清晰")
	all := &nodepb.Selection{Numbers: []string{c.rec.GetNumber(), first.GetNumber(), second.GetNumber()}}
	got := c.Restored(t, c.staff, &nodepb.RestoreRequest{Use: c.approveReader(all)})

	var archive bytes.Buffer
	to := recipient.NewZip(&archive, recipient.Records)
	for i, f := range got.Files {
		must(t, to.Take(&nodepb.RestoreReply{Part: &nodepb.RestoreReply_File{File: f}}))
		if content := got.Content[i].Bytes(); len(content) > 0 {
			must(t, errorOf(to.Write(content)))
		}
	}
	must(t, to.Finish(time.Now()))
	z, err := zip.NewReader(bytes.NewReader(archive.Bytes()), int64(archive.Len()))
	must(t, err)

	scan := servicetest.ItemID(second, 1)
	mark := ": 件 " + c.id(1) + " 已被新扫描件 " + scan + " 替换 item " + c.id(1) + " is replaced by the scan " + scan + "\n"
	for name, want := range map[string]string{
		"replaced.txt":                    c.rec.GetNumber() + "/A.txt" + mark + first.GetNumber() + "/模糊.txt" + mark,
		c.rec.GetNumber() + "/data/A.txt": "一",
	} {
		content, err := fs.ReadFile(z, name)
		must(t, err)
		wantEqual(t, name, string(content), want)
	}
}
