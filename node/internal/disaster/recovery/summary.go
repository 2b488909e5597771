package recovery

import (
	"slices"

	"dengbei/node/internal/trust/keyring"
	"dengbei/registry"
	"dengbei/registry/drill"
)

// EscrowState returns none, outdated, uncollected or held, and "" if that cannot be found out. The alarms then name the cause.
func (s *Service) EscrowState() string {
	shares, err := s.Shares()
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
	case !Held(shares.GetCentre()):
		return "uncollected"
	}
	return "held"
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
