package recovery

import (
	"slices"
	"strings"
	"time"
)

// AtSuperior returns whether the share of each holder at a superior centre is ready, collected or untried, and whether a recovery is due.
func (s *Service) AtSuperior() (states map[string]string, recovering bool) {
	recovering, _ = s.repos.Recovering() // the alarms have the errors
	if !slices.ContainsFunc(s.handedOut().Centre.Holders, func(x holder) bool { return strings.Contains(x.Account, "@") }) {
		return nil, recovering
	}
	all, _ := s.Shares()
	states = map[string]string{}
	for i, h := range all.GetCentre().GetHolders() {
		switch {
		case !strings.Contains(h.GetAccount(), "@"), h.GetLost():
		case len(h.GetDownloads()) == 0:
			states[h.GetAccount()] = "ready"
		case NeverTried(all.GetCentre(), i+1), untriedSince(all.GetCentre(), i+1, time.Now()) != 0:
			states[h.GetAccount()] = "untried"
		default:
			states[h.GetAccount()] = "collected"
		}
	}
	return states, recovering
}
