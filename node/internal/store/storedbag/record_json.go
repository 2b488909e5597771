package storedbag

import (
	"encoding/json"
	"fmt"

	"dengbei/registry/intake"
)

// RecordJSON is the content of dengbei/record.json in a bag: what the public log hides about the record, kept in the
// package itself so that a lost catalogue can be rebuilt from it.
type RecordJSON struct {
	Format     string           `json:"format"` // dengbei/record/v1
	Submission string           `json:"submission"`
	Ordinal    int              `json:"ordinal"`
	Registrant string           `json:"registrant"`
	Title      string           `json:"title"`
	Opening    string           `json:"opening,omitempty"`
	Secrecy    string           `json:"secrecy,omitempty"`
	Amends     string           `json:"amends,omitempty"`
	Converts   string           `json:"converts,omitempty"`
	Batch      string           `json:"batch,omitempty"`
	Case       string           `json:"case,omitempty"`
	Agencies   []string         `json:"agencies,omitempty"`
	Metadata   []intake.Element `json:"metadata,omitempty"`
	Report     string           `json:"report"`
	OpenSeed   []byte           `json:"open_seed"`
	HiddenSeed []byte           `json:"hidden_seed,omitempty"`
}

// Encode returns the bytes of the file.
func (r RecordJSON) Encode() ([]byte, error) {
	b, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return nil, fmt.Errorf("record.json: %w", err)
	}
	return append(b, '\n'), nil
}
