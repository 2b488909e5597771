package structure

import (
	"bytes"
	"context"
	"regexp"

	"github.com/pdfcpu/pdfcpu/pkg/pdfcpu/model"
	"github.com/pdfcpu/pdfcpu/pkg/pdfcpu/types"
)

// inlineLZW finds where images within a page's content begin, and filters that say LZW.
var inlineLZW = regexp.MustCompile(`\bBI\b|/(?:F|Filter)\s*\[?\s*/LZW`)

// hasInlineLZW reports an image within a page's content that is packed by LZW. It goes through the content once, whatever that is made of.
func hasInlineLZW(content []byte) bool {
	const header = 400 // bytes that may stand before the filter
	begins := -1
	for _, at := range inlineLZW.FindAllIndex(content, -1) {
		if content[at[0]] == 'B' {
			begins = at[1]
		} else if begins >= 0 && at[0]-begins <= header {
			return true
		}
	}
	return false
}

// maxContentBytes bounds what of a page's content is unpacked for it.
const maxContentBytes = 4 << 20

// claim collects whether a PDF calls itself PDF/A, and which rules it then breaks. It knows some that other readers pass over, and is no validator.
type claim struct {
	made     bool
	broken   map[string]bool    // clauses of ISO 19005-2
	contents []types.StreamDict // what may be the content of a page
}

func (c *claim) look(doc *model.Context, o types.Object) {
	var sd types.StreamDict
	switch o := o.(type) {
	case types.StreamDict:
		sd = o
	case *types.StreamDict:
		sd = *o
	case types.Dict:
		if perms, err := doc.DereferenceDict(o["Perms"]); err == nil {
			for key := range perms {
				if key != "UR3" && key != "DocMDP" {
					c.broken["ISO 19005-2 6.1.12"] = true
				}
			}
		}
		return
	default:
		return
	}
	switch kind := sd.Type(); {
	case kind != nil && *kind == "Metadata":
		c.made = c.made || bytes.Contains(sd.Raw, []byte("pdfaid"))
	case kind == nil && sd.Subtype() == nil && sd.Dict["Length1"] == nil: // that is a font
		c.contents = append(c.contents, sd)
	}
}

// finish looks into contents of pages, which takes longer than all the rest, if the PDF calls itself PDF/A.
func (c *claim) finish(ctx context.Context) {
	for i := range c.contents {
		if !c.made || c.broken[clauseLZW] || ctx.Err() != nil {
			return
		}
		s := c.contents[i]
		if s.DecodeWithLimit(maxContentBytes) == nil && bytes.Contains(s.Content, []byte("/LZW")) && hasInlineLZW(s.Content) {
			c.broken[clauseLZW] = true
		}
	}
}

// clauseLZW is the clause against that compression.
const clauseLZW = "ISO 19005-2 6.1.10"
