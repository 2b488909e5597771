package viewer

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"time"

	"dengbei/node/internal/access/retrieval"
	"dengbei/node/internal/host/beijing"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/render"
	"dengbei/node/internal/store/payload"
	"dengbei/node/logbook"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
)

// ActionView is the action of the audit log's entry for a page.
const ActionView = "view"

// maxUnpackedBytes bounds a compressed member of a container, which is unpacked for each page.
const maxUnpackedBytes = 512 << 20

// pageRequest is what both requests for a page have.
type pageRequest interface {
	GetPath() string
	GetPage() uint32
	GetLarge() bool
}

// subject is what the audit log says of a file, and how its page is drawn.
type subject struct {
	owner     string // the submission's ID or the record's number
	reference string
	sight     retrieval.Sight // zero outside records

	itemPage int // the page's number in its item's document, if it was asked for as that
	rotation int
	copy     bool // for a reader
}

// show draws a page of a file that the caller may see.
func (s *Server) show(ctx context.Context, files *payload.Files, req pageRequest, of subject) (*nodepb.FilePageReply, error) {
	caller := rpc.CallerOf(ctx)
	reply := &nodepb.FilePageReply{
		Page: max(1, req.GetPage(), uint32(of.sight.Page)), FirstPage: uint32(of.sight.First), LastPage: uint32(of.sight.Last),
	}
	if why := of.sight.Closed; why != nil {
		reply.Pages, reply.Problem, reply.Detail = reply.GetLastPage(), "shared", why.Error()
		return reply, nil
	}

	page, err := s.draw(ctx, files, req.GetPath(), render.View{
		Page: int(reply.GetPage()), Large: req.GetLarge(), Rotation: of.rotation, Bare: of.copy,
		Watermark: call.AskerOf(caller.Subject) + "  " + time.Now().In(beijing.Zone).Format(time.DateTime+" -07:00"),
	})
	reply.Pages = uint32(page.Pages)
	if reply.Problem = problemOf(err); reply.GetProblem() != "" {
		reply.Detail = strings.ToValidUTF8(err.Error(), "?")
		return reply, nil
	}
	if err != nil {
		return nil, err
	}
	entry := logbook.Entry{
		Action: ActionView, Outcome: logbook.Done, Actor: caller.Subject.String(), Credential: caller.Serial, Session: caller.Session,
		Object: fmt.Sprintf("%s file %s page %d", of.owner, of.reference, reply.GetPage()),
	}
	if of.sight.Use != "" {
		entry.Object += " use " + of.sight.Use
	}
	if of.sight.Item != "" {
		entry.Object += " item " + of.sight.Item
	}
	if of.itemPage > 0 {
		entry.Object += fmt.Sprint(" item-page ", of.itemPage)
	}
	if of.copy {
		entry.Object += " copy"
	}
	if err := s.c.Audit(entry); err != nil {
		return nil, err
	}
	reply.Jpeg, reply.Notes = page.JPEG, notesOf(page)
	return reply, nil
}

// PageOf draws a page of files that are in no submission, and closes them. The caller has checked the right to see them. The audit log
// names the file by its owner and its ordinal.
func (s *Server) PageOf(ctx context.Context, files *payload.Files, req *nodepb.ImportPageRequest, owner string, ordinal int) (*nodepb.FilePageReply, error) {
	defer files.Close()
	return s.show(ctx, files, req, subject{owner: owner, reference: fmt.Sprint(ordinal)})
}

func (s *Server) draw(ctx context.Context, files *payload.Files, path string, view render.View) (render.Page, error) {
	if err := acquire(ctx, s.open); err != nil {
		return render.Page{}, err
	}
	defer func() { <-s.open }()
	files.MaxUnpackedBytes = maxUnpackedBytes
	f, err := files.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		err = fmt.Errorf("file %.200q: %w", path, rpc.ErrNotFound)
	}
	if err != nil {
		return render.Page{}, err
	}
	defer f.Close()

	page, err := s.c.Renderer.Page(ctx, path, f, f.Size(), view)
	if errors.Is(err, render.ErrUnavailable) {
		err = message.New("render.unavailable").Wrap(rpc.ErrState)
	}
	return page, err
}

// problemOf returns the API's word for an error that describes the file, and "" for any other.
func problemOf(err error) string {
	switch {
	case errors.Is(err, render.ErrUnsupported):
		return "unsupported"
	case errors.Is(err, render.ErrDamaged), errors.Is(err, payload.ErrDamaged):
		return "damaged"
	case errors.Is(err, render.ErrEncrypted):
		return "encrypted"
	case errors.Is(err, render.ErrLimit), errors.Is(err, payload.ErrTooLarge):
		return "limit"
	case errors.Is(err, render.ErrNoPage):
		return "no-page"
	}
	return ""
}

func notesOf(page render.Page) (notes []string) {
	add := func(holds bool, note string) {
		if holds {
			notes = append(notes, note)
		}
	}
	add(page.Notes.TextOnly, "text-only")
	add(page.Notes.Truncated, "truncated")
	add(page.Notes.FontMissing, "font-missing")
	add(page.Notes.Incomplete, "incomplete")
	return notes
}
