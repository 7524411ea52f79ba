package abi

// CheckRequest is the JSON input of a health check.
type CheckRequest struct {
	Node  string `json:"node"`
	Now   int64  `json:"now"` // Unix milliseconds; the guest's own clock is not real
	Facts Facts  `json:"facts"`

	// Commands has the results of the granted commands that this node defines. It requires InputCommands.
	Commands []CommandResult `json:"commands,omitempty"`

	Data *Data `json:"-"` // the feeds, and the check's state on this node; in a guest it is nil, and its methods work
}

// Facts holds the agent's measurements of its node. Unavailable measurements are omitted.
type Facts struct {
	CPUs          uint32       `json:"cpus"`                    // CPUs offered to jobs
	MemoryMiB     *uint64      `json:"memory_mib,omitempty"`    // total memory
	AvailableMiB  *uint64      `json:"available_mib,omitempty"` // memory available without swapping
	SwapMiB       *uint64      `json:"swap_mib,omitempty"`
	SwapFreeMiB   *uint64      `json:"swap_free_mib,omitempty"`
	Load1         float64      `json:"load1"`                     // load average over one minute
	Load5         float64      `json:"load5"`                     // over five minutes
	Load15        float64      `json:"load15"`                    // over fifteen minutes
	Jobs          uint32       `json:"jobs"`                      // jobs running on this node
	BootID        string       `json:"boot_id"`                   // changes at each reboot
	UptimeSeconds uint64       `json:"uptime_seconds"`            // time since boot
	Kernel        string       `json:"kernel"`                    // kernel release, such as 6.18.0
	Version       string       `json:"version"`                   // of the agent
	ClockOffset   *int64       `json:"clock_offset_ms,omitempty"` // how far the node's clock is ahead of the leader's
	GPUs          *uint32      `json:"gpus,omitempty"`            // GPUs bound to a compute driver
	PCI           []PCIDevice  `json:"pci,omitempty"`
	FailedUnits   []string     `json:"failed_units,omitzero"` // names of failed systemd units; nil: not measured
	Filesystems   []Filesystem `json:"filesystems,omitempty"`

	// OtherFilesystems has the mounts that Filesystems leaves out, because they belong to the system or to one user: those
	// in /dev, /proc, /run and /sys, in an automounter's directory, and users' FUSE mounts. Since ABI 1.8.
	OtherFilesystems []Filesystem `json:"other_filesystems,omitempty"`

	Labels map[string]string `json:"labels,omitempty"`

	Running []NodeJob `json:"running,omitempty"` // the jobs that have processes on this node, by ID
}

// NodeJob is a job on the node of a health check.
type NodeJob struct {
	ID      uint64 `json:"id"`
	Attempt uint32 `json:"attempt"`

	// GPUs names its GPUs as the vendor's tools do: by their index on the node, or by UUID.
	GPUs []string `json:"gpus,omitempty"`
}

// PCIDevice is a PCI device as the kernel reports it.
type PCIDevice struct {
	Address string `json:"address"`          // such as 0000:3b:00.0
	Class   string `json:"class"`            // six hexadecimal digits: 030200 is a GPU without a display
	Vendor  string `json:"vendor"`           // four hexadecimal digits: 10de is NVIDIA
	Device  string `json:"device"`           // four hexadecimal digits
	Driver  string `json:"driver,omitempty"` // empty: no driver is bound
}

// Filesystem is the disk usage of one mounted file system.
type Filesystem struct {
	Path       string `json:"path"`
	SizeMiB    uint64 `json:"size_mib"`
	FreeMiB    uint64 `json:"free_mib"` // available to unprivileged users
	Inodes     uint64 `json:"inodes"`   // 0: the file system does not count inodes
	InodesFree uint64 `json:"inodes_free"`
	ReadOnly   bool   `json:"read_only,omitempty"`
	Silent     bool   `json:"silent,omitempty"` // the file system hangs; no other value is known
}

// The verdicts of a health check: healthy (fit) or unhealthy (unfit).
const (
	VerdictFit   = "fit"
	VerdictUnfit = "unfit"
)

// CheckAnswer is the JSON answer of a health check.
type CheckAnswer struct {
	Verdict string `json:"verdict"`
	Reason  string `json:"reason,omitempty"` // why the node is unhealthy: one sentence, at most MaxSentence bytes

	// Closed means that an unhealthy node is only closed to new jobs. Otherwise it is broken. Since ABI 1.8.
	Closed bool `json:"closed,omitempty"`

	Values *CheckValues `json:"values,omitempty"`
}

// The limits of CheckValues. A name consists of a-z, 0-9 and '_'.
const (
	MaxValues      = 32   // of the node, and of each job
	MaxTotalValues = 2048 // in one answer
	MaxValueName   = 63   // bytes
)

// CheckValues holds the finite numbers that a health check publishes, by name. They replace those of its last run.
type CheckValues struct {
	Node map[string]float64            `json:"node,omitempty"`
	Jobs map[uint64]map[string]float64 `json:"jobs,omitempty"` // only of jobs in Facts.Running
}

// SetNode publishes a value of the node.
func (v *CheckValues) SetNode(name string, value float64) {
	if v.Node == nil {
		v.Node = map[string]float64{}
	}
	v.Node[name] = value
}

// SetJob publishes a value of a job on the node.
func (v *CheckValues) SetJob(job uint64, name string, value float64) {
	if v.Jobs == nil {
		v.Jobs = map[uint64]map[string]float64{}
	}
	if v.Jobs[job] == nil {
		v.Jobs[job] = map[string]float64{}
	}
	v.Jobs[job][name] = value
}

// MaxSentence is the size limit of a one-sentence reason from a health check or an admission rule, in bytes.
const MaxSentence = 1024
