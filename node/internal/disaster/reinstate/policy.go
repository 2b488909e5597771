package reinstate

import (
	"time"

	"go.yaml.in/yaml/v3"

	"dengbei/node/internal/host/beijing"
	"dengbei/node/internal/people/settings"
	"dengbei/node/internal/trust/approval"
)

// policyTerms is the value of a proposed auto-approval policy. It has no signature, so it decides nothing until it is accepted.
type policyTerms struct {
	Name        string   `yaml:"name"`
	Registrant  string   `yaml:"registrant"`
	Results     []string `yaml:"results"`
	ExceptBatch string   `yaml:"except_batch,omitempty"`
	ValidUntil  string   `yaml:"valid_until"` // Beijing time, as officers read it
}

// signedPolicy returns this node's policy, also if it has ended. One that cannot be read decides nothing, and is left out.
func (s *Service) signedPolicy() []proposal {
	keys, err := s.c.Keys.Deciding()
	if err != nil {
		return nil
	}
	a, err := approval.Load(s.c.Node, keys...)
	if err != nil || a == nil {
		return nil
	}

	var terms yaml.Node
	until := a.ValidUntil.In(beijing.Zone).Format(time.DateTime)
	if terms.Encode(policyTerms{a.Name, a.Registrant, a.Results, a.ExceptBatch, until}) != nil {
		return nil
	}
	terms.Style = yaml.FlowStyle // one line, like the settings
	value, err := yaml.Marshal(&terms)
	if err != nil {
		return nil
	}
	return []proposal{{Entry: settings.Entry{Kind: policy, Name: "auto-approval", Value: string(value)}}}
}

// policy returns the proposed policy. One that cannot be read has ended.
func (p proposal) policy() approval.Policy {
	var t policyTerms
	if yaml.Unmarshal([]byte(p.Value), &t) != nil {
		return approval.Policy{}
	}
	until, _ := time.ParseInLocation(time.DateTime, t.ValidUntil, beijing.Zone)
	return approval.Policy{Name: t.Name, Registrant: t.Registrant, Results: t.Results, ExceptBatch: t.ExceptBatch, ValidUntil: until}
}
