package recordinfo

import (
	"dengbei/node/internal/trust/keyring"
	"dengbei/registry/intake"
)

// SealedAgent has the [intake.AgentElement] of a record.
const SealedAgent = "agent"

// maxAgentBytes bounds what a unit can have every centre keep. The agent's own names are shorter.
const maxAgentBytes = 300

// SealAgent adds to the hidden fields of a new record which agent has made it, if it says so.
func SealAgent(hidden keyring.Hidden, rec *intake.Record) {
	if agent := AgentOf(rec); agent != "" {
		hidden.Fields[SealedAgent] = agent
	}
}

// AgentOf returns the agent that a record names, or "".
func AgentOf(rec *intake.Record) (agent string) {
	for _, e := range rec.Metadata {
		if e.Name == intake.AgentElement && len(e.Value) <= maxAgentBytes {
			agent = e.Value
		}
	}
	return agent
}
