package main

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestReconciliationReport(t *testing.T) {
	const dir = "../../registry/papers/reconciliation/testdata/"
	raw, err := os.ReadFile(dir + "agrees.txt")
	if err != nil {
		t.Fatal(err)
	}
	forged := filepath.Join(t.TempDir(), "forged.txt")
	if err := os.WriteFile(forged, bytes.Replace(raw, []byte(`"count":3`), []byte(`"count":2`), 1), 0o644); err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		file, flag string
		want       int
		says       string
	}{
		{dir + "agrees.txt", "--lang=zh-CN", exitHolds, "签名成立。账目相符"},
		{dir + "differs.txt", "--lang=en", exitDoesNotHold, "-200 items, -810 files"},
		{dir + "differs.txt", "--json", exitDoesNotHold, `"holds":true,"reconciliation":{"verdict":"differs"`},
		{forged, "--json", exitDoesNotHold, `"holds":false,"rule":"statement"`},
	} {
		var out strings.Builder
		if got := run([]string{tt.file, "--policy", dir + "policy.txt", tt.flag}, &out, &out); got != tt.want || !strings.Contains(out.String(), tt.says) {
			t.Errorf("%s %s = %d, %s; want %d, %s", tt.file, tt.flag, got, &out, tt.want, tt.says)
		}
	}
}
