package structure

import (
	"archive/zip"
	"bytes"
	"context"
	"hash/crc32"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/xuri/excelize/v2"

	"dengbei/registry/internal/corpus"
	"dengbei/registry/internal/unpack"
)

// examined returns the codes of the remarks on b, all of its text, and how far the examination got.
func examined(t testing.TB, b []byte) (codes, text string, r Result) {
	t.Helper()
	var all strings.Builder
	r = Examine(t.Context(), File{Content: bytes.NewReader(b), Size: int64(len(b))}, func(piece string) { all.WriteString(piece) })
	var out []string
	for _, remark := range r.Remarks {
		out = append(out, string(remark.Code))
	}
	return strings.Join(out, " "), all.String(), r
}

type verdicts map[string]struct {
	b    []byte
	want string
}

func (v verdicts) check(t *testing.T) {
	t.Helper()
	for name, row := range v {
		if got, _, r := examined(t, row.b); got != row.want {
			t.Errorf("%s: remarks = %v; want %q", name, r.Remarks, row.want)
		}
	}
}

func cut(b []byte) []byte { return b[:len(b)*2/3] }

func TestArchivesAreOpened(t *testing.T) {
	photo := string(picture(t, 60, 40, 90, false))
	for _, ending := range corpus.ArchiveEndings() {
		sound := corpus.Archive(t, ending, map[string]string{"a/通知.txt": "机密★1年", "b.jpg": photo})
		if got, text, r := examined(t, sound); got != "" || !strings.Contains(text, "机密★1年") || r.LargestMember != int64(len(photo)) || !r.Searched {
			t.Errorf("%s: %+v, text %q", ending, r, text)
		}
		if got, _, r := examined(t, sound[:len(sound)-len(photo)]); got != "structure_damaged" || r.Searched || r.AllText {
			t.Errorf("%s cut off: %+v", ending, r)
		}
		_, _, r := examined(t, corpus.Archive(t, ending, map[string]string{"a/b.jpg": photo[:len(photo)/2]}))
		if len(r.Remarks) != 1 || r.Remarks[0].Code != Damaged || r.Remarks[0].Params["member"] != "a/b.jpg" {
			t.Errorf("%s with a damaged member: %+v", ending, r)
		}
	}
}

func TestArchivesThatAreNotRead(t *testing.T) {
	one := map[string]string{"a.txt": "some text"}
	deep := corpus.Archive(t, ".zip", one)
	for range maxDepth {
		deep = corpus.Archive(t, ".7z", map[string]string{"a": string(deep)})
	}
	xz := corpus.Archive(t, ".tar.xz", one)
	xz[bytes.Index(xz, []byte{0x21, 1})+2] = 40
	udf := corpus.Archive(t, ".iso", one)
	copy(udf[17*2048:], "\x00NSR02")
	locked := append([]byte{36, 1, 0, 0, 1}, make([]byte, 32)...)
	verdicts{
		"a 7z file with a password":      {corpus.SevenZip("\x04\x06\xf1\x07\x01", one), "encrypted"},
		"a RAR file with a password":     {corpus.RAR(locked, one), "encrypted"},
		"an encrypted PDF in an archive": {corpus.Archive(t, ".tar.gz", map[string]string{"a.pdf": string(encryptedPDF(t, "user"))}), "encrypted"},
		"a 7z file with another byte":    {replaced(t, corpus.Archive(t, ".7z", one), "some", "same"), "structure_damaged"},
		"a RAR file with another byte":   {replaced(t, corpus.Archive(t, ".rar", one), "some", "same"), "structure_damaged"},
		"an unknown 7z method":           {corpus.SevenZip("\x01\x7f", one), "archive_unread"},
		"a 7z dictionary of 4 GiB":       {corpus.SevenZip("\x21\x21\x01\x28", one), "archive_unread"},
		"a 7z file of 4 billion members": {corpus.SevenZipOf(nil, []byte("\x01\x05\xf0\xff\xff\xff\xff\x00\x00")), "archive_unread"},
		"an xz dictionary of 4 GiB":      {xz, "archive_unread"},
		"a UDF disc":                     {udf, "archive_unread"},
		"archives too deep":              {deep, "archive_unread"},
		"a member of a terabyte":         {rawZip(t, zip.Deflate, 1<<40, "", "\x03\x00"), "archive_unread"},
		"bytes of no format":             {[]byte("\x01\x02\x00\x03"), "not_examined"},
		"RTF, whose text is encoded":     {[]byte(`{\rtf1 \'bb\'fa}`), "not_examined"},
	}.check(t)
}

// rawZip is a ZIP file of one entry that is already packed.
func rawZip(t testing.TB, method uint16, size uint64, content, packed string) []byte {
	t.Helper()
	var b bytes.Buffer
	z := zip.NewWriter(&b)
	w, err := z.CreateRaw(&zip.FileHeader{Name: "a.txt", Method: method, CRC32: crc32.ChecksumIEEE([]byte(content)), UncompressedSize64: size, CompressedSize64: uint64(len(packed))})
	if err == nil {
		_, err = io.WriteString(w, packed)
	}
	if err != nil || z.Close() != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

// deflate64 returns a ZIP file whose entry needs both the longest length code and a distance beyond 32 KiB.
func deflate64(t testing.TB) []byte {
	stream := "1" + "10" + "10010001" + "10010010" + // last block, fixed codes, "a", "b"
		"11000101" + "0000000000000001" + "00000" + // length 3+32768 at distance 1
		"0000001" + "11110" + "00100000000000" + // length 3 at distance 32769+4
		"0000000"
	packed := make([]byte, (len(stream)+7)/8)
	for i, bit := range stream {
		packed[i/8] |= byte(bit-'0') << (i % 8)
	}
	content := "a" + strings.Repeat("b", 1+3+32768) + "abb"
	return rawZip(t, 9, uint64(len(content)), content, string(packed))
}

func TestDeflate64(t *testing.T) {
	sound := deflate64(t)
	verdicts{"sound": {sound, ""}, "another literal": {flipped(sound, 30+len("a.txt")+1), "structure_damaged"}}.check(t)
}

const ofdRootXML = `<?xml version="1.0"?><OFD><DocBody><DocRoot>D/Document.xml</DocRoot></DocBody></OFD>`

func ofdOf(t testing.TB, more ...string) []byte {
	const document = `<Document><CommonData><DocumentRes>R.xml</DocumentRes><TemplatePage BaseLoc="\D\T"/></CommonData><Pages><Page BaseLoc="Pages/cover.page"/></Pages></Document>`
	return zipped(t, append([]string{"OFD.xml", ofdRootXML, "D/Document.xml", document, "D/T", "<Page>模板</Page>"}, more...)...)
}

func TestDocumentParts(t *testing.T) {
	const page, media = "D/Pages/Cover.page", `<Res BaseLoc="Res"><MultiMedias><MultiMedia><MediaFile>a.jpg</MediaFile></MultiMedia></MultiMedias></Res>`
	const relationships = `<Relationships><Relationship Type="x/officeDocument" Target="word/document.xml"/></Relationships>`
	photo := string(picture(t, 60, 40, 90, false))
	verdicts{
		"an OFD with a picture":          {ofdOf(t, page, "<Page/>", "D/R.xml", media, "D/Res/a.jpg", photo), ""},
		"an OFD without its picture":     {ofdOf(t, page, "<Page/>", "D/R.xml", media), "structure_damaged"},
		"an OFD with a damaged picture":  {ofdOf(t, page, "<Page/>", "D/R.xml", media, "D/Res/a.jpg", photo[:900]), "structure_damaged"},
		"an OFD without its page":        {ofdOf(t), "structure_damaged"},
		"an OFD with a malformed page":   {ofdOf(t, page, "<Page>"), "structure_damaged"},
		"an OFD behind other bytes":      {append([]byte("VENDOR\x00"), ofdOf(t)...), "structure_damaged not_examined"},
		"a DOCX":                         {zipped(t, "[Content_Types].xml", "<a/>", "_rels/.rels", relationships, "word/document.xml", "<a/>"), ""},
		"a DOCX without its body":        {zipped(t, "[Content_Types].xml", "<a/>", "_rels/.rels", relationships), "structure_damaged"},
		"a DOCX with a malformed footer": {zipped(t, "word/document.xml", "<a/>", "word/footer1.xml", "<a>"), "structure_damaged"},
		"a signed DOCX":                  {zipped(t, "word/document.xml", "<a/>", "_xmlsignatures/sig1.xml", "<a/>"), "signature_unread"},
		"XML 1.1":                        {[]byte(`<?xml version="1.1"?><a/>`), ""},
		"XML in UTF-16":                  {utf16le("\ufeff" + `<?xml version="1.0" encoding="UTF-16"?><a>`), "structure_damaged"},
		"XML in an unknown encoding":     {[]byte(`<?xml version="1.0" encoding="x-own"?><a/>`), "structure_left"},
		"XML with a plain entity":        {[]byte(`<?xml version="1.0"?><!DOCTYPE a [<!ENTITY x "y">]><a>&x;</a>`), ""},
		"XML whose entities multiply":    {[]byte(`<?xml version="1.0"?><!DOCTYPE a [<!ENTITY x "y"><!ENTITY z "&x;&x;">]><a>&z;</a>`), "xml_entities"},
	}.check(t)
	for content, all := range map[string]bool{"<Page>机密★</Page>": true, "<Page><PathObject/></Page>": false} {
		if _, text, r := examined(t, ofdOf(t, page, content)); r.AllText != all || strings.Contains(text, "机密★") != all || !strings.Contains(text, "模板") {
			t.Errorf("page %s: AllText = %t, text %q", content, r.AllText, text)
		}
	}
}

// TestMarkAnywhereInText: one piece has the whole mark, wherever it stands.
func TestMarkAnywhereInText(t *testing.T) {
	for at := pieceBytes - 12; at < pieceBytes+3; at++ {
		for _, mark := range []string{"机密★", "\xbb\xfa\xc3\xdc\xa1\xef"} {
			b, found := strings.Repeat("a", at)+mark+strings.Repeat("a", 200), false
			r := Examine(t.Context(), File{Content: strings.NewReader(b), Size: int64(len(b))}, func(piece string) { found = found || strings.Contains(piece, "机密★") })
			if !found || !r.AllText {
				t.Errorf("mark %q at %d: found = %t, %+v", mark, at, found, r)
			}
		}
	}
}

// compound returns the sample compound file with its main stream renamed and begun otherwise.
func compound(t testing.TB, name, begins string) []byte {
	b := bytes.Clone(corpus.File(t, "word97.doc"))
	copy(b[bytes.Index(b, []byte("\xec\xa5")):], begins)
	at := bytes.Index(b, utf16le("WordDocument"))
	b[at+64] = byte(copy(b[at:], utf16le(name+"\x00")))
	return b
}

func TestCompoundFiles(t *testing.T) {
	const filePass = "\x09\x08\x00\x00\x2f\x00\x06\x00\x00\x00"
	workbook := func(password string) []byte {
		b, err := excelize.Encrypt(zipped(t, "[Content_Types].xml", "<a/>", "xl/a.bin", strings.Repeat("text ", 10), "xl/b.jpg", string(picture(t, 99, 99, 99, false))), &excelize.Options{Password: password})
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	doc := corpus.File(t, "word97.doc")
	verdicts{
		"a PPT with a password":        {compound(t, "Current User", "\x00\x00\xf6\x0f\x20\x00\x00\x00\x14\x00\x00\x00\xdf\xc4\xd1\xf3"), "encrypted"},
		"a stream's name in capitals":  {compound(t, "ENCRYPTEDPACKAGE", ""), "encrypted"},
		"an XLS with a password":       {compound(t, "Workbook", filePass+"abcd"), "encrypted"},
		"an XLS with the default key":  {compound(t, "Workbook", filePass+"\x59\xb3\x0a\x9a"), "encrypted_openable content_undecoded"},
		"an XLSX with a password":      {workbook("secret"), "encrypted"},
		"an XLSX with the default key": {workbook(defaultPassword), "encrypted_openable"},
		"a DOC cut off":                {cut(doc), "structure_damaged"},
	}.check(t)
	if _, text, _ := examined(t, compound(t, "WordDocument", strings.Repeat("\x00", 13)+string(utf16le("机密★1年")))); !strings.Contains(text, "机密★1年") {
		t.Errorf("text of a DOC = %q", text)
	}
}

// fuzzReader fails if one of our readers panics on a file, which [Examine] would call damage.
func fuzzReader(f *testing.F, read func(*examiner, File, []byte), seeds ...[]byte) {
	for _, b := range seeds {
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		x := &examiner{ctx: ctx, text: newTextSink(func(string) {}), room: 1 << 24}
		defer x.text.close()
		read(x, File{Content: &patient{bytes.NewReader(b), ctx}, Size: int64(len(b))}, slices.Clip(b[:min(len(b), headBytes)]))
	})
}

func FuzzArchive(f *testing.F) {
	seeds := [][]byte{deflate64(f), ofdOf(f, "D/Pages/Cover.page", "<Page/>")}
	for _, ending := range corpus.ArchiveEndings() {
		seeds = append(seeds, corpus.Archive(f, ending, map[string]string{"a.txt": "text", "b": "more"}))
	}
	header := corpus.SevenZip("\x01\x00", map[string]string{"a": "t"})[33:]
	fuzzReader(f, func(x *examiner, file File, head []byte) {
		kind := unpack.KindOf(file.Content, file.Size)
		if kind == "" { // as a 7z header, past the checksums
			b := corpus.SevenZipOf([]byte("t"), head)
			kind, file = unpack.SevenZip, File{Content: bytes.NewReader(b), Size: int64(len(b))}
		}
		x.archive(file, kind)
	}, append(seeds, header)...)
}

func TestZipWithALongDirectory(t *testing.T) {
	var entries []string
	for i := range 150 { // 9 MB
		entries = append(entries, strings.Repeat("a", 60_000+i), "")
	}
	verdicts{"long names": {zipped(t, entries...), ""}}.check(t)
}
