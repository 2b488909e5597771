package ofd

// Graphics is what a page has beside its text.
type Graphics struct {
	Images  float64 // the share of the page that they cover
	Paths   bool
	Sealed  bool
	Undrawn bool // a part of the page is missing or not understood
}

// Graphics inspects a page without drawing it.
func (d *Document) Graphics(number int) (g Graphics, _ error) {
	const leastShare = 1e-6 // an image may be drawn larger than its stated boundary
	p, err := d.page(number)
	if err != nil {
		return g, err
	}

	var visit func(objects []*element, depth int)
	visit = func(objects []*element, depth int) {
		for _, e := range objects {
			switch {
			case depth > maxDepth:
				g.Undrawn = true
			case e.name == "ImageObject":
				b := boxOf(e.attr("Boundary"))
				g.Images += max(leastShare, b.w*b.h/(p.area.w*p.area.h))
			case e.name == "CompositeObject":
				visit(p.resource("CompositeGraphicUnit", e.attr("ResourceID")).all("Content"), depth+1)
			default:
				g.Paths = g.Paths || e.name == "AbbreviatedData"
				visit(e.children, depth+1)
			}
		}
	}
	visit(p.layers, 0)

	g.Undrawn = g.Undrawn || p.truncated
	g.Sealed = p.isSealed()
	return g, nil
}

func (p *page) isSealed() bool {
	for _, entry := range p.optional(p.body.signatures).all("Signature") {
		for _, stamp := range p.optional(entry.base()).child("SignedInfo").all("StampAnnot") {
			if stamp.attr("PageRef") == p.id {
				return true
			}
		}
	}
	return false
}
