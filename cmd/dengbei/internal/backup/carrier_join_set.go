package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"filippo.io/age"

	"dengbei/cmd/dengbei/term"
	"dengbei/node/officer/escrow"
	"dengbei/replication/carrier"
)

// joinedSet is what a join has found beyond single repositories.
type joinedSet struct {
	Deleted      int      `json:"deleted"` // files and folders, by deletion orders
	Kept         int      `json:"kept"`    // files that orders name, and whose replacements are missing
	Missing      []string `json:"missing"` // paths
	Media        []string `json:"missing_media"`
	NoLists      bool     `json:"last_medium_missing"`
	Certificates int      `json:"certificates"` // that were decrypted
	Unopened     []string `json:"unopened,omitempty"`
	Registry     string   `json:"registry,omitempty"`
}

func (v joinedSet) text(w io.Writer) {
	if v.Deleted > 0 {
		fmt.Fprintf(w, "deleted\t%d files and folders that were destroyed by order\n", v.Deleted)
	}
	if v.Kept > 0 {
		fmt.Fprintf(w, "KEPT\t%d files that orders have released: they hold destroyed content, and may be the only copy of other records\n", v.Kept)
	}
	for _, name := range slices.Concat(v.Media, v.Missing, v.Unopened) {
		fmt.Fprintf(w, "MISSING\t%s\n", term.Safe(name))
	}
	if v.Certificates > 0 {
		fmt.Fprintf(w, "certificates\t%d, each for `dengbei carrier restore`\n", v.Certificates)
	}
	if v.Registry != "" {
		fmt.Fprintf(w, "registry\t%s; if every centre is lost, see `dengbei network snapshot import --help`\n", v.Registry)
	}
}

func (v joinedSet) wrong() error {
	switch {
	case v.NoLists:
		return term.Falsef("the set's last medium is missing: without its lists, destroyed content may be here, and more may be missing")
	case len(v.Missing)+len(v.Media)+len(v.Unopened) > 0:
		return term.Falsef("the set is not whole: %d media and %d files are missing, and the shares do not open %d", len(v.Media), len(v.Missing), len(v.Unopened))
	case v.Kept > 0:
		return term.Falsef("%d released files are kept, since what replaces them is missing or damaged here: join the carriers into a new directory", v.Kept)
	}
	return nil
}

// decrypt opens the proofs and the system backup in a joined directory.
func (v *joinedSet) decrypt(ctx context.Context, dir string, keys escrow.Bundle) error {
	proofs, _ := fs.Glob(os.DirFS(dir), carrier.Proofs+"*/*.age") // the patterns are valid
	system, _ := fs.Glob(os.DirFS(dir), carrier.System+"*.age")
	if len(proofs)+len(system) == 0 {
		return nil
	}
	for i, name := range append(proofs, system...) {
		into := carrier.Certificates
		if i >= len(proofs) {
			into = carrier.System
		}
		err := keys.Unpack(filepath.Join(dir, name), filepath.Join(dir, into))
		switch _, otherKey := errors.AsType[*age.NoIdentityMatchError](err); {
		case otherKey:
			v.Unopened = append(v.Unopened, name)
		case err != nil || ctx.Err() != nil:
			return fmt.Errorf("%s: %w", name, cmp.Or(err, ctx.Err()))
		case into == carrier.System:
			v.Registry = filepath.Join(dir, into, "registry")
		default:
			v.Certificates++
		}
	}
	return nil
}
