package shim

import (
	"cmp"
	"os"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/bind"
	"github.com/rowelhq/rowel/core/agent/hook"
	"github.com/rowelhq/rowel/core/agent/internal/tmpdir"
	"github.com/rowelhq/rowel/core/agent/internal/ulimit"
	"github.com/rowelhq/rowel/core/internal/environ"
	"github.com/rowelhq/rowel/core/internal/localsock"
	"github.com/rowelhq/rowel/core/wire"
)

// defaultPath serves jobs that were submitted without a PATH.
const defaultPath = "/usr/local/bin:/usr/bin:/bin"

// recordVariable marks every process of an attempt with the path of its spool record,
// which no other attempt on this machine shares. It is how an agent that was killed
// between fork and the record's second line finds the process again.
const recordVariable = localsock.RecordVariable

// place is where a job finds itself on its node.
type place struct {
	node    string
	record  string // path
	tmp     string // its temporary directory
	account account
	share   *wire.Share
	peers   []string // addresses of the job's nodes
	threads []uint32 // per core on the job's nodes
	slurm   *wire.SlurmSettings
	latest  *wire.SlurmSettings // also for a host, whose launch has none
	hooks   hook.Tasks
	limits  string // slurm.propagate_limits
	script  bool   // the process is a batch script
	host    bool   // the process runs tasks for callers

	components []Description // of a heterogeneous job
}

// topologyVariables returns the node's place in the network.
func (at place) topologyVariables() (v variables) {
	v.set("TOPOLOGY_ADDR", cmp.Or(at.latest.GetTopologyAddress(), at.node))
	v.set("TOPOLOGY_ADDR_PATTERN", cmp.Or(at.latest.GetTopologyPattern(), "node"))
	return v
}

// jobEnvironment returns what the job's first process sees: defaults for what a login
// would have set, then what was submitted, then what describes the job, which wins.
func jobEnvironment(job *core.Job, submitted []string, at place) []string {
	d := Description{Job: job, Submitted: submitted, Addresses: at.peers, Threads: at.threads, Slurm: at.slurm, Components: at.components}
	described := append(describeJob(d, at.node, at.host), bind.JobVariables(at.share)...)
	described = append(described, at.topologyVariables()...)
	if at.script {
		described = append(described, scriptVariables(submitted, at.node)...)
	}
	directory, known := environ.Lookup(submitted, "SLURM_SUBMIT_DIR")
	if !known {
		directory = job.Spec.WorkDir
	}
	described = append(described, "SLURM_SUBMIT_DIR="+directory, "ROWEL_SUBMIT_DIR="+directory, recordVariable+"="+at.record, "SLURM_TMPDIR="+at.tmp, "ROWEL_TMPDIR="+at.tmp)
	if at.account.group != "" {
		described = append(described, "SLURM_JOB_GROUP="+at.account.group, "ROWEL_JOB_GROUP="+at.account.group)
	}
	described = append(described, at.hooks.Variables()...)
	if _, inherited := environ.Lookup(submitted, ulimit.SettingVariable); inherited || at.limits != "" {
		described = append(described, ulimit.SettingVariable+"="+at.limits)
	}

	environment := make([]string, 0, len(submitted)+len(described)+7)
	for _, variable := range submitted {
		if name, _, ok := strings.Cut(variable, "="); ok && !replaces(described, name) && !hook.IsHint(variable) {
			environment = append(environment, variable)
		}
	}
	for _, fallback := range [][2]string{
		{"HOME", at.account.home},
		{"USER", at.account.name},
		{"LOGNAME", at.account.name},
		{"SHELL", "/bin/sh"},
		{"PATH", defaultPath},
		{"TMPDIR", tmpdir.Shared},
		{"SLURM_PRIO_PROCESS", "0"}, // a job does not inherit its submitter's nice value
	} {
		if _, given := environ.Lookup(environment, fallback[0]); !given {
			environment = append(environment, fallback[0]+"="+fallback[1])
		}
	}
	return append(withRowelsCommands(environment, at.hooks.Commands, besideSlurm("/usr")), described...)
}

// importedVariable marks a job that was submitted to Slurm, and whose PATH therefore leads to Slurm's srun.
const importedVariable = "ROWEL_IMPORTED"

// besideSlurm reports whether a node has the packages of both systems, so that the packaged srun is still Slurm's.
func besideSlurm(prefix string) bool {
	return !slices.ContainsFunc([]string{"/sbin/slurmd", "/bin/srun", "/bin/rowel"}, func(name string) bool {
		info, err := os.Lstat(prefix + name)
		return err != nil || name == "/bin/srun" && !info.Mode().IsRegular()
	})
}

// withRowelsCommands puts a directory first in the PATH of an imported job; jobs that it submits are not marked. Beside
// Slurm, other jobs get it before /usr/bin.
func withRowelsCommands(environment []string, directory string, besideSlurm bool) []string {
	path, _ := environ.Lookup(environment, "PATH")
	dirs := strings.Split(path, ":")
	at := slices.IndexFunc(dirs, func(dir string) bool { return dir == directory || dir == "/usr/bin" || dir == "/bin" })
	if _, imported := environ.Lookup(environment, importedVariable); imported {
		at = 0
	} else if !besideSlurm || at < 0 || dirs[at] == directory {
		return environment
	}
	environment = slices.DeleteFunc(environment, func(variable string) bool {
		return isNamed(variable, importedVariable) || isNamed(variable, "PATH")
	})
	return append(environment, "PATH="+strings.Join(slices.Insert(dirs, at, directory), ":"))
}

// replaces reports whether described sets a variable, or sets the ROWEL_ twin of one that Slurm leaves unset.
func replaces(described []string, name string) bool {
	twin, slurm := strings.CutPrefix(name, "SLURM_")
	return slices.ContainsFunc(described, func(variable string) bool {
		return isNamed(variable, name) || slurm && strings.HasPrefix(variable, "ROWEL_") && isNamed(variable[len("ROWEL_"):], twin)
	})
}

func isNamed(variable, name string) bool {
	return len(variable) > len(name) && variable[len(name)] == '=' && variable[:len(name)] == name
}

// describeJob returns the variables about a job and one of its nodes. A host gets only those that its callers cannot
// give it: its own would replace theirs, and it does not know the job's request.
func describeJob(d Description, node string, host bool) []string {
	v := identify(d.Job)
	if host {
		var nodes variables // the host reads them itself
		d.describeNodes(&nodes)
		v = append(v, slices.DeleteFunc(nodes, func(s string) bool { return strings.HasPrefix(s, "SLURM_") })...)
		v = append(v, "ROWEL_RESTART_COUNT="+number(uint64(d.Job.Restarts())))
	} else {
		v = d.Variables()
		v.set("GTIDS", "0")
	}
	cpus := d.Job.ShareOf(node).CPUs
	if i := int(nodeIndex(d.Job, node)); i < len(d.Threads) {
		cpus = d.reportedCPUs(i)
	}
	v.set("CPUS_ON_NODE", number(uint64(cpus)))
	v.set("NODEID", number(nodeIndex(d.Job, node)))
	v.set("PROCID", "0") // the script is the first process, of the first node
	v.set("LOCALID", "0")
	return append(v, "SLURMD_NODENAME="+node, "ROWEL_NODENAME="+node)
}

// scriptVariables returns what only a batch script gets.
func scriptVariables(submitted []string, node string) []string {
	list := []string{"ENVIRONMENT=BATCH", "HOSTNAME=" + node}
	if export, given := environ.Lookup(submitted, "ROWEL_EXPORT_ENV"); given {
		list = append(list, "SLURM_EXPORT_ENV="+export)
	}
	return list
}

// nodeIndex counts a job's nodes from 0, where its script runs.
func nodeIndex(job *core.Job, node string) uint64 {
	return uint64(max(0, slices.IndexFunc(job.Placements, func(p core.Placement) bool { return p.Node == node })))
}
