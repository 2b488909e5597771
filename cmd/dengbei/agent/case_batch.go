package agent

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"dengbei/cmd/dengbei/internal/cases"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/durable"
	"dengbei/node/status/message"
	"dengbei/registry/inspection/delivery"
	"dengbei/registry/intake"
	"dengbei/registry/item"
)

// A case is registered once because it is in one batch at a time, a batch is written down before it is sent, and its cases go into
// another only when the centre says that it has turned that one down, or has never had it.

// advance takes a batch as far as it can go now. others are all that exist.
func (c *caseJob) advance(ctx context.Context, b cases.Batch, others []cases.Batch) error {
	d := c.journal.find(b.Submission)
	if d == nil || !d.Received {
		var err error
		if d, err = c.submit(ctx, b, d, others); d == nil || err != nil {
			return err
		}
	}

	err := c.ask(ctx, c.log, c.journal, d)
	if errors.Is(err, ErrUnknown) { // the centre was recovered since, and needs it again
		*d = Delivery{ID: d.ID, Folder: d.Folder, At: d.At, Serial: d.Serial}
		return c.journal.set(d)
	} else if err != nil {
		return err
	}

	switch d.State {
	case registered:
		return c.prove(ctx, b, d)
	case returned, refused:
		if err := c.regroup(b, d); err != nil {
			return err
		}
		return c.dropDescription(b)
	}
	return nil
}

// submit returns the delivery of a batch once the centre has it. It is nil if the batch waits, or is dissolved.
func (c *caseJob) submit(ctx context.Context, b cases.Batch, d *Delivery, others []cases.Batch) (_ *Delivery, err error) {
	amends, isFree := "", true
	if d == nil {
		if amends, isFree, err = c.recordToAmend(ctx, b, others); err != nil || !isFree {
			return nil, err
		}
	}

	all, err := c.store.CasesOf(b)
	if err == nil {
		err = c.store.LayOut(b, all)
	}
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, durable.RemoveAll(c.store.Folder(b))) }()

	if d == nil {
		if d, err = c.describe(ctx, b, all, amends); errors.Is(err, intake.ErrRule) {
			return nil, c.halve(b, all, err)
		} else if d == nil || err != nil {
			return nil, err
		}
	}

	refusal := c.transmit(ctx, c.log, c.journal, d)
	if !errors.Is(refusal, ErrRefused) {
		return d, refusal
	}
	switch _, err := c.Agent.centre.Show(ctx, d.ID); {
	case err == nil: // an earlier attempt has got through
		d.Received = true
		return d, c.journal.set(d)
	case !errors.Is(err, ErrUnknown):
		return nil, refusal
	}

	if err := c.journal.forget(d); err != nil || !errors.Is(refusal, ErrFaulty) {
		return nil, errors.Join(refusal, err)
	}
	return nil, c.halve(b, all, refusal)
}

// recordToAmend returns the record that a batch has to name, if any. A record has one amendment at a time, so a batch waits while an
// earlier one is undecided that amends the same.
func (c *caseJob) recordToAmend(ctx context.Context, b cases.Batch, others []cases.Batch) (number string, isFree bool, _ error) {
	if b.Amends == "" {
		return "", true, nil
	}

	first, last, err := c.centre.Chain(ctx, b.Amends)
	if err != nil || first == "" {
		return "", err == nil, err
	}
	for _, other := range others {
		d := c.journal.find(other.Submission)
		isDecided := d != nil && slices.Contains([]string{registered, returned, refused}, d.State)
		if other.Amends == "" || other.Serial >= b.Serial || isDecided {
			continue
		}
		if itsFirst, _, err := c.centre.Chain(ctx, other.Amends); err != nil || itsFirst == first {
			return "", false, err
		}
	}
	return last, true, nil
}

// describe writes a batch's submission down. It is nil if some of its files are not the ones that were answered.
func (c *caseJob) describe(ctx context.Context, b cases.Batch, all []*cases.Case, amends string) (*Delivery, error) {
	terms := all[0].Terms
	r := Request{
		Job: c.job.under(terms), Folder: c.store.Folder(b), Corrects: cases.Corrects(all), Amends: amends,
		Title: fmt.Sprintf("%s %s 第%d批", c.job.Name, b.MadeAt.In(term.ArchiveTime).Format("2006-01-02 15:04"), b.Serial),
	}
	if len(terms.Agencies) > 0 {
		r.Case, r.Agencies = all[0].ID, terms.Agencies
	}
	p, err := c.Agent.centre.Pack(ctx, r)
	if err != nil {
		return nil, err
	}

	described, err := intake.Parse(p.Description)
	if err != nil {
		return nil, err
	}
	contents := cases.ContentOf(described.Records[0].Files)
	isDamaged := func(x *cases.Case) bool { return contents[x.Folder] != x.Content }
	if slices.ContainsFunc(all, isDamaged) {
		c.log.Error("the files of a case have changed on this disk; check it", "batch", b.Serial)
		return nil, c.store.Dissolve(b, all, r.Corrects, func(x *cases.Case) cases.Verdict {
			if isDamaged(x) {
				return cases.Verdict{State: cases.Returned, Damaged: true, Reasons: inBothLanguages(message.New("case.damaged"))}
			}
			return cases.Verdict{State: cases.Stored}
		})
	}

	if err := c.store.Describe(b, p.ID); err != nil {
		return nil, err
	}
	d := &Delivery{ID: p.ID, Folder: r.Folder, Amends: amends, At: c.now().UTC()}
	return d, c.journal.begin(d, p)
}

func inBothLanguages(m *message.Message) []string {
	chinese, _ := message.Translator{}.Detail(m)
	return []string{chinese + " " + m.Text}
}

// halve finds the case for which a batch is not taken, in a few rounds. That one can be posted again as it is, since the cause may lie
// elsewhere.
func (c *caseJob) halve(b cases.Batch, all []*cases.Case, why error) error {
	return c.store.Dissolve(b, all, cases.Corrects(all), func(x *cases.Case) cases.Verdict {
		if len(all) == 1 {
			detail := strings.ReplaceAll(strings.TrimPrefix(why.Error(), ErrRefused.Error()+": "), c.store.Folder(b), ".")
			return cases.Verdict{State: cases.Returned, Damaged: true, Reasons: append(inBothLanguages(message.New("case.not_taken")), detail)}
		}
		return cases.Verdict{State: cases.Stored, Party: strconv.FormatBool(slices.Index(all, x) < len(all)/2)}
	})
}

// prove fetches the proofs of a registered batch, and notes when it is safe.
func (c *caseJob) prove(ctx context.Context, b cases.Batch, d *Delivery) error {
	if !d.Certified {
		return nil
	}
	all, err := c.store.CasesOf(b)
	if err != nil {
		return err
	}

	isNew := all[0].Number != d.Numbers[0]
	for i := 0; isNew && i < len(all); i++ {
		x := all[i]
		x.Number, x.HeldIn, x.Item = d.Numbers[0], d.Numbers[0], item.ID{Record: d.Numbers[0], Ordinal: i + 1}.String()
		if isProven, err := c.fetchProof(ctx, x); errors.Is(err, ErrDestroyed) {
			return c.proveRemainder(ctx, b, d.Numbers[0], all)
		} else if !isProven {
			return err
		}
	}

	if !isNew && !d.Copied {
		return nil
	}
	if err := c.store.Register(b, all, d.Copied); err != nil || !d.Copied {
		return err
	}
	return c.dropDescription(b)
}

// fetchProof gives a case the proof of its item, and reports whether there is one yet.
func (c *caseJob) fetchProof(ctx context.Context, x *cases.Case) (bool, error) {
	proof, err := c.centre.Proof(ctx, x.Item)
	if err != nil || proof == nil {
		return false, err
	}
	if x.Proof = string(proof); !isProofOf(x) {
		return false, fmt.Errorf("the proof of item %s is not that of case %q", x.Item, x.ID)
	}
	return true, nil
}

// isProofOf reports whether the item's line in a proof has the files of the case.
func isProofOf(x *cases.Case) bool {
	lines := strings.SplitN(x.Proof, "\n", 3)
	var it item.Item
	if len(lines) < 3 || json.Unmarshal([]byte(lines[1]), &it) != nil || len(it.Files) == 0 {
		return false
	}
	return delivery.CaseFolder(it.Files[0].Path) == x.Folder
}

// regroup gives the cases that the centre has turned down their reasons, and sends the others again.
func (c *caseJob) regroup(b cases.Batch, d *Delivery) error {
	all, err := c.store.CasesOf(b)
	if err != nil {
		return err
	}
	corrects := d.ID
	if d.State == refused {
		corrects = ""
	}

	reasonsFor := func(x *cases.Case, least cases.Mention) []string {
		return slices.DeleteFunc(slices.Clone(d.Reasons), func(reason string) bool { return x.MentionIn(reason) < least })
	}
	mentionsSome := func(least cases.Mention) bool {
		return slices.ContainsFunc(all, func(x *cases.Case) bool { return len(reasonsFor(x, least)) > 0 })
	}
	namesSome, mayNameSome := mentionsSome(cases.Named), mentionsSome(cases.MaybeNamed)
	isSplit := d.ByProgram && slices.ContainsFunc(d.Reasons, isSplitReason)

	return c.store.Dissolve(b, all, corrects, func(x *cases.Case) cases.Verdict {
		switch own := reasonsFor(x, cases.Named); {
		case isSplit:
			return cases.Verdict{State: cases.Stored, Party: partyOf(x, d.Reasons)}
		case d.ByProgram && d.State == returned: // as after damage at the centre, or when the unit has a new key
			return cases.Verdict{State: cases.Stored, Counts: true, Reasons: d.Reasons}
		case !mayNameSome || len(all) == 1:
			return cases.Verdict{State: cases.State(d.State), Reasons: d.Reasons}
		case len(own) > 0:
			return cases.Verdict{State: cases.State(d.State), Reasons: own}
		case !namesSome || len(reasonsFor(x, cases.MaybeNamed)) > 0: // a guess neither deletes a case nor sends it again
			return cases.Verdict{State: cases.Returned, Damaged: true, Reasons: slices.Concat(d.Reasons, inBothLanguages(message.New("case.maybe_meant")))}
		}
		return cases.Verdict{State: cases.Stored}
	})
}

func isSplitReason(reason string) bool {
	return strings.HasPrefix(reason, delivery.SplitAlone) || strings.HasPrefix(reason, delivery.SplitApart)
}

// partyOf returns with which others a case goes again after a split.
func partyOf(x *cases.Case, reasons []string) string {
	switch i := slices.IndexFunc(reasons, func(reason string) bool { return strings.Contains(reason, strconv.Quote(x.Folder)) }); {
	case i < 0:
		return ""
	case strings.HasPrefix(reasons[i], delivery.SplitAlone):
		return x.Folder
	}
	return delivery.SplitApart
}
