package delivery

import (
	"encoding/hex"
	"errors"
	"io"
	"maps"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/htmlindex"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"dengbei/registry/intake"
	"dengbei/registry/internal/clip"
	"dengbei/registry/text/typed"
)

// Names that RFC 8493 gives, and the one that bag-info.txt had before 0.96.
const (
	bagDeclaration = "bagit.txt"
	bagInfo        = "bag-info.txt"
	bagInfoBefore  = "package-info.txt"
	bagFetch       = "fetch.txt"
	bagPayload     = "data/"
)

const maxDeclarationBytes = 4 << 10

// maxRemembered is of how many files that are not there the paths are kept: a manifest can name any number.
const maxRemembered = 20_000

var (
	manifestName   = regexp.MustCompile(`^(tag)?manifest-([a-z0-9]+)\.txt$`)
	declaredBag    = regexp.MustCompile(`^BagIt-Version: ([0-9]+\.[0-9]+)$`)
	declaredText   = regexp.MustCompile(`^Tag-File-Character-Encoding: ([!-~]+)$`)
	octetstreamSum = regexp.MustCompile(`^([0-9]{1,18})\.([0-9]{1,18})$`)
)

// bag is the state of reading one bag.
type bag struct {
	*reading
	strict    bool // from 1.0 on, what the drafts tolerated breaks a rule
	encoding  encoding.Encoding
	utf8      bool
	manifests []manifest
	payload   int             // index of the first payload file
	count     int             // of payload files
	fetch     map[string]int  // path → line of fetch.txt
	missing   map[string]bool // path of what is listed and not there → whether it matters
}

// manifest is one payload or tag manifest.
type manifest struct {
	name      string
	algorithm string
	tag       bool
	listed    map[int]string // file → digest
}

// bag reads a bag as RFC 8493 says, and as its drafts from 0.93 did. Nothing is fetched.
func (r *reading) bag() error {
	b := &bag{reading: r, fetch: map[string]int{}, missing: map[string]bool{}}
	r.look("1-13", len(r.files), 0)
	r.look("2-11", len(r.files), 0)
	if ok, err := b.declaration(); err != nil || !ok {
		return err
	}
	b.payload, _ = r.find(bagPayload)
	for b.payload+b.count < len(r.files) && strings.HasPrefix(r.name(b.payload+b.count), bagPayload) {
		b.count++
	}
	if b.count == 0 {
		r.fail("bag_payload_missing", r.base+bagPayload)
	}
	for _, step := range []func() error{b.fetchFile, b.readManifests, b.complete, b.info} {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

// rule notes a breach that only counts as one from 1.0 on.
func (b *bag) rule(code, path string, params ...string) { b.fault(code, b.strict, path, params) }

// declaration reads bagit.txt; false if the rest of the bag cannot be understood.
func (b *bag) declaration() (bool, error) {
	i, ok := b.find(bagDeclaration)
	if !ok {
		b.fail("bag_declaration_missing", "")
		return false, nil
	}
	path := b.files[i].Path
	text, ok, err := b.whole(i, maxDeclarationBytes)
	if err != nil || !ok {
		return false, err
	}
	if e := typed.Encoding(text); e != unicode.UTF8 {
		b.fail("bag_declaration_mark", path)
		return false, nil
	}
	var lines []string
	if err := eachLine(strings.NewReader(string(text)), func(_ int, line string) error { lines = append(lines, line); return nil }); err != nil {
		return false, err
	}
	var version, charset []string
	if len(lines) == 2 {
		version, charset = declaredBag.FindStringSubmatch(lines[0]), declaredText.FindStringSubmatch(lines[1])
	}
	if version == nil || charset == nil {
		b.fail("bag_declaration", path)
		return false, nil
	}
	switch version[1] {
	case "1.0":
		b.strict = true
	case "0.93", "0.94", "0.95", "0.96", "0.97":
	default:
		b.fail("bag_version", path, "version", version[1])
		return false, nil
	}
	b.utf8 = strings.EqualFold(charset[1], "utf-8")
	if b.encoding, err = htmlindex.Get(charset[1]); err != nil {
		b.fail("bag_encoding", path, "encoding", charset[1])
		return false, nil
	}
	return true, nil
}

// lines reads a tag file in the encoding that the bag declares.
func (b *bag) lines(i int, line func(n int, line string) error) error {
	f, err := b.open(i)
	if err != nil {
		return b.unreadable(i, err)
	}
	defer f.Close()
	path := b.files[i].Path
	// A mark says how to read the text, whatever was declared.
	err = eachLine(transform.NewReader(f, unicode.BOMOverride(b.encoding.NewDecoder())), func(n int, text string) error {
		if err := b.ctx.Err(); err != nil { // it may be as long as any file
			return err
		}
		return line(n, text)
	})
	if errors.Is(err, errLongLine) {
		b.fail("bag_line", path, "line", "", "text", "")
		return nil
	}
	if err != nil {
		return b.unreadable(i, err)
	}
	return b.mark(i)
}

// mark looks for a byte-order mark where there must be none.
func (b *bag) mark(i int) error {
	if !b.utf8 {
		return nil
	}
	f, err := b.open(i)
	if err != nil {
		return b.unreadable(i, err)
	}
	defer f.Close()
	head := make([]byte, 3)
	if n, _ := io.ReadFull(f, head); string(head[:n]) == "\xEF\xBB\xBF" {
		b.rule("bag_mark", b.files[i].Path)
	}
	return nil
}

func (b *bag) readManifests() error {
	payload, checkable, weak := 0, 0, true
	for i := range b.files {
		m := manifestName.FindStringSubmatch(b.name(i))
		if m == nil {
			continue
		}
		if m[1] == "" {
			payload++
		}
		if algorithms(m[2]) == nil {
			b.warn("bag_algorithm", b.files[i].Path, "algorithm", m[2])
			continue
		}
		if m[1] == "" {
			checkable++
			weak = weak && isWeak(m[2])
		}
		b.manifests = append(b.manifests, manifest{name: b.name(i), algorithm: m[2], tag: m[1] != "", listed: map[int]string{}})
		if err := b.manifest(i, &b.manifests[len(b.manifests)-1]); err != nil {
			return err
		}
	}
	switch {
	case payload == 0:
		b.fail("bag_manifest_missing", b.base)
	case checkable == 0:
		b.fail("bag_unverifiable", b.base)
	case weak:
		b.look("X-6", b.count, 0)
		b.warn("digest_weak", b.base)
	default:
		b.look("X-6", b.count, 0)
	}
	return nil
}

func (b *bag) manifest(i int, m *manifest) error {
	path, size := b.files[i].Path, algorithms(m.algorithm)().Size()
	return b.lines(i, func(n int, line string) error {
		if strings.TrimSpace(line) == "" && !b.strict {
			return nil
		}
		sum, listed, ok := cutManifestLine(line)
		if !ok || len(sum) != size {
			b.fail("bag_line", path, "line", strconv.Itoa(n), "text", strconv.Quote(clip.Text(line)))
			return nil
		}
		file, ok := b.locate(m, n, listed)
		if !ok {
			return nil
		}
		if before, twice := m.listed[file]; twice {
			b.fault("bag_listed_twice", b.strict || before != string(sum), path, []string{"line", strconv.Itoa(n), "file", b.name(file)})
			return nil
		}
		m.listed[file] = string(sum)
		b.claims = append(b.claims, claim{file: file, algorithm: m.algorithm, sum: string(sum), code: "bag_file_differs", source: m.name})
		return nil
	})
}

// cutManifestLine returns digest and path of a line (RFC 8493, 2.1.3). The path may begin with the asterisk by which md5sum and its like mark
// binary mode.
func cutManifestLine(line string) (sum []byte, path string, ok bool) {
	at := strings.IndexAny(line, " \t")
	if at <= 0 {
		return nil, "", false
	}
	sum, err := hex.DecodeString(line[:at])
	path = strings.TrimLeft(line[at:], " \t")
	return sum, path, err == nil && path != ""
}

// escapes are what a path in a manifest may have in place of characters that would end the line.
var escapes = strings.NewReplacer("%0A", "\n", "%0a", "\n", "%0D", "\r", "%0d", "\r", "%25", "%")

// locate finds the file that a line of a manifest names. A path that no tool should write and that can be understood is a warning.
func (b *bag) locate(m *manifest, n int, listed string) (int, bool) {
	source, line := b.base+m.name, strconv.Itoa(n)
	path := escapes.Replace(listed)
	spellings := []string{listed, path}
	if b.strict { // from 1.0 on a path is decoded first; some tools still write it as it is
		slices.Reverse(spellings)
	}
	for _, spelling := range spellings {
		if i, ok := b.find(spelling); ok {
			return i, b.placed(m, line, spelling)
		}
	}
	if plain := strings.TrimPrefix(strings.TrimPrefix(path, "*"), "./"); plain != path {
		b.warn("bag_path_style", source, "line", line, "file", listed)
		path = plain
	}
	if err := intake.CheckPath(path); err != nil || path[0] == '~' {
		b.fail("bag_path_unsafe", source, "line", line, "file", strconv.Quote(clip.Text(listed)))
		return 0, false
	}
	if !b.placed(m, line, path) {
		return 0, false
	}
	if i, ok := b.find(path); ok {
		return i, true
	}
	if i, ok := b.alike(path); ok {
		b.warn("bag_file_alike", b.base+path, "source", m.name, "file", b.name(i))
		if _, listed := m.listed[i]; listed { // both spellings stand in the manifest, and one file is there
			return 0, false
		}
		return i, true
	}
	if _, known := b.missing[path]; known {
		return 0, false
	}
	if len(b.missing) < maxRemembered {
		b.missing[path] = !isSystemFile(path)
	}
	switch _, fetch := b.fetch[path]; {
	case fetch:
		b.fail("bag_fetch_missing", b.base+path, "source", m.name)
	case isSystemFile(path):
		b.warn("bag_system_file_missing", b.base+path, "source", m.name)
	case strings.Contains(path, "\uFFFD"):
		b.fail("bag_text", source, "line", line)
	default:
		b.fail("bag_file_missing", b.base+path, "source", m.name)
	}
	return 0, false
}

// placed reports whether a manifest of this kind may list a path, and notes it if not.
func (b *bag) placed(m *manifest, line, path string) bool {
	if strings.HasPrefix(path, bagPayload) != m.tag {
		return true
	}
	code := "bag_path_place"
	if m.tag {
		code = "bag_path_place_tag"
	}
	b.fail(code, b.base+m.name, "line", line, "file", clip.Text(path))
	return false
}

// complete looks for files that no manifest lists, or from 1.0 on not every one.
func (b *bag) complete() error {
	for i := b.payload; i < b.payload+b.count; i++ {
		without := ""
		in := 0
		for j := range b.manifests {
			if m := &b.manifests[j]; !m.tag {
				if _, ok := m.listed[i]; ok {
					in++
				} else {
					without = m.name
				}
			}
		}
		if without != "" && (b.strict || in == 0) {
			code := "bag_file_unlisted"
			if isSystemFile(b.files[i].Path) {
				code = "bag_system_file_unlisted"
			}
			b.fail(code, b.files[i].Path, "source", without)
		}
	}
	b.fetched()
	for j := range b.manifests {
		if m := &b.manifests[j]; m.tag {
			for i := range b.files {
				if name := manifestName.FindStringSubmatch(b.name(i)); name != nil && name[1] == "" {
					if _, ok := m.listed[i]; !ok {
						b.rule("bag_tagmanifest_short", b.base+m.name, "file", b.name(i))
					}
				}
			}
		}
	}
	return nil
}

// fetched looks for files of fetch.txt that a manifest forgets; those that are missing and listed have been named.
func (b *bag) fetched() {
	for _, path := range slices.Sorted(maps.Keys(b.fetch)) {
		if _, missing := b.missing[path]; !missing && !b.has(path) {
			b.fail("bag_fetch_unlisted", b.base+bagFetch, "line", strconv.Itoa(b.fetch[path]), "file", path)
		}
	}
}

// fetchFile reads fetch.txt, so that a file which is missing can be told from one that was to be fetched.
func (b *bag) fetchFile() error {
	i, ok := b.find(bagFetch)
	if !ok {
		return nil
	}
	path, here := b.files[i].Path, 0
	err := b.lines(i, func(n int, line string) error {
		_, name, ok := fetchLine(line)
		if name == "" {
			b.fail("bag_fetch_line", path, "line", strconv.Itoa(n), "text", strconv.Quote(clip.Text(line)))
			return nil
		}
		if !ok {
			b.fail("bag_fetch_place", path, "line", strconv.Itoa(n), "file", strconv.Quote(clip.Text(name)))
			return nil
		}
		if len(b.fetch) < maxRemembered {
			b.fetch[name] = n
		}
		if b.has(name) {
			here++
		}
		return nil
	})
	if here > 0 {
		b.warn("bag_fetch_not_needed", path, "count", strconv.Itoa(here))
	}
	return err
}

// info reads bag-info.txt: its elements are those of the package.
func (b *bag) info() error {
	i, ok := b.find(bagInfo)
	if !ok {
		if i, ok = b.find(bagInfoBefore); !ok || b.strict {
			return nil
		}
	}
	path := b.files[i].Path
	var elements []intake.Element
	add := func(name, value string) {
		if e, ok := b.element(path, name, value); ok {
			elements = hold(elements, e, intake.MaxElements+1) // one more shows that there are too many
		}
	}
	name, value := "", ""
	err := b.lines(i, func(n int, line string) error {
		if name != "" && strings.TrimLeft(line, " \t") != line { // goes on with the value before
			if len(value) <= intake.MaxTextBytes {
				value += " " + strings.TrimSpace(line)
			}
			return nil
		}
		if name != "" {
			add(name, value)
		}
		name, value = "", ""
		if strings.TrimSpace(line) == "" && !b.strict {
			return nil
		}
		before, after, ok := strings.Cut(line, ":")
		if !ok || strings.TrimSpace(before) == "" || b.strict && strings.TrimSpace(before) != before {
			b.rule("bag_info_line", path, "line", strconv.Itoa(n), "text", strconv.Quote(clip.Text(line)))
			return nil
		}
		name, value = strings.TrimSpace(before), strings.TrimSpace(after)
		return nil
	})
	if name != "" {
		add(name, value)
	}
	if err != nil {
		return err
	}
	b.describe(elements)
	b.oxum(path, elements)
	return nil
}

// oxum compares the sums that the bag states of its payload with what is there.
func (b *bag) oxum(path string, elements []intake.Element) {
	stated := slices.DeleteFunc(slices.Clone(elements), func(e intake.Element) bool { return !strings.EqualFold(e.Name, "Payload-Oxum") })
	if len(stated) == 0 {
		return
	}
	sums := octetstreamSum.FindStringSubmatch(stated[0].Value)
	if len(stated) > 1 || sums == nil {
		b.rule("bag_oxum", path, "text", strconv.Quote(clip.Text(stated[0].Value)))
		return
	}
	var octets int64
	for i := b.payload; i < b.payload+b.count; i++ {
		if octets += b.files[i].SizeBytes; octets < 0 {
			octets = math.MaxInt64
			break
		}
	}
	b.look("2-1", b.count, 0)
	b.look("2-2", b.count, octets)
	if actual := strconv.FormatInt(octets, 10); strings.TrimLeft(sums[1], "0") != strings.TrimLeft(actual, "0") {
		b.fail("bag_oxum_bytes", path, "declared", sums[1], "actual", actual)
	}
	forgiven := 0
	for path, matters := range b.missing {
		if !matters && strings.HasPrefix(path, bagPayload) {
			forgiven++
		}
	}
	if declared, _ := strconv.Atoi(sums[2]); declared != b.count && declared != b.count+forgiven {
		b.fail("bag_oxum_files", path, "declared", sums[2], "actual", strconv.Itoa(b.count))
	}
}
