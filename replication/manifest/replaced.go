package manifest

import (
	"fmt"
	"strings"
)

// CheckReplaced is the check before released files are deleted by somebody who cannot see what is in them. s is the set without them, and
// docs are the manifests that may have added their replacements. What a rewrite among these has added is given to read, which has to
// hold its bytes to its name. Every other file of the repository is given to stat, since a rewrite leaves out what another pack has.
func (s Set) CheckReplaced(docs []Document, stat, read func(File) error) error {
	rewritten := map[string]bool{}
	for _, d := range docs {
		for i := 0; d.Snapshot == "" && i < len(d.Added); i++ {
			rewritten[d.Added[i].Name] = true
		}
	}

	for f := range s.Files() {
		check := stat
		if rewritten[f.Name] {
			check = read
		}
		if strings.HasPrefix(f.Name, "documents/") {
			continue
		}
		if err := check(f); err != nil {
			return fmt.Errorf("%s: %w", f.Name, err)
		}
	}
	return nil
}
