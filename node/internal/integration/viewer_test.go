package integration

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/internal/access/retrieval"
	"dengbei/node/internal/access/viewer"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/logbook"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/inspection/structure/structuretest"
	"dengbei/registry/intake"
)

// viewable receives and inspects a submission of the unit. Each record is given as paths and contents in turn, by path.
func (c *testCentre) viewable(t *testing.T, metadata []intake.Element, records ...[]string) digest.Digest {
	t.Helper()
	sub := &intake.Submission{Registrant: "330000/unit", Authority: "330000"}
	for _, files := range records {
		rec := intake.Record{Title: "a record", Metadata: metadata}
		if ext := filepath.Ext(files[0]); ext == ".zip" || ext == ".tar" {
			rec.Form = ext[1:]
		}
		for f := range slices.Chunk(files, 2) {
			rec.Files = append(rec.Files, intake.File{Path: f[0], SizeBytes: int64(len(f[1])), SHA256: digest.Of([]byte(f[1])), SM3: digest.OfSM3([]byte(f[1]))})
		}
		sub.Records = append(sub.Records, rec)
	}
	id, signature := c.Sign(t, sub)
	in, err := c.Quarantine.Receive(sub, signature, time.Now())
	for i, files := range records {
		for f := range slices.Chunk(files, 2) {
			if err == nil {
				err = in.Put(t.Context(), i, f[0], strings.NewReader(f[1]))
			}
		}
	}
	if err == nil {
		err = errors.Join(in.Commit(t.Context()), c.Pipeline.Inspect(t.Context(), id))
	}
	if err != nil {
		t.Fatal(err)
	}
	return id
}

// viewableRecords registers such a submission and returns its numbers.
func (c *testCentre) viewableRecords(t *testing.T, metadata []intake.Element, records ...[]string) (numbers []string) {
	t.Helper()
	id := c.viewable(t, metadata, records...)
	if err := c.Pipeline.Decide(id, "accept", c.Officer("registrar"), nil); err != nil {
		t.Fatal(err)
	}
	c.Register(t)
	c.Catalogued(t)
	for _, rec := range c.RecordsOf(t, id) {
		numbers = append(numbers, rec.GetNumber())
	}
	return numbers
}

// containers returns a ZIP and a TAR file, each with a scan and a text.
func containers(t *testing.T) (zipped, tarred string) {
	var a, b bytes.Buffer
	z, r := zip.NewWriter(&a), tar.NewWriter(&b)
	for name, content := range map[string][]byte{"卷1.0/扫描件.tif": structuretest.ScannedTIFF(), "说明.txt": []byte("说明")} {
		w, err := z.Create(name)
		if err == nil {
			err = r.WriteHeader(&tar.Header{Name: name, Size: int64(len(content)), Mode: 0o644})
		}
		if err != nil {
			t.Fatal(err)
		}
		_, _ = w.Write(content) // Close reports a failure
		_, _ = r.Write(content)
	}
	if err := errors.Join(z.Close(), r.Close()); err != nil {
		t.Fatal(err)
	}
	return a.String(), b.String()
}

// outcomeOf puts the answer to a request for a page into a word or two.
func outcomeOf(r *nodepb.FilePageReply, err error) string {
	switch {
	case err != nil:
		return rpc.ReasonOf(err)
	case bytes.HasPrefix(r.GetJpeg(), []byte("\xFF\xD8")):
		return fmt.Sprintf("%d/%d", r.GetPage(), r.GetPages())
	}
	return r.GetProblem()
}

func (c *testCentre) views(t *testing.T) (all []string) {
	err := logbook.Read(c.Config.Path("logbooks", c.ServerID), 0, 1<<60, func(lines []byte) error {
		for line := range bytes.Lines(lines) {
			if e, err := logbook.Parse(bytes.TrimSpace(line)); err == nil && e.Action == viewer.ActionView {
				account, _, _ := strings.Cut(e.Actor, "@")
				all = append(all, account+" "+e.Object)
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

func TestTheDesksSeeFilesUntilTheDecision(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	zipped, tarred := containers(t)
	const eep = `<?xml version="1.0" encoding="UTF-8"?><电子文件封装包><编码><编码数据>5q2j5paH</编码数据></编码></电子文件封装包>`
	id := c.viewable(t, nil, []string{"a.bin", "\x00\x01\x00\x00", "cut.png", "\x89PNG\r\n\x1A\n"}, []string{"a.zip", zipped}, []string{"a.tar", tarred},
		[]string{"a.eep", eep})
	registrar := c.Caller(t, "zhao", identity.Registrar)
	list := func(ctx context.Context, req *nodepb.SubmissionFilesRequest) string {
		req.Id = id.Hex()
		r, err := c.Viewer.SubmissionFiles(ctx, req)
		if err != nil {
			return rpc.ReasonOf(err)
		}
		var paths []string
		for _, f := range r.GetFiles() {
			paths = append(paths, f.GetPath())
		}
		return fmt.Sprint(paths, r.GetTotal(), r.GetNextOffset())
	}
	page := func(ctx context.Context, record uint32, path string, page uint32) string {
		return outcomeOf(c.Viewer.SubmissionPage(ctx, &nodepb.SubmissionPageRequest{Id: id.Hex(), Record: record, Path: path, Page: page}))
	}
	limited := rpc.CallerOf(registrar)
	limited.Limits.Units = []string{"330000/other"}
	for _, tt := range [][3]string{
		{"a page of the list", list(registrar, &nodepb.SubmissionFilesRequest{Offset: 2, Limit: 3}), "[a.zip a.zip/卷1.0/扫描件.tif a.zip/说明.txt] 10 5"},
		{"by name", list(registrar, &nodepb.SubmissionFilesRequest{Text: "A.TAR/说"}), "[a.tar/说明.txt] 1 0"},
		{"with findings", list(registrar, &nodepb.SubmissionFilesRequest{Text: "png", WithFindings: true}), "[cut.png] 1 0"},
		{"without findings", list(registrar, &nodepb.SubmissionFilesRequest{Text: "说明", WithFindings: true}), "[] 0 0"},
		{"another unit's list", list(c.Caller(t, "other", identity.Registrant), &nodepb.SubmissionFilesRequest{}), "NOT_FOUND"},
		{"another centre's list", list(officerOf(t, "340000"), &nodepb.SubmissionFilesRequest{}), "DENIED"},
		{"in a ZIP file", page(registrar, 1, "a.zip/卷1.0/扫描件.tif", 2), "2/2"},
		{"in a TAR file", page(c.Caller(t, "wang", identity.Custodian), 2, "a.tar/卷1.0/扫描件.tif", 0), "1/2"},
		{"in an encapsulated package", page(registrar, 3, "a.eep/1", 1), "1/1"},
		{"behind the last page", page(registrar, 1, "a.zip/卷1.0/扫描件.tif", 3), "no-page"},
		{"unknown format", page(registrar, 0, "a.bin", 1), "unsupported"},
		{"cut off", page(registrar, 0, "cut.png", 1), "damaged"},
		{"of another record", page(registrar, 0, "a.zip", 1), "NOT_FOUND"},
		{"outside the record", page(registrar, 0, "../../state.json", 1), "NOT_FOUND"},
		{"another centre", page(officerOf(t, "340000"), 0, "cut.png", 1), "DENIED"},
		{"outside an account's limits", page(rpc.WithCaller(t.Context(), limited), 0, "cut.png", 1), "DENIED"},
	} {
		if tt[1] != tt[2] {
			t.Errorf("%s: %s; want %s", tt[0], tt[1], tt[2])
		}
	}
	want := []string{"zhao " + id.Hex() + " file 6 page 2", "wang " + id.Hex() + " file 8 page 1", "zhao " + id.Hex() + " file 10 page 1"}
	if got := c.views(t); !slices.Equal(got, want) {
		t.Errorf("the audit log has %q; want %q", got, want)
	}
	if err := c.Pipeline.Decide(id, "return", c.Officer("zhao"), []string{"damaged"}); err != nil {
		t.Fatal(err)
	}
	if got := page(registrar, 1, "a.zip/说明.txt", 1); got != rpc.ReasonOf(rpc.ErrState) {
		t.Errorf("after the decision: %s", got)
	}
}

func TestARecordIsSeenByWhoeverMayRestoreIt(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	zipped, tarred := containers(t)
	scan, noise := string(structuretest.ScannedTIFF()), make([]byte, 300<<10)
	rand.Read(noise)
	numbers := c.viewableRecords(t, nil, []string{"a.tif", scan, "b.txt", base64.StdEncoding.EncodeToString(noise)}, []string{"a.zip", zipped}, []string{"a.tar", tarred})
	folder, inZip, inTar := numbers[0], numbers[1], numbers[2]
	secret := c.viewableRecords(t, []intake.Element{{Name: "密级", Value: "商业秘密"}}, []string{"a.tif", scan})[0]
	uses := retrieval.UsesServer{Service: c.Retrieval}
	unit, custodian, registrar := c.Caller(t, "unit", identity.Registrant), c.Caller(t, "wang", identity.Custodian), c.Caller(t, "zhao", identity.Registrar)
	decide := func(id string, approve bool) {
		t.Helper()
		if _, err := uses.Decide(custodian, &nodepb.DecideUseRequest{Id: id, Approve: approve, Reason: "理由"}); err != nil {
			t.Fatal(err)
		}
	}
	ask := func(what *nodepb.Selection) string {
		t.Helper()
		u, err := uses.Request(unit, c.Asks("330000/unit", what))
		if err != nil {
			t.Fatal(err)
		}
		return u.GetId()
	}
	check := func(what string, ctx context.Context, number, path, use, want string) {
		t.Helper()
		if got := outcomeOf(c.Viewer.RecordPage(ctx, &nodepb.RecordPageRequest{Number: number, Path: path, Use: use})); got != want {
			t.Errorf("%s: %s; want %s", what, got, want)
		}
	}
	const member = "/卷1.0/扫描件.tif"

	check("a custodian without a request", custodian, folder, "a.tif", "", "DENIED")
	some := ask(&nodepb.Selection{Numbers: numbers, Files: []string{digest.OfSM3([]byte(scan)).String(), "a.zip" + member, "a.tar"}})
	check("before the approval", unit, folder, "a.tif", some, "DENIED")
	decide(some, true)
	check("by its digest", unit, folder, "a.tif", "", "1/2")
	check("a member by its path", unit, inZip, "a.zip"+member, "", "1/2")
	check("a member by its container", unit, inTar, "a.tar"+member, "", "1/2")
	check("another file", unit, folder, "b.txt", "", "DENIED")
	check("another member", unit, inZip, "a.zip/说明.txt", "", "DENIED")
	check("a way round", unit, folder, "a.tif/../b.txt", "", "NOT_FOUND")
	check("another record", unit, secret, "a.tif", "", "DENIED")
	check("a custodian under the unit's request", custodian, folder, "a.tif", some, "1/2")
	check("a registrar under the unit's request", registrar, folder, "a.tif", some, "DENIED")
	check("another unit", c.Caller(t, "other", identity.Registrant), folder, "a.tif", some, "NOT_FOUND")
	check("another centre", officerOf(t, "340000"), folder, "a.tif", some, "DENIED")
	decide(some, false)
	check("after the withdrawal", unit, folder, "a.tif", "", "DENIED")

	list, err := c.Viewer.RecordFiles(registrar, &nodepb.RecordFilesRequest{Number: folder})
	if err != nil || list.GetTotal() != 2 {
		t.Fatalf("RecordFiles = %v, %v", list, err)
	}
	if got, want := c.views(t), fmt.Sprintf("unit %s file %s page 1 use %s", folder, list.GetFiles()[0].GetReference(), some); len(got) != 4 || got[0] != want {
		t.Errorf("the audit log has %q; want four, beginning with %q", got, want)
	}
	for want, ctx := range map[error]context.Context{rpc.ErrNotFound: c.Caller(t, "other", identity.Registrant), rpc.ErrDenied: officerOf(t, "340000")} {
		if _, err := c.Viewer.RecordFiles(ctx, &nodepb.RecordFilesRequest{Number: folder}); !errors.Is(err, want) {
			t.Errorf("RecordFiles for a stranger = %v; want %v", err, want)
		}
	}

	all := ask(&nodepb.Selection{All: true})
	decide(all, true)
	check("a trade secret for its unit", unit, secret, "a.tif", "", "1/2")
	check("a trade secret for a custodian", custodian, secret, "a.tif", all, "DENIED")
	check("no such file", unit, inZip, "a.zip/none.txt", "", "NOT_FOUND")

	// Damage in the middle of the largest pack hits b.txt alone.
	packs, _ := filepath.Glob(c.Config.Path("repositories", "*", "data", "*", "*"))
	for _, pack := range packs {
		if b, err := os.ReadFile(pack); err == nil && len(b) > len(noise) {
			b[len(b)/2] ^= 1
			if err := errors.Join(os.Chmod(pack, 0o600), os.WriteFile(pack, b, 0o600)); err != nil {
				t.Fatal(err)
			}
		}
	}
	check("beside a damaged chunk", unit, folder, "a.tif", "", "1/2")
	check("a damaged chunk", unit, folder, "b.txt", "", rpc.ReasonOf(rpc.ErrLost))

	c.Restored(t, unit, &nodepb.RestoreRequest{Use: all, Selection: &nodepb.Selection{Numbers: []string{secret}}})
	check("when the request is used up", unit, folder, "a.tif", "", "DENIED")
}

func TestItemsAreSeenUnderTheirOwnRules(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	unit, custodian := c.Caller(t, "unit", identity.Registrant), c.Caller(t, "wang", identity.Custodian)
	files := servicetest.Zipped(t, servicetest.CataloguedDelivery())
	rec := c.Delivered(t, intake.Record{Title: "items", Form: "table+zip"}, files)
	c.ListItems(t)
	use := c.Approved(t, unit, c.Asks("330000/unit", &nodepb.Selection{Items: []string{servicetest.ItemID(rec, 2), servicetest.ItemID(rec, 3)}}))
	container := slices.Collect(maps.Keys(files))[0]
	for _, tt := range []struct {
		name         string
		ctx          context.Context
		member, want string
	}{
		{"an item that is named", custodian, "/Z109-WS·2024·D30-0002/002.txt", "1/1"},
		{"an item that is not", unit, "/Z109-WS·2024·Y-0001.txt", "DENIED"},
		{"the catalogue", unit, "/目录.csv", "DENIED"},
		{"the container", unit, "", "DENIED"},
		{"a trade secret for its unit", unit, "/Z109-WS·2024·D10-0003.txt", "1/1"},
		{"a trade secret for a custodian", custodian, "/Z109-WS·2024·D10-0003.txt", "DENIED"},
	} {
		if got := outcomeOf(c.Viewer.RecordPage(tt.ctx, &nodepb.RecordPageRequest{Number: rec.GetNumber(), Path: container + tt.member, Use: use})); got != tt.want {
			t.Errorf("%s: %s; want %s", tt.name, got, tt.want)
		}
	}
}

func TestAMarkedMemberOfAnArchiveIsShown(t *testing.T) {
	t.Parallel()
	var archive strings.Builder
	z := zip.NewWriter(&archive)
	w, err := z.Create("通知.txt")
	if err == nil {
		_, err = io.WriteString(w, "机密\n")
	}
	if err := errors.Join(err, z.Close()); err != nil {
		t.Fatal(err)
	}
	c := newTestCentre(t)
	id := c.viewable(t, nil, []string{"a.txt", "text", "b.zip", archive.String()})
	page, err := c.Viewer.SubmissionPage(c.Caller(t, "registrar", identity.Registrar), &nodepb.SubmissionPageRequest{Id: id.Hex(), Path: "b.zip/通知.txt"})
	if err != nil || len(page.GetJpeg()) == 0 {
		t.Errorf("no page: %s, %v", page.GetProblem(), err)
	}
}
