//go:build e2e

package compat

import (
	"crypto/tls"
	"encoding/json"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"dengbei/deploy/e2e/network"
)

// route is an HTTP method and a path of the web port.
type route struct{ method, path string }

// plainRoutes are those that the OpenAPI document does not list.
var plainRoutes = []route{
	{"GET", "/"}, {"GET", "/healthz"}, {"GET", "/metrics"}, {"GET", "/log/checkpoint"}, {"GET", "/verify"}, {"POST", "/verify"},
	{"GET", "/console/"}, {"GET", "/api/v1/"}, {"GET", "/api/v1/openapi.json"}, {"GET", "/restic/330000-standard-1/config"},
}

var pathParameter = regexp.MustCompile(`\{\w+\}`)

// request calls a centre's web port without a credential.
func request(t *testing.T, c *network.Centre, r route) *http.Response {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), r.method, "https://"+c.Config.Web.Listen+pathParameter.ReplaceAllString(r.path, "0"), nil)
	check(t, err)
	// The node's own credential names no host.
	client := http.Client{Timeout: time.Minute, Transport: &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}}
	resp, err := client.Do(req)
	check(t, err)
	return resp
}

// apiRoutes returns the routes that a node's OpenAPI document lists.
func apiRoutes(t *testing.T, c *network.Centre) (routes []route) {
	t.Helper()
	resp := request(t, c, route{"GET", "/api/v1/openapi.json"})
	defer resp.Body.Close()
	var document struct {
		Paths map[string]map[string]json.RawMessage
	}
	check(t, json.NewDecoder(resp.Body).Decode(&document))
	for path, methods := range document.Paths {
		for method := range methods {
			routes = append(routes, route{strings.ToUpper(method), "/api/v1/" + strings.TrimPrefix(strings.TrimPrefix(path, "/api/v1"), "/")})
		}
	}
	if len(routes) == 0 {
		t.Fatal("the OpenAPI document lists no route")
	}
	return routes
}

func serves(t *testing.T, c *network.Centre, r route) bool {
	t.Helper()
	resp := request(t, c, r)
	defer resp.Body.Close()
	return resp.StatusCode != http.StatusNotFound && resp.StatusCode != http.StatusMethodNotAllowed
}

func checkRoutes(t *testing.T, c *network.Centre, routes []route) {
	t.Helper()
	for _, r := range routes {
		if !serves(t, c, r) {
			t.Errorf("%s %s is no longer served", r.method, r.path)
		}
	}
	for _, r := range []route{{"GET", "/api/v1/Records/NeverReleased"}, {"POST", "/api/v1/Records/Show"}, {"GET", "/never-released"}} {
		if serves(t, c, r) {
			t.Errorf("%s %s counts as served, so this test shows nothing", r.method, r.path)
		}
	}
	t.Logf("%d routes", len(routes))
}
