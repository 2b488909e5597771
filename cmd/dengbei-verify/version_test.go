package main

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"dengbei/registry/certificate"
	"dengbei/registry/tlog"
)

func TestLaterVersionIsNotCalledAltered(t *testing.T) {
	genuine := filepath.Join(golden, "certificate.tlog-proof")
	raw, err := os.ReadFile(genuine)
	if err != nil {
		t.Fatal(err)
	}
	proof, err := tlog.ParseProof(raw)
	if err != nil {
		t.Fatal(err)
	}
	withFormat := func(format string) string {
		proof.Extra = []byte(`{"format":"` + format + `","more":1}`)
		return string(tlog.FormatProof(proof))
	}
	codes, err := certificate.OnPaper([]byte(withFormat("dengbei/certificate/v2")))
	if err != nil {
		t.Fatal(err)
	}

	for _, tt := range []struct {
		content string
		before  []string // the arguments before its file
		want    int
	}{
		{"dengbei/item-proof/v4\n{}\n", nil, exitUnread},
		{"dengbei/verification/v10\n{}\n", nil, exitUnread},
		{"dengbei/reconciliation/v2\n{}\n", nil, exitUnread},
		{withFormat("dengbei/certificate/v2"), nil, exitUnread},
		{strings.Join(codes, "\n"), nil, exitUnread},
		{withFormat("dengbei/status/v2"), []string{genuine, "--status"}, exitUnread},
		{"dengbei/policy-history/v2\n", []string{genuine, "--history"}, exitUnread},
		{"dengbei/item-order/v3\n", []string{genuine, "--files", filepath.Join(golden, "bag"), "--order"}, exitUnread},
		{"dengbei/item-proof/v2\n{}\n", nil, exitDoesNotHold},
		{"dengbei/item-proof/v3\n{}\n", nil, exitDoesNotHold},
		{withFormat("dengbei/certificate/v1"), nil, exitDoesNotHold},
	} {
		file := filepath.Join(t.TempDir(), "file")
		if err := os.WriteFile(file, []byte(tt.content), 0o600); err != nil {
			t.Fatal(err)
		}

		var out bytes.Buffer
		got := run(append(tt.before, file, "--policy", filepath.Join(golden, "policy.txt"), "--lang", "en"), &out, &out)
		if got != tt.want || strings.Contains(out.String(), "newer than this program") != (tt.want == exitUnread) {
			t.Errorf("%.30q: exit %d, %s; want %d", tt.content, got, &out, tt.want)
		}
	}
}
