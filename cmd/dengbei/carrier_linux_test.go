package main

import (
	"path/filepath"
	"strings"
	"testing"

	"dengbei/chunkstore/chunktest"
)

func TestACarrierOnTheServersOwnDiskDoesNotCount(t *testing.T) {
	chunktest.Long(t)
	o := openOffice(t)
	o.start(t)
	o.furnish(t)
	o.register(t, o.dir, map[string]string{"通知.txt": "正文"}, nil)

	dir := filepath.Join(o.dir, "K1")
	for _, command := range []string{"write", "check"} {
		if out := o.run(t, 0, "carrier", command, dir, "--config", o.config); !strings.Contains(out, "K1 is unread") {
			t.Errorf("carrier %s says %q; want that it is unread", command, out)
		}
	}
	if out := o.run(t, 0, "carrier", "check", dir, "--own-disk", "--config", o.config); !strings.Contains(out, "K1 is sound") {
		t.Errorf("with --own-disk: %q", out)
	}
}
