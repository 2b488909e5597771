package console

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"mime"
	"mime/multipart"
	"net/http"
	"strconv"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"dengbei/node/client/sheet"
	"dengbei/node/internal/host/beijing"
	"dengbei/node/nodepb"
	"dengbei/node/status/message"
	"dengbei/registry"
)

// visit is one request for a page.
type visit struct {
	w     http.ResponseWriter
	r     *http.Request
	ctx   context.Context
	body  io.ReadCloser // without the bound of a form
	l     *language
	names names
	live  *live // nil unless pages are sent as events

	printed paper // see [visit.paper]

	units     *nodepb.MeReply         // nil until a page asks for them
	divisions *registry.DivisionTable // nil until a page asks for it
}

func invalid(format string, args ...any) error {
	return invalidError{message.Of(fmt.Errorf(format, args...))}
}

type invalidError struct{ *message.Message }

// GRPCStatus lets [status.Code] see the code.
func (e invalidError) GRPCStatus() *status.Status { return status.New(codes.InvalidArgument, e.Text) }

// value returns a field of the form or the query.
func (v *visit) value(name string) string {
	return strings.ToValidUTF8(strings.TrimSpace(v.r.Form.Get(name)), "?")
}

// part returns a parameter of the path.
func (v *visit) part(name string) string { return strings.ToValidUTF8(v.r.PathValue(name), "?") }

// number is 0 for an empty field.
func (v *visit) number(name string) (uint64, error) {
	n, err := strconv.ParseUint(cmp.Or(v.value(name), "0"), 10, 63)
	if err != nil {
		return 0, invalid("%s %.20q: %w", name, v.value(name), message.New("input.number"))
	}
	return n, nil
}

// startOfDay and endOfDay return the first and the last millisecond of a day; 0 for an empty field.
func (v *visit) startOfDay(name string) (int64, error) { return v.day(name, 0) }
func (v *visit) endOfDay(name string) (int64, error) {
	return v.day(name, 24*time.Hour-time.Millisecond)
}

func (v *visit) day(name string, into time.Duration) (int64, error) {
	if v.value(name) == "" {
		return 0, nil
	}
	t, err := time.ParseInLocation(time.DateOnly, v.value(name), beijing.Zone)
	if err != nil {
		return 0, invalid("%s %.20q: %w", name, v.value(name), message.New("input.day"))
	}
	return t.Add(into).UnixMilli(), nil
}

// part is a field of a form with files.
type part struct {
	name    string // of the file
	content []byte
}

// upload reads a form with files into memory, of somebody who is known.
func (v *visit) upload(most int64) (map[string]part, error) {
	_ = http.NewResponseController(v.w).SetReadDeadline(time.Now().Add(10 * time.Minute)) // what has no connection needs none
	v.r.Body = http.MaxBytesReader(v.w, v.body, most)
	all := map[string]part{}
	form, err := v.r.MultipartReader()
	for err == nil && len(all) <= mostFiles+1 {
		var p *multipart.Part
		if p, err = form.NextPart(); err == io.EOF { // one that is wrapped is of a form that broke off
			return all, nil
		} else if err == nil {
			x := part{name: p.FileName()}
			x.content, err = io.ReadAll(p)
			name := p.FormName()
			if _, several := all[name]; several && x.name != "" { // see widget.Form.Files
				name += "/" + strconv.Itoa(len(all))
			}
			all[name] = x
		}
	}
	return nil, invalid("%w", message.New("input.too_large", "size", size(uint64(most)), "cause", fmt.Sprint(err)))
}

// sending gives the browser time to take what comes next: an answer may take hours, and stall for a minute.
func (v *visit) sending() {
	_ = http.NewResponseController(v.w).SetWriteDeadline(time.Now().Add(time.Minute)) // what has no connection needs none
}

// Write implements [io.Writer].
func (v *visit) Write(b []byte) (int, error) {
	v.sending()
	return v.w.Write(b)
}

// downloadCookie changes with each download. The page stays then, and its script learns from it that the form may be sent again.
const downloadCookie = "dengbei-download"

func (v *visit) attach(name, media string) {
	http.SetCookie(v.w, &http.Cookie{Name: downloadCookie, Value: rand.Text(), Path: "/", Secure: v.r.TLS != nil, SameSite: http.SameSiteStrictMode})
	v.w.Header().Set("Content-Type", media)
	v.w.Header().Set("Content-Disposition", mime.FormatMediaType("attachment", map[string]string{"filename": fileName(name)}))
}

// give answers with a file.
func (v *visit) give(name string, content []byte) error {
	v.attach(name, "application/octet-stream")
	_, _ = v.Write(content) // whoever has gone away needs no answer
	return nil
}

// giveTable answers with a file in the format that was asked for.
func (v *visit) giveTable(name string, t sheet.Table) error {
	write := sheet.WriterOf("." + v.value("file"))
	if write == nil || strings.Contains(v.value("file"), ".") {
		return invalid("file %.20q: %w", v.value("file"), message.New("input.table_format"))
	}
	var b bytes.Buffer
	if _, err := write(t, &b); err != nil {
		return err
	}
	return v.give(name+"."+v.value("file"), b.Bytes())
}
