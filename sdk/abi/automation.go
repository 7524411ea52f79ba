package abi

import "slices"

// The inputs of an automation. The first four select events; the others add to a request.
const (
	InputJobStarts  = "job-starts"  // EventSubmitted and EventStarted
	InputJobEnds    = "job-ends"    // EventEnded and EventRequeued
	InputNodeEvents = "node-events" // from EventNodeUp to EventWanted
	InputHealth     = "health"      // EventUnhealthy and EventHealthy

	InputNodes      = "nodes"      // AutomationRequest.Nodes
	InputMeasured   = "measured"   // AutomationRequest.Running
	InputAllowances = "allowances" // AutomationRequest.Allowances

	// Since ABI 1.5.
	InputPending  = "pending"  // AutomationRequest.Pending
	InputRequests = "requests" // JobInfo.Request
	InputBudgets  = "budgets"  // AutomationRequest.Budgets, JobInfo.Charge and EventUsageReset

	InputReservations = "reservations" // AutomationRequest.Reservations; since ABI 1.7

	InputTaskFailures = "task-failures" // EventTaskFailed, and EventEnding for salloc and srun; since ABI 1.8
)

// AutomationInputs returns the inputs that an automation can declare, besides state and feeds.
func AutomationInputs() []string {
	return []string{
		InputJobStarts, InputJobEnds, InputNodeEvents, InputHealth, InputNodes, InputMeasured, InputAllowances, InputPending,
		InputRequests, InputBudgets, InputReservations, InputTaskFailures,
	}
}

// The kinds of Event.
const (
	EventSubmitted = "submitted" // once for a whole array
	EventStarted   = "started"
	EventRequeued  = "requeued" // Job is the attempt that ended
	EventEnded     = "ended"

	EventNodeUp   = "node_up" // its agent registered for the first time or after a restart, or answers again
	EventNodeDown = "node_down"
	EventDrained  = "drained" // by an operator, an agent or an automation
	EventResumed  = "resumed"
	EventPower    = "power"  // NodeInfo.Power or PowerRequest changed, its command has ended, or it is due to power down
	EventWanted   = "wanted" // a job waits for this node, which is powered down or idle

	EventUnhealthy = "unhealthy" // since ABI 1.8 also when the check's severity on the node may have changed
	EventHealthy   = "healthy"

	// An automation always gets these two, about its own actions.
	EventResult  = "result" // of a command, a signal or a submission with a tag
	EventRefused = "refused"

	// EventEnding is sent to an automation that has the grant of ActionHoldEnd, when a batch job has exited by itself.
	// The job stays COMPLETING until this call is committed, or for as long as ActionHoldEnd asks. Since ABI 1.5.
	//
	// With only the grant of ActionBlame, it is sent for jobs that have not succeeded, and one with a single node frees
	// that node meanwhile.
	EventEnding = "ending"

	// EventChecked is the result of ActionCheck. It holds a job's end open as EventEnding does. Since ABI 1.7.
	EventChecked = "checked"

	// EventTaskFailed is sent when a step of a running job has its first failed task, at most every few seconds for one
	// job. It requires InputTaskFailures and the grant of ActionBlame. Since ABI 1.8.
	EventTaskFailed = "task_failed"

	// EventUsageReset requires InputBudgets. Since ABI 1.5.
	EventUsageReset = "usage_reset"
)

// The values of NodeInfo.Power. A node that is on has none.
const (
	PoweringDown = "powering_down"
	PoweredDown  = "powered_down"
	PoweringUp   = "powering_up"
	Rebooting    = "rebooting"
)

// The values of NodeInfo.PowerRequest.
const (
	PowerUp   = "up"
	PowerDown = "down"
)

// The most events and pending jobs in one request.
const (
	MaxEvents  = 256
	MaxPending = 1024
)

// AutomationRequest is the input of one call of an automation. Times are in Unix milliseconds.
type AutomationRequest struct {
	Now    int64   `json:"now"`
	Timer  bool    `json:"timer,omitempty"`  // WakeAt has come, or the automation has just been loaded
	Behind bool    `json:"behind,omitempty"` // after lost events or a restore: reconcile with Nodes and Running. Implies Timer
	More   bool    `json:"more,omitempty"`   // further events wait; the other inputs already reflect them
	Events []Event `json:"events,omitempty"` // oldest first

	Nodes      []NodeInfo  `json:"nodes,omitempty"`      // with Timer; requires InputNodes
	Running    []JobInfo   `json:"running,omitempty"`    // with Timer; requires InputMeasured
	Allowances []Allowance `json:"allowances,omitempty"` // requires InputAllowances

	// Pending comes with Timer, and requires InputPending. If MorePending is set, the next timer call continues the list.
	Pending     []JobInfo `json:"pending,omitempty"`
	MorePending bool      `json:"more_pending,omitempty"`

	// Budgets requires InputBudgets. It has the new and removed budgets and those that the events concern, and with Timer
	// all. It is empty with More. A call can have only budgets.
	Budgets []Budget `json:"budgets,omitempty"`

	Reservations []ReservationInfo `json:"reservations,omitempty"` // requires InputReservations

	// Grants are those of the activation. That of ActionBlame is left out until the cluster has feature level 9. Since ABI 1.8.
	Grants []string `json:"grants,omitempty"`

	Data *Data `json:"-"` // state and feeds
}

// ReservationInfo describes an advance reservation that has not ended. Of one that repeats, it has the current or the
// next occurrence.
type ReservationInfo struct {
	Name        string   `json:"name"`
	Start       int64    `json:"start"`
	End         int64    `json:"end"`
	Nodes       []string `json:"nodes,omitempty"`
	Users       []string `json:"users,omitempty"`
	Accounts    []string `json:"accounts,omitempty"`
	Maintenance bool     `json:"maintenance,omitempty"`
	Repeats     bool     `json:"repeats,omitempty"`
	RunningJobs uint32   `json:"running_jobs,omitempty"` // that hold resources in it
	PendingJobs uint32   `json:"pending_jobs,omitempty"` // that name it
}

// Event is one thing that happened. Its job and node are as they are now.
type Event struct {
	Kind   string    `json:"kind"`
	At     int64     `json:"at"`
	Job    *JobInfo  `json:"job,omitempty"`
	Node   *NodeInfo `json:"node,omitempty"`
	Check  string    `json:"check,omitempty"`  // of a health event
	Reason string    `json:"reason,omitempty"` // why a node is out of service, an action was refused or a command failed

	// Of EventResult and EventRefused.
	Tag      string   `json:"tag,omitempty"`
	Nodes    []string `json:"nodes,omitempty"`
	ExitCode int32    `json:"exit_code,omitempty"` // -1: the command did not exit by itself
	Output   string   `json:"output,omitempty"`    // the first 4 KiB of its standard output

	Reset *UsageReset `json:"reset,omitempty"` // of EventUsageReset

	// Faults is of EventChecked, with at most 64. Nodes then has those that did not run their checks in time.
	Faults []NodeFault `json:"faults,omitempty"`
}

// NodeFault is evidence against a node.
type NodeFault struct {
	Node   string `json:"node"`
	Cause  string `json:"cause"` // the name of a health check, CauseDown or CauseDrained
	Reason string `json:"reason"`

	// InService means that the node still accepts jobs, as when the drain limit is reached.
	InService bool `json:"in_service,omitempty"`

	// Closed means that the node is only closed to new jobs: the check says so, or has not failed often enough yet.
	// Otherwise it is broken. Since ABI 1.8.
	Closed bool `json:"closed,omitempty"`
}

// The causes of a NodeFault that are no health checks.
const (
	CauseDown    = "down"    // the node does not respond
	CauseDrained = "drained" // it has drained itself when the job ended, as by a failed epilog
)

// TaskFailure is the task of a job that failed first.
type TaskFailure struct {
	Step     uint32 `json:"step"`
	Task     uint32 `json:"task"`
	Node     string `json:"node"`
	At       int64  `json:"at"`
	ExitCode int32  `json:"exit_code,omitempty"`
	Signal   int32  `json:"signal,omitempty"`
}

// HoldsEnds reports whether an automation with these grants gets EventEnding for a job that has exited in a state.
func HoldsEnds(grants []string, state string) bool {
	return slices.Contains(grants, GrantActionPrefix+ActionHoldEnd) ||
		(state != "COMPLETED" && slices.Contains(grants, GrantActionPrefix+ActionBlame))
}

// JobInfo describes one attempt of a job. Its sizes are totals: as allocated, or as requested if it has not started.
type JobInfo struct {
	ID         uint64 `json:"id"`
	Attempt    uint32 `json:"attempt"`
	ArrayID    uint64 `json:"array_id,omitempty"`
	ArrayIndex uint32 `json:"array_index,omitempty"`
	Elements   uint32 `json:"elements,omitempty"` // unstarted array elements that the record stands for

	Name      string   `json:"name"`
	User      string   `json:"user"`
	UID       uint32   `json:"uid"`
	Account   string   `json:"account,omitempty"`
	Parents   []string `json:"parent_accounts,omitempty"` // nearest first
	QOS       string   `json:"qos,omitempty"`
	Partition string   `json:"partition"`
	Comment   string   `json:"comment,omitempty"`
	WorkDir   string   `json:"work_dir,omitempty"`
	Hints     []string `json:"hints,omitempty"` // KEY=VALUE, including annotations

	State    string `json:"state"` // such as "RUNNING" or "NODE_FAIL"
	Message  string `json:"message,omitempty"`
	ExitCode int32  `json:"exit_code"`
	Signal   int32  `json:"signal,omitempty"`

	Nodes           []string `json:"nodes,omitempty"`
	CPUs            uint64   `json:"cpus"`
	MemoryMiB       uint64   `json:"memory_mib"`
	GPUs            uint64   `json:"gpus"`
	Shards          uint64   `json:"shards,omitempty"`            // of shared GPUs, which GPUs does not count
	SharedMilliGPUs uint64   `json:"shared_milli_gpus,omitempty"` // those shards in thousandths of a GPU, once it has started; since ABI 1.6
	Billing         uint64   `json:"billing"`

	TimeSeconds uint64 `json:"time_seconds,omitempty"` // its limit; 0: none
	Submitted   int64  `json:"submitted"`
	Start       int64  `json:"start,omitempty"`
	End         int64  `json:"end,omitempty"`
	RunSeconds  uint64 `json:"run_seconds"` // without suspensions

	// The usage of a finished job, or the last measurement of one in AutomationRequest.Running.
	Measured        int64              `json:"measured,omitempty"` // when; 0: there is no measurement
	CPUMilliseconds uint64             `json:"cpu_milliseconds,omitempty"`
	MemoryBytes     uint64             `json:"memory_bytes,omitempty"` // the peak
	Values          map[string]float64 `json:"values,omitempty"`       // published by health checks

	// Since ABI 1.5.
	Reason      string      `json:"reason,omitempty"` // such as "Dependency"
	Held        bool        `json:"held,omitempty"`
	Interactive bool        `json:"interactive,omitempty"` // of salloc or srun
	HetLeader   uint64      `json:"het_leader,omitempty"`  // of a heterogeneous job's component: the ID of the first
	Request     *Submission `json:"request,omitempty"`     // without Script, Argv and Environment; requires InputRequests
	Charge      *Charge     `json:"charge,omitempty"`      // once it has started; requires InputBudgets

	Partitions []string `json:"partitions,omitempty"` // of a pending job with a partition list: all of them; since ABI 1.7

	// Since ABI 1.7.
	FirstFailure *TaskFailure `json:"first_failure,omitempty"` // only of a task that srun has started
	FailedNode   string       `json:"failed_node,omitempty"`   // of a NODE_FAIL, like the next two
	Cause        string       `json:"cause,omitempty"`
	Blamed       bool         `json:"blamed,omitempty"` // by ActionBlame
	NoRequeue    bool         `json:"no_requeue,omitempty"`

	EndHeld bool `json:"end_held,omitempty"` // it has exited, and State is how it would end; since ABI 1.8

	// JSON is the text from which the SDK decoded the other fields.
	JSON string `json:"-"`
}

// NodeInfo describes a node.
type NodeInfo struct {
	Name       string   `json:"name"`
	Partitions []string `json:"partitions,omitempty"`
	CPUs       uint32   `json:"cpus"`
	GPUs       uint32   `json:"gpus,omitempty"`
	Jobs       []uint64 `json:"jobs,omitempty"`       // that hold resources on it
	IdleSince  int64    `json:"idle_since,omitempty"` // without jobs; no earlier than the last change of leader

	Down      bool     `json:"down,omitempty"`
	DrainedBy string   `json:"drained_by,omitempty"` // a user, "agent" or "plugin:NAME"; empty: not drained
	Unhealthy []string `json:"unhealthy,omitempty"`  // the health checks that keep it out of service
	Reason    string   `json:"reason,omitempty"`     // why it accepts no jobs

	Power      string `json:"power,omitempty"`
	PowerSince int64  `json:"power_since,omitempty"`
	Wanted     bool   `json:"wanted,omitempty"`         // a job waits until it, or the job's other nodes, are powered up
	RebootDue  bool   `json:"reboot_pending,omitempty"` // it reboots once it is idle

	// Since ABI 1.5.
	PowerRequest   string `json:"power_request,omitempty"`   // of an operator: PowerUp or PowerDown
	CommandPending bool   `json:"command_pending,omitempty"` // the command of its power step or reboot has not ended
	Cloud          bool   `json:"cloud,omitempty"`           // the specification declares it as a cloud node
	SetDown        bool   `json:"set_down,omitempty"`        // its drain has also ended its jobs, as State=DOWN does
	Agent          string `json:"agent,omitempty"`           // changes whenever its agent starts

	// Since ABI 1.5. Failing also has the checks that have not failed often enough yet, or that the drain limit holds back.
	Failing      []string `json:"failing,omitempty"`       // the health checks whose last run failed
	CheckSeconds int64    `json:"check_seconds,omitempty"` // the longest interval of the checks in Unhealthy and Failing

	Closed []string `json:"closed,omitempty"` // those of Unhealthy and Failing that do not find it broken; since ABI 1.8

	Values map[string]float64 `json:"values,omitempty"` // published by health checks
}

// The resources of an Allowance.
const (
	ResourceCPU     = "cpu"
	ResourceGPU     = "gpu"
	ResourceBilling = "billing"
)

// Allowance is what the jobs of an account and its sub-accounts may still reserve of one resource, in resource-seconds.
// A start takes the job's size times its time limit, and waits while that exceeds Left.
type Allowance struct {
	Account  string `json:"account"`
	Resource string `json:"resource"`
	Left     int64  `json:"left"`
	Reserved int64  `json:"reserved"` // size times time limit of the jobs that run now
}

// PowerWeight is added to the weight that a policy sees of a node that is not on: once if it is powering up, and up to
// four times the further it is from that.
const PowerWeight = 1 << 29

// EventInput returns the input that delivers a kind of event, or "" if the kind needs none or is unknown.
func EventInput(kind string) string {
	switch kind {
	case EventSubmitted, EventStarted:
		return InputJobStarts
	case EventEnded, EventRequeued:
		return InputJobEnds
	case EventNodeUp, EventNodeDown, EventDrained, EventResumed, EventPower, EventWanted:
		return InputNodeEvents
	case EventUnhealthy, EventHealthy:
		return InputHealth
	case EventUsageReset:
		return InputBudgets
	case EventTaskFailed:
		return InputTaskFailures
	}
	return ""
}
