package console

import (
	"cmp"
	"context"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"

	"dengbei/node/nodepb"
	"dengbei/registry/certificate"
)

// names are those of units and people, for one visit. A page is rendered once to find the IDs that it has, and again with their names.
type names struct {
	known   map[string]string // empty if the node knows none
	unasked []string
}

// lookUp returns the name of a unit or of "<account>@<code>", if the node has been asked for it.
func (c *console) lookUp(v *visit, id string) string {
	name, asked := v.names.known[id]
	if !asked {
		if v.names.known == nil {
			v.names.known = map[string]string{}
		}
		v.names.known[id], v.names.unasked = "", append(v.names.unasked, id)
	}
	return name
}

// fetchNames asks for the names that were looked up since the last time, and reports whether there are any. Without them the IDs stand in.
func (c *console) fetchNames(v *visit) (found bool) {
	const atOnce = 500 // as many as the node answers
	for ids := range slices.Chunk(v.names.unasked, atOnce) {
		if c.me == nil || c.Client == nil || c.Accounts == nil { // nobody has signed in, or the caller made the client itself
			break
		}
		me, _ := c.Accounts.Me(v.ctx, &nodepb.MeRequest{NameOf: ids})
		for _, id := range ids {
			v.names.known[id] = me.GetNames()[id]
			found = found || v.names.known[id] != ""
		}
	}
	v.names.unasked = nil
	return found
}

var (
	centreID     = regexp.MustCompile(`^\d{6}(-\d+)?$`)
	unitID       = regexp.MustCompile(`^\d{6}/[\w.-]+$`)
	accountID    = regexp.MustCompile(`^([\w.-]+)@(\d{6})(-\d+)?$`)
	recordNumber = regexp.MustCompile(`^\d{6}-\d{4}-\d{6,}-\w$`)
	repositoryID = regexp.MustCompile(`^(\d{6})-([\w.-]+)-(\d+)(?:-s([0-9a-f]{8})[0-9a-f]{8})?$`)
)

// name returns what people call a centre, a unit, an officer, a repository or whatever else has acted. Other text stands for itself.
func (c *console) name(v *visit, id string) string {
	if m := accountID.FindStringSubmatch(id); m != nil {
		return c.person(v, m[1], m[2])
	}
	if m := repositoryID.FindStringSubmatch(id); m != nil && !isItem(id) && !recordNumber.MatchString(id) && !centreID.MatchString(m[2]) {
		name := v.l.text("name.repository", cmp.Or(c.divisions(v).Name(m[1]), m[1]), v.l.word("class", m[2]), m[3])
		if m[4] != "" {
			return v.l.text("name.series_repository", name, m[4])
		}
		return name
	}
	policy, isPolicy := strings.CutPrefix(id, "policy ")
	address, isHolder := strings.CutPrefix(id, "the holder of a certificate, from ")
	switch {
	case isHolder:
		return v.l.text("name.holder", address)
	case centreID.MatchString(id):
		return centreName(c.divisions(v), id)
	case unitID.MatchString(id):
		return certificate.Printable(cmp.Or(c.lookUp(v, id), id))
	case isPolicy:
		return v.l.text("name.policy", policy)
	case id == "system", id == "registry":
		return v.l.text("name.system")
	case id == "strangers":
		return v.l.text("name.strangers")
	}
	return certificate.Printable(id)
}

// person returns the name of an account's holder, or of the unit that signs in with it. A first account without one is called as its role.
func (c *console) person(v *visit, account, centre string) string {
	if own, code, ok := strings.Cut(account, "@"); ok { // of a superior centre
		account, centre = own, code
	}
	name := certificate.Printable(cmp.Or(c.lookUp(v, account+"@"+centre), c.lookUp(v, centre+"/"+account)))
	if name == "" {
		name = v.l.word("role", account)
	}
	if centre != c.me.GetCode() {
		return v.l.text("name.visitor", name, cmp.Or(c.divisions(v).Name(centre), centre))
	}
	return name
}

// authority returns the name in which a centre issues a report.
func (c *console) authority(v *visit, code string, at time.Time) string {
	if code == c.me.GetCode() && !c.me.GetVisitor() && c.me.GetAuthorityName() != "" {
		return c.me.GetAuthorityName()
	}
	return c.divisions(v).FullNameAt(code, at.UnixMilli())
}

type siteNameKey struct{}

// WithCentreName has the sign-in page say whose it is.
func WithCentreName(pages http.Handler, name func() string) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		pages.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), siteNameKey{}, name)))
	})
}

func siteName(r *http.Request) string {
	if name, ok := r.Context().Value(siteNameKey{}).(func() string); ok {
		return name()
	}
	return ""
}
