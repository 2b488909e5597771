package fournature

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"dengbei/registry/internal/clip"
)

// DeclaredFormat is what metadata say of the format of a file (格式信息, DA/T 46 M47): a name, a MIME type or a PUID, in any words.
type DeclaredFormat struct {
	Path   string // of the file, in the record or in the container that it is
	Format string
}

// families are formats that can be told apart for sure: the words that people write for one, and the MIME types that its files are recognised
// with. The three kinds of text are one, for a short one can be taken for another.
var families = []struct{ words, types string }{
	{"pdf", "application/pdf"},
	{"ofd", "application/ofd"},
	{"jpg jpeg", "image/jpeg"},
	{"png", "image/png"},
	{"tif tiff", "image/tiff"},
	{"gif", "image/gif"},
	{"bmp", "image/bmp"},
	{"txt csv xml", "text/plain text/csv text/xml application/xml"},
	{"doc", "application/msword application/vnd.ms-wordml application/vnd.ms-word2006ml"},
	{"xls", "application/vnd.ms-excel application/vnd.ms-spreadsheetml"},
	{"xml", "application/vnd.ms-wordml application/vnd.ms-word2006ml application/vnd.ms-spreadsheetml"},
	{"ppt", "application/vnd.ms-powerpoint"},
	{"docx", "application/vnd.openxmlformats-officedocument.wordprocessingml.document"},
	{"xlsx", "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet"},
	{"pptx", "application/vnd.openxmlformats-officedocument.presentationml.presentation"},
	{"mp3", "audio/mpeg"},
	{"mp4", "video/mp4 application/mp4"},
	{"wav wave", "audio/x-wav audio/wav"},
}

var (
	puid       = regexp.MustCompile(`(x-)?fmt/[0-9]+`)
	formatWord = regexp.MustCompile(`[a-z]+[0-9]?`)
)

// agrees holds what is declared against what a file was recognised as. It fails what is surely something else, and warns where nobody can tell.
func agrees(declared string, f *FileFormat) Result {
	declared = strings.ToLower(declared)
	ids, words := puid.FindAllString(declared, -1), formatWord.FindAllString(declared, -1)
	for _, w := range words {
		words = append(words, strings.TrimRight(w, "0123456789")) // a version, as in PDF1.7
	}
	mime, _, _ := strings.Cut(f.MIME, ",")
	same, other, known := mime != "" && strings.Contains(declared, mime), false, false
	for _, family := range families {
		types := strings.Fields(family.types)
		is := slices.Contains(types, mime)
		said := slices.ContainsFunc(strings.Fields(family.words), func(w string) bool { return slices.Contains(words, w) }) ||
			slices.ContainsFunc(types, func(t string) bool { return strings.Contains(declared, t) })
		same, other, known = same || said && is, other || said && !is, known || is
	}
	switch {
	case f.ID == "":
		return Warn
	case slices.Contains(ids, f.ID), len(ids) == 0 && (same || strings.Contains(declared, strings.ToLower(f.Name))):
		return Pass
	case !same && (len(ids) > 0 || other && known):
		return Fail
	default:
		return Warn
	}
}

// fileOf is where a file lies.
type fileOf struct {
	record int
	path   string
}

// compareFormats notes for 1-10 whether the files of an item are what it says.
func (in *inspection) compareFormats(o *Described) {
	if len(o.Formats) > 0 && in.byPath == nil {
		in.byPath = make(map[fileOf]*FileFormat, len(in.formats))
		for n := range in.formats {
			f := &in.formats[n]
			at := fileOf{f.Record, f.Path}
			if other := in.byPath[at]; other != nil && other.ID != f.ID { // documents in an EEP can have one name
				f = &FileFormat{Path: f.Path}
			}
			in.byPath[at] = f
		}
	}
	for _, d := range o.Formats {
		f := in.byPath[fileOf{o.Record, d.Path}]
		if files := in.p.Submission.Records[o.Record].Files; in.unpacked[o.Record] {
			f = in.byPath[fileOf{o.Record, files[0].Path + "/" + d.Path}]
		}
		if f == nil {
			f = &FileFormat{Path: d.Path}
		}
		i := in.contained.on("1-10")
		switch agrees(d.Format, f) {
		case Fail:
			i.find("format_differs", Fail, o.Record, f.Path, map[string]string{"declared": clip.Bytes(d.Format), "format": f.Name, "id": f.ID})
		case Warn:
			i.find("format_unconfirmed", Warn, o.Record, f.Path, map[string]string{"declared": clip.Bytes(d.Format), "id": cmp.Or(f.ID, "?")})
		}
	}
}

// attributes is 1-10 for formats. Names and sizes are compared by whoever reads the package.
func (in *inspection) attributes(i *ItemResult) {
	i.leave(Skip, string(needForm))
	i.take(in.contained[i.ID])
}
