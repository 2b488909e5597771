package transfer

import (
	"archive/zip"
	"bytes"
	"cmp"
	"encoding/csv"
	"fmt"
	"io"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/store/filestore"
	"dengbei/node/internal/store/storedbag"
	names "dengbei/registry/inspection/transfer"
	"dengbei/registry/intake"
	"dengbei/registry/item"
	"dengbei/registry/restored"
	"dengbei/registry/text/typed"
)

const (
	maxNameBytes  = 200 // of a file or folder, with room for a number before it
	maxAttributes = 200 // files of one item that its metadata name: readers bound what they take
)

// opener opens a file of the record that is being written.
type opener func(item.File) (io.ReadCloser, error)

// tree writes the items' folders into a ZIP file, as a transfer package of DA/T 93 or as the payload of a bag. Every item is announced before
// the first is written. In a bag, what is no item lies outside the payload, where no reader takes a unit's old catalogue for the bag's own.
type tree struct {
	unit, fonds string
	declared    Declared

	zip  *zip.Writer
	root string
	bag  bool
	now  time.Time

	codes     map[string]item.ID // the item that has each code, by [typed.CodeKey]
	paths     intake.ZipNames
	files     []intake.File
	sizeBytes int64
	entries   [][]intake.Element // of the catalogue
	list      document           // where each registered file lies
}

func newTree(w io.Writer, root string, bag bool, now time.Time) *tree {
	return &tree{zip: zip.NewWriter(w), root: root, bag: bag, now: now, codes: map[string]item.ID{}}
}

// isEntry reports whether an item gets an entry in the catalogue, for which the standard wants content.
func isEntry(it *item.Item) bool {
	return !it.Accompanying && slices.ContainsFunc(it.Files, func(f item.File) bool { return !intake.IsSystemFile(f.Path) })
}

// announce reserves an item's code. The first item with a code keeps it.
func (t *tree) announce(id item.ID, it *item.Item) {
	_, taken := t.codes[typed.CodeKey(it.Code)]
	if _, err := item.ParseID(it.Code); err != nil && !taken && it.Code != "" && isPlain(it.Code) && cell(it.Code) == it.Code {
		t.codes[typed.CodeKey(it.Code)] = id
	}
}

// codeOf returns the 档号 that names an item's folder: its own if that is usable, and else its ID.
func (t *tree) codeOf(id item.ID, it *item.Item) string {
	if t.codes[typed.CodeKey(it.Code)] == id {
		return it.Code
	}
	return id.String()
}

// isPlain reports whether a name can be that of a file or folder on any system, and means nothing to a reader of packages.
func isPlain(name string) bool {
	return len(name) <= maxNameBytes && !strings.Contains(name, "/") && intake.CheckPath(name) == nil && len(intake.PathWarnings(name)) == 0 &&
		!strings.EqualFold(name, "bagit.txt") && !intake.IsSystemFile(name)
}

// plain returns a name, or a substitute for it. Readers take any XML file with 元数据 in its name for the item's description.
func plain(name string) string {
	if strings.EqualFold(path.Ext(name), ".xml") {
		name = strings.ReplaceAll(name, "元数据", "元_数据")
	}
	if isPlain(name) {
		return name
	}
	return restored.SafeNames(name)[0]
}

// folder is [plain] for a folder, which a reader must not take for that of an item.
func (t *tree) folder(name string) string {
	if _, isCode := t.codes[typed.CodeKey(name)]; isCode || name == names.OtherFolder {
		return restored.SafeNames(name)[0]
	}
	if _, err := item.ParseID(name); err == nil {
		return restored.SafeNames(name)[0]
	}
	return plain(name)
}

// item writes an item's files and metadata. What gets no entry in the catalogue goes with its record.
func (t *tree) item(id item.ID, it *item.Item, numbered bool, opening string, open opener) error {
	if !isEntry(it) {
		for _, f := range it.Files {
			if err := t.accompanying(id.Record, f, open); err != nil {
				return err
			}
		}
		if len(it.Files) > 0 {
			return nil
		}
		var entry document
		entry.group(names.MetadataElement, t.describe(id, it, opening)...)
		return t.other(path.Join(id.Record, "无原文条目-"+id.String()+".xml"), entry.bytes())
	}
	code := t.codeOf(id, it)
	folder := path.Join(t.folder(cmp.Or(it.Fonds, t.fonds, "未分全宗")), t.folder(classOf(it)), code)
	var metadata document
	metadata.begin(names.MetadataElement)
	metadata.add(t.describe(id, it, opening)...)
	shared := sharedFolder(it.Files)
	for i, f := range it.Files {
		inside, segments := folder, strings.Split(strings.TrimPrefix(f.Path, shared), "/")
		if numbered { // the names of its files do not give their order
			segments = []string{fmt.Sprintf("p%04d_%s", i+1, path.Base(f.Path))}
		}
		for _, s := range segments[:len(segments)-1] {
			inside = path.Join(inside, t.folder(s))
		}
		p := t.paths.File(path.Join(inside, plain(segments[len(segments)-1])))
		if err := t.copy(p, id.String(), f, open); err != nil {
			return err
		}
		if len(it.Files) <= maxAttributes {
			metadata.group("电子属性", intake.Element{Name: "计算机文件名", Value: strings.TrimPrefix(p, t.paths.Folder(folder)+"/")},
				intake.Element{Name: "计算机文件大小", Value: strconv.FormatInt(f.SizeBytes, 10)})
		}
	}
	metadata.end(names.MetadataElement)
	t.entries = append(t.entries, t.entry(id, it, opening))
	return t.document(t.paths.File(path.Join(folder, names.MetadataFile)), metadata.bytes())
}

func classOf(it *item.Item) string {
	if it.Year == 0 {
		return "未分年度"
	}
	return strconv.Itoa(it.Year)
}

// sharedFolder returns the longest folder that holds all files, with its final slash.
func sharedFolder(files []item.File) string {
	shared, _ := path.Split(files[0].Path)
	for _, f := range files {
		for !strings.HasPrefix(f.Path, shared) {
			shared, _ = path.Split(strings.TrimSuffix(shared, "/"))
		}
	}
	return shared
}

// entry is what the catalogue and the metadata both say of an item.
func (t *tree) entry(id item.ID, it *item.Item, opening string) []intake.Element {
	retention := it.Retention
	if retention == item.Permanent {
		retention = "永久"
	} else if _, err := strconv.Atoi(retention); err == nil {
		retention += "年"
	}
	var year, secrecy string
	if it.Year != 0 {
		year = strconv.Itoa(it.Year)
	}
	if it.Restricted {
		secrecy = "限制"
	}
	return append([]intake.Element{
		{Name: "档号", Value: t.codeOf(id, it)}, {Name: "题名", Value: it.Title}, {Name: "责任者", Value: it.Author}, {Name: "文件编号", Value: it.DocumentNumber},
		{Name: "日期", Value: it.Date}, {Name: "年度", Value: year}, {Name: "保管期限", Value: retention}, {Name: "密级", Value: secrecy},
		{Name: "开放利用意见", Value: map[string]string{intake.OpeningOpen: "开放", intake.OpeningControlled: "控制"}[opening]},
		{Name: "原登记号", Value: id.String()},
	}, t.declared.For(it).elements()...)
}

// describe returns all that is known of an item. What its delivery said of file names is left out, for they may have changed.
func (t *tree) describe(id item.ID, it *item.Item, opening string) []intake.Element {
	elements := slices.DeleteFunc(t.entry(id, it, opening), func(e intake.Element) bool { return e.Value == "" })
	said := []string{"计算机文件名", "计算机文件大小", "格式信息"}
	for _, e := range elements {
		said = append(said, e.Name)
	}
	if it.Code != t.codeOf(id, it) {
		elements = append(elements, intake.Element{Name: "原档号", Value: it.Code})
	}
	for _, e := range it.Metadata {
		if !slices.Contains(said, e.Name) {
			elements = append(elements, intake.Element(e))
		}
	}
	return elements
}

// accompanying writes a file of a record that belongs to no entry. Its folders are left out, so that no reader takes it for a package.
func (t *tree) accompanying(number string, f item.File, open opener) error {
	return t.copy(t.paths.File(path.Join(names.OtherFolder, number, "随附文件", "原-"+plain(path.Base(f.Path)))), number, f, open)
}

// copy writes a registered file. It fails unless the content has the registered digests.
func (t *tree) copy(name, owner string, f item.File, open opener) error {
	content, err := open(f)
	if err != nil {
		return err
	}
	defer content.Close()
	written, err := t.write(name, source{content})
	if err == nil && (written.SHA256.Hex() != f.SHA256 || written.SM3.Hex() != f.SM3) {
		err = digest.ErrMismatch
	}
	if err != nil {
		return fmt.Errorf("%s: %w", f.FullPath(), err)
	}
	t.list.group("登记文件", []intake.Element{
		{Name: "位置", Value: written.Path}, {Name: "属于", Value: owner}, {Name: "原位置", Value: f.FullPath()}, {Name: "SHA256", Value: f.SHA256}, {Name: "SM3", Value: f.SM3},
	}...)
	return nil
}

// source tells damage in the repository from a failure to send.
type source struct{ io.Reader }

func (s source) Read(b []byte) (int, error) {
	n, err := s.Reader.Read(b)
	if err != nil && err != io.EOF {
		err = filestore.Unreadable(err)
	}
	return n, err
}

func (t *tree) other(name string, content []byte) error {
	return t.document(t.paths.File(path.Join(names.OtherFolder, name)), content)
}

func (t *tree) document(name string, content []byte) error {
	_, err := t.write(name, bytes.NewReader(content))
	return err
}

func (t *tree) write(name string, content io.Reader) (intake.File, error) {
	if t.bag && !strings.HasPrefix(name, names.OtherFolder+"/") {
		name = storedbag.PayloadDir + name
	}
	w, err := t.create(name)
	if err != nil {
		return intake.File{}, err
	}
	f, pair := intake.File{Path: name}, digest.NewPair()
	f.SizeBytes, err = io.Copy(io.MultiWriter(w, pair), content)
	f.SHA256, f.SM3 = pair.Sums()
	t.files, t.sizeBytes = append(t.files, f), t.sizeBytes+f.SizeBytes
	return f, err
}

// create stores a member as it is: most records are compressed already, and readers refuse members that shrink too well.
func (t *tree) create(name string) (io.Writer, error) {
	return t.zip.CreateHeader(&zip.FileHeader{Name: path.Join(t.root, name), Method: zip.Store, Modified: t.now})
}

// finish writes what describes the whole package, and ends the ZIP file.
func (t *tree) finish(omitted []string) error {
	for _, name := range omitted {
		t.list.add(intake.Element{Name: "未导出", Value: name})
	}
	describe := t.describeTree
	if t.bag {
		describe = t.describeBag
	}
	if err := t.other("文件清单.xml", t.list.within("文件清单")); err != nil {
		return err
	}
	if err := describe(); err != nil {
		return err
	}
	return t.zip.Close()
}

func (t *tree) describeTree() error {
	var catalogue document
	for i, entry := range t.entries {
		catalogue.group(names.EntryElement, append([]intake.Element{{Name: names.Sequence, Value: strconv.Itoa(i + 1)}}, entry...)...)
	}
	explanation := fmt.Appendf(nil, "%s：%s\r\n%s：移交进馆的电子档案\r\n%s：%d\r\n", names.FromUnit, t.unit, names.Description, names.Count, len(t.entries))
	if err := t.document(names.CatalogueFile, catalogue.within(names.CatalogueElement)); err != nil {
		return err
	}
	return t.document(names.ExplanationFile, explanation)
}

// describeBag writes the catalogue as a table into the payload, and then the tag files.
func (t *tree) describeBag() error {
	rows := make([][]string, len(t.entries)+1)
	for _, e := range t.entries[0] {
		rows[0] = append(rows[0], e.Name)
	}
	for i, entry := range t.entries {
		for _, e := range entry {
			rows[i+1] = append(rows[i+1], cell(e.Value))
		}
	}
	catalogue := bytes.NewBufferString("\uFEFF") // Excel needs the mark for Chinese
	if err := csv.NewWriter(catalogue).WriteAll(rows); err != nil {
		return err
	}
	if err := t.document("目录.csv", catalogue.Bytes()); err != nil {
		return err
	}
	var payload []intake.File
	var others []byte // lines of the tag manifest
	for _, f := range slices.SortedFunc(slices.Values(t.files), func(a, b intake.File) int { return strings.Compare(a.Path, b.Path) }) {
		var inside bool
		if f.Path, inside = strings.CutPrefix(f.Path, storedbag.PayloadDir); inside {
			payload = append(payload, f)
		} else {
			others = fmt.Appendf(others, "%s  %s\n", f.SHA256.Hex(), strings.ReplaceAll(f.Path, "%", "%25"))
		}
	}
	tags := intake.TagFiles(payload, []intake.Element{{Name: "Source-Organization", Value: t.unit}, {Name: "External-Identifier", Value: t.root},
		{Name: "Bagging-Date", Value: intake.BaggingDate(t.now)}, intake.PayloadOxum(payload)})
	tags[len(tags)-1].Content = append(tags[len(tags)-1].Content, others...)
	for _, tag := range tags {
		w, err := t.create(tag.Name)
		if err != nil {
			return err
		}
		if _, err := w.Write(tag.Content); err != nil {
			return err
		}
	}
	return nil
}

// cell keeps a spreadsheet from taking a text for a formula.
func cell(text string) string {
	if strings.IndexAny(text, "=+-@\t\r") == 0 {
		return "'" + text
	}
	return text
}
