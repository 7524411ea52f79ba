package core

import "time"

// PowerState says why a node's agent is expected to be absent. It is empty for a node that is on.
type PowerState string

// The power states. A node in one of them accepts no jobs.
const (
	PoweringDown PowerState = "powering_down"
	PoweredDown  PowerState = "powered_down"
	PoweringUp   PowerState = "powering_up"
	Rebooting    PowerState = "rebooting"
)

// ReasonPowerUp is the pending reason of a job whose chosen nodes are being powered up.
const ReasonPowerUp Reason = "PowerUp"

// Power is a node's power state and its pending reboot, from feature level 5.
type Power struct {
	State  PowerState
	Since  time.Time // of the last change of State, or of the last WantNodes while the node was on
	Wanted bool      // a job waits until the node is powered up; if it is on, until the job's other nodes are
	Reboot Reboot

	// These are set from feature level 6.
	Request PowerRequest // PowerUp or PowerDown, until an automation takes that step; or PowerResume
	Call    string       // the CommandCall of the step to State; it may have ended
	Job     JobID        // that has last asked for the node, until it is up or powers down

	// These are what an operator or a cloud's program has set to identify the node's machine. A cloud node loses them
	// when it is powered down. Connections use Node.Address.
	Address, Hostname string
}

// PowerRequest is an operator's order about a node's power. An automation carries it out.
type PowerRequest string

// The orders. Powering down on request also ends a drain.
const (
	PowerUp        PowerRequest = "up"
	PowerDown      PowerRequest = "down"       // once the node is idle
	PowerDownASAP  PowerRequest = "down_asap"  // it accepts no jobs until then
	PowerDownForce PowerRequest = "down_force" // its jobs end as after a node failure

	// PowerResume marks a node that was resumed while it was powering down. It is powered down when its command ends.
	PowerResume PowerRequest = "resume"
)

// PowerNodes gives an order about the power of nodes, or records the addresses of their machines, or both.
// It changes all or none. Result: nil.
type PowerNodes struct {
	Names      []string
	Request    PowerRequest // empty: none
	Reason, By string

	Addresses, Hostnames []string // each has none, or one for each name
}

// Reboot is a request to reboot a node once it is idle. It lasts until the node is back.
type Reboot struct {
	By     string // empty: there is none
	Reason string
	ASAP   bool // the node accepts no jobs until then
	Next   string
}

// The values of Reboot.Next. Without one, a drained node stays drained.
const (
	RebootThenResume = "resume"
	RebootThenDrain  = "drain"
)

// Asleep reports whether the node is powering down, powered down or powering up, so that a job can wait for it.
func (p *Power) Asleep() bool { return p.State != "" && p.State != Rebooting }

// why describes what keeps jobs away, or is empty.
func (p *Power) why() string {
	switch {
	case p.State == Rebooting:
		return "rebooting: " + p.Reboot.Reason
	case p.State == PoweredDown:
		return "powered down"
	case p.State == PoweringDown:
		return "powering down"
	case p.State == PoweringUp:
		return "powering up"
	case p.Reboot.ASAP:
		return "waiting to reboot: " + p.Reboot.Reason
	case p.Request == PowerDown:
		return "powering down"
	}
	return ""
}

// RebootNodes requests a reboot of nodes, or withdraws one that has not begun. It changes all or none. Result: nil.
type RebootNodes struct {
	Names  []string
	Reboot Reboot
	Cancel bool
}

// WantNodes records that a job waits for nodes that are powered down, and for idle ones with them. It ignores other
// nodes. Result: nil.
type WantNodes struct {
	Names []string
	Jobs  []JobID // for each name; from feature level 6
}

// CloudNode is the size of nodes that exist, powered down, before their agent has ever registered.
type CloudNode struct {
	CPUs      uint32 `json:"cpus,omitempty"`
	MemoryMiB uint64 `json:"memory_mib,omitempty"`
	Gres      string `json:"gres,omitempty"`
	Threads   uint32 `json:"threads_per_core,omitempty"`

	// Dynamic marks nodes that a command has created, and that "scontrol reconfigure" therefore keeps. Feature level 8.
	Dynamic bool `json:"dynamic,omitempty"`
}

func (c *specChecker) checkCloudNode(at string, n CloudNode) {
	if n == (CloudNode{}) {
		return
	}
	if n.CPUs == 0 || n.CPUs > MaxTasksPerJob || n.CPUs%max(n.Threads, 1) != 0 || n.Threads > MaxThreadsPerCore {
		c.add(at+".cpus", "spec_cloud_cpus_invalid", MaxTasksPerJob)
	}
	if n.MemoryMiB == 0 || n.MemoryMiB > MaxMemoryMiB {
		c.add(at+".memory_mib", "spec_cloud_memory_missing")
	}
	if _, err := ParseGres(n.Gres); err != nil {
		c.add(at+".gres", "in_value", err)
	}
}

func (RebootNodes) command() {}
func (WantNodes) command()   {}
func (PowerNodes) command()  {}
