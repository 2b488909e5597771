package consensus

import (
	"log/slog"
	"strings"
	"testing"
)

func TestAbsentPeerIsLoggedOnce(t *testing.T) {
	var written strings.Builder
	log := newHCLog(slog.New(slog.NewTextHandler(&written, nil)))
	for range 100 {
		log.Error("failed to heartbeat to", "peer", "330100-2")
		log.Named("net").Error("failed to heartbeat to", "peer", "330200-3")
		log.Info("entering candidate state")
	}
	if lines := strings.Count(written.String(), "\n"); lines != 3 {
		t.Errorf("%d lines, want 3", lines)
	}
}
