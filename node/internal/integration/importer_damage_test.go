package integration

import (
	"bytes"
	"os"
	"testing"
)

func TestAnImportWithADamagedPlanIsPlannedAgain(t *testing.T) {
	h := newHoldings(t, 2)
	h.register()
	h.plan("")
	h.start()

	path := h.Config.Path("imports", h.id, "plan.db")
	plan, err := os.ReadFile(path)
	must(t, err)
	must(t, os.WriteFile(path, bytes.ReplaceAll(plan, []byte("题名2号"), []byte("题名7号")), 0o600))
	if err := h.imports.RunAll(h.ctx); err == nil || len(h.records()) > 0 {
		t.Fatalf("RunAll = %v, with %d records; want an error and none", err, len(h.records()))
	}

	h.planAll()
	h.run()
	h.wantOnce(1, 2)
}
