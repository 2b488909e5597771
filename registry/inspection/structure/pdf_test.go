package structure

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/pdfcpu/pdfcpu/pkg/api"

	"dengbei/registry/inspection/structure/structuretest"
)

const toUnicode = "1 beginbfchar <0001> <673A> endbfchar 2 beginbfrange <0002> <0002> [<5BC6>] <0003> <0004> <2604> endbfrange"

// textPDF is a PDF of one page with content, whose resources are inherited: five fonts, a form and a picture.
func textPDF(content, cmap string) []byte {
	const fonts = "/Font<</Own<</Subtype/Type0/Encoding/Identity-H/ToUnicode 5 0 R>>/Bare<</Subtype/Type0/Encoding/Identity-H>>" +
		"/GBK<</Subtype/Type0/Encoding/GBK-EUC-H>>/UCS<</Subtype/Type0/Encoding/UniGB-UCS2-H>>/Latin<</Subtype/Type1/BaseFont/Helvetica>>>>"
	return pdf("", catalogue, "<</Type/Pages/Kids[3 0 R]/Count 1/Resources<<"+fonts+"/XObject<</Form 6 0 R/Image 7 0 R>>>>>>",
		"<</Type/Page/Parent 2 0 R/MediaBox[0 0 9 9]/Contents 4 0 R>>", stream("/Filter/FlateDecode", string(deflated(content))), stream("", cmap),
		stream("/Subtype/Form", "BT /UCS 9 Tf <673A5BC62605> Tj ET /Form Do"), stream("/Subtype/Image", "x"))
}

func TestTextOfPDF(t *testing.T) {
	for _, row := range []struct {
		content, want string
		all           bool
	}{
		{"BT /Own 9 Tf [<0001> -200 <0002 0004>] TJ ET", "机密★", true},
		{"BT /Own 9 Tf <0001> Tj ET BT <0002> Tj ET q /Latin 9 Tf Q BT <0004> Tj ET", "机密★", true},
		{`BT /GBK 9 Tf (\273\372\303\334\241\357) Tj ET`, "机密★", true},
		{"/Form Do", "机密★", true},
		{"BT /Latin 9 Tf (a\\(b\\)) Tj 0 -9 Td (c) Tj ET", "a(b)\nc", true},
		{"BT /Latin 9 Tf (a) Tj ET /Image Do", "a", false},
		{"BI /W 1 ID ((( EI /Form Do", "机密★", false},
		{"BT /Bare 9 Tf <0001> Tj ET", "", false},
		{"0 0 m 9 9 l S", "", false},
	} {
		if got, text, r := examined(t, textPDF(row.content, toUnicode)); got != "" || !strings.Contains(text, row.want) || r.AllText != row.all {
			t.Errorf("%s: text %q, %+v; want %q, AllText %t", row.content, text, r, row.want, row.all)
		}
	}
}

func TestStreamsOfPDF(t *testing.T) {
	with := func(entries string, content []byte) []byte {
		return pdf("", catalogue, pages, page, stream(entries, string(content)))
	}
	photo, plain := picture(t, 60, 40, 90, false), with("", nil)
	signed, _, err := structuretest.SignedPDF("a")
	if err != nil {
		t.Fatal(err)
	}
	const fax = "/Height 2/Filter/CCITTFaxDecode/DecodeParms<</K -1/Columns 8>>"
	verdicts{
		"Flate with another bit":    {with("/Filter/FlateDecode", flipped(deflated("some text"), 8)), "structure_damaged"},
		"a JPEG":                    {with("/Filter[/FlateDecode/DCTDecode]", deflated(string(photo))), ""},
		"a JPEG cut off":            {with("/Filter/DCTDecode", cut(photo)), "structure_damaged"},
		"a fax":                     {with(fax, []byte{0xc0}), ""},
		"a fax with a bad code":     {with(fax, []byte{0x80, 0, 0, 0}), "structure_damaged"},
		"JBIG2":                     {with("/Filter/JBIG2Decode", []byte("x")), "content_undecoded"},
		"an encrypted attachment":   {with("/Type/EmbeddedFile", encryptedPDF(t, "user")), "encrypted"},
		"a later version":           {replaced(t, plain, "1.7", "2.9"), ""},
		"bytes before it":           {slices.Concat([]byte("\xef\xbb\xbf"), plain), ""},
		"bytes before a password":   {slices.Concat([]byte("\xef\xbb\xbf"), encryptedPDF(t, "user")), "encrypted"},
		"signed, bytes before it":   {slices.Concat([]byte("\r\n"), signed), "signature_untrusted"},
		"signed, and padded":        {slices.Concat(signed, make([]byte, 4096)), "signature_untrusted"},
		"signed, and text after it": {slices.Concat(signed, bytes.Repeat([]byte("x"), 4096)), "structure_damaged signature_unread"},
	}.check(t)
}

func TestStreamsOfALargePDF(t *testing.T) {
	photo, filler := string(picture(t, 60, 40, 90, false)), stream("", strings.Repeat("x", maxPDFBytes))
	with := func(image string) []byte {
		return pdf("", catalogue, pages, page, filler, "<</Filter[/DCTDecode]/Length 6 0 R>>stream\r\n"+image+"\nendstream", strconv.Itoa(len(image)))
	}
	verdicts{"sound": {with(photo), "structure_left signature_unread"}, "with half a scan": {with(photo[:len(photo)/2]), "structure_damaged"}}.check(t)
}

// manyScans is a PDF of 34 MB. Its page draws the last of its pictures, and an annotation has text.
func manyScans(t *testing.T, last, note string) []byte {
	photo := string(picture(t, 60, 40, 90, false))
	scan := stream("/Subtype/Image/Filter/DCTDecode", photo+strings.Repeat("\x00", 1<<20))
	objects := []string{
		catalogue, pages, "<</Type/Page/Parent 2 0 R/MediaBox[0 0 9 9]/Resources<</XObject<</I 5 0 R>>>>/Contents 4 0 R/Annots[<</Contents" + note + ">>]>>",
		stream("", "/I Do"), "<</Subtype/Image/Filter/DCTDecode/Length 6 0 R>>stream\r\n" + last + "\nendstream", strconv.Itoa(len(last)),
	}
	return pdf("", append(objects, slices.Repeat([]string{scan}, 33)...)...)
}

func TestALargePDFIsReadWithoutHoldingItsPictures(t *testing.T) {
	photo := string(picture(t, 60, 40, 90, false))
	for name, tt := range map[string]struct {
		last, remarks string
		lacks         bool
	}{"sound": {photo, "", false}, "with half a scan": {photo[:len(photo)/2], "structure_damaged", true}} {
		content := manyScans(t, tt.last, "<FEFF673A5BC6>")
		if remarks, text, _ := examined(t, content); remarks != tt.remarks || !strings.Contains(text, "机密") {
			t.Errorf("%s: %q with the text %q; want %q and the note", name, remarks, text, tt.remarks)
		}

		f := File{Content: bytes.NewReader(content), Size: int64(len(content))}
		if found := LetteringOf(t.Context(), f, 1, 1, 1<<20); found.Unparsed || found.Lacks(1) != tt.lacks {
			t.Errorf("%s: LetteringOf within 1 MiB = %+v; want something lacking: %t", name, found, tt.lacks)
		}
	}
}

func TestALargePDFWithOnlyAnOwnersPasswordOpens(t *testing.T) {
	picture := stream("/Subtype/Image/Width 1024/Height 1024/ColorSpace/DeviceGray/BitsPerComponent 8", strings.Repeat("x", 1<<20))
	objects, names := []string{catalogue, pages, ""}, ""
	for i := range 33 {
		objects, names = append(objects, picture), names+fmt.Sprintf("/I%d %d 0 R", i, len(objects)+1)
	}
	objects[2] = "<</Type/Page/Parent 2 0 R/MediaBox[0 0 9 9]/Resources<</XObject<<" + names + ">>>>>>"

	conf := pdfConfiguration()
	conf.OwnerPW, conf.EncryptUsingAES, conf.EncryptKeyLength, conf.OptimizeBeforeWriting = "owner", true, 256, false
	var locked bytes.Buffer
	if err := api.Encrypt(t.Context(), bytes.NewReader(pdf("", objects...)), &locked, conf); err != nil || locked.Len() <= maxPDFBytes {
		t.Fatalf("encrypted to %d bytes, %v", locked.Len(), err)
	}
	verdicts{"large": {locked.Bytes(), "encrypted_openable content_undecoded"}}.check(t)
}

// The head of a picture in a comment claims the streams that follow it, which the library then loads all the same.
func TestAFalsePictureDoesNotLiftTheBoundOnMemory(t *testing.T) {
	fillers := slices.Repeat([]string{stream("", strings.Repeat("x", 1<<20))}, 33)
	const claim = "null\n%% 99 0 obj<</Subtype/Image/Length %08d>>stream\n                    "
	with := func(length int) []byte {
		return pdf("", slices.Concat([]string{catalogue, pages, page, fmt.Sprintf(claim, length)}, fillers)...)
	}
	draft := with(0)
	content := with(bytes.LastIndex(draft, []byte("endstream")) - bytes.Index(draft, []byte("stream\n")) - len("stream\n"))

	f := File{Content: bytes.NewReader(content), Size: int64(len(content))}
	if found := LetteringOf(t.Context(), f, 1, 1, 2<<20); !found.Unparsed {
		t.Errorf("LetteringOf within 2 MiB = %+v; want the file left unparsed", found)
	}
}

func TestTheTextOfAPDFWithAWrongTableIsRead(t *testing.T) {
	sound := pdf("", catalogue, pages, "<</Type/Page/Parent 2 0 R/MediaBox[0 0 9 9]/Annots[<</Contents<FEFF673A5BC6>>>]>>")
	content := bytes.Replace(sound, []byte("startxref\n"), []byte("startxref\n1"), 1)
	if remarks, text, _ := examined(t, content); remarks != "structure_damaged" || !strings.Contains(text, "机密") {
		t.Errorf("%q with the text %q; want damage and the note", remarks, text)
	}
}

func FuzzPDFText(f *testing.F) {
	fuzzReader(f, func(x *examiner, _ File, content []byte) {
		b := textPDF(string(content), string(content))
		f := File{Content: bytes.NewReader(b), Size: int64(len(b))}
		x.pdf(f, b)
		x.largePDF(pdfFile{File: f, whole: f})
	}, []byte(toUnicode+" BT /Own 9 Tf [<0001> (a\\1\\\n)] TJ /G#42K 9 Tf (a) ' 0 1 Td ET BI ID x EI /Form Do"))
}
