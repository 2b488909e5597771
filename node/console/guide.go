package console

import (
	"net/http"
	"strings"

	"dengbei/node/identity"
)

// guidePolicy is the Content-Security-Policy of the handbook, which `make reference` writes to static/guide from docs/handbook.
const guidePolicy = "default-src 'none'; style-src 'self'; img-src 'self' data:; frame-ancestors 'none'; base-uri 'none'"

func serveGuide(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Security-Policy", guidePolicy)
	http.FileServerFS(static).ServeHTTP(w, r)
}

// guideFile returns the page of the handbook that explains a path to someone with a role, which is empty before signing in.
func guideFile(path string, role identity.Role, lang string) string {
	if lang == "en" {
		return guideName(path, role) + ".en.html"
	}
	return guideName(path, role) + ".html"
}

func guideName(path string, role identity.Role) string {
	path = strings.TrimPrefix(path, "/")
	switch path { // these belong to another task than the rest of their section
	case "copies/guard", "copies/countersign", "records/purge", "records/purge-progress":
		return "dispose"
	case "members/region", "members/describe-region", "members/approve-region", "members/decline-region":
		return "region"
	case "series":
		return "lost-database"
	case "accounts/successor":
		return "leave"
	case "copies/lost", "due/recovered", "due/reinstate", "members/later-decisions", "members/lost", "members/put-back",
		"members/restrict", "members/withheld":
		return "recover"
	}

	section, _, _ := strings.Cut(path, "/")
	switch section {
	case "full-text", "items", "openings", "reader", "restore", "uses":
		return "find"
	case "verifications":
		return "verify"
	}
	if role == identity.Registrant || path == "enrol" { // an officer's enrolment has a token in its path
		return "receive"
	}

	switch section {
	case "addresses", "enrol", "members", "network", "people", "reviews", "settings", "share":
		return "set-up"
	case "imports":
		return "import"
	case "browsers", "decision", "hand-in", "inspection", "policy", "records", "submissions", "transfers", "units":
		return "receive"
	case "agreements", "conversions", "copies", "drills", "escrow", "media", "volumes":
		return "copies"
	case "disposals":
		return "dispose"
	case "alarms", "audit", "calendar", "due", "recipients":
		return "alarms"
	case "recovery":
		return "recover"
	}
	return "contents"
}
