//go:build e2e

package compat

import (
	"bytes"
	"crypto/tls"
	"encoding/base64"
	"fmt"
	"html"
	"image/jpeg"
	"io"
	"net/http"
	"os"
	"regexp"
	"strings"
	"time"

	"dengbei/node/identity"
)

var printedPage = regexp.MustCompile(`data:image/jpeg;base64,([^"]+)`)

// printPages notes which pages the print route gives for each form of its query. A page is known by its shape.
func (o *observer) printPages(items []listedItem) {
	if len(items) != 1 {
		o.t.Fatalf("the scans are %d items; want one", len(items))
	}

	for _, query := range []string{"", "?file=0&page=1", "?file=2&page=1", "?pages=2", "?pages=1,3"} {
		s := subject("print" + query)
		status, page := o.consolePage("items/" + items[0].id + "/print" + query)
		o.note(s, "status", fmt.Sprint(status))

		pictures := printedPage.FindAllStringSubmatch(page, -1)
		if query == "" && len(pictures) == 0 {
			o.t.Fatalf("the print route gives status %d and no page:\n%s", status, page)
		}
		for _, picture := range pictures {
			size, err := jpeg.DecodeConfig(base64.NewDecoder(base64.StdEncoding, strings.NewReader(html.UnescapeString(picture[1]))))
			check(o.t, err)
			o.note(s, "pages", fmt.Sprintf("%dx%d", size.Width, size.Height))
		}
	}
}

// consolePage loads a page in the registrar's session.
func (o *observer) consolePage(path string) (status int, page string) {
	credential, err := identity.Load(o.centre.Config.Path("credentials"), "registrar")
	check(o.t, err)
	session, err := os.ReadFile(o.centre.Config.Path("credentials", "registrar.session"))
	check(o.t, err)

	req, err := http.NewRequestWithContext(o.t.Context(), http.MethodGet, "https://"+o.centre.Config.Web.Listen+"/console/"+path, nil)
	check(o.t, err)
	req.AddCookie(&http.Cookie{Name: "__Host-dengbei", Value: string(bytes.TrimSpace(session))})

	// The node's own credential names no host.
	config := &tls.Config{InsecureSkipVerify: true, Certificates: []tls.Certificate{credential.Cert}}
	client := http.Client{Timeout: 2 * time.Minute, Transport: &http.Transport{DisableKeepAlives: true, TLSClientConfig: config}}
	resp, err := client.Do(req)
	check(o.t, err)
	defer resp.Body.Close()

	body, err := io.ReadAll(resp.Body)
	check(o.t, err)

	return resp.StatusCode, string(body)
}
