package structure

import (
	"archive/zip"
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/binary"
	"errors"
	"fmt"
	"image"
	"image/color/palette"
	"image/gif"
	"math/big"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf16"

	"github.com/digitorus/pkcs7"
	"github.com/emmansun/gmsm/smx509"
	"github.com/pdfcpu/pdfcpu/pkg/api"
	"github.com/pdfcpu/pdfcpu/pkg/pdfcpu/model"

	"dengbei/registry/inspection/structure/structuretest"
	"dengbei/registry/internal/cms"
	"dengbei/registry/internal/corpus"
	"dengbei/registry/internal/unpack"
)

// codes returns what Look remarks about b.
func codes(t testing.TB, b []byte, roots *smx509.CertPool) ([]string, string) {
	t.Helper()
	f := File{Content: bytes.NewReader(b), Size: int64(len(b)), Roots: roots}
	if bytes.HasPrefix(b, []byte("PK")) {
		z, err := zip.NewReader(f.Content, f.Size)
		if err != nil {
			t.Fatal(err)
		}
		f.Zip = z
	}
	remarks, text := Look(t.Context(), f)
	var out []string
	for _, r := range remarks {
		out = append(out, string(r.Code))
		t.Log(r.Code, r.Params)
	}
	return out, text
}

// zipped makes a container of entries, name and content by turns.
func zipped(t testing.TB, entries ...string) []byte {
	t.Helper()
	var b bytes.Buffer
	z := zip.NewWriter(&b)
	for i := 0; i < len(entries); i += 2 {
		w, err := z.Create(entries[i])
		if err == nil {
			_, err = w.Write([]byte(entries[i+1]))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := z.Close(); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

// added puts an entry before those of a container.
func added(t testing.TB, container []byte, name, content string) []byte {
	t.Helper()
	old, err := zip.NewReader(bytes.NewReader(container), int64(len(container)))
	if err != nil {
		t.Fatal(err)
	}
	entries := []string{name, content}
	for _, e := range old.File {
		b, err := readEntry(e)
		if err != nil {
			t.Fatal(err)
		}
		entries = append(entries, e.Name, string(b))
	}
	return zipped(t, entries...)
}

func without(b []byte, at int) []byte { return slices.Delete(bytes.Clone(b), at, at+1) }

func flipped(b []byte, at int) []byte {
	b = bytes.Clone(b)
	b[at] ^= 1
	return b
}

func replaced(t testing.TB, b []byte, old, with string) []byte {
	t.Helper()
	if !bytes.Contains(b, []byte(old)) {
		t.Fatalf("%q is not in the file", old)
	}
	return bytes.Replace(b, []byte(old), []byte(with), 1)
}

func encryptedPDF(t testing.TB, password string) []byte {
	t.Helper()
	conf := model.NewStatelessConfiguration()
	conf.UserPW, conf.OwnerPW, conf.EncryptUsingAES, conf.EncryptKeyLength = password, "owner", true, 256
	var b bytes.Buffer
	if err := api.Encrypt(t.Context(), bytes.NewReader(corpus.File(t, "pdfa-1b.pdf")), &b, conf); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

func utf16le(s string) []byte {
	var b []byte
	for _, c := range utf16.Encode([]rune(s)) {
		b = binary.LittleEndian.AppendUint16(b, c)
	}
	return b
}

func TestFilePass(t *testing.T) {
	bof := []byte("\x09\x08\x02\x00ab")
	for _, row := range []struct {
		stream []byte
		want   bool
	}{{bof, false}, {append(bytes.Clone(bof), "\x2f\x00\x02\x00xy"...), true}, {append(bytes.Clone(bof), "\x0a\x00\x00\x00"...), false}, {nil, false}} {
		if got := hasFilePass(bytes.NewReader(row.stream)); got != row.want {
			t.Errorf("hasFilePass(%x) = %t; want %t", row.stream, got, row.want)
		}
	}
}

// pdf is a PDF of objects, the first of which is the catalogue. trailer is what its trailer says besides.
func pdf(trailer string, objects ...string) []byte {
	var b, table bytes.Buffer
	b.WriteString("%PDF-1.7\n")
	for i, o := range objects {
		fmt.Fprintf(&table, "%010d 00000 n \n", b.Len())
		fmt.Fprintf(&b, "%d 0 obj\n%s\nendobj\n", i+1, o)
	}
	at, n := b.Len(), len(objects)+1
	fmt.Fprintf(&b, "xref\n0 %d\n0000000000 65535 f \n%strailer\n<</Size %d/Root 1 0 R%s>>\nstartxref\n%d\n%%%%EOF\n", n, table.String(), n, trailer, at)
	return b.Bytes()
}

// stream is an object with content.
func stream(entries, content string) string {
	return fmt.Sprintf("<<%s/Length %d>>stream\n%s\nendstream", entries, len(content), content)
}

// The first objects of a PDF of one page.
const (
	catalogue = "<</Type/Catalog/Pages 2 0 R>>"
	pages     = "<</Type/Pages/Kids[3 0 R]/Count 1>>"
	page      = "<</Type/Page/Parent 2 0 R/MediaBox[0 0 9 9]/Resources<<>>>>"
)

// pdfA is a PDF of one page that calls itself PDF/A.
func pdfA(entries, content string) []byte {
	return pdf("", "<</Type/Catalog/Pages 2 0 R/Metadata 4 0 R"+entries+">>", pages, "<</Type/Page/Parent 2 0 R/MediaBox[0 0 9 9]/Resources<<>>/Contents 5 0 R>>",
		stream("/Type/Metadata/Subtype/XML", `<x xmlns:pdfaid="http://www.aiim.org/pdfa/ns/id/" pdfaid:part="2"/>`), stream("", content))
}

// packedPDF is a PDF of one page that keeps an action in a stream of objects, as programs do since PDF 1.5.
func packedPDF(action string) []byte {
	b, table := bytes.NewBufferString("%PDF-1.7\n"), []byte{0, 0, 0, 0, 0, 0}
	entry := func(kind byte, value int) {
		table = append(binary.BigEndian.AppendUint32(append(table, kind), uint32(value)), 0)
	}
	for i, o := range []string{"<</Type/Catalog/Pages 2 0 R/OpenAction 6 0 R>>", pages, page, stream("/Type/ObjStm/N 1/First 4", "6 0 "+action)} {
		entry(1, b.Len())
		fmt.Fprintf(b, "%d 0 obj\n%s\nendobj\n", i+1, o)
	}
	at := b.Len()
	entry(1, at)
	entry(2, 4)
	fmt.Fprintf(b, "5 0 obj\n%s\nendobj\nstartxref\n%d\n%%%%EOF\n", stream("/Type/XRef/Size 7/W[1 4 1]/Root 1 0 R", string(table)), at)
	return b.Bytes()
}

// repetitiveTIFF is a TIFF file whose only page names a million strips eight times.
func repetitiveTIFF() []byte {
	const strips, times = 1 << 20, 8
	b := append([]byte("II*\x00\x08\x00\x00\x00"), times, 0)
	for range times {
		b = append(b, "\x11\x01\x04\x00\x00\x00\x10\x00\x00\x00\x00\x00"...)
	}
	return append(b, make([]byte, 4+4*strips)...)
}

// tiff is a TIFF file of one strip of four pixels.
func tiff(strip string) []byte {
	b := tiffOf(tiffPlain, 8, 4, 1, []byte("1234"))
	return append(b[:len(b)-4], strip...)
}

// jp2 is a JPEG 2000 file as far as its boxes go.
func jp2(stream string) []byte {
	return []byte(jp2Magic + string([]byte{0, 0, 0, byte(8 + len("\xff\x4f....\xff\xd9"))}) + "jp2c" + stream)
}

func TestLook(t *testing.T) {
	sound, png, odt, doc := corpus.File(t, "pdfa-1b.pdf"), corpus.File(t, "image.png"), corpus.File(t, "text.odt"), corpus.File(t, "word97.doc")
	large, locked := largeGIF(t), zipped(t, "a.txt", "secret")
	for _, at := range []int{6, bytes.Index(locked, []byte("PK\x01\x02")) + 8} {
		locked[at] |= 1
	}
	packed := zipped(t, "a.txt", "packed")
	for _, at := range []int{8, bytes.Index(packed, []byte("PK\x01\x02")) + 10} {
		packed[at] = 14 // LZMA
	}
	withPassword := bytes.Clone(doc) // MS-DOC 2.5.2, fEncrypted
	withPassword[bytes.Index(doc, []byte("\xec\xa5"))+11] |= 1
	ooxml := bytes.Clone(doc) // an encrypted DOCX is a compound file with this stream
	at := bytes.Index(doc, utf16le("WordDocument"))
	copy(ooxml[at:], utf16le("EncryptedPackage\x00"))
	ooxml[at+64] = byte(len(utf16le("EncryptedPackage\x00")))
	for name, row := range map[string]struct {
		b    []byte
		want string
	}{
		"a DOC with a password":             {withPassword, "encrypted"},
		"a DOCX with a password":            {ooxml, "encrypted"},
		"an OFD that is encrypted":          {zipped(t, "OFD.xml", "<a/>", "Encryptions.xml", "<a/>"), "encrypted"},
		"a PDF":                             {sound, ""},
		"a PDF with one byte missing":       {without(sound, len(sound)/2), "structure_damaged"},
		"a PDF cut off":                     {sound[:len(sound)/2], "structure_damaged"},
		"a PDF whose pages form a circle":   {pdf("", catalogue, "<</Type/Pages/Kids[2 0 R]/Count 1>>"), "structure_damaged"},
		"a PDF whose filter leads to it":    {pdf("", catalogue, pages, page, stream("/Filter/FlateDecode/DecodeParms 4 0 R", "x")), "structure_damaged"},
		"a PDF with a colour made of it":    {pdf("", catalogue, pages, "<</Type/Page/Parent 2 0 R/MediaBox[0 0 9 9]/Resources<</ColorSpace<</C 4 0 R>>>>>>", "[/Indexed 4 0 R 1 <00>]"), ""},
		"a PDF with a packed action":        {packedPDF("<</Type/Action/S/JavaScript/JS(a)>>"), "active_content"},
		"a large PDF":                       {pdf("", catalogue, pages, page, stream("", strings.Repeat("x", maxPDFBytes))), "structure_left signature_unread"},
		"a large PDF with a password":       {pdf("/Encrypt 5 0 R", catalogue, pages, page, stream("", strings.Repeat("x", maxPDFBytes)), "<</Filter/Standard>>"), "encrypted"},
		"a PDF without a table":             {corpus.File(t, "no-xref.pdf"), "structure_damaged"},
		"a PDF whose end runs on":           {corpus.File(t, "eof-not-alone.pdf"), "structure_damaged"},
		"a PDF/A with other permissions":    {pdfA("/Perms<</XX(a)>>", "q Q"), "claim_broken"},
		"a PDF/A with an image by LZW":      {pdfA("", "q BI /W 1 /H 1 /F /LZW ID x EI Q"), "claim_broken"},
		"a PDF/A with an image by Flate":    {pdfA("", "q BI /W 1 /H 1 /F /Fl ID x EI Q"), ""},
		"a PDF that runs something":         {pdfA("/OpenAction<</Type/Action/S/JavaScript/JS(a)>>", "q Q"), "active_content"},
		"a PDF that wants a password":       {encryptedPDF(t, "user"), "encrypted"},
		"a PDF that forbids things":         {encryptedPDF(t, ""), "encrypted_openable"},
		"a PNG":                             {png, ""},
		"a PNG with one other bit":          {flipped(png, len(png)/2), "structure_damaged"},
		"a PNG cut off":                     {png[:len(png)-20], "structure_damaged"},
		"a TIFF":                            {tiff("1234"), ""},
		"a TIFF cut off":                    {tiff("123"), "structure_damaged"},
		"a TIFF without a page":             {[]byte("II*\x00\x00\x00\x00\x00"), "structure_damaged"},
		"a large GIF":                       {large, ""},
		"a large GIF cut off":               {large[:len(large)/2], "structure_damaged"},
		"a TIFF that repeats itself":        {repetitiveTIFF(), "structure_damaged"},
		"a JPEG 2000":                       {jp2("\xff\x4f....\xff\xd9"), "content_undecoded"},
		"a JPEG 2000 without its last byte": {jp2("\xff\x4f....\xff"), "structure_damaged"},
		"an ODT":                            {odt, ""},
		"an ODT with a password":            {zipped(t, "content.xml", "<a/>", "META-INF/manifest.xml", "<m><encryption-data/></m>"), "encrypted"},
		"a ZIP with a password":             {locked, "encrypted"},
		"a ZIP packed by LZMA":              {packed, "packing_unknown"},
		"a DOC":                             {doc, "content_undecoded"},
		"XML":                               {[]byte(`<?xml version="1.0"?><a><b>text</b></a>`), ""},
		"XML that fetches":                  {[]byte(`<?xml version="1.0"?><!DOCTYPE a [<!ENTITY x SYSTEM "file:///etc/passwd">]><a>&x;</a>`), "xml_entities"},
		"XML that does not end":             {[]byte(`<?xml version="1.0"?><a><b>text</b>`), "structure_damaged"},
		"XML that is too deep":              {[]byte(`<?xml version="1.0"?>` + strings.Repeat("<a>", maxXMLDepth+1)), "structure_damaged"},
		"an OFD of many documents":          {zipped(t, "OFD.xml", `<OFD>`+strings.Repeat("<DocBody/>", 10_000)+`</OFD>`), "structure_damaged"},
		"an OFD without its document":       {zipped(t, "OFD.xml", `<o:OFD xmlns:o="http://www.ofdspec.org/2016"><o:DocBody><o:DocRoot>Doc_0/Document.xml</o:DocRoot></o:DocBody></o:OFD>`), "structure_damaged"},
	} {
		t.Run(name, func(t *testing.T) {
			if got, _ := codes(t, row.b, nil); strings.Join(got, " ") != row.want {
				t.Fatalf("Look = %v; want %q", got, row.want)
			}
		})
	}
}

// TestUncovered: OFD.xml may be left out of a seal, so it must not lead to another document.
func TestUncovered(t *testing.T) {
	o := &ofd{parts: parts{&unpack.Parts{Entries: map[string]*zip.File{"OFD.xml": nil, "Doc_0/Document.xml": nil, "Doc_1/Seal.esl": nil}}}, shown: []string{"Doc_0/Document.xml"}}
	covered := map[string]bool{"Doc_0/Document.xml": true}
	if name := o.uncovered(covered); name != "" {
		t.Errorf("uncovered = %s", name)
	}
	o.shown = []string{"Doc_1/Seal.esl"}
	if name := o.uncovered(covered); name != "Doc_1/Seal.esl" {
		t.Errorf("uncovered = %q; want the document that is shown", name)
	}
}

// largeGIF is one of more than a megabyte.
func largeGIF(t testing.TB) []byte {
	t.Helper()
	frame := image.NewPaletted(image.Rect(0, 0, 1000, 1000), palette.Plan9)
	rand.Read(frame.Pix)
	var b bytes.Buffer
	if err := gif.EncodeAll(&b, &gif.GIF{Image: []*image.Paletted{frame}, Delay: []int{0}}); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

// TestLookEnds: what was not read to its end is not called sound.
func TestLookEnds(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	for name, b := range map[string][]byte{"PDF": corpus.File(t, "pdfa-1b.pdf"), "PNG": corpus.File(t, "image.png"), "TIFF": tiff("1234")} {
		remarks, _ := Look(ctx, File{Content: bytes.NewReader(b), Size: int64(len(b))})
		if !slices.ContainsFunc(remarks, func(r Remark) bool { return r.Code == Unopened }) {
			t.Errorf("%s: Look without time = %v", name, remarks)
		}
	}
}

// TestHugeKey: the time for a signature grows with the square of its key, which the file brings along.
func TestHugeKey(t *testing.T) {
	own, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	huge := &rsa.PublicKey{N: new(big.Int).SetBit(big.NewInt(1), maxKeyBits, 1), E: 65537}
	template := &x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "a"}, NotBefore: time.Now(), NotAfter: time.Now().Add(time.Hour)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, huge, own)
	if err != nil {
		t.Fatal(err)
	}
	cert, err := x509.ParseCertificate(der)
	if err != nil {
		t.Fatal(err)
	}
	signed, err := pkcs7.NewSignedData([]byte("content"))
	if err == nil {
		err = signed.AddSigner(cert, own, pkcs7.SignerInfoConfig{})
	}
	if err != nil {
		t.Fatal(err)
	}
	value, err := signed.Finish()
	if err != nil {
		t.Fatal(err)
	}
	if remarks := new(signature).check(value, []byte("content")); len(remarks) != 1 || remarks[0].Code != SignatureUnread {
		t.Errorf("check = %v; want %s", remarks, SignatureUnread)
	}
}

func TestSignatures(t *testing.T) {
	signed, roots, err := structuretest.SignedPDF("民政局")
	if err != nil {
		t.Fatal(err)
	}
	stamped, stampRoots, err := structuretest.StampedPDF()
	if err != nil {
		t.Fatal(err)
	}
	copied, copiedRoots, err := structuretest.CopiedSealOFD("民政局")
	if err != nil {
		t.Fatal(err)
	}
	sealedFile, sealRoots, err := structuretest.SealedOFD("民政局", nil)
	if err != nil {
		t.Fatal(err)
	}
	changed, _, err := structuretest.SealedOFD("民政局", func(name string, b []byte) []byte {
		if name == "Doc_0/Pages/Page_0/Content.xml" {
			return bytes.Replace(b, []byte("通知"), []byte("决定"), 1)
		}
		return b
	})
	if err != nil {
		t.Fatal(err)
	}
	otherSeal, _, err := structuretest.SealedOFD("民政局", func(name string, b []byte) []byte {
		if name == "Doc_0/Signs/Sign_0/Signature.xml" {
			return append(b, '\n')
		}
		return b
	})
	if err != nil {
		t.Fatal(err)
	}
	// Readers show one of two entries with a name, and not all the same one.
	page := "Doc_0/Pages/Page_0/Content.xml"
	twice := added(t, sealedFile, page, "<Page>another page</Page>")
	picture := added(t, sealedFile, "Doc_0/Res/image_1.png", "a picture that was put in later")
	// The zeros that fill the signature's place up are covered by nothing: what takes their place changes no digest.
	wrapped := replaced(t, signed, strings.Repeat("0", 64)+">>>", ">/Later"+strings.Repeat(" ", 56)+"<>>>")
	for name, row := range map[string]struct {
		b     []byte
		roots *smx509.CertPool
		want  string
	}{
		"signed, the signer known":           {signed, roots, "signature_holds"},
		"signed around more than its value":  {wrapped, roots, "signature_broken"},
		"signed, the signer unknown":         {signed, nil, "signature_untrusted"},
		"signed, another root":               {signed, sealRoots, "signature_untrusted"},
		"signed and changed":                 {replaced(t, signed, "[0 0 200 200]", "[0 0 200 201]"), roots, "signature_broken"},
		"stamped, the authority known":       {stamped, stampRoots, "stamp_holds"},
		"stamped, the authority unknown":     {stamped, nil, "stamp_untrusted"},
		"stamped, another root":              {stamped, roots, "stamp_untrusted"},
		"stamped and changed":                {replaced(t, stamped, "[0 0 200 200]", "[0 0 200 201]"), nil, "stamp_broken"},
		"sealed, the signer known":           {sealedFile, sealRoots, "seal_holds"},
		"sealed, the signer unknown":         {sealedFile, nil, "seal_untrusted"},
		"sealed with somebody else's seal":   {copied, copiedRoots, "seal_untrusted"},
		"sealed, and a page there twice":     {twice, sealRoots, "seal_broken"},
		"sealed, and a picture added":        {picture, sealRoots, "seal_holds seal_partial"},
		"sealed and a page changed":          {changed, sealRoots, "seal_broken"},
		"sealed and the list of it changed":  {otherSeal, sealRoots, "seal_broken"},
		"an invoice, altered after its seal": {corpus.File(t, "印章已损.ofd"), nil, "seal_broken"},
	} {
		t.Run(name, func(t *testing.T) {
			if got, _ := codes(t, row.b, row.roots); strings.Join(got, " ") != row.want {
				t.Fatalf("Look = %v; want %q", got, row.want)
			}
		})
	}
}

func TestText(t *testing.T) {
	ofd, _, err := structuretest.SealedOFD("民政局", nil)
	if err != nil {
		t.Fatal(err)
	}
	for name, b := range map[string][]byte{
		"UTF-8":               []byte("关于登记备份的通知"),
		"GB 18030":            []byte("\xb9\xd8\xd3\xda\xb5\xc7\xbc\xc7\xb1\xb8\xb7\xdd\xb5\xc4\xcd\xa8\xd6\xaa"),
		"a cut character":     []byte("关于登记备份的通知文")[:len("关于登记备份的通知")+2],
		"XML in GB 2312":      []byte("<?xml version=\"1.0\" encoding=\"gb2312\"?><a>\xb9\xd8\xd3\xda\xb5\xc7\xbc\xc7\xb1\xb8\xb7\xdd\xb5\xc4\xcd\xa8\xd6\xaa</a>"),
		"OFD":                 ofd,
		"an office document":  zipped(t, "word/document.xml", "<w><t>关于登记备份的通知</t></w>"),
		"a page with a break": []byte("关于登记备份的通知\n第二页"),
	} {
		if got, text := codes(t, b, nil); !strings.Contains(text, "关于登记备份的通知") || len(got) > 0 && !strings.HasPrefix(got[0], "seal_") {
			t.Errorf("%s: Look = %v, %q", name, got, text)
		}
	}
	if _, text := codes(t, []byte{1, 2, 3, 0, 'a', 'b'}, nil); text != "" {
		t.Errorf("text of a binary file: %q", text)
	}
}

// TestSignaturesThatLeadAstray: a hundred bytes kept the library's reader of signatures busy for years, and a few million used up the stack.
func TestSignaturesThatLeadAstray(t *testing.T) {
	var overlapping []byte
	for n := 30; n > 0; n-- { // each second value reaches out of the one around it, to the end
		overlapping = append(overlapping, 0x30, 2, 0x30, byte(4*(n-1)))
	}
	endless := append([]byte{0x30, 0x80}, bytes.Repeat([]byte{5, 0}, 1<<20)...)
	for name, b := range map[string][]byte{
		"overlapping":        append([]byte{0x30, byte(len(overlapping))}, overlapping...),
		"deep":               bytes.Repeat([]byte{0x24, 0x80}, 8<<20),
		"many and no length": append(endless, 0, 0),
		"cut off":            {0x3f, 0xff},
		"of impossible size": {0x30, 0x84, 0xff, 0xff, 0xff, 0xff},
		"empty":              {},
	} {
		if _, err := cms.Parse(b); !errors.Is(err, cms.ErrNested) {
			t.Errorf("%s: cms.Parse = %v", name, err)
		}
	}
	pdf, err := structuretest.PDF("adbe.pkcs7.detached", func([]byte) ([]byte, error) { return append([]byte{0x30, byte(len(overlapping))}, overlapping...), nil })
	if err != nil {
		t.Fatal(err)
	}
	if got, _ := codes(t, pdf, nil); !slices.Equal(got, []string{string(SignatureUnread)}) {
		t.Errorf("Look = %v", got)
	}
}

// TestSignaturesInBER: programs that write signatures as they come leave lengths out.
func TestSignaturesInBER(t *testing.T) {
	if _, err := cms.Parse([]byte{0x30, 0x80, 6, 9, 0x2a, 0x86, 0x48, 0x86, 0xf7, 0x0d, 1, 7, 2, 0xa0, 0x80, 0x30, 0x80, 2, 1, 1, 0, 0, 0, 0, 0, 0}); errors.Is(err, cms.ErrNested) {
		t.Errorf("cms.Parse = %v", err)
	}
}

// FuzzLook looks for bytes that trip what looks inside files.
func FuzzLook(f *testing.F) {
	signed, _, err := structuretest.SignedPDF("a")
	if err != nil {
		f.Fatal(err)
	}
	sealedFile, _, err := structuretest.SealedOFD("a", nil)
	if err != nil {
		f.Fatal(err)
	}
	for _, b := range [][]byte{signed, sealedFile, tiff("1234"), jp2("\xff\x4f....\xff\xd9"), []byte(`<?xml version="1.0"?><a/>`), corpus.File(f, "no-xref.pdf"), corpus.File(f, "word97.doc")} {
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		if len(b) == 0 {
			return
		}
		file := File{Content: bytes.NewReader(b), Size: int64(len(b))}
		if bytes.HasPrefix(b, []byte("PK")) {
			z, err := zip.NewReader(file.Content, file.Size)
			if err != nil {
				return
			}
			file.Zip = z
		}
		remarks, _ := Look(t.Context(), file)
		for _, r := range remarks {
			if !slices.Contains(Codes(), r.Code) {
				t.Fatalf("remark %s is not among the codes", fmt.Sprint(r))
			}
		}
	})
}

func TestTextOfALargeXMLDocument(t *testing.T) {
	const begins = `<?xml version="1.0"?><a><p>机密★</p>`
	_, text := Look(t.Context(), File{Content: strings.NewReader(begins + strings.Repeat(" ", 4096)), Size: maxXMLBytes + 1})
	if !strings.Contains(text, "机密★") {
		t.Errorf("text = %.40q", text)
	}
}
