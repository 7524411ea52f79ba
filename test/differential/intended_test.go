package differential

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/test/testenv"
)

// exception is an intended difference from Slurm. docs/reference/differences.md is generated from the reasons.
type exception struct {
	name, reason string
	applies      func(*scenario, *difference) bool
}

var intended = []exception{
	{
		"node choice",
		"Where a job leaves the choice of nodes open, the totals that follow from it can differ: memory per node, and " +
			"whole cores and nodes.",
		func(s *scenario, d *difference) bool {
			a, b := d.slurm.Jobs[d.job], d.rowel.Jobs[d.job]
			whole := d.asks("--exclusive") || a.Partition == "high" && s.sets("EXCLUSIVE")
			switch d.field {
			case "cpu":
				return d.probed() && (whole && a.Nodes != b.Nodes || s.threaded() && max(a.amount("node"), b.amount("node")) > 1)
			case "gres/gpu":
				return d.probed() && a.Nodes != b.Nodes && (whole || a.amount("node") != b.amount("node"))
			}
			return d.field == "mem" && d.probed() && a.Nodes != b.Nodes &&
				(whole || a.amount("node") != b.amount("node") || d.asks("--mem=0") || !s.sets("DefMemPerCPU") && !d.asks("--mem"))
		},
	},
	{
		"backfill",
		"A job may start beside a waiting one if it leaves that job enough. Slurm reserves whole nodes for it.",
		func(s *scenario, d *difference) bool {
			j := d.slurm.Jobs[d.job]
			return j.State == "PENDING" && d.rowel.Jobs[d.job].State == "RUNNING" && d.backfilled(s) &&
				(slices.Contains([]string{"Priority", "Resources", "None"}, j.Reason) || strings.HasPrefix(j.Reason, "ReqNodeNotAvail"))
		},
	},
	{
		"reserved limits",
		"A waiting job's backfill reservation also keeps room for it under its limits. Slurm lets later jobs use that up.",
		func(s *scenario, d *difference) bool {
			reason, limits := d.rowel.Jobs[d.job].Reason, fmt.Sprint(s.Accounting, s.Rounds[d.round][:d.step+1])
			return d.slurm.Jobs[d.job].State == "RUNNING" && (reason == "Policy" || reason == "Priority") &&
				(strings.Contains(limits, "Grp") || strings.Contains(limits, "PerUser") || strings.Contains(limits, "MaxJobs"))
		},
	},
	{
		"shared nodes",
		"At a limit on nodes, a job starts on any node that already counts and has room. Slurm may choose another, and wait.",
		func(_ *scenario, d *difference) bool {
			reason := d.slurm.Jobs[d.job].Reason
			return d.probed() && d.rowel.Jobs[d.job].State == "RUNNING" &&
				(strings.HasSuffix(reason, "GrpNodeLimit") || reason == "QOSMaxNodePerUserLimit")
		},
	},
	{
		"victims",
		"Where several choices of jobs to preempt would do, the two systems may choose differently.",
		func(_ *scenario, d *difference) bool {
			preempted := func(j job) bool { return j.State == "PREEMPTED" || j.Requeued }
			return d.field == "state" && d.job != d.played.Job && d.slurm.Jobs[d.played.Job].State == "RUNNING" &&
				slices.ContainsFunc(slices.Collect(maps.Values(d.slurm.Jobs)), preempted) &&
				slices.ContainsFunc(slices.Collect(maps.Values(d.rowel.Jobs)), preempted)
		},
	},
	{
		"heterogeneous preemptor",
		"A heterogeneous job starts as soon as its victims have exited. Slurm rolls its first attempt back, and delays the next.",
		func(s *scenario, d *difference) bool {
			delayed := func(c step) bool {
				return leaderOf(c.Job) == leaderOf(d.job) && d.slurm.Jobs[c.Job].Reason == "BeginTime"
			}
			return d.field == "state" && d.slurm.heterogeneous(d.job) && d.rowel.Jobs[d.job].State == "RUNNING" &&
				slices.ContainsFunc(componentsOf(slices.Concat(s.Rounds...)), delayed)
		},
	},
	{
		"nodes of components",
		"A heterogeneous job starts if any choice of nodes holds all components. Slurm may give one a node that another needs, and wait.",
		func(_ *scenario, d *difference) bool {
			open := func(c step) bool { return !strings.Contains(c.String(), "--nodelist") }
			return d.probed() && d.field == "state" && d.rowel.heterogeneous(d.job) && d.rowel.Jobs[d.job].State == "RUNNING" &&
				d.slurm.Jobs[d.job].Reason == "Resources" && slices.ContainsFunc(d.components, open)
		},
	},
	{
		"limits of components",
		"A limit per job applies to each component, and a QOS's limits to the components that have it. Slurm applies them to the sum of all.",
		func(s *scenario, d *difference) bool {
			limits, mixed := strings.Join(s.Accounting, " "), d.asks("--qos=fast") && d.asks("--qos=normal")
			return d.field == "refusal" && len(d.components) > 1 && strings.Contains(d.slurm.Refusal, "accounting/QOS policy") &&
				(strings.Contains(limits, "MaxTRESPerJob") || mixed && ofQOS.MatchString(limits))
		},
	},
	{
		"blocked components",
		"A heterogeneous job that waits for a limit or a reservation keeps no other job waiting. Slurm reserves nodes for its components.",
		func(_ *scenario, d *difference) bool {
			return d.passesComponent(func(_ string, j job) bool { return j.limited() || strings.HasPrefix(j.Reason, "ReqNodeNotAvail") })
		},
	},
	{
		"rank of components",
		"A heterogeneous job has the place in the queue of its last component. Slurm reserves nodes for each at its own place.",
		func(s *scenario, d *difference) bool {
			return d.passesComponent(func(name string, j job) bool {
				return s.isAhead(d.rowel, d.job, name) && d.rowel.hasComponent(name, func(other job) bool { return other.Partition != j.Partition })
			})
		},
	},
	{
		"sharing components",
		"A heterogeneous job shares CPUs only if all its components may, in one partition. In Slurm each decides for itself.",
		func(s *scenario, d *difference) bool {
			return s.shares() && d.field == "state" && d.rowel.heterogeneous(d.job) && d.slurm.Jobs[d.job].State == "RUNNING" &&
				d.slurm.hasComponent(d.job, func(j job) bool { return j.Partition == "high" })
		},
	},
	{
		"ended component",
		"A heterogeneous job can be preempted after one of its components has ended. Slurm leaves it running.",
		func(_ *scenario, d *difference) bool {
			for name, j := range d.slurm.Jobs {
				if j.State == "CANCELLED" && d.rowel.Jobs[name].Requeued && d.slurm.Jobs[leaderOf(name)].State == "RUNNING" {
					return d.field == "state"
				}
			}
			return false
		},
	},
	{
		"bill of an exclusive component",
		"An exclusive component is billed for all GPUs of its nodes, as any exclusive job is. Slurm bills those that it requests.",
		func(s *scenario, d *difference) bool {
			return d.field == "billing" && d.rowel.heterogeneous(d.job) && d.exclusive(s) &&
				d.slurm.Jobs[d.job].amount("billing") < d.rowel.Jobs[d.job].amount("billing")
		},
	},
	{
		"early refusal",
		"A job that could never start, because of the size of the nodes or a limit with `DenyOnLimit`, is refused. Slurm often leaves it pending.",
		func(s *scenario, d *difference) bool {
			j := d.slurm.Jobs[d.job]
			queued := slices.Contains([]string{"Resources", "Priority", "Licenses", "None"}, j.Reason)
			says := func(text string) bool { return strings.Contains(d.rowel.Refusal, text) }
			if says("accounting/QOS policy") && !s.deniesOnLimit(j.QOS) {
				return false
			}
			impossible := says("counts whole nodes") || says("needs its own nodes") || says("components together")
			return d.field == "refusal" && d.rowel.Refusal != "" && j.State == "PENDING" &&
				(!queued || says("maximum time limit") || impossible)
		},
	},
	{
		"alternative features",
		"A constraint such as `[old|new]` is accepted if any alternative exists. Slurm requires that all do.",
		func(_ *scenario, d *difference) bool {
			return d.field == "refusal" && d.asks("[old|new]") && strings.Contains(d.slurm.Refusal, "Invalid feature")
		},
	},
	{
		"all memory under a limit",
		"A job that takes all memory gets the nodes on which it is within its memory limits. Slurm judges it by the " +
			"partition's first node.",
		func(s *scenario, d *difference) bool {
			all := d.asks("--mem=0") || !d.asks("--mem") && !s.sets("DefMemPerCPU") && !s.sets("DefMemPerNode")
			return d.field == "refusal" && all && strings.Contains(d.slurm.Refusal, "Mem")
		},
	},
	{
		"memory of an exclusive job",
		"An exclusive job's memory per CPU counts for all CPUs, up to the node's memory. Slurm does not use a node that " +
			"has less.",
		func(s *scenario, d *difference) bool {
			return d.exclusive(s) && d.asks("--mem-per-cpu=3000") && d.job == d.played.Job && d.slurm.Jobs[d.job].State != "RUNNING"
		},
	},
	{
		"CPUs for memory",
		"Memory above the maximum per CPU always adds CPUs. Slurm leaves some out for jobs with GPUs, `-c` or several nodes.",
		func(s *scenario, d *difference) bool {
			if s.sets("MaxMemPerCPU") && d.asks("--cpus-per-gpu") && d.asks("--mem-per-cpu=3000") && d.job == d.played.Job {
				return true // the added CPUs may not fit
			}
			return s.sets("MaxMemPerCPU") && d.field == "cpu" && d.asks("--mem") &&
				(d.asks("gpu") || d.asks("--cpus-per-task") || d.asks("--nodes=2")) &&
				d.slurm.Jobs[d.job].amount("cpu") < d.rowel.Jobs[d.job].amount("cpu")
		},
	},
	{
		"tasks for memory",
		"`--mem` above the maximum per CPU adds only the CPUs that each node needs. Slurm gives all tasks equally many, and requires " +
			"of each node the average of the fewest nodes, so that a job may wait or be refused.",
		func(s *scenario, d *difference) bool {
			words := d.submitted(s)
			if !s.sets("MaxMemPerCPU") || valueOf(words, "--ntasks=") == "" || !slices.Contains([]string{"3000", "10000"}, valueOf(words, "--mem=")) {
				return false
			}
			slurm, rowel := d.slurm.Jobs[d.job], d.rowel.Jobs[d.job]
			return d.rowel.Refusal == "" && (strings.Contains(d.slurm.Refusal, "node configuration") ||
				slurm.Reason == "Resources" && rowel.State == "RUNNING" || d.field == "cpu" && slurm.amount("cpu") > rowel.amount("cpu"))
		},
	},
	{
		"CPUs of uneven GPUs",
		"If `--gpus` do not divide evenly among a job's nodes, each gets the CPUs per GPU of its own. Slurm may add more.",
		func(s *scenario, d *difference) bool {
			return d.field == "cpu" && s.sets("DefCpuPerGPU") && d.asks("--nodes=2 --gpus=3") &&
				d.slurm.Jobs[d.job].amount("cpu") > d.rowel.Jobs[d.job].amount("cpu")
		},
	},
	{
		"end of a reservation",
		"A job that would outlast its reservation shows the time limit that it really has. Slurm shows the requested one.",
		func(_ *scenario, d *difference) bool {
			return d.field == "time limit" && d.asks("--reservation") && d.rowel.Jobs[d.job].limit() < d.slurm.Jobs[d.job].limit()
		},
	},
	{
		"all memory under a maximum",
		"With a maximum of memory per CPU, `--mem=0` takes whole nodes. Slurm derives a CPU count from the partition's " +
			"first node, which a larger node's memory would exceed.",
		func(s *scenario, d *difference) bool {
			return s.sets("MaxMemPerCPU") && d.job == d.played.Job && d.asks("--mem=0")
		},
	},
	{
		"mixed sharing",
		"Jobs that share CPUs and jobs that do not can run on different CPUs of one node. Slurm keeps most of them on " +
			"separate nodes, by waiting or preempting.",
		func(s *scenario, d *difference) bool {
			preempted := func(j job) bool { return j.State == "PREEMPTED" || j.Requeued }
			slurm := d.slurm.Jobs[d.job]
			return s.shares() && d.field == "state" && d.rowel.Jobs[d.job].State == "RUNNING" &&
				(slurm.Reason == "Resources" || preempted(slurm))
		},
	},
	{
		"exclusive sharing",
		"An exclusive job starts only on idle nodes, also with `OverSubscribe=FORCE`.",
		func(s *scenario, d *difference) bool {
			return s.sets("FORCE") && d.asks("--exclusive") && d.job == d.played.Job && d.field == "state" &&
				d.rowel.Jobs[d.job].Reason == "Resources"
		},
	},
	{
		"other partition",
		"A new job does not delay the first waiting job of another partition, even by seconds. Slurm may start it.",
		func(_ *scenario, d *difference) bool {
			j := d.rowel.Jobs[d.job]
			return d.slurm.Jobs[d.job].State == "RUNNING" && j.State == "PENDING" && !j.limited() && d.job == d.played.Job &&
				slices.ContainsFunc(slices.Collect(maps.Values(d.slurm.Jobs)), func(other job) bool {
					return other.Reason == "Resources" && other.Partition != j.Partition
				})
		},
	},
	{
		"CPUs of exclusive GPUs",
		"CPUs per GPU count for the GPUs that an exclusive job requests. Slurm counts all GPUs of the node.",
		func(s *scenario, d *difference) bool {
			return d.exclusive(s) && d.asks("gpu") && (s.sets("DefCpuPerGPU") || d.asks("--cpus-per-gpu")) &&
				d.job == d.played.Job && d.rowel.Refusal == "" && d.slurm.Jobs[d.job].State != "RUNNING"
		},
	},
	{
		"node within limits",
		"An exclusive job starts on any node whose size is within its limits. Slurm may choose a larger one, and " +
			"wait.",
		func(s *scenario, d *difference) bool {
			reason := d.slurm.Jobs[d.job].Reason
			return d.exclusive(s) && d.probed() && d.rowel.Jobs[d.job].State == "RUNNING" &&
				(strings.HasPrefix(reason, "QOS") || strings.HasPrefix(reason, "Assoc"))
		},
	},
}

var ofQOS = regexp.MustCompile(`qos \w+ set \w*TRES`)

func (s *scenario) sets(word string) bool {
	return strings.Contains(strings.Join(s.Settings, " "), word)
}

func (s *scenario) deniesOnLimit(qos string) bool {
	return !slices.ContainsFunc(s.Accounting, func(line string) bool {
		return strings.HasSuffix(line, "Flags-=DenyOnLimit") && strings.Contains(line, qos)
	})
}

func (s *scenario) threaded() bool { return strings.Contains(s.Nodes[0], "ThreadsPerCore=2") }

func (s *scenario) shares() bool { return s.sets("OverSubscribe=FORCE") || s.sets("OverSubscribe=YES") }

func (d *difference) exclusive(s *scenario) bool {
	return d.asks("--exclusive") || d.asks("--partition=high") && s.sets("EXCLUSIVE")
}

func (d *difference) probed() bool { return d.played.Verb == "probe" && d.job == d.played.Job }

func (d *difference) asks(word string) bool { return strings.Contains(d.played.String(), word) }

// submitted returns the options of the job that differs, which an earlier step may have submitted.
func (d *difference) submitted(s *scenario) []string {
	for _, c := range componentsOf(s.Rounds[d.round]) {
		if c.submits() && c.Job == d.job {
			return c.Words
		}
	}
	return nil
}

func TestReference(t *testing.T) {
	page := "# Intended differences from Slurm\n\nGenerated from the exceptions of the comparisons with Slurm 24.11. " +
		"[Slurm compatibility](../slurm.md#other-differences) has others.\n\n## Scheduling\n\n"
	add := func(reason string) {
		if !strings.Contains(page, reason) {
			page += "- " + reason + "\n"
		}
	}
	for _, e := range intended {
		add(e.reason)
	}
	page += "\n## Jobs and steps\n\n"
	for _, e := range intendedInPairs {
		add(e.reason)
	}
	testenv.Reference(t, "../../docs/reference/differences.md", page)
}
