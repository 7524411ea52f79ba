package steplink

// ManagerVariable is set in the processes of a job that has a step manager. On the manager's node it holds the address
// of its socket, and on other nodes ViaAgent.
const ManagerVariable = "ROWEL_STEP_MANAGER"

// ViaAgent is the value of ManagerVariable where messages to the manager go through the local agent.
const ViaAgent = "agent"
