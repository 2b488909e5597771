package integration

import (
	"bytes"
	"os"
	"strings"
	"testing"

	"dengbei/node/internal/accession/ingest"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/intake"
)

// wantRefused checks the answer to a submission as a client gets it, and that nothing of the submission is left.
func wantRefused(t *testing.T, c *servicetest.Centre, d *servicetest.SubmitStream, reason string, says ...string) {
	t.Helper()
	remains := func() [3]int {
		entries, err := os.ReadDir(c.Config.Path("quarantine"))
		must(t, err)
		return [3]int{len(entries), len(c.Quarantine.List(intake.Filter{})), int(c.Ledger.State().Size())}
	}
	before := remains()
	err := ingest.SubmissionsServer{Service: c.Ingest}.Submit(d)
	if err == nil || rpc.ReasonOf(err) != reason {
		t.Fatalf("Submit = %v; want the reason %s", err, reason)
	}
	wantSaid(t, err, says...)
	if now := remains(); now != before {
		t.Errorf("entries of the quarantine, submissions and log size are %v; before they were %v", now, before)
	}
}

func fileData(file uint32, data string, last bool) *nodepb.SubmitRequest {
	return &nodepb.SubmitRequest{Part: &nodepb.SubmitRequest_File{File: &nodepb.FileData{File: file, Data: []byte(data), Last: last}}}
}

// These come from another program than ours, which checks a description before it sends it.
func TestBadAnnouncementsAreRefused(t *testing.T) {
	t.Parallel()
	c := servicetest.NewCentre(t)
	replace := func(old, with string) func(*nodepb.Announcement) {
		return func(a *nodepb.Announcement) {
			a.Submission = bytes.Replace(a.GetSubmission(), []byte(old), []byte(with), 1)
		}
	}
	path := func(inJSON string) func(*nodepb.Announcement) { return replace("正文.txt", inJSON) }
	const unsafe = "rule X-7 path safety"
	for _, tt := range []struct {
		name   string
		change func(*nodepb.Announcement)
		reason string
		says   []string
	}{
		{"path with ..", path(`../../x`), "RULE", []string{unsafe, `"../../x"`, "without . and .."}},
		{"path with .. inside", path(`a/../../x`), "RULE", []string{unsafe, `"a/../../x"`, "without . and .."}},
		{"absolute path", path(`/etc/passwd`), "RULE", []string{unsafe, `"/etc/passwd": absolute path`, "relative to the delivery folder"}},
		{"drive", path(`C:/x`), "RULE", []string{unsafe, `"C:/x": absolute path`, "relative to the delivery folder"}},
		{"NUL", path(`a\u0000b`), "RULE", []string{unsafe, `"a\x00b"`, "NUL byte", "rename the file"}},
		{"256 bytes", path(strings.Repeat("x", 256)), "RULE", []string{unsafe, "256 characters, the limit is 255", "shorten the name"}},
		{"backslash", path(`..\\x`), "RULE", []string{unsafe, "contains a backslash", "rename the file"}},
		{"empty path", path(``), "RULE", []string{unsafe, "empty path", "give every file a name"}},
		{"invalid UTF-8", path("\xb9\xab.txt"), "MALFORMED_DESCRIPTION", nil},
		{"no description", func(a *nodepb.Announcement) { a.Submission, a.Signature = []byte("%PDF-1.7"), nil }, "MALFORMED_DESCRIPTION", nil},
		{"one byte changed after signing", replace(`"title":"a`, `"title":"A`), "SIGNATURE", nil},
		{"half a description", func(a *nodepb.Announcement) {
			a.Submission, a.Signature, a.More = a.GetSubmission()[:len(a.GetSubmission())/2], nil, true
		}, "INVALID", []string{"the delivery ends before its description does"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			d := c.Deliver(t, tt.name)
			tt.change(d.Messages[0].GetAnnouncement())
			d.Messages = d.Messages[:1]
			wantRefused(t, c, d, tt.reason, tt.says...)
		})
	}
	t.Run("files before the announcement", func(t *testing.T) {
		d := c.Deliver(t, "x")
		d.Messages = d.Messages[1:]
		wantRefused(t, c, d, "INVALID", "a delivery begins with its description")
	})
}

func TestContentMustBeAsAnnounced(t *testing.T) {
	t.Parallel()
	c := servicetest.NewCentre(t)
	type messages = []*nodepb.SubmitRequest
	const again = "describe the delivery again"
	for _, tt := range []struct {
		name   string
		send   messages
		reason string
		says   []string
	}{
		{"other bytes", messages{fileData(0, "tExt", true)}, "RULE", []string{"rule 1-1a digest", "正文.txt", "declared", "received", again}},
		{"longer", messages{fileData(0, "text and more", true)}, "RULE",
			[]string{"rule 2-2 byte count", "正文.txt", "more bytes received, 4 declared", again}},
		{"shorter", messages{fileData(0, "te", true)}, "RULE", []string{"rule 2-2 byte count", "正文.txt", "2 bytes received, 4 declared", again}},
		{"ends in the middle", messages{fileData(0, "te", false)}, "INVALID", []string{"正文.txt", "ends in the middle", "send it again"}},
		{"no file", nil, "INVALID", []string{"正文.txt", "ends in the middle", "send it again"}},
		{"a file that was not announced", messages{fileData(0, "text", true), fileData(1, "more", true)}, "INVALID",
			[]string{"more files than announced"}},
		{"files in another order", messages{fileData(1, "more", true)}, "INVALID", []string{"in the order of the description"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			sub := fixture.Submission("text")
			sub.Records[0].Title = tt.name
			with := func(files ...*nodepb.SubmitRequest) *servicetest.SubmitStream {
				d := c.Deliver(t, "text")
				description, err := intake.Encode(sub)
				must(t, err)
				a := d.Messages[0].GetAnnouncement()
				a.Submission = description
				_, a.Signature = c.Sign(t, sub)
				d.Messages = append(d.Messages[:1], files...)
				return d
			}
			wantRefused(t, c, with(tt.send...), tt.reason, tt.says...)
			if err := (ingest.SubmissionsServer{Service: c.Ingest}).Submit(with(fileData(0, "text", true))); err != nil {
				t.Errorf("sent as it was described: %v", err)
			}
		})
	}
}
