package plan

import (
	"embed"
	"fmt"
	"io"
	"slices"

	"dengbei/registry/papers/page"
)

//go:embed page.html
var pageHTML string

//go:embed locale/*.json
var localeFiles embed.FS

// Sheet is one of the papers that are made from a plan.
type Sheet string

// The sheets.
const (
	Kit   Sheet = "kit"   // 灾难恢复单: what a person needs who stands before an empty machine
	Whole Sheet = "sheet" // 预案: who is called, what lies where, in which order it comes back
)

// Sheets returns all sheets in the order in which they are printed.
func Sheets() []Sheet { return []Sheet{Kit, Whole} }

// Render writes a page with the sheets named.
func Render(w io.Writer, p *Plan, lang string, sheets ...Sheet) error {
	c, err := page.Load(localeFiles, lang)
	if err != nil {
		return err
	}
	for _, s := range sheets {
		if !slices.Contains(Sheets(), s) {
			return fmt.Errorf("plan: no sheet %.20q", s)
		}
	}
	return page.Render(w, pageHTML, view{Catalogue: c, P: p, Sheets: sheets})
}

// view is what the template asks.
type view struct {
	*page.Catalogue
	P      *Plan
	Sheets []Sheet
}

// CA is the centre that invites this one again; nil if that was this one itself.
func (v view) CA() *Peer {
	for i := range v.P.Peers {
		if v.P.Peers[i].CA {
			return &v.P.Peers[i]
		}
	}
	return nil
}

// Fingerprint is cut into groups that a person can compare.
func (v view) Fingerprint() (out string) {
	for i, c := range v.P.CA {
		if i > 0 && i%8 == 0 {
			out += " "
		}
		out += string(c)
	}
	return out
}

// Roles says what a peer can do.
func (v view) Roles(p Peer) (out string) {
	for _, r := range []struct {
		key string
		is  bool
	}{{"role.ca", p.CA}, {"role.holds", p.Holds}, {"role.voter", p.Voter}} {
		if !r.is {
			continue
		}
		if out != "" {
			out += v.T("and")
		}
		out += v.T(r.key)
	}
	return out
}

func (v view) Size(n uint64) string { return page.Size(n) }

// Behind says how much of a repository a holder lacks.
func (v view) Behind(c Copy, h Holder) string {
	if h.Backups >= c.Backups {
		return v.T("complete")
	}
	return v.T("behind", "n", c.Backups-h.Backups)
}

func (v view) Priority(c Copy) string { return v.T(fmt.Sprintf("priority.%d", c.Priority)) }
