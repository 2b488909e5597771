package console

import (
	"net/http"
	"strings"

	"dengbei/node/identity"
)

// guidePolicy is the Content-Security-Policy of the guides, which `make reference` writes to static/guide from docs/zh.
const guidePolicy = "default-src 'none'; style-src 'self'; img-src 'self' data:; frame-ancestors 'none'; base-uri 'none'"

func serveGuide(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Security-Policy", guidePolicy)
	http.FileServerFS(static).ServeHTTP(w, r)
}

// guideName returns the guide that explains a page to someone with a role, which is empty before signing in.
func guideName(path string, role identity.Role) string {
	first, _, _ := strings.Cut(strings.TrimPrefix(path, "/"), "/")
	switch {
	case first == "items", first == "reader":
		return "items"
	case role == identity.Registrant, role == "" && first == "enrol":
		return "clerk"
	}
	switch first {
	case "imports":
		return "import"
	case "recovery", "share":
		return "recovery"
	case "addresses", "agreements", "copies", "divisions", "escrow", "keys", "members", "network", "people", "recipients", "settings", "volumes":
		return "operator"
	}
	if role == identity.Operator || role == identity.Security || role == identity.Auditor {
		return "operator"
	}
	return "officer"
}
