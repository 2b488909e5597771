package reading

import (
	"maps"
	"strings"
	"testing"

	"dengbei/registry/inspection/fournature"
)

func TestLockFilesChangeNoResult(t *testing.T) {
	const lock = "\x04user\x00\x00\x00\x04\x00u\x00s\x00e\x00r\x00"
	clean := files{"收文/通知.txt": "正文"}
	littered := files{"收文/.~通知.docx": lock, ".~目录.xlsx": lock, "收文/.~通知.wps": "", "~$通知.docx": lock, ".~名单.et": "user"}
	maps.Copy(littered, clean)
	for name, pack := range map[string]func(files) files{
		"a folder":          func(all files) files { return all },
		"a package":         func(all files) files { return files{"a.zip": zipped(t, all)} },
		"an archive in one": func(all files) files { return files{"a.zip": zipped(t, all), "b.txt": "b"} },
	} {
		want := inspected(t, recognised(t, pack(clean)))
		for id, got := range inspected(t, recognised(t, pack(littered))) {
			if got.Result != want[id].Result || len(got.Findings) != len(want[id].Findings) {
				t.Errorf("%s: %s is %s with %v; want %s as without lock files", name, id, got.Result, got.Findings, want[id].Result)
			}
		}
	}
}

func TestTheNameOfALockFileHidesNoDocument(t *testing.T) {
	items := inspected(t, recognised(t, files{".~a.txt": "机密★10年\n关于某事的通知\n", ".~b.docx": "PK\x03\x04" + strings.Repeat("\x00", 5000)}))
	if items["X-2"].Result == fournature.Pass || len(items["X-2"].Findings) == 0 || items["3-4"].Result != fournature.Warn {
		t.Errorf("X-2 is %v, 3-4 is %v; want the mark and the damage found", items["X-2"], items["3-4"])
	}
}
