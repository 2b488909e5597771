package agent

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"dengbei/node/durable"
)

// envTool makes the test binary an export program, on any system.
const envTool = "DENGBEI_TEST_TOOL"

func TestMain(m *testing.M) {
	if os.Getenv(envTool) == "" {
		os.Exit(m.Run())
	}
	if err := runTool(os.Args[1], os.Args[2]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func runTool(mode, arg string) error {
	switch mode {
	case "print":
		fmt.Println(arg)
	case "fail": // with the bytes of a file
		text, _ := os.ReadFile(arg)
		return fmt.Errorf("%s", text)
	case "wait-for-child":
		return exec.Command(os.Args[0], "lock", arg).Run()
	case "leave-child":
		fmt.Println("rows")
		child := exec.Command(os.Args[0], "lock", arg)
		child.Dir = os.TempDir()
		return child.Start()
	case "lock": // until its marker is removed
		f, err := os.Create(filepath.Join(arg, "lock"))
		if err != nil {
			return err
		}
		defer f.Close()
		if err := durable.Lock(f); err != nil {
			return err
		}
		marker := filepath.Join(arg, "locked")
		for end, err := time.Now().Add(3*time.Minute), os.Mkdir(marker, 0o700); err == nil && time.Now().Before(end); _, err = os.Stat(marker) {
			time.Sleep(20 * time.Millisecond)
		}
	}
	return nil
}

func tool(t *testing.T, mode, arg string) *Export {
	program, err := os.Executable()
	noError(t, err)
	return &Export{Command: []string{program, mode, arg}, Env: map[string]string{envTool: "1"}, Stdout: "dump.sql"}
}

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func eventually(t *testing.T, what string, try func() error) {
	t.Helper()
	for end := time.Now().Add(time.Minute); try() != nil; time.Sleep(20 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("%s: %v", what, try())
		}
	}
}

// tempDir is t.TempDir, whose own removal fails under Wine 8.
func tempDir(t *testing.T) string {
	dir := t.TempDir()
	t.Cleanup(func() { noError(t, durable.WhileInUse(func() error { return durable.RemoveAll(dir) })) })
	return dir
}
