package main

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"

	"dengbei/node/identity"
)

// expectPage fails unless the registrar gets a page of the console with a text in it.
func (c *county) expectPage(ctx context.Context, page, text string) error {
	const registrar = string(identity.Registrar)
	credential, err := identity.Load(c.Config.Path("credentials"), registrar)
	if err != nil {
		return err
	}
	session, err := os.ReadFile(c.Config.Path("credentials", registrar+".session"))
	if err != nil {
		return err
	}

	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "https://"+c.Config.Web.Listen+"/console/"+page, http.NoBody)
	if err != nil {
		return err
	}
	req.AddCookie(&http.Cookie{Name: "__Host-dengbei", Value: strings.TrimSpace(string(session))})
	browser := &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true, Certificates: []tls.Certificate{credential.Cert}}} // our own child
	defer browser.CloseIdleConnections()

	answer, err := browser.RoundTrip(req)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	body, err := io.ReadAll(answer.Body)
	if err == nil && (answer.StatusCode != http.StatusOK || !strings.Contains(string(body), text)) {
		err = fmt.Errorf("/console/%s: %s, without %q", page, answer.Status, text)
	}
	return err
}
