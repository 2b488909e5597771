package doctor

import (
	"path/filepath"
	"strconv"
	"testing"

	"dengbei/node/nodepb"
)

func TestTheDoctorTriesTheOCRProgram(t *testing.T) {
	removed := filepath.Join(t.TempDir(), "dengbei-ocr")
	for program, want := range map[string]Verdict{removed: Bad, "/usr/bin/tesseract": Look, "": Look} {
		var e examination
		e.ocr(t.Context(), &nodepb.SettingsReply{Settings: []*nodepb.Setting{{Key: "viewer.tesseract", Value: strconv.Quote(program)}}})
		if len(e.findings) != 1 || e.findings[0].Verdict != want {
			t.Errorf("with %q: %+v; want %s", program, e.findings, want)
		}
	}
}
