package intake

// AgentElement is the metadata element in which an agent names itself in a version of a series. Versions expire only for those of the
// same agent.
const AgentElement = "提交代理"
