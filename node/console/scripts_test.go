package console

import (
	"archive/zip"
	"bytes"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"dengbei/chunkstore/digest"
	"dengbei/node/console/internal/handin"
	"dengbei/node/internal/people/browserkey"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
)

// Offices have browsers built on Chromium 86. This lists the later features that are easy to use by habit, and whose absence
// breaks a page. Refinements such as :has and @container in rules of their own are merely ignored there.
func TestScriptsAndStylesSuitChromium86(t *testing.T) {
	for pattern, later := range map[string]*regexp.Regexp{
		"static/*.js": regexp.MustCompile(`(?m)\.(at|findLast|findLastIndex|toSorted|toReversed|toSpliced|hasOwn|groupBy|randomUUID|withResolvers|fromAsync|` +
			`showPicker|checkVisibility|toBase64|fromBase64)\(|structuredClone|AbortSignal\.|deflate-raw|^(const .* = )?await |\bstatic \{`),
		"static/*.css": regexp.MustCompile(`:(is|where)\b|\b(inset|aspect-ratio|(margin|padding|border|inset)-(inline|block)):|` +
			`color-mix|light-dark|oklch|\d[dsl]v[hw]\b|@(layer|scope)|overflow: clip|\(width ?[<>]`),
	} {
		files, err := filepath.Glob(pattern)
		if err != nil || len(files) == 0 {
			t.Fatalf("%s: %v", pattern, err)
		}
		for _, file := range files {
			if found := later.FindAllString(read(t, file), -1); found != nil {
				t.Errorf("%s uses %q, which Chromium 86 lacks", file, found)
			}
		}
	}
}

func TestEnrolmentCodeAsPeopleTypeIt(t *testing.T) {
	const code = "min-zheng1-ABOI2-CDEFG-HJKLM-NPQRS"
	_, want, _ := browserkey.ParseCode(code)
	for typed, same := range map[string]bool{
		strings.ToUpper(code):                            true,
		" https://192.0.2.1/unit/enrol#" + code + "\r\n": true,
		"\ufeffmin-zheng1－Ａ8012 - CDEFG-HJKLM-NPQRS":     true,
		"min-zheng1-ABOI3-CDEFG-HJKLM-NPQRS":             false,
		"ABOI2-CDEFG-HJKLM-NPQRS":                        false,
		"":                                               false,
	} {
		if unit, got, ok := browserkey.ParseCode(typed); (ok && unit == "min-zheng1" && bytes.Equal(got, want)) != same {
			t.Errorf("ParseCode(%q) = %q, %x, %t; want the same code: %t", typed, unit, got, ok, same)
		}
	}
}

func TestLargeZipIsDescribedFromPieces(t *testing.T) {
	var content bytes.Buffer
	z, scan, table := zip.NewWriter(&content), make([]byte, 3000), "档号,题名,文件名\n"
	add := func(name string, data []byte) {
		w, err := z.CreateHeader(&zip.FileHeader{Name: name, Method: zip.Store})
		if err == nil {
			_, err = w.Write(data)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	rand.Read(scan)
	for i := range 3000 {
		add(fmt.Sprint(i, ".jpg"), scan)
		table += fmt.Sprintf("J001-2026-%d,通知,%[1]d.jpg\n", i)
	}
	add("目录.csv", []byte(table))
	if err := z.Close(); err != nil {
		t.Fatal(err)
	}
	whole := content.Bytes()
	var f handin.Folder
	list := fmt.Sprintf(`{"Name":"收文","Files":[{"Path":"收文.zip","Size":%d,"SHA256":%q,"SM3":%q}]}`, len(whole), digest.Of(nil), digest.OfSM3(nil))
	if err := json.Unmarshal([]byte(list), &f); err != nil {
		t.Fatal(err)
	}
	c := &console{Client: &rpc.Client{Accounts: savedColumns{}, Submissions: noSubmissions{}}, me: &nodepb.MeReply{Code: "330102", Account: "minzheng"}}
	parts, sent := map[string]part{}, int64(0)
	for range 30 {
		d, err := c.read(&visit{ctx: t.Context(), l: catalogue()["en"]}, f, parts)
		if len(d.Pieces) == 0 {
			if err != nil || !strings.Contains(d.Description, "+zip") || sent > int64(len(whole)/4) {
				t.Errorf("read = %+v, %v after %d of %d bytes; want a catalogue in a ZIP file, from a small part of it", d, err, sent, len(whole))
			}
			return
		}
		for _, p := range d.Pieces {
			parts[fmt.Sprint("@", p.Offset)] = part{content: whole[p.Offset : p.Offset+p.Length]}
			sent += p.Length
		}
	}
	t.Error("no description after 30 rounds")
}
