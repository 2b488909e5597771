package office

import (
	"bytes"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/richardlehane/mscfb"

	"dengbei/registry/inspection/delivery"
)

// maxNesting bounds documents within documents.
const maxNesting = 3

// nested returns a reader for a document inside the present one, after read has used it. If that fails, it is unread.
func (r *reader) nested(name string, read func(*reader) error) (inner *reader, ok bool) {
	inner = &reader{depth: r.depth + 1}
	if r.depth == maxNesting || read(inner) != nil {
		r.miss(name)
		return inner, false
	}
	if inner.flush(); inner.Unread != "" {
		r.miss(name + ": " + inner.Unread)
	}
	r.Other = slices.Concat(r.Other, inner.Text.Passages, inner.Other)
	return inner, true
}

// embedded reads a document of which a page shows a picture. That of a chart does not show the cells behind it.
func (r *reader) embedded(name string, read func(*reader) error) {
	if inner, ok := r.nested(name, read); ok && !inner.charts {
		r.Objects = append(r.Objects, Object{name, slices.Concat(inner.Text.Passages, inner.Remarks())})
		r.Text.Unread = true
	}
}

// embeddedFile reads a file that is an Office file or an OLE object.
func (r *reader) embeddedFile(name string, content data) {
	if bytes.HasPrefix(content, []byte(zipMagic)) {
		r.embedded(name, func(inner *reader) error { return inner.zipped(content) })
		return
	}
	opened, err := delivery.OpenStreams(content, int64(len(content)))
	streams := map[string]data{}
	for stream, s := range opened {
		if err == nil {
			streams[stream], err = io.ReadAll(s)
		}
	}
	if err != nil {
		r.miss(name)
		return
	}
	r.object(name, streams)
}

var (
	// objectHeader matches the streams that describe an OLE object or link, and hold its picture.
	objectHeader = regexp.MustCompile(`^(ole|compobj|objinfo|linkinfo|olepres\d+|e?print|meta|pic|(document)?summaryinformation)$`)
	// picturedStreams are those of equations, drawings and controls, whose picture shows what they hold, and that of macros.
	picturedStreams = []string{"equation native", "visiodocument", "ocxname", "ocxdata", "project"}
)

// object reads the streams of an OLE object.
func (r *reader) object(name string, streams map[string]data) {
	maps.DeleteFunc(streams, func(stream string, _ data) bool { return objectHeader.MatchString(stream) })
	bitmap := string(streams["ole10native"].slice(4, 2)) == "BM"
	switch {
	case len(streams) == 0, bitmap, slices.ContainsFunc(picturedStreams, func(stream string) bool { return streams[stream] != nil }):
	case bytes.HasPrefix(streams["package"], []byte(zipMagic)):
		r.embeddedFile(name, streams["package"])
	case bytes.HasPrefix(streams["package_stream"], []byte(zipMagic)):
		r.embeddedFile(name, streams["package_stream"])
	case streams["worddocument"] != nil:
		r.embedded(name, func(inner *reader) error { return inner.wordStreams(streams) })
	case streams["workbook"] != nil:
		r.embedded(name, func(inner *reader) error { return inner.otherWorkbook(streams["workbook"]) })
	default:
		r.miss(name)
	}
}

// knownStream matches the streams and storages of the binary formats that are read, or hold no content of their own.
var knownStream = regexp.MustCompile(`^(worddocument|[01]table|data|(work)?book|powerpoint document|current user|pictures|` +
	`ctls|xcb|macros|_vba_project_cur|msodatastore|_(xml)?signatures|_sx_db_cur|revision log|user names|xml|` +
	`objectpool|(mbd|lnk)\w+|(wps|et)(custom|ext)data)$`)

// otherStreams reads the objects of a compound file, and looks for text, pictures and files in the streams that no format defines.
func (r *reader) otherStreams(file *mscfb.Reader) error {
	objects := map[string]map[string]data{}
	for _, f := range file.File {
		path := append(slices.Clone(f.Path), f.Name)
		top, storage := strings.ToLower(path[0]), strings.Join(f.Path, "/")
		inObject := top == "objectpool" && len(f.Path) == 2 || strings.HasPrefix(top, "mbd") && len(f.Path) == 1
		if !inObject && (knownStream.MatchString(top) || objectHeader.MatchString(top)) || f.FileInfo().IsDir() {
			continue
		}
		content, err := io.ReadAll(f)
		switch {
		case err != nil:
			return err
		case inObject && objects[storage] == nil:
			objects[storage] = map[string]data{strings.ToLower(f.Name): content}
		case inObject:
			objects[storage][strings.ToLower(f.Name)] = content
		case isContent(content):
			r.miss(strings.Join(path, "/"))
		}
	}
	for _, storage := range slices.Sorted(maps.Keys(objects)) {
		r.object(storage, objects[storage])
	}
	return nil
}

// isContent reports whether bytes are text, a picture or a document.
func isContent(b []byte) bool {
	for _, magic := range []string{zipMagic, compoundMagic, "%PDF-", "\x89PNG", "\xFF\xD8\xFF", "GIF8"} {
		if bytes.HasPrefix(b, []byte(magic)) {
			return true
		}
	}
	text, valid := delivery.Text(bytes.TrimSuffix(b, []byte{0, 0}))
	return valid && hasText(text) && !strings.ContainsFunc(text, func(c rune) bool { return c < '\t' })
}
