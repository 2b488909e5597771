package fournature

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"dengbei/registry/internal/clip"
)

// answerParam of a finding is the number, from 1, of the item's confirmation that answers it. Released readers refuse a new field.
const answerParam = "answer"

// Question is a secrecy finding that only a person can settle.
type Question struct {
	ID   string `json:"id"` // follows from what was found and where, so that a later inspection gives it to no other finding
	Item string `json:"item"`
	Finding
	Answer *Confirmation `json:"answer,omitempty"` // PASS: cleared; FAIL: classified; nil: open
}

// Suspects reports a question about something that was found, and not about a file that could not be searched.
func (f Finding) Suspects() bool { return f.isQuestion() && !strings.HasSuffix(f.Code, "_unread") }

func (f Finding) questionID() string {
	sum := sha256.New()
	fmt.Fprintf(sum, "%s %d %q", f.Code, f.Record, f.Path)
	for _, name := range slices.Sorted(maps.Keys(f.Params)) {
		if name != answerParam {
			fmt.Fprintf(sum, " %s=%q", name, f.Params[name])
		}
	}
	return fmt.Sprintf("%x", sum.Sum(nil)[:8])
}

// Questions returns those of items, answered or not, in the order of the report.
func (r *Report) Questions() (all []Question) {
	for n := range r.Items {
		i := &r.Items[n]
		for _, f := range i.Findings {
			if f.isQuestion() {
				all = append(all, Question{ID: f.questionID(), Item: i.ID, Finding: f, Answer: i.answerTo(f)})
			}
		}
	}
	return all
}

// answerTo returns the answer to a question: its own, or else the confirmation that passed the whole item.
func (i *ItemResult) answerTo(f Finding) *Confirmation {
	n, _ := strconv.Atoi(f.Params[answerParam])
	if n < 1 || n > len(i.Confirmations) {
		n = 1 + slices.IndexFunc(i.Confirmations, func(c Confirmation) bool { return c.Result == Pass })
	}
	if n == 0 || !f.isQuestion() {
		return nil
	}
	answer := i.Confirmations[n-1]
	if answer.Result == Open { // it cleared this finding, and left the item open
		answer.Result = Pass
	}
	return &answer
}

// Answer notes an officer's answer to the questions with these IDs: PASS clears them, FAIL confirms a secret and fails their items. An item
// passes once nothing else in it is open. If an ID is unknown, nothing changes and the error matches [ErrNotOpen].
func (r *Report) Answer(ids []string, c Confirmation) error {
	if err := c.check(); err != nil {
		return err
	}
	chosen := map[string]bool{}
	for _, q := range r.Questions() {
		chosen[q.ID] = false
	}
	if r.Classified() != nil {
		return fmt.Errorf("it is classified: %w", ErrNotOpen)
	}
	for _, id := range ids {
		if _, known := chosen[id]; !known {
			return fmt.Errorf("the report has no question %q: %w", clip.Bytes(id), ErrNotOpen)
		}
		chosen[id] = true
	}
	for n := range r.Items {
		r.Items[n].answer(chosen, c)
	}
	r.Overall = overall(r.Items)
	return nil
}

func (i *ItemResult) answer(chosen map[string]bool, c Confirmation) {
	answered, open := false, i.Omitted > 0
	for n := range i.Findings {
		f := &i.Findings[n]
		if !f.isQuestion() || !chosen[f.questionID()] {
			open = open || f.Result == Open && i.answerTo(*f) == nil
			continue
		}
		params := map[string]string{}
		maps.Copy(params, f.Params)
		params[answerParam] = strconv.Itoa(len(i.Confirmations) + 1)
		f.Params, answered = params, true
	}
	if !answered {
		return
	}
	if c.Result == Pass && open && i.Settled() != Pass {
		c.Result = Open // the last confirmation counts for the whole item, in every release
	}
	i.Confirmations = append(i.Confirmations, c)
}

// Secret reports whether something is classified, or has a secrecy finding that no officer has cleared.
func (r *Report) Secret() bool {
	return r.Classified() != nil || slices.ContainsFunc(r.Questions(), func(q Question) bool { return q.Answer == nil && q.Suspects() })
}
