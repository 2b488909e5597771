package intake

// AgentElement is the metadata element in which an agent names itself in a version of a series. Versions expire only for those of the
// same agent.
const AgentElement = "提交代理"

// CaseKeyElement is the metadata element by which the versions of a case that an agent has taken are known as one item: the job's name, a
// slash and the case's ID.
const CaseKeyElement = "报送标识"
