package intake

import (
	"encoding/json"
	"errors"
	"path/filepath"

	"dengbei/chunkstore/digest"
)

// Decision is what is kept of a decision beside its verdict. It has a file of its own, since release 0.2 refuses new fields in a state.
type Decision struct {
	By              string   `json:"by,omitempty"`              // as [State.DecidedBy]
	Name            string   `json:"name,omitempty"`            // of the officer
	OpenChecks      []string `json:"open_checks,omitempty"`     // items of the inspection that were open at the acceptance
	Acknowledgement string   `json:"acknowledgement,omitempty"` // why they were not waited for
	SameItems       bool     `json:"same_items,omitempty"`      // the lines that may continue registered items do
}

const decisionName = "decision.json"

// PutDecision stores a decision. It counts once the state names the same decider.
func (q *Quarantine) PutDecision(id digest.Digest, d Decision) error {
	text, err := json.Marshal(d)
	defer q.row(id)()
	if err := errors.Join(err, q.known(id)); err != nil {
		return err
	}
	return writeDurable(q.root, filepath.Join(id.Hex(), decisionName), text)
}

// Decision returns what was stored with the decision of by, or nothing.
func (q *Quarantine) Decision(id digest.Digest, by string) (d Decision) {
	text, err := q.root.ReadFile(filepath.Join(id.Hex(), decisionName))
	if err != nil || json.Unmarshal(text, &d) != nil || d.By != by {
		return Decision{}
	}
	return d
}
