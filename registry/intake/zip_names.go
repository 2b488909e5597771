package intake

import (
	"path"
	"regexp"
	"strconv"
	"strings"
	"unicode"

	"dengbei/registry/restored"
)

// ZipNames gives out the names of one ZIP file. A name that Windows refuses, or takes for an earlier one, gets a safe name of package
// restored. Paths are relative and slash separated. The zero value is ready for use.
type ZipNames struct {
	// KeepAwkward changes only the names that could lead out of the folder into which the file is unpacked.
	KeepAwkward bool
	// Distinct, with KeepAwkward, also changes a name that would overwrite an earlier one when the file is unpacked on Windows.
	Distinct bool

	folders map[string]string // where each lies, by the path that was asked for
	taken   map[string]bool   // see key
	renamed []restored.Rename
}

// File returns the path of a new file. No two calls give the same, and without KeepAwkward not in another case either.
func (n *ZipNames) File(wanted string) string {
	actual := n.reserve(wanted)
	if actual != wanted {
		n.renamed = append(n.renamed, restored.Rename{Path: actual, Registered: wanted})
	}
	return actual
}

// Folder returns the path of a folder, which is the same each time.
func (n *ZipNames) Folder(wanted string) string {
	actual, known := n.folders[wanted]
	if !known {
		actual = n.reserve(wanted)
		n.folders[wanted] = actual
	}
	return actual
}

// Renamed returns the files that did not get the paths that were asked for.
func (n *ZipNames) Renamed() []restored.Rename { return n.renamed }

func (n *ZipNames) reserve(wanted string) string {
	if n.taken == nil {
		n.folders, n.taken = map[string]string{}, map[string]bool{}
	}
	folder, name := path.Split(wanted)
	if folder != "" {
		folder = n.Folder(strings.TrimSuffix(folder, "/")) + "/"
	}

	if n.keeps(folder, name) && n.take(folder+name) {
		return folder + name
	}
	safe := restored.SafeNames(name)
	for _, name := range safe {
		if n.take(folder + name) {
			return folder + name
		}
	}
	for i := len(n.taken); ; i++ { // no more can be taken than there are
		if numbered := folder + strconv.Itoa(i) + "-" + safe[0]; n.take(numbered) {
			return numbered
		}
	}
}

// onDrive matches a path such as C:file, which Windows resolves on that drive.
var onDrive = regexp.MustCompile(`^[A-Za-z]:`)

func (n *ZipNames) keeps(folder, name string) bool {
	if !n.KeepAwkward {
		return CheckPath(name) == nil && PathWarnings(name) == nil
	}

	// Windows drops the dots and blanks at the end of a name, and some programs drop what cannot be printed.
	mayBeParent := strings.TrimFunc(name, func(c rune) bool { return c == '.' || c == ' ' || !unicode.IsGraphic(c) }) == ""
	return !mayBeParent && !strings.ContainsAny(name, "\\\x00") && !isDrive(name) && !onDrive.MatchString(folder+name)
}

func (n *ZipNames) take(name string) (free bool) {
	key := n.key(name)
	free, n.taken[key] = !n.taken[key], true
	return free
}

// key is the same for paths that must not both be given out.
func (n *ZipNames) key(name string) string {
	switch {
	case !n.KeepAwkward:
		return strings.ToUpper(name)
	case !n.Distinct:
		return name
	}

	// Programs that unpack put _ in place of a sign that Windows refuses. Some do so with the dots and blanks at the end of a name too, and
	// others drop those, so neither counts there.
	replaced := strings.Map(func(c rune) rune {
		if c < ' ' || strings.ContainsRune(`<>:"|?*`, c) {
			return '_'
		}
		return unicode.ToUpper(c)
	}, name)
	return strings.TrimRight(replaced, ". _")
}
