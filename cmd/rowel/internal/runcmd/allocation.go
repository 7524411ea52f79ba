package runcmd

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/step"
)

// allocation describes the nodes and CPUs of a running job.
type allocation struct {
	job       core.JobID
	attempt   uint32
	nodes     []string
	cpus      []uint32 // on each node
	localNode string   // node of this process; empty outside the job's nodes
	spool     string   // spool directory of the local agent
}

// insideJob reports whether this process belongs to a job.
func insideJob() bool { return os.Getenv("ROWEL_JOB_ID") != "" }

func allocationFromEnv() (*allocation, error) {
	id, err := strconv.ParseUint(os.Getenv("ROWEL_JOB_ID"), 10, 64)
	if err != nil {
		return nil, core.Errorf(core.Invalid, "ROWEL_JOB_ID is %.80q, which is no job's number", os.Getenv("ROWEL_JOB_ID"))
	}
	restarts, _ := strconv.ParseUint(os.Getenv("ROWEL_RESTART_COUNT"), 10, 32) // unset means 0
	a := &allocation{job: core.JobID(id), attempt: uint32(restarts) + 1, localNode: os.Getenv("ROWEL_NODENAME")}
	if a.nodes, err = core.ExpandHosts(os.Getenv("ROWEL_JOB_NODELIST")); err != nil {
		return nil, err
	}
	if a.cpus, err = expandCounts(os.Getenv("ROWEL_JOB_CPUS_PER_NODE")); err != nil || len(a.cpus) != len(a.nodes) || len(a.nodes) == 0 {
		return nil,
			core.Errorf(core.Invalid, "the variables of job %d do not say what it has: ROWEL_JOB_NODELIST is %.80q, ROWEL_JOB_CPUS_PER_NODE %.80q",
				id, os.Getenv("ROWEL_JOB_NODELIST"), os.Getenv("ROWEL_JOB_CPUS_PER_NODE"))
	}
	if record := os.Getenv("ROWEL_JOB_RECORD"); record != "" {
		a.spool = filepath.Dir(filepath.Dir(record))
	}
	return a, nil
}

// allocationOf returns a job's allocation for a process outside the job.
func allocationOf(job *core.Job) *allocation {
	a := &allocation{job: job.ID, attempt: job.Attempt}
	for _, on := range job.Placements {
		a.nodes, a.cpus = append(a.nodes, on.Node), append(a.cpus, on.CPUs)
	}
	return a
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
			return nil, fmt.Errorf("%.80q is no list of counts such as 4(x2),3", text)
		}
		counts = append(counts, slices.Repeat([]uint32{uint32(count)}, int(n))...)
	}
	return counts, nil
}

// distribute spreads tasks evenly over the spec's node list, or else over the given number of nodes.
func (a *allocation) distribute(spec *core.JobSpec, nodes uint32) ([]step.Share, error) {
	chosen := a.nodes
	if list := spec.On().NodeList; list != "" {
		listed, err := core.ExpandHosts(list)
		if err != nil {
			return nil, err
		}
		chosen = listed
	} else if nodes > uint32(len(chosen)) {
		return nil, core.Errorf(core.Conflict, "job %d has %d nodes, not %d", a.job, len(chosen), nodes)
	} else {
		chosen = chosen[:nodes]
	}
	var shares []step.Share
	for i, node := range chosen {
		tasks := spec.Tasks / uint32(len(chosen))
		if uint32(i) < spec.Tasks%uint32(len(chosen)) {
			tasks++
		}
		at := slices.Index(a.nodes, node)
		if at < 0 {
			return nil,
				core.Errorf(core.Conflict, "node %s is none of job %d's: it has %s", node, a.job, strings.Join(a.nodes, ","))
		}
		if need := uint64(tasks) * uint64(spec.CPUsPerTask); need > uint64(a.cpus[at]) {
			return nil,
				core.Errorf(core.Conflict, "job %d has %d CPUs on node %s: %d tasks with %d each are too many", a.job, a.cpus[at], node, tasks, spec.CPUsPerTask)
		}
		if tasks > 0 {
			shares = append(shares, step.Share{Node: node, Tasks: tasks})
		}
	}
	return shares, nil
}

// run runs a step and returns its exit code as an error. Messages go through the local agent on a node of the job,
// and through the controllers elsewhere.
func (a *allocation) run(c *cli.Context, call *step.Call) error {
	call.Job, call.Attempt, call.Here, call.Name = a.job, a.attempt, a.localNode, step.NewName()
	ctx, cancel := context.WithCancelCause(c.Context)
	defer cancel(nil)
	if slices.ContainsFunc(call.Nodes, func(s step.Share) bool { return s.Node != a.localNode }) {
		if err := a.connect(ctx, cancel, c, call); err != nil {
			return err
		}
	}
	code, err := call.Run(ctx)
	if err != nil {
		return err
	}
	return command.ExitWith(code)
}

func (a *allocation) connect(ctx context.Context, cancel context.CancelCauseFunc, c *cli.Context, call *step.Call) error {
	if a.localNode != "" && a.spool != "" {
		connected := make(chan struct{}, 1)
		transport := step.NewAgentWay(a.spool, uint64(a.job), a.attempt, call.Name)
		call.Way = transport
		go func() {
			if err := transport.Follow(ctx, func() { notify(connected) }, call.Take); err != nil {
				cancel(err)
			}
		}()
		return await(ctx, connected)
	}
	transport, _, err := openStepTransport(ctx, cancel, c, call.Job, call.Attempt, call.Name, call.Take)
	if err == nil {
		call.Way = transport
	}
	return err
}
