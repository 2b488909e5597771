package reinstate

import (
	"dengbei/node/config"
	"dengbei/node/internal/host/programs"
	"dengbei/node/internal/people/settings"
	"dengbei/node/status/message"
)

func programsOf(c config.Config) (all []proposal) {
	for _, name := range programs.InUse(c) {
		all = append(all, proposal{Entry: settings.Entry{Kind: program, Name: name, Manual: true}})
	}
	return all
}

// isPPOCR reports the program that makes up for a missing Tesseract.
func isPPOCR(p proposal) bool { return p.Name == programs.PPOCR }

func missingProgram(p proposal) *message.Message {
	return message.New("proposal.program_missing", "text", p.Name)
}

// Alarms says where this machine does less than the lost one, until that is made up for or two officers have declined it.
func (s *Service) Alarms() (found []error) {
	if !s.current().ProfileFound {
		return nil
	}

	configured, _ := s.configured() // at worst a proposal counts as open
	for _, p := range s.open(configured) {
		if p.Kind == program {
			found = append(found, missingProgram(p))
		}
	}

	if why := s.inspectionReduced(); why != nil {
		found = append(found, why)
	}
	return found
}

// inspectionReduced says why the lost node's inspection settings are not in force after its recovery, unless they are or were declined.
func (s *Service) inspectionReduced() error {
	if !s.current().ProfileFound {
		return nil
	}

	configured, _ := s.configured() // at worst a proposal counts as open
	switch {
	case s.inspectsLess(s.open(configured)):
		return message.New("proposal.inspection_open")
	case s.inspectsLess(configured):
		return message.New("proposal.inspection_restart")
	}
	return nil
}
