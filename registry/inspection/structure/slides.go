package structure

import (
	"encoding/xml"
	"fmt"
	"path"
)

// slideNumbers returns the number of each slide of a presentation, and of its notes, by the name of the part.
func (p *parts) slideNumbers() map[string]int {
	const main = "ppt/presentation.xml"
	numbers := map[string]int{}
	if p.Entries[main] == nil {
		return numbers
	}
	var presentation struct {
		Slides []struct {
			Attributes []xml.Attr `xml:",any,attr"`
		} `xml:"sldIdLst>sldId"`
	}
	_, _, _ = p.decode("/", main, &presentation) // it is parsed with all parts
	slides := p.related(main, "slide")
	for n, s := range presentation.Slides {
		for _, a := range s.Attributes {
			if name := slides[a.Value]; name != "" && numbers[name] == 0 {
				numbers[name] = n + 1
				for _, notes := range p.related(name, "notesSlide") {
					numbers[notes] = n + 1
				}
			}
		}
	}
	return numbers
}

// related returns the parts to which a part has a relationship of one kind, by its ID.
func (p *parts) related(part, kind string) map[string]string {
	var relationships struct {
		All []struct {
			ID     string `xml:"Id,attr"`
			Type   string `xml:"Type,attr"`
			Target string `xml:"Target,attr"`
		} `xml:"Relationship"`
	}
	_, _, _ = p.decode(part, fmt.Sprintf("_rels/%s.rels", path.Base(part)), &relationships) // it need not have any
	names := map[string]string{}
	for _, r := range relationships.All {
		if path.Base(r.Type) == kind {
			names[r.ID] = p.Locate(part, r.Target)
		}
	}
	return names
}
