package recovery

import (
	"context"
	"slices"

	"dengbei/node/internal/trust/keyring"
	"dengbei/node/nodepb"
	"dengbei/registry"
	"dengbei/registry/papers/drill"
)

// EscrowState returns none, outdated, departed, uncollected, uncopied or held, and "" if that cannot be found out. The alarms then name the cause.
func (s *Service) EscrowState(ctx context.Context) string {
	shares, err := s.SharesWithAdvice(ctx)
	if err != nil {
		return ""
	}
	switch exposed, err := s.NotEscrowed(); {
	case err != nil:
		return ""
	case shares.GetCentre() == nil:
		return "none"
	case len(exposed) > 0:
		return "outdated"
	}

	state := "held"
	if KeepEarlier(shares) {
		state = "uncopied"
	}
	for _, split := range ownSplitsOf(shares) {
		departed, waiting := Unheld(split)
		if len(departed) > 0 {
			return "departed"
		}
		if len(waiting) > 0 || split != nil && !Held(split) {
			state = "uncollected"
		}
	}
	return state
}

// SharesOpen reports whether enough people hold shares that would open a copy of a repository if this server were lost. What cannot be
// read counts as not held, and has its own alarm.
func (s *Service) SharesOpen(repository string) bool {
	if onlyHere, err := s.unreplicated(); onlyHere != (newBundles{}) || err != nil {
		return false
	}

	// Without its CA, the centre that has it cannot come back.
	if !s.isHeld(false) || s.cluster.HoldsCA() && !s.isHeld(true) {
		return false
	}

	var escrowed []string
	if _, err := s.EscrowedFile().Load(&escrowed); err != nil {
		return false
	}
	return slices.Contains(escrowed, s.keys.Own().Recipient().String()) && s.hasPassword(escrowed, repository)
}

// isHeld reports whether enough people hold shares of the centre's keys, or of the CA.
func (s *Service) isHeld(ofCA bool) bool {
	newest, err := s.newestEscrow(ofCA, "")
	if err != nil {
		return false
	}

	split := s.statusOf(ofCA, newest, s.handedOut(), nil)
	return Held(split) || split.GetEarlierHeld()
}

// Unheld names the holders whose accounts are closed, and those who have not collected their share. Of a split that another server has
// made, neither is known.
func Unheld(split *nodepb.SplitStatus) (departed, waiting []string) {
	for _, h := range split.GetHolders() {
		switch {
		case h.GetAccount() == "" || h.GetAccount() == Envelope:
		case h.GetClosed():
			departed = append(departed, h.GetName())
		case len(h.GetDownloads()) == 0:
			waiting = append(waiting, h.GetName())
		}
	}
	return departed, waiting
}

// LastDrill returns when a centre last tried to get its copies back, or 0. result is empty unless the keys open the report.
func LastDrill(state *registry.State, keys *keyring.Keys, code string) (atMillis int64, result string, err error) {
	drills, err := state.Drills(code)
	for _, d := range slices.Backward(drills) {
		if d.GetKind() == string(drill.Copies) {
			if report, err := OpenDrill(keys, d); err == nil {
				result = string(report.Result())
			}
			return d.GetRegisteredAtMillis(), result, nil
		}
	}
	return 0, "", err
}
