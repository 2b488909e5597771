package delivery

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"io"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"dengbei/registry/intake"
	"dengbei/registry/text/typed"
)

// Elements of an encapsulated package, by their names in DA/T 48.
const (
	eepRoot     = "电子文件封装包"
	eepType     = "封装包类型"
	eepData     = "编码数据"
	eepKeyword  = "反编码关键字"
	eepEncoding = "编码"
	eepSignID   = "签名标识符"
)

// eepRequired are the elements that every package has something in (annex C).
func eepRequired() []string {
	return []string{"封装包格式描述", "版本", eepType, "封装包创建时间", "封装包创建单位", elementTitle}
}

var eepSignature = regexp.MustCompile(`^修改[0-9]+-签名[0-9]+$`)

// isEEP reports whether a file begins as an encapsulated package does. What cannot be read is none; the reading to come says why.
func (r *reading) isEEP(i int) bool {
	if ext := strings.ToLower(path.Ext(r.files[i].Path)); ext != ".xml" && ext != ".eep" {
		return false
	}
	if r.tree.Searched.isClean(r.first + i) {
		return false
	}
	f, err := r.open(i)
	if err != nil {
		r.entered++
		return false
	}
	defer f.Close()
	head := make([]byte, eepHeadBytes)
	n, _ := io.ReadFull(f, head)
	if int64(n) < min(r.files[i].SizeBytes, eepHeadBytes) {
		r.entered++
	}
	return beginsAsEEP(head[:n])
}

// eepHeadBytes is how far into a file the root of an encapsulated package is looked for.
const eepHeadBytes = 1 << 10

// beginsAsEEP is isEEP for what was read of a file's beginning.
func beginsAsEEP(head []byte) bool {
	text, _ := typed.Decode(head) // it may end within a character
	return bytes.Contains(text, []byte(eepRoot))
}

// eep reads encapsulated packages (DA/T 48): each file is one item, with its content inside or beside it.
func (r *reading) eep() error {
	r.look("2-10", 0, 0)
	r.look("3-1", 0, 0)
	found := false
	used := map[int]bool{}
	for i := range r.files {
		if !r.isEEP(i) {
			continue
		}
		found = true
		used[i] = true
		if err := r.encapsulated(i, used); err != nil {
			return err
		}
	}
	if !found {
		r.fail("eep_missing", "")
		return nil
	}
	for i := range r.files {
		if !used[i] && !isSystemFile(r.files[i].Path) {
			r.warn("item_file_undescribed", r.files[i].Path)
		}
	}
	r.describe(r.common)
	r.out.Title = value(r.common, elementTitle)
	return nil
}

// encoded is one 编码 of a document: the bytes themselves, or the digest of a file beside the package.
type encoded struct {
	keyword, name, size, format string
	data                        *content
}

func (e encoded) beside() bool {
	return strings.Contains(strings.ReplaceAll(strings.ToLower(e.keyword), "-", ""), "sha256")
}

func (r *reading) encapsulated(i int, used map[int]bool) error {
	file := r.files[i].Path
	r.look("3-1", 1, r.files[i].SizeBytes)
	r.look("2-10", 1, 0)
	text := &eepText{open: func() (io.ReadCloser, error) { return r.open(i) }}
	defer text.close()
	if err := text.seek(0); err != nil {
		return r.unreadable(i, err)
	}
	contents := &contentFilter{in: bufio.NewReaderSize(text, 64<<10)}
	it := Item{Path: file}
	var all []encoded
	var now encoded
	taken, signed, stray := 0, false, false
	ok, err := r.walkXML(file, contents, visitor{
		leaf: func(around []string, name, v string) {
			switch name {
			case eepData:
				stray = stray || now.data != nil || !slices.Contains(around, eepEncoding) || strings.TrimSpace(v) != ""
				if taken < len(contents.found) {
					now.data = contents.found[taken]
					taken++
				}
				return
			case eepKeyword:
				now.keyword = strings.TrimSpace(v)
			case elementFileName:
				now.name = strings.TrimSpace(v)
			case elementFileSize:
				now.size = strings.TrimSpace(v)
			case elementFormat:
				now.format = strings.TrimSpace(v)
			case eepSignID:
				if !eepSignature.MatchString(strings.TrimSpace(v)) {
					r.warn("eep_signature_id", file, "value", v)
				}
			case "签名结果", "证书": // kept in the package; no description of a record
				signed = true
				return
			}
			if e, ok := r.element(file, name, v); ok && e.Value != "" {
				it.Metadata = hold(it.Metadata, e, intake.MaxElements)
			}
		},
		end: func(_ []string, name string) {
			stray = stray || name == eepData
			if name == eepEncoding {
				all = append(all, now)
				now = encoded{}
			}
		},
	})
	if errors.Is(err, errMetadata) {
		r.fail("document_large", file, "size", strconv.FormatInt(r.files[i].SizeBytes, 10), "limit", strconv.Itoa(maxMetadataBytes))
		return nil
	}
	if err != nil {
		return r.unreadable(i, err)
	}
	if !ok {
		return nil
	}
	if stray || taken != len(contents.found) { // the filter knows no comments, and may have taken other bytes than a parser would
		r.fail("eep_content_stray", file)
	}
	for _, name := range eepRequired() {
		if value(it.Metadata, name) == "" {
			r.fail("eep_element_missing", file, "name", name)
		}
	}
	if kind := value(it.Metadata, eepType); kind != "" && kind != "原始型" && kind != "修改型" {
		r.fail("eep_type", file, "value", kind)
	}
	r.look("2-11", len(all), 0)
	if len(all) == 0 {
		r.fail("eep_content_missing", file, "name", "")
	}
	for n, e := range all {
		if !e.beside() {
			it.declare(e.path(file, n), e.format)
		}
		r.document(i, &it, e, used)
	}
	if signed {
		r.out.Signed++
	}
	if err := r.embedded(i, all); err != nil {
		return err
	}
	return r.item(&it)
}

// document checks one 编码 of a package.
func (r *reading) document(i int, it *Item, e encoded, used map[int]bool) {
	file := r.files[i].Path
	if e.data == nil || e.data.size == 0 && e.data.text == "" {
		r.fail("eep_content_missing", file, "name", e.name)
		return
	}
	if !e.beside() {
		r.look("1-10", 1, e.data.size)
		if e.data.wrong {
			r.fail("eep_content_damaged", file, "name", e.name)
		} else if size, err := strconv.ParseInt(e.size, 10, 64); err == nil && size != e.data.size {
			r.fail("item_file_size", file, "declared", e.size, "actual", strconv.FormatInt(e.data.size, 10))
		}
		return
	}
	sum, err := hex.DecodeString(e.data.text)
	if err != nil || len(sum) != sha256.Size {
		if sum, err = base64.StdEncoding.DecodeString(e.data.text); err != nil || len(sum) != sha256.Size {
			r.fail("eep_digest", file, "name", e.name)
			return
		}
	}
	beside := path.Dir(file) + "/"
	if beside == "./" {
		beside = ""
	}
	name := strings.TrimPrefix(strings.ReplaceAll(e.name, `\`, "/"), "./")
	at, ok := slices.BinarySearchFunc(r.files, beside+name, func(f intake.File, p string) int { return strings.Compare(f.Path, p) })
	if !ok {
		at = r.withSum(sum)
	}
	if at < 0 || at >= len(r.files) {
		r.fail("eep_content_missing", file, "name", e.name)
		return
	}
	used[at] = true
	it.Files = append(it.Files, r.files[at].Path)
	it.declare(r.files[at].Path, e.format)
	r.claim(claim{file: at, algorithm: "sha256", sum: string(sum), code: "eep_file_differs", source: file})
}

// claim notes the SHA-256 that an encapsulated package states of a file. The same again says nothing new, and of two different ones one is wrong:
// there may be millions.
func (r *reading) claim(c claim) {
	before := r.stated[c.file]
	if len(before) == 2 || slices.Contains(before, c.sum) {
		return
	}
	if r.stated == nil {
		r.stated = map[int][]string{}
	}
	r.stated[c.file] = append(before, c.sum)
	r.claims = append(r.claims, c)
}

// content is what stood in one 编码数据.
type content struct {
	from, length int64 // in the package as UTF-8

	size  int64  // decoded from Base64
	text  string // as it stood there, without blanks, up to one sign more than a digest in hex has
	wrong bool   // no Base64
	rest  []byte // less than four signs
	ended bool   // behind padding
}

// write takes the next signs.
func (c *content) write(b []byte) {
	signs := c.rest
	for _, s := range b {
		if s != ' ' && s != '\t' && s != '\r' && s != '\n' {
			signs = append(signs, s)
		}
	}
	fresh := signs[len(c.rest):]
	c.text += string(fresh[:min(len(fresh), 2*sha256.Size+1-len(c.text))])
	whole := len(signs) &^ 3
	if whole > 0 && c.ended {
		c.wrong = true
	}
	out := make([]byte, base64.StdEncoding.DecodedLen(whole))
	n, err := base64.StdEncoding.Decode(out, signs[:whole])
	c.size += int64(n)
	c.wrong = c.wrong || err != nil
	c.ended = whole > 0 && signs[whole-1] == '='
	c.rest = append([]byte(nil), signs[whole:]...)
}

// contentFilter passes an encapsulated package on without what stands in its 编码数据, which can be as large as any file, and measures that.
type contentFilter struct {
	in     *bufio.Reader
	out    []byte // to be passed on
	tag    []byte // since the last "<", as much as a name takes
	inside bool
	passed int
	at     int64 // how much of in was taken
	found  []*content
}

var errMetadata = errors.New("too much metadata")

func (c *contentFilter) Read(b []byte) (int, error) {
	for len(c.out) == 0 {
		if err := c.next(); err != nil {
			return 0, err
		}
	}
	n := copy(b, c.out)
	c.out = c.out[n:]
	if c.passed += n; c.passed > maxMetadataBytes { // whoever parses it holds a text as a whole
		return 0, errMetadata
	}
	return n, nil
}

// next reads up to the end of a tag, or through the data inside one.
func (c *contentFilter) next() error {
	if c.inside {
		now := c.found[len(c.found)-1]
		data, err := c.in.ReadSlice('<')
		if err == nil {
			data = data[:len(data)-1]
			c.inside = false
			if err := c.in.UnreadByte(); err != nil {
				return err
			}
		}
		c.at += int64(len(data))
		now.length = c.at - now.from
		now.write(data)
		if !c.inside || err != nil && !errors.Is(err, bufio.ErrBufferFull) {
			now.wrong = now.wrong || len(now.rest) > 0
		}
		if errors.Is(err, bufio.ErrBufferFull) {
			return nil
		}
		return err
	}
	data, err := c.in.ReadSlice('>')
	if errors.Is(err, bufio.ErrBufferFull) {
		err = nil
	}
	if err != nil && len(data) == 0 {
		return err
	}
	c.out, c.at = data, c.at+int64(len(data))
	if at := bytes.LastIndexByte(data, '<'); at >= 0 {
		c.tag = append(c.tag[:0], data[at:min(len(data), at+256)]...)
	} else if room := 256 - len(c.tag); room > 0 {
		c.tag = append(c.tag, data[:min(len(data), room)]...)
	}
	if bytes.HasSuffix(data, []byte(">")) {
		name, empty := tagName(c.tag, data)
		if name == eepData {
			c.found = append(c.found, &content{from: c.at})
			c.inside = !empty
		}
		c.tag = c.tag[:0]
	}
	return nil
}

// tagName returns the local name of the element that a tag begins, "" for any other tag, and whether it ends the element too. end is what the
// tag ends with.
func tagName(tag, end []byte) (name string, empty bool) {
	if len(tag) < 2 || bytes.IndexByte([]byte("/?!"), tag[1]) >= 0 {
		return "", false
	}
	name = string(tag[1:])
	if cut := strings.IndexAny(name, " \t\r\n/>"); cut >= 0 {
		name = name[:cut]
	}
	return name[strings.IndexByte(name, ':')+1:], bytes.HasSuffix(end, []byte("/>"))
}
