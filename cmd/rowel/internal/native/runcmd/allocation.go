package runcmd

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/container/containerenv"
	"github.com/rowelhq/rowel/core/agent/step"
)

// allocation describes the nodes and CPUs of a running job.
type allocation struct {
	job       core.JobID // of a heterogeneous job: the component that has localNode, or else the leader
	attempt   uint32
	nodes     []core.Placement // of a heterogeneous job: the leader's
	localNode string           // node of this process; empty outside the job's nodes
	spool     string           // spool directory of the local agent
	foreign   bool             // this process's own environment does not describe the job
	cancelled bool             // its last step was ended early

	components [][]string // of a heterogeneous job: the nodes of each
	named      *uint32    // the component that the user has named instead of the whole job
}

// firstComponent returns where a step runs by default.
func (a *allocation) firstComponent() uint32 {
	if a.named == nil {
		return 0
	}
	return *a.named
}

// insideJob reports whether this process belongs to a job.
func insideJob() bool { return os.Getenv("ROWEL_JOB_ID") != "" }

// attemptFrom returns the attempt that a job's variables describe. Older agents set only the restart count, which
// does not identify the attempt after a restore.
func attemptFrom(getenv func(string) string) uint32 {
	if attempt, err := strconv.ParseUint(getenv("ROWEL_ATTEMPT"), 10, 32); err == nil {
		return uint32(attempt)
	}
	restarts, _ := strconv.ParseUint(getenv("ROWEL_RESTART_COUNT"), 10, 32) // unset means 0
	return uint32(restarts) + 1
}

// allocationFrom returns the allocation that a job's variables describe.
func allocationFrom(getenv func(string) string) (*allocation, error) {
	id, err := strconv.ParseUint(getenv("ROWEL_JOB_ID"), 10, 64)
	if err != nil {
		return nil, core.Errorf(core.Invalid, "invalid ROWEL_JOB_ID %.80q: expected a job ID", getenv("ROWEL_JOB_ID"))
	}
	a := &allocation{job: core.JobID(id), attempt: attemptFrom(getenv), localNode: getenv("ROWEL_NODENAME")}
	var leader string
	size, _ := strconv.Atoi(getenv("ROWEL_HET_SIZE")) // unset means 0
	for offset := range min(size, core.MaxComponents) {
		names, err := core.ExpandHosts(getenv("ROWEL_JOB_NODELIST_HET_GROUP_" + strconv.Itoa(offset)))
		if err != nil {
			return nil, err
		}
		a.components, leader = append(a.components, names), "_HET_GROUP_0"
	}
	list, counts := getenv("ROWEL_JOB_NODELIST"+leader), getenv("ROWEL_JOB_CPUS_PER_NODE"+leader)
	names, err := core.ExpandHosts(list)
	if err != nil {
		return nil, err
	}
	cpus, err := expandCounts(counts)
	if err != nil || len(cpus) != len(names) || len(names) == 0 {
		return nil, core.Errorf(core.Invalid,
			"invalid environment of job %d: ROWEL_JOB_NODELIST is %.80q, ROWEL_JOB_CPUS_PER_NODE %.80q", id, list, counts)
	}
	for i, name := range names {
		a.nodes = append(a.nodes, core.Placement{Node: name, Resources: core.Resources{CPUs: cpus[i]}})
	}
	if getenv(containerenv.Inside) != "" && containerenv.Read(os.Environ()).Asked() {
		a.localNode = "" // a container cannot start containers, so hosts start all tasks
	} else if record := getenv("ROWEL_JOB_RECORD"); record != "" {
		a.spool = filepath.Dir(filepath.Dir(record))
	}
	if id, err := strconv.ParseUint(getenv("ROWEL_JOB_ID"+leader), 10, 64); err == nil && a.localNode == "" {
		a.job = core.JobID(id)
	}
	return a, nil
}

// allocationOf returns a job's allocation for a process outside the job. variables are those of jobVariables.
func allocationOf(job *core.Job, variables []string) (*allocation, error) {
	if job.HetLeader() == 0 {
		return &allocation{job: job.ID, attempt: job.Attempt, nodes: job.Placements}, nil
	}
	return allocationFrom(func(name string) string { return lastValue(variables, name) })
}

// expandCounts parses Slurm's per-node counts, such as "4(x2),3".
func expandCounts(text string) (counts []uint32, err error) {
	for part := range strings.SplitSeq(text, ",") {
		number, times, repeated := strings.Cut(strings.TrimSuffix(part, ")"), "(x")
		count, err := strconv.ParseUint(number, 10, 32)
		n := uint64(1)
		if err == nil && repeated {
			n, err = strconv.ParseUint(times, 10, 16)
		}
		if err != nil {
			return nil, fmt.Errorf("invalid count list %.80q: expected a list such as 4(x2),3", text)
		}
		counts = append(counts, slices.Repeat([]uint32{uint32(count)}, int(n))...)
	}
	return counts, nil
}

// connect prepares a call for the way that this process has to the job's nodes: the step manager's socket and the local
// agent on one of them, and direct links or the controllers elsewhere.
func (a *allocation) connect(ctx context.Context, cancel context.CancelCauseFunc, c *cli.Context, call *step.Call) (err error) {
	options := call.Options
	call.Job, call.Attempt, call.Name, options.Allocation = a.job, a.attempt, step.NewName(), a.nodes
	if a.localNode == "" {
		call.Way, options.Managed, err = openStepTransport(ctx, cancel, c, a.job, a.attempt, call.Name, call.Take)
		return err
	}
	options.Managed, options.ManagerWay = step.InManagedJob(), step.DialManager(ctx, call)
	if !options.Managed || options.ManagerWay != nil { // otherwise only a host can clean up after a killed srun
		call.Here = a.localNode
	}
	options.Connect = func(context.Context) (step.Way, error) {
		if a.spool == "" {
			way, _, err := openStepTransport(ctx, cancel, c, a.job, a.attempt, call.Name, call.Take)
			return way, err
		}
		connected := make(chan struct{}, 1)
		way := step.NewAgentWay(a.spool, uint64(a.job), a.attempt, call.Name)
		go func() {
			if err := way.Follow(ctx, func() { notify(connected) }, call.Take); err != nil {
				cancel(err)
			}
		}()
		return way, await(ctx, connected)
	}
	return nil
}

// launchAddress returns the IP address by which the job's nodes reach this machine.
func (a *allocation) launchAddress(environment []string) string {
	list := cmp.Or(lastValue(environment, "ROWEL_NODE_ADDRESSES_HET_GROUP_0"), lastValue(environment, "ROWEL_NODE_ADDRESSES"))
	addresses := strings.Split(list, ",")
	local := slices.IndexFunc(a.nodes, func(p core.Placement) bool { return p.Node == a.localNode })
	if max(0, local) >= len(addresses) {
		return loopback
	}
	address, err := netip.ParseAddr(addresses[max(0, local)])
	if err != nil { // an agent on a Unix socket
		return loopback
	} else if local >= 0 || address.IsLoopback() {
		return address.String()
	}
	// Connecting a UDP socket sends nothing, and chooses the source address for the first node.
	conn, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(netip.AddrPortFrom(address, 9)))
	if err != nil {
		return loopback
	}
	defer conn.Close()
	return conn.LocalAddr().(*net.UDPAddr).IP.String()
}

const loopback = "127.0.0.1"
