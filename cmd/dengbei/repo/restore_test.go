package repo

import (
	"os"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

func (o *office) setXattr(name, attribute string) {
	o.Helper()
	if err := unix.Setxattr(o.path(name), attribute, []byte("v"), 0); err != nil {
		o.Skip("no extended attributes here, restoring them is NOT checked:", err)
	}
}

func (o *office) wantXattr(name, attribute string, want bool) {
	o.Helper()
	if _, err := unix.Getxattr(o.path(name), attribute, nil); (err == nil) != want {
		o.Errorf("attribute %s of %s: %v; want it there: %t", attribute, name, err, want)
	}
}

func (o *office) wantMode(name string, mode os.FileMode) {
	o.Helper()
	st, err := os.Stat(o.path(name))
	o.must(err)
	if st.Mode().Perm() != mode {
		o.Errorf("%s has mode %o; want %o", name, st.Mode().Perm(), mode)
	}
}

func TestOwnerRestoresIntoReadOnlyDirectories(t *testing.T) {
	o := newOffice(t)
	o.write("src/ro/f", "sound", "src/ro/g", "g")
	o.must(os.Chmod(o.path("src/ro"), 0o555))
	o.dropRoot()
	o.run(0, "backup src")
	o.run(0, "restore latest --target out")
	for _, options := range []string{"", "--include f"} {
		o.write("out/src/ro/f", "damaged")
		o.must(os.Chmod(o.path("out/src/ro/f"), 0))
		o.run(0, "restore latest --target out "+options)
		o.wantFile("out/src/ro/f", "sound")
		o.wantMode("out/src/ro", 0o555)
	}
}

func TestOwnerRestoresAttributesOfReadOnlyFiles(t *testing.T) {
	o := newOffice(t)
	o.write("src/f", "content")
	o.setXattr("src/f", "user.checksum")
	o.setXattr("src/f", "user.origin")
	o.must(os.Chmod(o.path("src/f"), 0o444))
	o.dropRoot()
	o.run(0, "backup src")
	for _, step := range []struct {
		options          string
		checksum, origin bool
	}{{"-t a", true, true}, {"-t b --exclude-xattr user.o*", true, false}, {"-t c --include-xattr user.origin", false, true}, {"-t c", true, true}} {
		o.run(0, "restore latest "+step.options)
		f := strings.Fields(step.options)[1] + "/src/f"
		o.wantFile(f, "content")
		o.wantMode(f, 0o444)
		o.wantXattr(f, "user.checksum", step.checksum)
		o.wantXattr(f, "user.origin", step.origin)
	}
}

func TestRestoreToExFAT(t *testing.T) {
	for _, user := range []string{"root", "another user"} {
		t.Run(user, func(t *testing.T) {
			o := newOffice(t)
			o.write("good/a", "a", "good/sub/b", "b", "twins/Report", "upper", "twins/report", "lower", "twins/z", "z",
				"dirs/Sub/x", "upper", "dirs/sub/x", "lower", "bad/a:b", "colon", "bad/why?/x", "x", "bad/z", "z", "links/Name", "upper", "links/a", "lower")
			o.must(os.Link(o.path("good/a"), o.path("good/link")))
			o.must(os.Link(o.path("links/a"), o.path("links/name")))
			o.must(os.Symlink("z", o.path("bad/symlink")))
			o.run(0, "backup good twins dirs bad links")
			if user != "root" {
				o.dropRoot()
			}
			o.mountExFAT("m")

			o.run(0, "restore latest:/good -t m/good --verify")
			o.wantFile("m/good/link", "a")
			o.wantFile("m/good/sub/b", "b")
			// The same entries in another spelling are updated, and not deleted as strangers.
			o.write("m/spelled/A", "old", "m/spelled/SUB/b", "old")
			o.run(0, "restore latest:/good -t m/spelled --delete")
			o.wantFile("m/spelled/a", "a")
			o.wantFile("m/spelled/sub/b", "b")

			for range 2 { // into new directories, and into those that are there
				for _, line := range []string{
					"latest:/twins -t m/1", "latest -t m/2 --include /twins", "latest:/dirs -t m/3", "latest:/dirs -t m/4 --include x",
					"latest:/links -t m/5", "latest -t m/6 --include /links",
				} {
					if out := o.run(3, "restore "+line, "takes this name for that of another"); strings.Count(out, "missing: ") != 1 {
						t.Errorf("restore %s does not name one entry as missing:\n%s", line, out)
					}
				}
				o.wantFile("m/1/z", "z")
				o.wantFile("m/2/twins/z", "z")
				o.run(3, "restore latest:/bad -t m/7", "missing: /a:b", "missing: /why?", "missing: /symlink")
				o.run(3, "restore latest -t m/8 --include /bad", "missing: /bad/a:b", "missing: /bad/why?")
				o.wantFile("m/7/z", "z")
				o.wantFile("m/8/bad/z", "z")
			}
		})
	}
}
