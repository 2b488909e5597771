package reinstate

import (
	"slices"
	"time"

	"dengbei/node/config"
	"dengbei/node/internal/people/settings"
)

// stricterSettings returns those of the proposed settings that forbid something which is allowed now, and the configuration with them.
// These need no file and no restart.
func stricterSettings(all []proposal, now config.Config) (entries []settings.Entry, next config.Config) {
	next = now
	take := func(key string) {
		p, _ := find(all, string(settings.Setting)+":"+key)
		entries = append(entries, p.Entry)
	}

	if allowed := setting[*bool](all, "automatic_verification"); allowed != nil && !*allowed && now.AutomaticVerification {
		next.AutomaticVerification = false
		take("automatic_verification")
	}
	if wait := setting[time.Duration](all, "disposal_wait"); wait > now.DisposalWait {
		next.DisposalWait = wait
		take("disposal_wait")
	}
	if keep := setting[time.Duration](all, "keep_converted"); keep > now.KeepConverted {
		next.KeepConverted = keep
		take("keep_converted")
	}
	if copies := setting[int](all, "certificate_copies"); copies > now.CertificateCopies {
		next.CertificateCopies = copies
		take("certificate_copies")
	}
	return entries, next
}

// tightenSettings writes the stricter settings into the configuration. If the file cannot be written they hold all the same, and stay
// proposed.
func (s *Service) tightenSettings(all []proposal) (changed bool) {
	entries, _ := stricterSettings(all, s.c.Node.Current())
	if err := s.c.Settings.PutOwn(entries); err != nil {
		s.c.Log.Warn("stricter settings of the lost node hold, but are not in the configuration file", "err", err)
		s.holdSettings(all)
	}
	return len(entries) > 0
}

// holdSettings puts the stricter settings in force until the node stops.
func (s *Service) holdSettings(all []proposal) {
	if entries, next := stricterSettings(all, s.c.Node.Current()); len(entries) > 0 {
		s.c.Node.Reload(next)
	}
}

// inspectsLess reports whether proposed inspection settings ask for something that this node does not do.
func (s *Service) inspectsLess(all []proposal) bool {
	return checksMore(setting[config.Inspection](all, "inspection"), s.c.Node.Current().Inspection)
}

// checksMore reports whether a asks for something where b has the default.
func checksMore(a, b config.Inspection) bool {
	hasRules := func(u config.UnitScheme) bool { return u.MetadataScheme != "" || u.CodeRule != "" }
	return a.Scheme != "" && b.Scheme == "" ||
		a.MetadataScheme != "" && b.MetadataScheme == "" ||
		a.Clamd != "" && b.Clamd == "" ||
		a.OCREveryPage && !b.OCREveryPage ||
		slices.ContainsFunc(a.Units, hasRules) && !slices.ContainsFunc(b.Units, hasRules)
}
