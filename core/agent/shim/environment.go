package shim

import (
	"slices"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/bind"
	"github.com/rowelhq/rowel/core/agent/hook"
	"github.com/rowelhq/rowel/core/wire"
)

// defaultPath serves jobs that were submitted without a PATH.
const defaultPath = "/usr/local/bin:/usr/bin:/bin"

// recordVariable marks every process of an attempt with the path of its spool record,
// which no other attempt on this machine shares. It is how an agent that was killed
// between fork and the record's second line finds the process again.
const recordVariable = "ROWEL_JOB_RECORD"

// place is where a job finds itself on its node.
type place struct {
	node    string
	record  string // path
	tmp     string // its temporary directory
	account account
	share   *wire.Share
	peers   []string // addresses of the job's nodes
	hooks   hook.Tasks
}

// jobEnvironment returns what the job's first process sees: defaults for what a login
// would have set, then what was submitted, then what describes the job, which wins.
func jobEnvironment(job *core.Job, submitted []string, at place) []string {
	described := append(describeJob(job, at.node), bind.JobVariables(at.share)...)
	if len(at.peers) > 0 { // a host has them from who calls it
		described = append(described, addressVariable(at.peers))
	}
	directory := submitDirectory(job, submitted)
	described = append(described, "SLURM_SUBMIT_DIR="+directory, "ROWEL_SUBMIT_DIR="+directory, recordVariable+"="+at.record, "SLURM_TMPDIR="+at.tmp, "ROWEL_TMPDIR="+at.tmp)
	described = append(described, at.hooks.Variables()...)

	ours := make(map[string]bool, len(described))
	for _, variable := range described {
		name, _, _ := strings.Cut(variable, "=")
		ours[name] = true
	}
	environment := make([]string, 0, len(submitted)+len(described)+5)
	given := make(map[string]bool, len(submitted))
	for _, variable := range submitted {
		name, _, ok := strings.Cut(variable, "=")
		if ok && !ours[name] {
			given[name] = true
			environment = append(environment, variable)
		}
	}
	for _, fallback := range [][2]string{
		{"HOME", at.account.home},
		{"USER", at.account.name},
		{"LOGNAME", at.account.name},
		{"SHELL", "/bin/sh"},
		{"PATH", defaultPath},
		{"TMPDIR", at.tmp},
	} {
		if !given[fallback[0]] {
			environment = append(environment, fallback[0]+"="+fallback[1])
		}
	}
	return append(environment, described...)
}

// addressVariable names the job's nodes as its processes reach them. Slurm has no such variable.
func addressVariable(addresses []string) string {
	return "ROWEL_NODE_ADDRESSES=" + strings.Join(addresses, ",")
}

// Variables returns what a process outside of a job's nodes must know to start tasks on them.
func Variables(job *core.Job, addresses []string) []string {
	return append(describe(job).list, addressVariable(addresses))
}

// variables are Slurm's, each with its twin of Rowel's: SLURM_JOB_ID and ROWEL_JOB_ID.
type variables struct{ list []string }

func (v *variables) set(name, value string) {
	v.list = append(v.list, "SLURM_"+name+"="+value, "ROWEL_"+name+"="+value)
}

// describeJob returns the variables about a job and a node of it.
func describeJob(job *core.Job, node string) []string {
	v := describe(job)
	v.set("CPUS_ON_NODE", number(uint64(job.ShareOf(node).CPUs)))
	v.set("NODEID", number(nodeIndex(job, node)))
	v.set("PROCID", "0") // the script is the first process, of the first node
	v.set("LOCALID", "0")
	return append(v.list, "SLURMD_NODENAME="+node, "ROWEL_NODENAME="+node)
}

// nodeIndex counts a job's nodes from 0, where its script runs.
func nodeIndex(job *core.Job, node string) uint64 {
	return uint64(max(0, slices.IndexFunc(job.Placements, func(p core.Placement) bool { return p.Node == node })))
}

// describe returns the variables that are the same on all nodes of a job.
func describe(job *core.Job) (v variables) {
	spec := job.Spec
	tasks := number(uint64(spec.Tasks))
	nodes := nodeNames(job)
	set := v.set
	set("JOB_ID", job.ID.String())
	set("JOBID", job.ID.String())
	set("JOB_NAME", spec.Name)
	set("JOB_USER", spec.User)
	set("JOB_UID", number(uint64(spec.UID)))
	set("JOB_PARTITION", spec.Partition)
	set("JOB_NODELIST", nodes)
	set("NODELIST", nodes)
	set("JOB_NUM_NODES", number(uint64(len(job.Placements))))
	set("NNODES", number(uint64(len(job.Placements))))
	set("NTASKS", tasks)
	set("NPROCS", tasks)
	set("CPUS_PER_TASK", number(uint64(spec.CPUsPerTask)))
	if spec.MemoryMiB > 0 {
		set("MEM_PER_NODE", number(spec.MemoryMiB))
	}
	if spec.MemPerCPU > 0 {
		set("MEM_PER_CPU", number(spec.MemPerCPU))
	}
	for _, v := range describeShape(job) {
		set(v[0], v[1])
	}
	if job.ArrayID != 0 {
		set("ARRAY_JOB_ID", job.ArrayID.String())
		set("ARRAY_TASK_ID", number(uint64(job.ArrayIndex)))
		if spec.Array != nil && !spec.Array.Indices.Empty() {
			ranges := spec.Array.Indices.Ranges()
			set("ARRAY_TASK_COUNT", number(uint64(spec.Array.Indices.Len())))
			set("ARRAY_TASK_MIN", number(uint64(spec.Array.Indices.First())))
			set("ARRAY_TASK_MAX", number(uint64(ranges[len(ranges)-1].Last)))
		}
	}
	return v
}

func number(n uint64) string { return strconv.FormatUint(n, 10) }

// nodeNames returns the job's nodes in rank order, separated by commas: a host list as
// scontrol reads it.
func nodeNames(job *core.Job) string {
	names := make([]string, len(job.Placements))
	for i, placement := range job.Placements {
		names[i] = placement.Node
	}
	return strings.Join(names, ",")
}
