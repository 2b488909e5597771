//go:build e2e

package compat

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"dengbei/node/config"
)

// readKeys returns an error unless this tree knows every key of a configuration and takes the type of its value. The values need not
// make sense together: reading stops at a last key that no version has, before they are validated.
func readKeys(dir, text string) error {
	const last = "never_released"
	file := filepath.Join(dir, "node.yaml")
	if err := os.WriteFile(file, []byte(text+last+": 1\n"), 0o600); err != nil {
		return err
	}
	_, err := config.Load(file)
	if err == nil {
		return errors.New("an unknown key is accepted, so this test shows nothing")
	}
	if strings.Contains(err.Error(), last) {
		return nil
	}
	return err
}

func TestConfigurationKeys(t *testing.T) {
	precedingRelease(t, func(t *testing.T, old build) {
		var text strings.Builder
		for line := range strings.Lines(mustOutput(t, "", old.program("dengbei"), "config", "doc")) {
			if setting, ok := strings.CutPrefix(line, "# "); ok {
				text.WriteString(strings.Replace(setting, `""`, "text", 1))
			}
		}
		var keys map[string]yaml.Node
		if err := yaml.Unmarshal([]byte(text.String()), &keys); err != nil || keys["data_dir"].Value == "" {
			t.Fatalf("no configuration was read from config doc: %v", err)
		}
		check(t, readKeys(t.TempDir(), text.String()))

		shipped, err := filepath.Glob(filepath.Join(old.src, "deploy", "config", "*.yaml"))
		if err != nil || len(shipped) == 0 {
			t.Fatalf("the release has no example configurations: %v", err)
		}
		for _, file := range shipped {
			if _, err := config.Load(file); err != nil {
				t.Error(err)
			}
		}
	})
}

func TestReadKeysFindsBreaks(t *testing.T) {
	for text, accepted := range map[string]bool{
		"peer:\n  listen: text\n":     true,
		"peer:\n  removed: text\n":    false,
		"links:\n  - removed: text\n": false,
		"reserve_bytes: text\n":       false,
	} {
		if err := readKeys(t.TempDir(), text); (err == nil) != accepted {
			t.Errorf("readKeys(%q) = %v; want accepted %t", text, err, accepted)
		}
	}
}
