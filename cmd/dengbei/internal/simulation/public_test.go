//go:build e2e && linux

package simulation

import (
	"archive/zip"
	"bytes"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"mime/multipart"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"dengbei/node/nodepb"
	"dengbei/node/rpc"
)

func publicEvents() []event {
	return []event{{"open", 6, (*world).open}, {"withdraw-opening", 2, (*world).withdrawOpening}, {"verify", 2, (*world).verify}}
}

func (r *record) itemID(f *file) string {
	return fmt.Sprintf("%s-%04d", r.number, 1+slices.Index(r.files, f))
}

// open tries to open an item in the archive's custody.
func (w *world) open() {
	r := pick(w, w.records, func(r *record) bool { return r.inCustody && !r.lost })
	f := oneOf(w, filter(r.files, func(f *file) bool { return !f.opened })...)
	_, err := r.centre.registrar.try("item opening decide opened", r.itemID(f), "--reason", "期满")
	f.opened = r.inForce(f) && !r.tradeSecret
	expect(f.opened == (err == nil), "exactly what is in force and no secret can be opened", "%s: %v", r.itemID(f), err)
}

func (w *world) withdrawOpening() {
	opened := func(f *file) bool { return f.opened }
	r := pick(w, w.records, func(r *record) bool { return r.kept() && slices.ContainsFunc(r.files, opened) })
	f := oneOf(w, filter(r.files, opened)...)
	r.centre.registrar.do("item opening withdraw", r.itemID(f), "--reason", "涉及个人隐私")
	f.opened = false
}

// checkCatalogues publishes the catalogue of each centre that has records in custody.
func (w *world) checkCatalogues() {
	for _, c := range filter(w.owners(), w.touched.hasLists) {
		if !slices.ContainsFunc(w.records, func(r *record) bool { return r.centre == c && r.inCustody }) {
			continue
		}
		page := strings.ToUpper(w.publish(c))
		for _, r := range w.records {
			for _, f := range r.files {
				listed := strings.Contains(page, strings.ToUpper(strings.TrimSuffix(f.name, ".txt")))
				expect(listed == (r.centre == c && r.inForce(f) && f.opened), "the public catalogue has exactly what is open",
					"%s at %s: listed is %t", r.itemID(f), c.Code, listed)
			}
		}
	}
}

func (w *world) publish(c *centre) string {
	path := filepath.Join(w.dir, "office", "catalogue.zip")
	must(os.RemoveAll(path))
	c.registrar.do("item opening publish", "-o", path)
	z, err := zip.OpenReader(path)
	must(err)
	defer z.Close()
	page, err := fs.ReadFile(z, "index.html")
	must(err)
	return string(page)
}

// answer is the headline of /verify.
type answer string

const (
	genuine answer = "good"
	invalid answer = "bad"
	noMatch answer = "no such paper"
)

func (r *record) answer() answer {
	switch {
	case r.blocked:
		return noMatch
	case r.destroyed, r.superseded:
		return invalid
	}
	return genuine
}

// printedCode returns the verification code on the record's printed certificate.
func (r *record) printedCode() string {
	return ask(r.centre.registrar, func(ctx context.Context, client *rpc.Client) (*nodepb.CertificateReply, error) {
		return client.Records.Certificate(ctx, &nodepb.ShowRecordRequest{Number: r.number, ForPrinting: true})
	}).GetCheck().GetCode()
}

var headline = regexp.MustCompile(`<h1 class="(\w+)"`)

// askVerify asks /verify as the reader of a certificate does. file is a digest, or empty.
func (c *centre) askVerify(number, code, file string) (answer, []byte) {
	var body bytes.Buffer
	form := multipart.NewWriter(&body)
	must(errors.Join(form.WriteField("number", number), form.WriteField("code", code), form.WriteField("files", file), form.Close()))
	// The public has no root of the network.
	client := http.Client{Timeout: *patience, Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, DisableKeepAlives: true}}
	reply, err := client.Post("https://"+c.Config.Web.Listen+"/verify", form.FormDataContentType(), &body)
	expect(err == nil, "/verify answers", "%v", err)
	defer reply.Body.Close()
	page, err := io.ReadAll(reply.Body)
	must(err)
	got := answer(reply.Status)
	if found := headline.FindSubmatch(page); found != nil {
		got = answer(found[1])
	} else if reply.StatusCode == http.StatusNotFound {
		got = noMatch
	}
	return got, page
}

func (w *world) expectAnswer(want answer, r *record, code, file string) {
	got, page := r.centre.askVerify(r.number, code, file)
	expect(got == want, "/verify says how a record stands", "%s with code %q and file %q: %s; want %s", r.number, code, file, got, want)
	var titles []string
	if want != noMatch && !r.imported {
		titles = []string{r.title}
	}
	expect(slices.Equal(marksOf(page), titles), "/verify shows what the paper does", "%s: %v; want %v", r.number, marksOf(page), titles)
}

// checkAnswers asks about the records whose standing or machine has changed. The page's rate limit does not allow for all.
func (w *world) checkAnswers() {
	for _, r := range filter(w.records, func(r *record) bool {
		return r.centre.up() && !r.lost && r.answered != r.answer() && (!r.usable() || w.stable(r))
	}) {
		if r.code == "" {
			r.code = r.printedCode()
		}
		w.expectAnswer(r.answer(), r, r.code, "")
		r.answered = r.answer()
	}
}

func (w *world) verifyAgain(c *centre) {
	for _, r := range filter(w.records, func(r *record) bool { return r.centre == c }) {
		r.answered = ""
	}
}

// verify asks about an old certificate: with a wrong code, with one of its files, and with a forged file.
func (w *world) verify() {
	r := pick(w, w.records, func(r *record) bool { return !r.lost && (!r.usable() || w.stable(r)) })
	f := oneOf(w, r.files...)
	digest := func(content string) string { return fmt.Sprintf("sha256:%x", sha256.Sum256([]byte(content))) }
	w.inTime(time.Minute, func() {
		w.expectAnswer(noMatch, r, "0000-0000-0000-0000", "")
		w.expectAnswer(r.answer(), r, r.code, digest(f.content))
		if !r.blocked {
			w.expectAnswer(invalid, r, r.code, digest(f.content+"伪"))
		}
	})
}
