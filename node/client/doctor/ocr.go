package doctor

import (
	"bytes"
	"context"
	"os/exec"
	"slices"
	"strconv"
	"time"

	"dengbei/node/internal/render"
	"dengbei/node/nodepb"
)

// ocr says which engine reads, by the program that the node has found at its start.
func (e *examination) ocr(ctx context.Context, running *nodepb.SettingsReply) {
	const check, install = "ocr", "install the package dengbei-ocr, name no other program in viewer.tesseract, and restart the node"
	i := slices.IndexFunc(running.GetSettings(), func(s *nodepb.Setting) bool { return s.GetKey() == "viewer.tesseract" })
	if i < 0 {
		e.find(check, Unknown, "", "not checked: the node does not report it")
		return
	}

	setting := running.GetSettings()[i]
	program, _ := strconv.Unquote(setting.GetValue()) // the node quotes each string
	switch {
	case program == "" && setting.GetLine() > 0:
		e.find(check, Good, "", "OCR is turned off in the configuration, so scans have no text and wait for an officer")
	case program == "":
		e.find(check, Look, install, "no OCR is installed, so scans have no text and wait for an officer")
	case render.EngineOf(program) == render.PPOCREngine:
		limited, cancel := context.WithTimeout(ctx, time.Minute)
		defer cancel()
		if said, err := exec.CommandContext(limited, program, "--check").CombinedOutput(); err != nil {
			e.find(check, Bad, install, "no scan is read, because %s fails: %v: %.300s", program, err, bytes.TrimSpace(said))
		} else {
			e.find(check, Good, "", "%s reads scans (%s)", render.PPOCREngine, program)
		}
	default:
		e.find(check, Look, install, "Tesseract reads scans (%s), and misses many names", program)
	}
}
