package console

import (
	"cmp"
	"fmt"
	"net/http"
	"strings"
	"time"
	"unicode"

	"dengbei/node/nodepb"
	"dengbei/node/recipient"
	"dengbei/node/rpc"
)

// restorePage has the choice of records, or else the plan for them.
type restorePage struct {
	entered
	Plan      *nodepb.RestorePlan
	Selection *nodepb.Selection
}

func (c *console) chooseRestore(v *visit) error {
	return c.show(v, "restore", restorePage{entered: entered{values: v.r.Form}}, nil)
}

// chooseAgain shows why the records that were chosen cannot be restored.
func (c *console) chooseAgain(v *visit, err error, method string) error {
	if !c.atField(err, method) {
		return err
	}
	e := c.entered(v, err, "numbers")
	return c.showForm(v, "restore", restorePage{entered: e}, e, nil)
}

func (v *visit) restoreRequest() *nodepb.RestoreRequest {
	req := &nodepb.RestoreRequest{Use: v.value("use"), Selection: v.selection(), Reason: v.value("reason"), Catalogue: v.value("layout") == "catalogue"}
	req.Payload = v.value("layout") == string(recipient.Files)
	req.Manifests = v.value("manifests") != ""
	return req
}

func (c *console) planRestore(v *visit) error {
	p, err := c.Uses.Plan(v.ctx, v.restoreRequest())
	return c.chooseAgain(v, c.show(v, "restore", restorePage{Plan: p, Selection: v.selection()}, err), "Uses/Plan")
}

func (c *console) restore(v *visit) error {
	return c.chooseAgain(v, c.sendRestore(v, v.restoreRequest()), "Uses/Restore")
}

// sendRestore answers with a ZIP file, or with a tar archive if that is asked for. What fails once that has begun ends the connection, so
// that the browser keeps no part for the whole.
func (c *console) sendRestore(v *visit, req *nodepb.RestoreRequest) error {
	layout := recipient.Records
	if req.GetPayload() || req.GetCatalogue() {
		layout = recipient.Files
	}
	var id string
	var ended bool
	to, ending, media := recipient.NewZip(v, layout), ".zip", "application/zip"
	if v.value("as") == "tar" || strings.Contains(v.r.Header.Get("Accept"), "application/x-tar") {
		to, ending, media = recipient.NewTar(v, layout, ""), ".tar", "application/x-tar"
	}
	to.SkipSHA256() // the node compares that one
	stream, err := c.Uses.Restore(rpc.CheckingSM3(v.ctx), req)
	err = each(stream, err, func(m *nodepb.RestoreReply) error {
		if ended = m.GetEnd() != nil; m.GetStart() != nil {
			id = m.GetStart().GetRestore()
			v.attach(v.archiveName(m.GetStart())+ending, media)
			v.sending()
			return http.NewResponseController(v.w).Flush() // a browser that gets nothing at all asks again by itself
		}
		return to.Take(m)
	})
	if id == "" {
		return err
	}
	if err != nil || !ended || to.Finish(time.Now()) != nil || http.NewResponseController(v.w).Flush() != nil {
		panic(http.ErrAbortHandler)
	}
	// The archive is whole either way; without this the restore stands in the registry as one whose end nobody has confirmed.
	_, _ = c.Uses.Confirm(v.ctx, &nodepb.ConfirmRestoreRequest{Restore: id, List: to.List().Hex(), Files: to.Files, SizeBytes: to.SizeBytes,
		Missing: uint64(len(to.Gaps))})
	return nil
}

func (v *visit) archiveName(start *nodepb.RestoreStart) string {
	name := fmt.Sprintf("%s %.40s", cmp.Or(start.GetFirstNumber(), "restore-"+start.GetRestore()), start.GetFirstTitle())
	if name = strings.TrimSpace(name); start.GetRecords() > 1 {
		name = v.l.text("restore.several", name, start.GetRecords())
	}
	if differing := start.GetDifferingConversions(); len(differing) > 0 {
		name += "[" + v.l.text("restore.differing", len(differing)) + "]"
	}
	return name
}

// fileName replaces what Windows refuses in the name of a download, and what would make it look like another.
func fileName(name string) string {
	return strings.Map(func(r rune) rune {
		if strings.ContainsRune(`<>:"/\|?*`, r) || unicode.In(r, unicode.Cc, unicode.Cf) {
			return '_'
		}
		return r
	}, name)
}
