package reinstate

import (
	"slices"

	"dengbei/node/config"
	"dengbei/node/internal/host/programs"
	"dengbei/node/internal/people/settings"
	"dengbei/node/message"
)

func programsOf(c config.Config) (all []proposal) {
	for _, name := range programs.InUse(c) {
		all = append(all, proposal{Entry: settings.Entry{Kind: program, Name: name, Manual: true}})
	}
	return all
}

func missingProgram(p proposal) *message.Message {
	return message.New("proposal.program_missing", "text", p.Name)
}

// Alarms says where this machine does less than the lost one, until that is made up for or two officers have declined it.
func (s *Service) Alarms() (found []error) {
	st := s.current()
	if !st.ProfileFound {
		return nil
	}

	configured, _ := s.configured() // at worst a proposal counts as open
	open := s.open(configured)
	for _, p := range open {
		if p.Kind == program {
			found = append(found, missingProgram(p))
		}
	}

	switch running := s.c.Node.Current().Inspection; {
	case checksMore(setting[config.Inspection](open, "inspection"), running):
		found = append(found, message.New("proposal.inspection_open"))
	case checksMore(setting[config.Inspection](configured, "inspection"), running):
		found = append(found, message.New("proposal.inspection_restart"))
	}
	return found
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
