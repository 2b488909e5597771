package conversion

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"dengbei/node/internal/render"
)

// policy says which files are at risk, by what their content was recognised as, and what converts them, by their names: WPS files have no
// signature of their own.
type policy struct {
	longTerm []string               // PUIDs
	tools    map[string]render.Tool // by extension
}

// knownTools returns the converters by extension.
func knownTools() map[string]render.Tool {
	return map[string]render.Tool{
		"doc": render.Writer, "docx": render.Writer, "wps": render.Writer, "rtf": render.Writer, "odt": render.Writer,
		"xls": render.Calc, "xlsx": render.Calc, "et": render.Calc, "ods": render.Calc,
		"ppt": render.Impress, "pptx": render.Impress, "dps": render.Impress, "odp": render.Impress,
		"pdf": render.Ghostscript,
	}
}

func newPolicy(extensions, longTerm []string) (policy, error) {
	known := knownTools()
	if len(extensions) == 0 {
		return policy{longTerm, known}, nil
	}
	p := policy{longTerm, map[string]render.Tool{}}
	for _, given := range extensions {
		name := extension("." + given)
		if p.tools[name] = known[name]; known[name] == "" {
			return p, fmt.Errorf("%q has no converter, want some of %s", given, strings.Join(slices.Sorted(maps.Keys(known)), ", "))
		}
	}
	return p, nil
}

func extension(name string) string { return strings.ToLower(strings.TrimPrefix(path.Ext(name), ".")) }

func (p policy) atRisk(puid string) bool { return !slices.Contains(p.longTerm, puid) }

// tool returns what converts a file of a format, or "". The XML formats of Office are often named .xml.
func (p policy) tool(name, id string) render.Tool {
	return p.tools[cmp.Or(map[string]string{"wordml": "doc", "flat-docx": "docx", "spreadsheetml": "xls"}[id], extension(name))]
}

// missingPackages returns what has to be installed for the policy, and whether anything can be converted without.
func (s *Service) missingPackages() (missing []string, usable bool) {
	for _, tool := range slices.Compact(slices.Sorted(maps.Values(s.policy.tools))) {
		if s.converter.Installed(tool) {
			usable = true
		} else {
			missing = append(missing, tool.Package())
		}
	}
	return missing, usable
}
