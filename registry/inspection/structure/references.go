package structure

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"path"
	"slices"
	"strings"

	"github.com/emmansun/gmsm/smx509"
)

var errNoPart = errors.New("is not there")

// The parts of an OFD document that lead to its pages and pictures (GB/T 33190-2016, 7.5 and 7.9).
type (
	ofdPlace struct {
		BaseLoc string `xml:"BaseLoc,attr"`
	}
	ofdDocument struct {
		Pages     []ofdPlace `xml:"Pages>Page"`
		Templates []ofdPlace `xml:"CommonData>TemplatePage"`
		Public    []string   `xml:"CommonData>PublicRes"`
		Own       []string   `xml:"CommonData>DocumentRes"`
	}
	ofdResources struct {
		ofdPlace
		Media []string `xml:"MultiMedias>MultiMedia>MediaFile"`
	}
)

// ofd is an OFD document.
type ofd struct {
	parts
	root    ofdRoot
	shown   []string          // documents that a reader begins with, and their pages
	pages   map[string]bool   // pages and templates, whatever they are called
	signing map[string]bool   // parts of signatures
	sums    map[string][]byte // of entries, by method and name: signatures may name an entry again and again
	roots   *smx509.CertPool
	numbers map[string]int // of the pages
}

// openOFD follows an OFD document from its root to its pages and pictures, and remarks on the first that is missing in each document.
func openOFD(ctx context.Context, p parts, roots *smx509.CertPool) (o *ofd, remarks []Remark) {
	o = &ofd{parts: p, pages: map[string]bool{}, numbers: map[string]int{}, signing: map[string]bool{}, sums: map[string][]byte{}, roots: roots}
	if _, _, err := o.decode("/", "OFD.xml", &o.root); err != nil {
		o.root = ofdRoot{}
		return o, []Remark{damaged("OFD: " + err.Error())}
	}
	if len(o.root.Bodies) > maxDocuments {
		o.root = ofdRoot{}
		return o, []Remark{damaged(fmt.Sprintf("OFD: there are more than %d documents", maxDocuments))}
	}
	for _, body := range o.root.Bodies {
		if err := o.follow(ctx, body.DocRoot); err != nil {
			remarks = append(remarks, damaged("OFD: "+err.Error()))
		}
	}
	return o, remarks
}

// pageNumber returns the number of the page that a part is, or 0. o may be nil.
func (o *ofd) pageNumber(part string) int {
	if o == nil {
		return 0
	}
	return o.numbers[part]
}

func (o *ofd) follow(ctx context.Context, docRoot string) (missing error) {
	var doc ofdDocument
	at, _, err := o.decode("/", docRoot, &doc)
	if o.shown = append(o.shown, at); err != nil {
		return err
	}
	// find also tries from the root, where some programs count from without saying so.
	find := func(from string, refs ...string) string {
		for _, ref := range refs {
			for _, name := range []string{o.Locate(from, ref), o.Locate("/", ref)} {
				if o.Entries[name] != nil {
					return name
				}
			}
		}
		if missing == nil {
			missing = missingPart(o.Locate(from, refs[0]))
		}
		return ""
	}
	for i, page := range slices.Concat(doc.Pages, doc.Templates) {
		if name := find(at, page.BaseLoc); name != "" {
			o.pages[name], o.shown = true, append(o.shown, name)
			if i < len(doc.Pages) {
				o.numbers[name] = len(o.numbers) + 1
			}
		}
	}
	for _, ref := range slices.Concat(doc.Public, doc.Own) {
		var res ofdResources
		from, _, err := o.decode(at, ref, &res)
		if err != nil || ctx.Err() != nil { // programs name lists that they do not write; one that is there is parsed with all parts
			continue
		}
		for _, file := range res.Media {
			find(from, path.Join(res.BaseLoc, file), file)
		}
	}
	return missing
}

// missingInOffice remarks on the first part that an OOXML document (ECMA-376 part 2, 6.5) or an OpenDocument manifest names in vain.
func (p *parts) missingInOffice(ctx context.Context) []Remark {
	var manifest struct {
		Entries []struct {
			Path string `xml:"full-path,attr"`
		} `xml:"file-entry"`
	}
	if _, _, err := p.decode("/", "META-INF/manifest.xml", &manifest); err == nil {
		for _, e := range manifest.Entries {
			if name := p.Locate("/", e.Path); p.Entries[name] == nil && !strings.HasSuffix(e.Path, "/") && !strings.HasPrefix(name, "Configurations2") {
				return []Remark{damaged("container: " + missingPart(name).Error())}
			}
		}
	}
	for _, list := range slices.Sorted(maps.Keys(p.Entries)) {
		var relationships struct {
			All []struct {
				Type   string `xml:"Type,attr"`
				Target string `xml:"Target,attr"`
				Mode   string `xml:"TargetMode,attr"`
			} `xml:"Relationship"`
		}
		if path.Ext(list) != ".rels" || ctx.Err() != nil {
			continue
		}
		if _, _, err := p.decode("/", list, &relationships); err != nil {
			continue // it is parsed with all parts
		}
		for _, r := range relationships.All {
			if r.Mode == "External" || !slices.Contains(contentRelationships, path.Base(r.Type)) || strings.HasSuffix(r.Target, "NULL") {
				continue
			}
			name := p.Locate(path.Dir(list), r.Target)
			if plain, err := url.PathUnescape(r.Target); p.Entries[name] == nil && (err != nil || p.Entries[p.Locate(path.Dir(list), plain)] == nil) {
				return []Remark{damaged("container: " + missingPart(name).Error())}
			}
		}
	}
	return nil
}

// contentRelationships lead to parts without which something of the content is lost.
var contentRelationships = []string{"officeDocument", "worksheet", "sharedStrings", "slide", "image", "header", "footer", "footnotes", "chart", "drawing", "oleObject", "package"}
