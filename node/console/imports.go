package console

import (
	"errors"
	"net/http"

	"dengbei/node/console/internal/imports"
)

func importPages() (pages []Page) {
	for _, r := range imports.Routes() {
		pages = append(pages, Page{r.Pattern, r.Method, r.Form, func(c *console, v *visit) error { return c.serveImport(v, r) }})
	}
	return pages
}

// Import returns the ID of the import that the entry's review would start, or "".
func (e inboxEntry) Import() string { return imports.StartedBy(e.Review) }

// ImportProblems returns the address of the items of an import that its review is about, or "".
func (e inboxEntry) ImportProblems() string { return imports.ProblemsOf(e.Review) }

func (c *console) serveImport(v *visit, route imports.Route) error {
	reply, err := route.Serve(&imports.Request{
		Client: c.Client, Console: jobConsole{c, v}, Ctx: v.ctx, Lang: v.l.lang, ID: v.part("id"), Post: v.r.Method == http.MethodPost,
		Values: v.r.Form, AtField: func(err error) bool { return c.atField(err, route.Method) },
	})
	switch {
	case errors.Is(err, errDownloaded):
	case err != nil:
		return err
	case reply.Redirect != "":
		v.sending()
		http.Redirect(v.w, v.r, c.prefix+reply.Redirect, http.StatusSeeOther)
	case reply.Paper != nil:
		v.printed.Signed = reply.Signed
		return reply.Paper(v.paper())
	case reply.Refused:
		c.render(v, http.StatusConflict, reply.Template, reply.Data)
	default:
		c.render(v, http.StatusOK, reply.Template, reply.Data)
	}
	return nil
}
