package conversion

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/render"
	"dengbei/node/internal/store/filestore"
	"dengbei/node/internal/store/payload"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// Why an item is not converted, beside a [render.Difference]; see nodepb.ConversionFailure.
const (
	reasonNotInstalled = "not_installed"
	reasonUnreadable   = "unreadable"
	reasonUnsupported  = "unsupported"
	reasonDamaged      = "damaged"
	reasonEncrypted    = "encrypted"
	reasonLimit        = "limit"
	reasonFont         = "font"
	reasonConverter    = "converter"
	reasonInspection   = "inspection"
	reasonWithdrawn    = "withdrawn"
	reasonUnread       = "unread"
	reasonComments     = "comments"
	reasonShared       = "shared"
)

// fontPackage has a Chinese font that every converter can use.
const fontPackage = "fonts-wqy-microhei"

// failure is an error of one item. Any other error is the node's, and the item is tried again.
type failure struct {
	Item   string `json:"item"`
	Reason string `json:"reason"`
	Detail string `json:"detail,omitempty"` // never a file's name or content
}

func (f *failure) Error() string { return f.Reason + " " + f.Detail }

// blame turns what an error says about a file into a failure.
func blame(err error) error {
	if tool, ok := errors.AsType[*render.ToolError](err); ok {
		return &failure{Reason: string(tool.Cause), Detail: tool.Detail}
	}
	for _, known := range []struct {
		cause  error
		reason string
	}{
		{render.ErrUnsupported, reasonUnsupported}, {render.ErrDamaged, reasonDamaged}, {render.ErrEncrypted, reasonEncrypted},
		{render.ErrLimit, reasonLimit}, {render.ErrConverter, reasonConverter}, {registry.ErrDestroyed, reasonWithdrawn},
		{registry.ErrItemDestroyed, reasonWithdrawn}, {registry.ErrBlocked, reasonWithdrawn},
		{rpc.ErrLost, reasonUnreadable}, {digest.ErrMismatch, reasonUnreadable}, {rpc.ErrAway, reasonUnreadable}, {intake.ErrRule, reasonInspection},
	} {
		if errors.Is(err, known.cause) && !filestore.IsFull(err) {
			return &failure{Reason: known.reason}
		}
	}
	return err
}

// maxFiles keeps the notes on an item's files within the metadata of a record.
const maxFiles = intake.MaxElements - 50

// draft is the conversion of one item before it is submitted.
type draft struct {
	submission *intake.Submission // of one record
	results    []convertedFile
	invalid    error // what the validator has against a result
}

// convertedFile is one result of a draft.
type convertedFile struct {
	name string // in the record
	path string // in the working directory
	note string // as yet without the validation
}

// addNote describes a result in the record.
func (d *draft) addNote(r convertedFile, validation string) {
	record := &d.submission.Records[0]
	record.Metadata = append(record.Metadata, intake.Element{Name: itemlist.ConversionElement, Value: r.note + "；" + validation})
}

func (d *draft) open(name string) (io.ReadCloser, error) {
	i := slices.IndexFunc(d.results, func(r convertedFile) bool { return r.name == name })
	if i < 0 {
		return nil, os.ErrNotExist
	}
	return os.Open(d.results[i].path)
}

// convert converts all files of an item that the policy covers into a new directory, or none.
func (s *Service) convert(ctx context.Context, rec *registrypb.Record, c *candidate, dir string) (_ *draft, err error) {
	sources := c.convertible()
	if len(sources) > maxFiles {
		return nil, &failure{Reason: reasonLimit}
	}
	if slices.ContainsFunc(sources, func(f source) bool { return f.ofVolume }) {
		return nil, &failure{Reason: reasonShared}
	}

	if err := os.Mkdir(dir, 0o700); err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			_ = os.RemoveAll(dir) // else with its batch
		}
	}()
	payload, err := s.c.Lists.OpenPayload(ctx, rec)
	if err != nil {
		return nil, err
	}
	defer payload.Close()

	record, taken := describe(rec, c), map[string]bool{}
	var results []convertedFile
	for i, from := range sources {
		name, pdf := resultName(from.Path, taken), filepath.Join(dir, strconv.Itoa(i)+".pdf")
		note, err := s.convertFile(ctx, payload, from, pdf)
		if err != nil {
			return nil, err
		}

		// The quarantine takes only bytes with these digests, so it gets what the validator has seen.
		described, err := intake.ReadFile(ctx, pdf, intake.FolderOptions{})
		if err != nil {
			return nil, err
		}
		described[0].Path, taken[name] = name, true
		record.Files = append(record.Files, described[0])

		original := from.Path
		if from.Container != "" { // the note is in the result's proof, which must not name the container or its folders
			original = path.Base(from.Path)
		}
		results = append(results, convertedFile{name: name, path: pdf, note: fmt.Sprintf("%s → %s：%s", original, name, note)})
	}

	sub := &intake.Submission{
		Registrant: rec.GetRegistrant(), Authority: rec.GetAuthority(), Class: rec.GetClass(), Batch: recordinfo.ConversionBatch(c.id), Records: []intake.Record{record},
	}
	return &draft{submission: sub, results: results}, nil
}

// resultName returns a name for the PDF of a file that is not among those taken.
func resultName(original string, taken map[string]bool) string {
	base := strings.TrimSuffix(path.Base(original), path.Ext(original))
	name := base + ".pdf"
	for n := 2; taken[name]; n++ {
		name = fmt.Sprintf("%s (%d).pdf", base, n)
	}
	return name
}

// convertFile writes the PDF/A of a file to result, and returns a note on how the two compare.
func (s *Service) convertFile(ctx context.Context, payload *itemlist.Payload, from source, result string) (string, error) {
	tool := from.format.tool
	if !s.converter.Installed(tool) {
		return "", &failure{Reason: reasonNotInstalled, Detail: tool.Package()}
	}
	content, err := openVerified(payload, from.File)
	if err != nil {
		return "", err
	}
	defer content.Close()
	// The name goes into errors, and only its extension matters.
	original, err := s.c.Renderer.Measure(ctx, "original."+extension(from.Path), content, content.Size())
	if err != nil {
		return "", err
	}
	if original.FontMissing && tool != render.Ghostscript { // the text would be there, and printed as boxes
		return "", &failure{Reason: reasonFont, Detail: fontPackage}
	}
	converter := s.converter
	converter.Original = original
	if original.HasChinese() {
		converter.FallbackFont = s.c.Renderer.FallbackFont()
	}
	if original.Extras.Unread != "" {
		return "", &failure{Reason: reasonUnread, Detail: original.Extras.Unread}
	}
	frozen, err := s.c.Renderer.Freeze(ctx, tool, content, content.Size())
	if err != nil {
		return "", err
	}
	converted, err := s.print(ctx, converter, tool, frozen, result)
	if err != nil {
		return "", err
	}
	d := render.Compare(tool, original, converted)
	if tool == render.Calc && d.NeedsRoom() { // only now, so that a form that fits keeps its layout
		if frozen, err = s.c.Renderer.Widen(ctx, content, content.Size()); err != nil {
			return "", err
		}
		if converted, err = s.print(ctx, converter, tool, frozen, result); err != nil {
			return "", err
		}
		d = render.Compare(tool, original, converted)
	}
	switch {
	case d.What == "text" && tool == render.Ghostscript && original.HasChinese() && converter.FallbackFont == "":
		return "", &failure{Reason: reasonFont, Detail: fontPackage}
	case d.What != "":
		return "", &failure{Reason: d.What, Detail: d.Detail}
	}
	if len(converted.Comments) < len(original.Comments) {
		return "", &failure{Reason: reasonComments}
	}
	return noteOf(from, original, converted), nil
}

// print has a converter write the PDF/A of a frozen copy to result, and measures it.
func (s *Service) print(ctx context.Context, c render.Converter, tool render.Tool, frozen io.Reader, result string) (render.Measure, error) {
	dir := filepath.Join(s.workDir, "converter")
	defer os.RemoveAll(dir)
	made, err := c.ToPDFA(ctx, tool, frozen, dir)
	if err != nil {
		return render.Measure{}, err
	}
	if err := os.Rename(made, result); err != nil {
		return render.Measure{}, err
	}
	return s.measure(ctx, result)
}

// openVerified opens a stored file that has its registered digests.
func openVerified(from *itemlist.Payload, f item.File) (*payload.File, error) {
	content, err := from.Open(f)
	if err != nil {
		return nil, err
	}
	pair := digest.NewPair()
	if _, err := io.Copy(pair, io.NewSectionReader(content, 0, content.Size())); err != nil {
		return nil, errors.Join(filestore.Unreadable(err), content.Close())
	}
	if sha256, sm3 := pair.Sums(); sha256.Hex() != f.SHA256 || sm3.Hex() != f.SM3 {
		return nil, errors.Join(digest.ErrMismatch, content.Close())
	}
	return content, nil
}

// noteOf says how a result compares with its original.
func noteOf(from source, original, converted render.Measure) string {
	note := converted.Producer + "；"
	if original.Pages > 0 && from.format.tool != render.Calc {
		note += fmt.Sprintf("原件 %d 页，", original.Pages)
	}
	note += fmt.Sprintf("转换件 %d 页，文字保留 %s；", converted.Pages, render.TextKept(original, converted))
	return note + rulesClause + "原件 SHA-256 " + from.SHA256
}

func (s *Service) measure(ctx context.Context, result string) (render.Measure, error) {
	f, err := os.Open(result)
	if err != nil {
		return render.Measure{}, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return render.Measure{}, err
	}
	m, err := s.c.Renderer.Measure(ctx, "result.pdf", f, info.Size())
	if errors.Is(err, render.ErrDamaged) || errors.Is(err, render.ErrUnsupported) { // which says nothing against the original
		err = render.ErrConverter
	}
	return m, err
}

// maxTitleRunes is what a title of a record holds in any script.
const maxTitleRunes = 480

// describe returns the record of an item's conversion, without its files. It has the item's labels and terms. The archival code (档号) stays
// the original's alone.
func describe(rec *registrypb.Record, c *candidate) intake.Record {
	it := c.item
	title := []rune(strings.Join(strings.FieldsFunc(it.Title, func(r rune) bool { return r <= ' ' || 0x7f <= r && r <= 0x9f }), " "))
	r := intake.Record{Title: string(title[:min(len(title), maxTitleRunes)]) + "（PDF/A 转换件）", Converts: rec.GetNumber(), Secrecy: intake.SecrecyPublic}
	// The title of an open record is in the registry of every centre. That of an item is not, even if the item is open.
	if it.Opening != intake.OpeningOpen || it.Title == rec.GetContent().GetTitle() {
		r.Opening = it.Opening
	}
	add := func(name, value string) {
		if value != "" {
			r.Metadata = append(r.Metadata, intake.Element{Name: name, Value: value})
		}
	}
	add("题名", r.Title)
	add("转换自", c.id.String())
	add("原件档号", it.Code)
	for _, name := range []string{"责任者", "文件编号", "全宗号"} {
		add(name, it.Field(name))
	}
	add("案卷号", it.Volume)
	for _, name := range []string{"日期", "年度", "保管期限"} {
		add(name, it.Field(name))
	}
	add("开放利用意见", map[string]string{intake.OpeningOpen: "开放", intake.OpeningControlled: "控制"}[it.Opening])
	if it.Restricted || it.TradeSecret {
		r.Secrecy = intake.SecrecyRestricted
	}
	if it.TradeSecret {
		add("密级", "商业秘密")
	}
	return r
}
