package readiness

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"dengbei/node/internal/disaster/recovery"
	"dengbei/node/internal/host/beijing"
	"dengbei/node/status/message"
	"dengbei/registry"
)

func (a *assessment) readHeads() error {
	repositories, err := a.state.Repositories(a.Centre)
	if err != nil {
		return err
	}

	for _, r := range repositories {
		head, err := a.state.Head(r.GetId())
		if errors.Is(err, registry.ErrNotFound) {
			continue
		}
		if err != nil {
			return err
		}
		if head.Sequence, err = a.state.WithoutText(head); err != nil { // no record comes back with recognised text
			return err
		}
		lost, err := a.Repositories.KeyLost(r.GetId())
		if err != nil {
			return err
		}
		if !lost { // else its records are among the losses
			a.heads = append(a.heads, head)
		}
	}
	return nil
}

// checkQuarantine counts what is on this server alone, because only a registration has it copied.
func (a *assessment) checkQuarantine() {
	if n := a.Quarantined(); n > 0 {
		a.problem(partial, onSubmissions, message.New("recoverable.quarantined", "n", fmt.Sprint(n)))
	}
}

// checkEarlierSets is for a centre with a partner. Its recovery needs no set, so the answer stays.
func (a *assessment) checkEarlierSets() {
	if sets := a.shares.GetCentre().GetEarlierSets(); len(sets) > 0 {
		what := message.New("recoverable.set_before_split", "set", strings.ToUpper(strings.Join(sets, "、")))
		a.cautions = append(a.cautions, noteOf(what, onMedia))
		a.remind(what)
	}
}

// checkCopies says which centres have the records, and how many backups have no copy.
func (a *assessment) checkCopies() error {
	var sources []string
	var uncopied uint64
	for _, head := range a.heads {
		holders, sequence, err := a.bestCopies(head.GetRepository())
		if err != nil {
			return err
		}
		sources = append(sources, holders...)
		if !slices.ContainsFunc(holders, func(code string) bool { return !slices.Contains(a.silent, code) }) {
			a.needed = append(a.needed, holders...)
		}
		uncopied += head.GetSequence() - min(sequence, head.GetSequence())
	}

	switch {
	case len(a.heads) == 0:
		a.explain(message.New("recoverable.no_records"))
	case len(sources) == 0:
		a.problem(blocked, onAgreements, message.New("recoverable.no_copy"))
	default:
		a.explain(message.New("recoverable.from_centres", "names", a.namesOf(sources...)))
		if uncopied > 0 {
			a.problem(partial, onAgreements, message.New("recoverable.uncopied", "n", fmt.Sprint(uncopied)))
		}
	}
	return nil
}

// bestCopies returns the codes of the centres that have most of a repository, and up to which backup.
func (a *assessment) bestCopies(id string) (codes []string, sequence uint64, _ error) {
	r, err := a.state.Repository(id)
	if err != nil {
		return nil, 0, err
	}

	holders, err := a.Offsite.SoundHolders(r)
	for _, h := range holders {
		if h.GetSequence() > sequence {
			codes, sequence = nil, h.GetSequence()
		}
		if h.GetSequence() == sequence {
			codes = append(codes, h.GetCentre())
		}
	}
	return codes, sequence, err
}

// checkSet is for a centre without a partner.
func (a *assessment) checkSet(ctx context.Context) error {
	if len(a.heads) == 0 {
		a.grade = empty
		return nil
	}
	set, err := a.Offline.NewestRestorable(ctx, a.heads)
	if err != nil {
		return err
	}
	if set == nil {
		a.task(blocked, onMedia, message.New("recoverable.no_set"))
		if recovery.KeepEarlier(a.shares) {
			a.problem(atRisk, onEscrow, message.New("recoverable.keep_earlier"))
		}
		return nil
	}

	// Shares open only the bundle of their own split, so the set must be newer than both splits, and than a change of the CA.
	name, splitAt := strings.ToUpper(set.Name), max(a.shares.GetCentre().GetMadeAtMillis(), a.shares.GetCa().GetMadeAtMillis())
	if !set.Escrowed || set.KnownMillis < splitAt || recovery.KeepEarlier(a.shares) {
		a.task(blocked, onMedia, message.New("recoverable.set_before_split", "set", name))
		return nil
	}

	a.explain(message.New("recoverable.from_set", "set", name, "time", minute(set.AsOf)))
	if !set.Current {
		a.task(partial, onMedia, message.New("recoverable.set_behind", "set", name, "time", minute(set.AsOf)))
	}
	return nil
}

func minute(t time.Time) string { return t.In(beijing.Zone).Format("2006-01-02 15:04") }
