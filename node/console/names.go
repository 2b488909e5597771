package console

import (
	"cmp"
	"context"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"dengbei/node/nodepb"
	"dengbei/registry/certificate"
)

// names are those of units and people, for one visit. A page is rendered once to find the IDs that it has, and again with their names.
type names struct {
	known   map[string]string               // empty if the node knows none
	former  map[string][]*nodepb.FormerName // of accounts, oldest first
	unasked []string
}

// lookUp returns the name of a unit or of "<account>@<code>", if the node has been asked for it.
func (c *console) lookUp(v *visit, id string) string {
	name, asked := v.names.known[id]
	if !asked {
		if v.names.known == nil {
			v.names.known, v.names.former = map[string]string{}, map[string][]*nodepb.FormerName{}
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
		for _, f := range me.GetFormerNames() {
			v.names.former[f.GetId()], found = append(v.names.former[f.GetId()], f), true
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
	return c.holder(v, account, centre, c.lookUp(v, account+"@"+centre))
}

// nameAt is [console.name] for one who acted at an instant, or 0 if that is not known. An account may have had another holder then.
func (c *console) nameAt(v *visit, id string, millis int64) string {
	m := accountID.FindStringSubmatch(id)
	if m == nil {
		return c.name(v, id)
	}

	account, centre := m[1], m[2]
	serial, _ := strconv.ParseUint(strings.TrimPrefix(m[3], "-"), 10, 64) // most IDs have none
	present := c.lookUp(v, account+"@"+centre)
	return c.holder(v, account, centre, holderAt(v.names.former[account+"@"+centre], present, serial, millis))
}

// holderAt returns the name that an account had, or "" if that is not certain. The serial of an enrolment counts before the time, since
// the clocks of two machines differ.
func holderAt(former []*nodepb.FormerName, present string, serial uint64, millis int64) string {
	var possible []string
	for _, f := range former {
		if serial != 0 && f.GetSerial() != serial {
			continue
		}
		if serial != 0 && f.GetLast() {
			present = f.GetName()
		} else if millis < f.GetUntilMillis() {
			possible = append(possible, f.GetName())
		}
	}

	possible = slices.Compact(append(possible, present))
	if millis == 0 && len(possible) > 1 {
		return ""
	}
	return possible[0]
}

// holder words an account whose holder has a full name, which may be empty.
func (c *console) holder(v *visit, account, centre, fullName string) string {
	name := certificate.Printable(cmp.Or(fullName, c.lookUp(v, centre+"/"+account)))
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
