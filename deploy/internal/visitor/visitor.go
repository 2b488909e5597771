// Package visitor asks a centre's web port as the people of a test network do.
package visitor

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"dengbei/deploy/e2e/network"
	"dengbei/node/identity"
	"dengbei/node/officer/access"
)

// ErrNoPage is for an address that redirects, or shows something that the centre does not have.
var ErrNoPage = errors.New("no page")

// Visitor keeps one connection for each role. One goroutine at a time may use it.
type Visitor struct {
	network *network.Network
	centre  *network.Centre
	people  map[identity.Role]*http.Transport
}

// New returns a visitor of a centre.
func New(n *network.Network, c *network.Centre) *Visitor {
	return &Visitor{n, c, map[identity.Role]*http.Transport{}}
}

// Ask asks for a path of the console or the API as somebody who may call its method, and returns where that sends him.
func (v *Visitor) Ask(ctx context.Context, method, verb, path string) (location string, _ error) {
	roles := []identity.Role{identity.Custodian, identity.Registrar, identity.Auditor, identity.Registrant, identity.Operator, identity.Security}
	at := slices.IndexFunc(roles, func(r identity.Role) bool { return access.Allowed(access.Full(method), []identity.Role{r}) })
	if at < 0 {
		return "", fmt.Errorf("%s: %w for the centre's own people", path, ErrNoPage)
	}

	r, err := http.NewRequestWithContext(ctx, verb, "https://"+v.centre.Config.Web.Listen+path, http.NoBody)
	if err != nil {
		return "", err
	}
	answer, err := v.send(r, roles[at])
	if err != nil {
		return "", err
	}
	defer answer.Body.Close()

	text, err := io.ReadAll(answer.Body)
	if verb == http.MethodGet && answer.StatusCode >= http.StatusMultipleChoices && answer.StatusCode < http.StatusInternalServerError {
		return "", fmt.Errorf("%s: %w (%s)", path, ErrNoPage, answer.Status)
	}
	if answer.StatusCode != map[string]int{http.MethodGet: http.StatusOK, http.MethodPost: http.StatusSeeOther}[verb] {
		err = fmt.Errorf("%s: %s\n%s", path, answer.Status, text)
	}
	return answer.Header.Get("Location"), err
}

func (v *Visitor) send(r *http.Request, role identity.Role) (*http.Response, error) {
	dir, name := v.network.Path("registrants", v.centre.Code), "client"
	if role != identity.Registrant {
		dir, name = v.centre.Config.Path("credentials"), string(role)
		secret, err := os.ReadFile(filepath.Join(dir, name+".session"))
		if err != nil {
			return nil, err
		}
		if session := strings.TrimSpace(string(secret)); strings.HasPrefix(r.URL.Path, "/console/") {
			r.AddCookie(&http.Cookie{Name: "__Host-dengbei", Value: session})
		} else {
			r.Header.Set("Authorization", "Bearer "+session)
		}
	}

	if v.people[role] == nil {
		cred, err := identity.Load(dir, name)
		if err != nil {
			return nil, err
		}
		v.people[role] = &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true, Certificates: []tls.Certificate{cred.Cert}}} // our own child
	}
	return v.people[role].RoundTrip(r)
}
