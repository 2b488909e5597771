package durable

import "testing"

func TestOnlyExportsGoWithoutDirectorySync(t *testing.T) {
	const noSync = "/proc"
	if err := SyncDir(noSync); err == nil {
		t.Errorf("SyncDir(%s) = nil; want an error", noSync)
	}
	if err := SyncExportDir(noSync); err != nil {
		t.Errorf("SyncExportDir(%s) = %v; want nil", noSync, err)
	}
	if err := SyncExportDir(t.TempDir() + "/none"); err == nil {
		t.Error("SyncExportDir of a missing directory = nil; want an error")
	}
}
