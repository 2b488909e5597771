package main

import (
	"bytes"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"dengbei/chunkstore/chunktest"
	"dengbei/cmd/dengbei/internal/clitest"
	"dengbei/cmd/dengbei/term"
)

func TestRefusedAccessSaysWhy(t *testing.T) {
	chunktest.Long(t)
	o := openOffice(t)
	o.start(t)
	o.furnish(t)
	folder, target := filepath.Join(o.dir, "案卷"), filepath.Join(o.dir, "item")
	clitest.WriteFile(t, filepath.Join(folder, "通知.txt"), []byte("周一开会"))
	unit, officer := []string{"--node", o.address, "--credential", o.credential}, []string{"--config", o.config}
	submitted := o.run(t, 0, append([]string{"submit", folder, "--wait", "published"}, unit...)...)
	id := regexp.MustCompile(`\d{6}-\d{4}-\d{6}-\w`).FindString(submitted) + "-0001"
	for _, tt := range []struct {
		args      []string
		want, not string
	}{
		{append([]string{"item", "get", id, "--target", target}, unit...), "dengbei use request " + id, "rpc error"},
		{append([]string{"item", "get", id, "--target", target}, officer...), "account custodian has no approved request", "rpc error"},
		{append([]string{"use", "request", id, "--purpose", "查阅"}, officer...), "basis", `[0-9a-f]{32}|invalid.*invalid`},
	} {
		var said bytes.Buffer
		code := run(t.Context(), tt.args, &term.Console{In: strings.NewReader(""), Out: &said, Err: &said, Env: func(string) string { return "" }})
		if code != 1 || !strings.Contains(said.String(), tt.want) || regexp.MustCompile(tt.not).Match(said.Bytes()) {
			t.Errorf("%s %s ends with %d: %s; want 1 and %q, without %q", tt.args[0], tt.args[1], code, &said, tt.want, tt.not)
		}
	}
}
