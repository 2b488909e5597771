package submission

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"time"

	"dengbei/cmd/dengbei/agent"
)

func TestAgentLogIsBounded(t *testing.T) {
	state := t.TempDir()
	log := agentLog(state)
	defer log.Close()
	for range 30 {
		if _, err := log.Write(bytes.Repeat([]byte("x"), 1<<20)); err != nil {
			t.Fatal(err)
		}
	}
	for end := time.Now().Add(time.Minute); ; time.Sleep(10 * time.Millisecond) { // old files are removed in the background
		files, _ := filepath.Glob(filepath.Join(state, "agent*.log"))
		var sizeBytes int64
		for _, file := range files {
			if info, err := os.Stat(file); err == nil {
				sizeBytes += info.Size()
			}
		}
		if len(files) > 1 && sizeBytes <= 20<<20 {
			return
		}
		if time.Now().After(end) {
			t.Fatalf("%q have %d bytes; want several files of at most 20 MiB together", files, sizeBytes)
		}
	}
}

func TestAgentWarnsOfAConfigurationThatOthersCanChange(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "agent.yaml")
	for _, tt := range []struct {
		file, dir fs.FileMode
		want      string
	}{{0o644, 0o755, ""}, {0o646, 0o755, file + " (o+w)"}, {0o600, 0o775, dir + " (g+w)"}, {0o600, 0o777 | fs.ModeSticky, ""}} {
		if err := errors.Join(os.WriteFile(file, nil, 0o600), os.Chmod(file, tt.file), os.Chmod(dir, tt.dir)); err != nil {
			t.Fatal(err)
		}
		if got := writableByOthers(file); (len(got) == 0) != (tt.want == "") || !bytes.Contains(fmt.Append(nil, got), []byte(tt.want)) {
			t.Errorf("%v in %v: %v; want %q", tt.file, tt.dir, got, tt.want)
		}
	}
}

func TestAgentWarnsOfAScriptThatOthersCanChange(t *testing.T) {
	dir := t.TempDir()
	script := filepath.Join(dir, "my dump.sh")
	if err := errors.Join(os.WriteFile(script, nil, 0o600), os.Chmod(script, 0o757), os.Chmod(dir, 0o700)); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", dir)
	warnings := func(e agent.Export) []byte {
		return fmt.Append(nil, writableByOthers(trustedFiles(filepath.Join(dir, "agent.yaml"), []agent.Job{{}, {Export: &e}})...))
	}

	for _, command := range [][]string{{script}, {"my dump.sh"}, {"sh", script}, {"sqlplus", "@" + script}, {"sh", "-c", "'" + script + "' all"}} {
		if got := warnings(agent.Export{Command: command}); bytes.Count(got, []byte(script+" (o+w)")) != 1 {
			t.Errorf("%q: %s; want one warning of the script", command, got)
		}
	}
	if got := warnings(agent.Export{Command: []string{"backup", script}, Collect: []string{script}}); string(got) != "[]" {
		t.Errorf("the export's output: %s; want no warning", got)
	}
}
