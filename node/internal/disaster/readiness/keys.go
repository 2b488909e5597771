package readiness

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"dengbei/node/internal/disaster/recovery"
	"dengbei/node/nodepb"
	"dengbei/node/status/message"
	"dengbei/registry"
)

func (a *assessment) checkKeys() error {
	exposed, err := a.Recovery.NotEscrowed()
	if err != nil {
		return err
	}

	onlyHere, err := a.Recovery.FirstBundleOnlyHere()
	if err != nil {
		return err
	}
	if onlyHere {
		a.problem(blocked, onEscrow, message.New("recoverable.bundle_only_here"))
	}

	recovering, err := a.Repositories.Recovering()
	if err != nil {
		return err
	}

	split := a.shares.GetCentre()
	switch {
	case split == nil:
		a.problem(blocked, onEscrow, message.New("recoverable.never_split"))
	case len(exposed) > 0 && a.Recovery.HasFileFaults(): // a damaged key looks like a new one
		a.problem(blocked, noTopic, message.New("recoverable.key_file"))
	case len(exposed) > 0 && recovering: // a split is refused until then, and the old shares are needed
		a.problem(blocked, noTopic, message.New("recoverable.not_recovered"))
	case len(exposed) > 0:
		a.problem(blocked, onEscrow, message.New("recoverable.new_keys"))
	default:
		a.checkHolders(split, recovery.TooFew(split, false))
		a.explain(whoOpens(split))
	}
	return nil
}

// checkHolders wants every share with its holder: a split with just enough of them does not survive the loss of one file.
func (a *assessment) checkHolders(split *nodepb.SplitStatus, tooFew error) {
	if !recovery.Held(split) && !split.GetEarlierHeld() {
		a.problem(blocked, onEscrow, tooFew)
	}

	departed, waiting := recovery.Unheld(split)
	if len(departed) > 0 {
		a.problem(atRisk, onEscrow, message.New("recoverable.departed", "names", strings.Join(departed, "、")))
	}
	if len(waiting) > 0 {
		a.problem(atRisk, onEscrow, message.New("recoverable.uncollected", "names", strings.Join(waiting, "、")))
	}
}

func whoOpens(split *nodepb.SplitStatus) *message.Message {
	var people []string
	envelope := false
	for _, h := range split.GetHolders() {
		switch {
		case h.GetClosed() || len(h.GetDownloads()) == 0:
		case h.GetAccount() == recovery.Envelope:
			envelope = true
		default:
			people = append(people, h.GetName())
		}
	}

	n, names := fmt.Sprint(split.GetThreshold()), strings.Join(people, "、")
	switch {
	case len(split.GetHolders()) == 0:
		return message.New("recoverable.by_unnamed", "n", n)
	case !recovery.Held(split):
		return message.New("recoverable.by_earlier")
	case envelope:
		return message.New("recoverable.by_envelope", "n", n, "names", names)
	}
	return message.New("recoverable.by_holders", "n", n, "names", names)
}

func (a *assessment) checkCA(ctx context.Context) error {
	if !a.route.NeedsCAShares() {
		return a.checkMovedCA()
	}

	if a.shares.GetCaReplacing() || a.Cluster.HoldsRecoveredCA(ctx) {
		a.problem(atRisk, onEscrow, message.New("recoverable.ca_replacing"))
	}
	if split := a.shares.GetCa(); split != nil { // else the route has an obstacle
		a.checkHolders(split, recovery.TooFew(split, true))
		a.explain(whatOpensCA(a.shares.GetCentre(), split))
	}
	return nil
}

// whatOpensCA asks for further shares only if they were handed out apart from the centre's: one download is one file.
func whatOpensCA(centre, ca *nodepb.SplitStatus) *message.Message {
	oneFile := func(x, y *nodepb.ShareHolder) bool {
		sameTime := func(p, q *nodepb.Occurrence) bool { return p.GetAtMillis() == q.GetAtMillis() }
		return x.GetAccount() != "" && x.GetAccount() == y.GetAccount() && slices.EqualFunc(x.GetDownloads(), y.GetDownloads(), sameTime)
	}
	if len(ca.GetHolders()) > 0 && slices.EqualFunc(centre.GetHolders(), ca.GetHolders(), oneFile) {
		return message.New("recoverable.ca_in_files")
	}
	return message.New("recoverable.with_ca", "n", fmt.Sprint(ca.GetThreshold()))
}

// checkMovedCA looks for a CA that another centre may have recovered from shares. That invites nobody until it is replaced, and cannot be
// split either, so a bundle from its present server rules this out.
func (a *assessment) checkMovedCA() error {
	bundles, err := a.state.CAEscrows()
	if err != nil {
		return err
	}
	holder, present := a.route.CAHolder, a.Cluster.CAFingerprint()
	bundles = slices.DeleteFunc(bundles, func(b registry.CAEscrow) bool { return b.Fingerprint != present })

	splitThere := slices.ContainsFunc(bundles, func(b registry.CAEscrow) bool {
		return b.Entry.GetCode() == holder.GetCode() && b.Entry.GetRegisteredAtMillis() >= holder.GetEnrolledAtMillis()
	})
	if len(bundles) > 0 && !splitThere {
		a.task(atRisk, onNetwork, message.New("recoverable.ca_moved", "names", a.namesOf(holder.GetCode())))
	}
	return nil
}
