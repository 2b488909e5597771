package reading

import (
	"encoding/json"
	"io"
	"regexp"
	"strings"

	"dengbei/registry/inspection/delivery"
	"dengbei/registry/internal/clip"
)

// The descriptor that the agent writes beside its dumps.
const (
	descriptorName     = "database.json"
	descriptorFormat   = "dengbei-database/"
	maxDescriptorBytes = 64 << 20
)

// descriptorWarnings gives the code for each of the agent's warnings, which are English sentences in every release.
var descriptorWarnings = []struct {
	code     string // none if nothing is lacking
	sentence *regexp.Regexp
}{
	{"dump_outside_snapshot", regexp.MustCompile(`(?s)^table (.+) is outside the snapshot: `)},
	{"dump_history", regexp.MustCompile(`(?s)^table (.+) is system-versioned: `)},
	{"dump_rounded", regexp.MustCompile(`(?s)^column (.+) is a FLOAT: `)},
	{"dump_rows", regexp.MustCompile(`(?s)^table (.+) (?:is missing from the dump|has \d+ rows and the dump has \d+)$`)},
	{"", regexp.MustCompile(`(?s)^table (.+) changed during the dump: `)},
}

// readDescriptor returns what the agent says that its dump may lack, or false if the file is no descriptor.
func (d *dumps) readDescriptor() (faults []delivery.Fault, ok bool) {
	content, err := d.open(descriptorName)
	if err != nil { // item 2-7 reports a missing file
		return nil, false
	}
	defer content.Close()

	var descriptor struct {
		Format   string   `json:"format"`
		Warnings []string `json:"warnings"`
	}
	err = json.NewDecoder(io.LimitReader(content, maxDescriptorBytes)).Decode(&descriptor)
	if err != nil || !strings.HasPrefix(descriptor.Format, descriptorFormat) {
		return nil, false
	}

	for _, warning := range descriptor.Warnings {
		if code, name := classifyWarning(warning); code != "" {
			faults = append(faults, delivery.Fault{Code: code, Path: descriptorName, Params: map[string]string{"name": clip.Text(name)}})
		}
	}
	return faults, true
}

// classifyWarning returns the code of a warning and what it is about. One of a later agent is quoted whole.
func classifyWarning(warning string) (code, name string) {
	for _, known := range descriptorWarnings {
		if m := known.sentence.FindStringSubmatch(warning); m != nil {
			return known.code, m[1]
		}
	}
	return "dump_warning", warning
}
