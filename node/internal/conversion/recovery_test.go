package conversion

import (
	"testing"

	"dengbei/node/config"
)

func TestRunReturnsStopped(t *testing.T) {
	lost := &Service{run: run{ID: "lost", Total: 9, Registered: 3, Pending: make([]pending, 1)}}
	text, active, err := lost.ExportRun()
	if err != nil || !active {
		t.Fatalf("ExportRun: active %t, %v", active, err)
	}
	s := &Service{c: Config{Node: config.Config{DataDir: t.TempDir()}}}
	if err := s.ImportRun(text); err != nil || s.run.active() || !s.run.Stopped || s.run.Registered != 3 || s.run.Pending != nil {
		t.Errorf("imported %+v, %v; want it stopped, with its counts", s.run, err)
	}
	s.run.ID = "own"
	if err := s.ImportRun(text); err != nil || s.run.ID != "own" {
		t.Errorf("run %s, %v; want the node's own to stay", s.run.ID, err)
	}
}
