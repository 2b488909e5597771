package agent

import (
	"context"
	"io/fs"
	"log/slog"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/windows"

	"dengbei/cmd/dengbei/internal/acl"
	"dengbei/node/durable"
	"dengbei/registry/intake"
)

func accessList(t *testing.T, path string) string {
	security, err := windows.GetNamedSecurityInfo(durable.LongPath(path), windows.SE_FILE_OBJECT, windows.DACL_SECURITY_INFORMATION)
	noError(t, err)
	return security.String()
}

func walk(t *testing.T, dir string, visit func(path string)) {
	noError(t, filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		visit(path)
		return err
	}))
}

func openToEveryone(t *testing.T, dir string) {
	security, err := windows.SecurityDescriptorFromString("D:(A;OICI;FA;;;WD)")
	noError(t, err)
	list, _, err := security.DACL()
	noError(t, err)
	walk(t, dir, func(path string) {
		noError(t, windows.SetNamedSecurityInfo(durable.LongPath(path), windows.SE_FILE_OBJECT, windows.DACL_SECURITY_INFORMATION, nil, nil, list, nil))
	})
	wantPublic(t, dir, true)
}

func wantPublic(t *testing.T, dir string, want bool) {
	t.Helper()
	walk(t, dir, func(path string) {
		if list := accessList(t, path); strings.Contains(list, ";WD)") != want {
			t.Errorf("%s has %s; want access for everyone: %t", path, list, want)
		}
	})
}

// longFolders is a relative path above 260 characters.
var longFolders = strings.Repeat(strings.Repeat("档", 60)+`\`, 5)

func TestOfficeStateIsPrivate(t *testing.T) {
	for _, shared := range []bool{false, true} {
		state := tempDir(t)
		for _, file := range []string{`former\deliveries\1\receipt.json`, `former\spool\` + longFolders + "dump.sql", "agent.log"} {
			put(t, filepath.Join(state, file), "left by an earlier release")
		}
		if shared {
			put(t, filepath.Join(state, "后勤", "deliveries", "通知.txt"), "somebody else's")
		}
		openToEveryone(t, state)
		var log strings.Builder
		c := &centre{have: map[string]string{}, decision: returned} // so the dump stays
		a, err := Open(&Config{State: state, Jobs: []Job{{Name: "j", Every: time.Hour, Export: tool(t, "print", "rows")}}}, c, slog.New(slog.NewTextHandler(&log, nil)))
		noError(t, err)
		noError(t, a.Once(t.Context()))
		noError(t, a.Close())
		if dumps, _ := filepath.Glob(filepath.Join(state, `j\spool\*\dump.sql`)); len(dumps) != 1 || strings.Contains(log.String(), "other users") != shared {
			t.Errorf("shared: %t; dumps %q; log: %s", shared, dumps, &log)
		}
		if !shared {
			wantPublic(t, state, false)
			continue
		}
		for name, public := range map[string]bool{"former": false, "j": false, "agent.log": false, "后勤": true} {
			wantPublic(t, filepath.Join(state, name), public)
		}
	}
}

// readingCentre reads a folder as the real client does.
type readingCentre struct{ *centre }

func (c readingCentre) Pack(ctx context.Context, r Request) (*Parcel, error) {
	if _, err := intake.ReadFolder(ctx, r.Folder, intake.FolderOptions{}); err != nil {
		return nil, err
	}
	return c.centre.Pack(ctx, r)
}

func TestOfficeFileInUseIsNamedAndRetried(t *testing.T) {
	watched := tempDir(t)
	busy := filepath.Join(watched, "一月", longFolders, "台账.mdb")
	put(t, busy, "rows")
	put(t, filepath.Join(watched, "二月", "通知.txt"), "text")
	holder, err := windows.CreateFile(windows.StringToUTF16Ptr(durable.LongPath(busy)), windows.GENERIC_WRITE, 0, nil, windows.OPEN_EXISTING, 0, 0)
	noError(t, err)
	c := &centre{have: map[string]string{}, decision: registered}
	a := newAgent(t, c, Job{Name: "j", Folder: watched, Every: time.Minute})
	a.centre = readingCentre{c}
	if err := a.Once(t.Context()); err == nil || !strings.Contains(err.Error(), "file is open in another program") || len(c.have) != 1 {
		t.Errorf("Once = %v with %v submitted; want the file named, and the other folder done", err, c.have)
	}
	noError(t, windows.CloseHandle(holder))
	a.now = func() time.Time { return time.Now().Add(retryAfter) }
	if err := a.Due(t.Context()); err != nil || len(c.have) != 2 {
		t.Errorf("Due = %v with %v submitted; want both folders", err, c.have)
	}
}

func TestOfficeLongPaths(t *testing.T) {
	for path, want := range map[string]string{
		`C:\short`: `C:\short`, `C:/a/../` + longFolders + "x": `\\?\C:\` + longFolders + "x",
		`\\server\share\` + longFolders + "x": `\\?\UNC\server\share\` + longFolders + "x", `\\?\C:\` + longFolders: `\\?\C:\` + longFolders,
	} {
		if got := durable.LongPath(path); got != want {
			t.Errorf("LongPath(%s) = %s; want %s", path, got, want)
		}
	}
	dir := filepath.Join(tempDir(t), longFolders)
	put(t, filepath.Join(dir, "other"), "")
	noError(t, acl.Protect(dir)) // Wine adds its entries to those of the file
	noError(t, durable.WriteFile(filepath.Join(dir, "new"), []byte("x"), 0o600, false))
	wantPublic(t, filepath.Join(dir, "new"), false)
}
