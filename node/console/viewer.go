package console

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"fmt"
	"html/template"
	"image/jpeg"
	"math"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"dengbei/node/console/internal/offered"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
)

// fileList is the part of a page that lists files.
type fileList struct {
	*nodepb.FileListReply
	Failure *message.Message // why there is no list
	Viewer  string           // the address of the viewer; empty if the person cannot open these files
	Records bool             // the files belong to several records
	Offset  uint32
	Number  string // of the record; empty for a submission
	Decided bool   // nothing is left to confirm
}

// Closed returns the reasons for which files of the list cannot be viewed, each once.
func (l *fileList) Closed() (reasons []string) {
	for _, f := range l.GetFiles() {
		if why := f.GetClosed(); why != "" && !f.GetDestroyed() && !slices.Contains(reasons, why) {
			reasons = append(reasons, why)
		}
	}
	return reasons
}

// Previous is the offset of the page before.
func (l *fileList) Previous() uint32 { return l.Offset - min(l.Offset, shownRows) }

// Link is the address of a file's first page.
func (l *fileList) Link(f *nodepb.ListedFile) string {
	record := ""
	if l.Records {
		record = "&record=" + strconv.Itoa(int(f.GetRecord()))
	}
	return l.Viewer + "?path=" + url.QueryEscape(f.GetPath()) + record + "&page=1"
}

// Ordinal counts a file's record from 1.
func (l *fileList) Ordinal(f *nodepb.ListedFile) uint32 { return f.GetRecord() + 1 }

// count is a field of the query that the API takes as 32 bits. What is no number counts as 0.
func (v *visit) count(name string) uint32 {
	n, _ := v.number(name)
	return uint32(min(n, math.MaxInt32))
}

// newFileList returns nil if the person may not see the files.
func newFileList(r *nodepb.FileListReply, err error, offset uint32) *fileList {
	switch {
	case err == nil:
		return &fileList{FileListReply: r, Offset: offset}
	case rpc.Refused(err):
		return nil
	}
	return &fileList{Failure: messageOf(err)}
}

func (c *console) submissionFiles(v *visit, s *nodepb.Submission) *fileList {
	if v.live != nil {
		return nil
	}
	offset := v.count("offset")
	r, err := c.Viewer.SubmissionFiles(v.ctx, &nodepb.SubmissionFilesRequest{
		Id: s.GetId(), Text: v.value("name"), WithFindings: v.value("findings") != "", Offset: offset, Limit: shownRows,
	})
	l := newFileList(r, err, offset)
	if l == nil {
		return nil
	}
	l.Records = s.GetRecords() > 1
	l.Decided = s.GetState() != "received" && s.GetState() != "inspected"
	if !l.Decided && c.may("Viewer/SubmissionPage") {
		l.Viewer = c.path("submissions", s.GetId(), "view")
	}
	return l
}

func (c *console) recordFiles(v *visit, rec *nodepb.Record) *fileList {
	if v.live != nil || !offered.KeptAt(rec, c.me.GetCode()) || rec.GetState() == "destroyed" || rec.GetRecord().GetBlockedAtMillis() != 0 {
		return nil
	}
	number, offset := rec.GetRecord().GetNumber(), v.count("offset")
	r, err := c.Viewer.RecordFiles(v.ctx, &nodepb.RecordFilesRequest{
		Number: number, Text: v.value("name"), WithFindings: v.value("findings") != "", Offset: offset, Limit: shownRows,
	})
	l := newFileList(r, err, offset)
	if l == nil {
		return nil
	}
	l.Number, l.Decided = number, true
	if c.may("Viewer/RecordPage") {
		l.Viewer = c.path("records", number, "view")
	}
	return l
}

// viewerPage is one page of a file.
type viewerPage struct {
	*nodepb.FilePageReply
	Path                   string
	Back                   string           // the address of the file list
	Number                 string           // of the record; empty for a submission
	Refusal                *message.Message // the node's words, if the person may not see the file now
	Review                 *questionReview
	Title                  string // of its item
	PreviousFile, NextFile string // queries; empty at an end of the list
	Rotation               uint32
	Item                   *nodepb.Item // if its files are read as one document
}

// neighbours takes the list around the file. The page is of use without it.
func (p *viewerPage) neighbours(v *visit, around *nodepb.FileListReply) {
	link := &p.PreviousFile
	for _, f := range around.GetFiles() {
		if f.GetPath() == p.Path && (p.Number != "" || f.GetRecord() == v.count("record")) {
			p.Title, link = f.GetTitle(), &p.NextFile
		} else {
			*link = "?" + url.Values{"path": {f.GetPath()}, "record": {fmt.Sprint(f.GetRecord())}, "use": {v.value("use")}, "wide": {v.value("wide")}}.Encode()
		}
	}
}

// Image is the page itself. It is part of the HTML, so that one view is one call and one entry in the audit log.
func (p viewerPage) Image() template.URL { return inlineJPEG(p.GetJpeg()) }

// IsLong reports a page such as a long screenshot. Fitted into the window it would be a thin strip, so it scrolls instead.
func (p viewerPage) IsLong() bool {
	const elongation = 3
	c, err := jpeg.DecodeConfig(bytes.NewReader(p.GetJpeg()))
	return err == nil && max(c.Width, c.Height) > elongation*min(c.Width, c.Height)
}

func inlineJPEG(b []byte) template.URL {
	return template.URL("data:image/jpeg;base64," + base64.StdEncoding.EncodeToString(b))
}

// Rotated is the rotation after a further turn.
func (p viewerPage) Rotated(degrees uint32) uint32 { return (p.Rotation + degrees) % 360 }

// Previous and Next are 0 if there is no such page.
func (p viewerPage) Previous() uint32 { return min(p.GetPage()-1, p.GetPages()) }
func (p viewerPage) Next() uint32 {
	if p.GetPage() >= cmp.Or(p.GetLastPage(), p.GetPages()) {
		return 0
	}
	return p.GetPage() + 1
}

func (c *console) viewSubmission(v *visit) (err error) {
	p := viewerPage{Path: v.path(), Back: c.path("submissions", v.part("id"))}
	p.FilePageReply, err = c.Viewer.SubmissionPage(v.ctx, &nodepb.SubmissionPageRequest{
		Id: v.part("id"), Record: v.count("record"), Path: p.Path, Page: v.count("page"), Large: v.value("large") != "",
	})
	if rpc.Reason(err) == rpc.ReasonOf(rpc.ErrState) {
		p.Refusal = messageOf(err)
		c.render(v, http.StatusConflict, "viewer", p)
		return nil
	}
	if err == nil {
		around, _ := c.Viewer.SubmissionFiles(v.ctx, &nodepb.SubmissionFilesRequest{Id: v.part("id"), Record: v.count("record"), Around: p.Path})
		p.neighbours(v, around)
	}
	review, unread := c.questionReview(v)
	if p.Review = review; review != nil && err != nil { // the answer is needed even so
		p.FilePageReply, err = &nodepb.FilePageReply{Problem: "unsupported", Detail: status.Convert(err).Message()}, nil
	}
	return c.show(v, "viewer", p, cmp.Or(err, unread))
}

func (c *console) viewRecord(v *visit) (err error) {
	p := viewerPage{Path: v.path(), Rotation: v.count("rotation"), Number: v.part("number"), Back: c.path("records", v.part("number"))}
	p.FilePageReply, err = c.Viewer.RecordPage(v.ctx, &nodepb.RecordPageRequest{
		Number: p.Number, Path: p.Path, Page: v.count("page"), Large: v.value("large") != "", Use: v.value("use"),
		WithheldItem: v.value("withheld"), Item: v.value("item"), Rotation: v.count("rotation"),
	})
	if status.Code(err) == codes.PermissionDenied && c.may("Viewer/RecordPage") {
		p.Refusal = messageOf(err)
		c.render(v, http.StatusForbidden, "viewer", p)
		return nil
	}
	if id := v.value("withheld"); id != "" {
		p.Back = c.path("full-text", "answer") + "?id=" + url.QueryEscape(id)
	} else if err == nil {
		around, _ := c.Viewer.RecordFiles(v.ctx, &nodepb.RecordFilesRequest{Number: p.Number, Around: p.Path})
		p.neighbours(v, around)
	}
	return c.show(v, "viewer", p, err)
}

// path is the file that is asked for. Unlike other values it keeps the spaces around it, which a file's name may have.
func (v *visit) path() string { return strings.ToValidUTF8(v.r.Form.Get("path"), "?") }
