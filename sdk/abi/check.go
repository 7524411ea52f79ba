package abi

// CheckRequest is what a check is shown of its node, as JSON.
type CheckRequest struct {
	Node  string `json:"node"`
	Now   int64  `json:"now"` // Unix milliseconds; the guest's own clock is not real
	Facts Facts  `json:"facts"`

	// Commands has the results of the granted commands that this node defines. It requires InputCommands.
	Commands []CommandResult `json:"commands,omitempty"`

	Data *Data `json:"-"` // the feeds
}

// Facts is what the agent measured on its node. What it could not measure is left out.
type Facts struct {
	CPUs          uint32       `json:"cpus"`                    // that the node offers to jobs
	MemoryMiB     *uint64      `json:"memory_mib,omitempty"`    // of the machine
	AvailableMiB  *uint64      `json:"available_mib,omitempty"` // memory that a program could get without swapping
	SwapMiB       *uint64      `json:"swap_mib,omitempty"`
	SwapFreeMiB   *uint64      `json:"swap_free_mib,omitempty"`
	Load1         float64      `json:"load1"`                     // load average over one minute
	Load5         float64      `json:"load5"`                     // five minutes
	Load15        float64      `json:"load15"`                    // fifteen
	Jobs          uint32       `json:"jobs"`                      // placements that run here
	BootID        string       `json:"boot_id"`                   // changes when the machine starts anew
	UptimeSeconds uint64       `json:"uptime_seconds"`            // since then
	Kernel        string       `json:"kernel"`                    // its release, such as 6.18.0
	Version       string       `json:"version"`                   // of the agent
	ClockOffset   *int64       `json:"clock_offset_ms,omitempty"` // how far the node's clock is ahead of the leader's
	GPUs          *uint32      `json:"gpus,omitempty"`            // that a driver for computing has taken
	PCI           []PCIDevice  `json:"pci,omitempty"`
	FailedUnits   []string     `json:"failed_units,omitzero"` // of systemd, by name; nil: not measured
	Filesystems   []Filesystem `json:"filesystems,omitempty"`

	Labels map[string]string `json:"labels,omitempty"`
}

// PCIDevice is one device as the kernel shows it.
type PCIDevice struct {
	Address string `json:"address"`          // such as 0000:3b:00.0
	Class   string `json:"class"`            // six hexadecimal digits: 030200 is a GPU without a display
	Vendor  string `json:"vendor"`           // four: 10de is NVIDIA
	Device  string `json:"device"`           // four
	Driver  string `json:"driver,omitempty"` // empty: none has taken it
}

// Filesystem is the room on one file system, by the path at which it is mounted.
type Filesystem struct {
	Path       string `json:"path"`
	SizeMiB    uint64 `json:"size_mib"`
	FreeMiB    uint64 `json:"free_mib"` // for who is not root
	Inodes     uint64 `json:"inodes"`   // 0: it does not count them
	InodesFree uint64 `json:"inodes_free"`
	ReadOnly   bool   `json:"read_only,omitempty"`
	Silent     bool   `json:"silent,omitempty"` // it does not answer, and nothing else is known of it
}

// The verdicts of a check.
const (
	VerdictFit   = "fit"
	VerdictUnfit = "unfit"
)

// CheckAnswer is what a check says of a node, as JSON.
type CheckAnswer struct {
	Verdict string `json:"verdict"`
	Reason  string `json:"reason,omitempty"` // of an unfit node: one sentence, at most MaxSentence bytes
}

// MaxSentence is the longest sentence that is taken from a check or an admission rule, in bytes.
const MaxSentence = 1024
