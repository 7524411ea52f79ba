package cluster

import (
	"math"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
)

// Scope says whose jobs a count is about.
type Scope string

// The scopes.
const (
	OfQOS     Scope = "qos"
	OfAccount Scope = "account" // and those below it
	OfMember  Scope = "member"  // one user in one account, without those below it
	OfLicense Scope = "license" // shared by all users

	OfAccountInQOS Scope = "qos_account" // named QOS:ACCOUNT
)

// Measure is what of jobs is counted.
type Measure string

// The measures.
const (
	Jobs      Measure = "jobs"      // that hold nodes
	Submitted Measure = "submitted" // that are not over
	Nodes     Measure = "nodes"
	CPUs      Measure = "cpus"
	MemoryMiB Measure = "memory_mib"
	GPUs      Measure = "gpus"
	Gres      Measure = "gres"
	Licenses  Measure = "licenses"
	Wall      Measure = "wall" // seconds; of one job
	Billing   Measure = "billing"
	Minutes   Measure = "run_minutes" // of the TRES in Count.Gres; a Limit counts them in seconds
	PerNode   Measure = "per_node"    // likewise; of one job
	Accruing  Measure = "accruing"    // pending jobs that gain age priority
)

// Count names something that jobs of the whole cluster take of together.
type Count struct {
	Scope   Scope   `json:"scope"`
	Name    string  `json:"name"`           // of the QOS, account or license
	User    string  `json:"user,omitempty"` // empty: all users together
	Measure Measure `json:"measure"`
	Gres    string  `json:"gres,omitempty"` // of Gres and Licenses: NAME or NAME:TYPE
}

// String names the count for people: "CPUs of user ann in QOS debug".
func (c Count) String() string {
	if c.Scope == OfLicense {
		return "licenses " + c.Name
	}
	text := c.what() + " of "
	if c.User != "" {
		text += "user " + c.User + " in "
	}
	if qos, account, _ := strings.Cut(c.Name, ":"); c.Scope == OfAccountInQOS {
		return text + "account " + account + " in QOS " + qos
	} else if c.Scope == OfQOS {
		return text + "QOS " + c.Name
	}
	return text + "account " + c.Name
}

// qos returns the QOS that has the limit, or "".
func (c Count) qos() string {
	if name, _, _ := strings.Cut(c.Name, ":"); c.Scope == OfQOS || c.Scope == OfAccountInQOS {
		return name
	}
	return ""
}

func (c Count) what() string {
	switch c.Measure {
	case CPUs:
		return "CPUs"
	case MemoryMiB:
		return "MiB of memory"
	case GPUs:
		return "GPUs"
	case Gres:
		return c.Gres
	case Licenses:
		return "license/" + c.Gres
	case Minutes:
		return c.Gres + "-minutes"
	case PerNode:
		return c.Gres
	case Jobs:
		return "running jobs"
	case Submitted:
		return "running and waiting jobs"
	}
	return string(c.Measure)
}

// Limit is the most that a count may reach, or of one job.
type Limit struct {
	Count
	Most   uint64
	Reason core.Reason // of jobs that wait for it
	Number uint32      // of the count, in the Classes that gave the class
	perJob bool
	item   core.GresItem // of Gres and Licenses

	resource Measure // of Minutes and PerNode
	tariff   *tariff // of the class
}

// Take is what one start takes of a limit.
type Take struct {
	*Limit
	Amount uint64
}

// Verdict returns why a job waits that a limit leaves no room for.
func (l *Limit) Verdict() Verdict {
	if l.Scope == OfLicense {
		return Why(l.Reason, "licenses_in_use", l.Most, l.Name)
	}
	if l.Measure == Minutes {
		return Why(l.Reason, "run_minutes_reached", l.Shown(l.Most), l.Count.String())
	}
	return Why(l.Reason, "limit_reached", l.Most, l.Count.String())
}

// amount returns what a demand takes of the limit.
func (l *Limit) amount(d *Demand) uint64 {
	switch l.Measure {
	case Minutes: // as in Slurm, a usage factor can only lower a request
		return resourceSeconds(l.count(l.resource, d), d.wall(), min(l.tariff.percent, 100))
	case PerNode:
		return l.count(l.resource, d) / max(d.Nodes, 1)
	}
	return l.count(l.Measure, d)
}

func (l *Limit) count(measure Measure, d *Demand) uint64 {
	switch measure {
	case Jobs:
		return 1
	case Billing: // without the part of a GPU that shards take, which is not known before they are placed
		return l.tariff.size(d, 0) / 1000
	case Nodes:
		return d.Nodes
	case CPUs:
		return d.CPUs
	case MemoryMiB:
		return d.MemoryMiB + d.MemoryShareMiB
	case GPUs:
		return uint64(d.Gres.Count("gpu"))
	case Gres:
		return d.Gres.CountOf(l.item)
	case Licenses:
		return d.Licenses.CountOf(l.item)
	case Wall:
		if !d.exempt {
			return d.wall()
		}
	}
	return 0 // Submitted is taken when a job is queued
}

// Demand is what a job holds of the cluster, or would.
type Demand struct {
	Nodes     uint64
	CPUs      uint64
	MemoryMiB uint64
	Gres      core.Gres
	Licenses  core.Gres
	Time      time.Duration // limit; 0: none

	MemoryShareMiB uint64 // counts against limits, but is not billed

	SharedMilliGPUs uint64 // the shards in Gres, in thousandths of a GPU; only of an allocation
	OnlyWholeGPUs   bool   // allowances of GPUs ignore the shards, as below feature.ShardAllowances

	exempt bool // see core.OmittedWallLimits
}

func (d *Demand) wall() uint64 {
	if d.Time == core.Unlimited {
		return math.MaxUint64
	}
	return uint64(d.Time / time.Second)
}

// Asked returns what a job asks for if it is spread evenly over that many nodes, at least 1. An exclusive job may hold
// more.
func Asked(job *core.JobSpec, nodes uint32) Demand {
	if job.On().GresPerJob == "" && (job.Tasks <= nodes || job.Tasks%nodes == 0) || nodes == 1 {
		return roundedUp(job, nodes)
	}
	return Total(job, job.Needs(nodes, nil))
}

// roundedUp is Asked with every node charged as much as the fullest.
func roundedUp(job *core.JobSpec, nodes uint32) Demand {
	need := job.PerNode(nodes)
	return Demand{
		Nodes: uint64(nodes), CPUs: uint64(nodes) * uint64(need.CPUs), MemoryMiB: uint64(nodes) * need.MemoryMiB,
		Gres: need.Gres.Times(nodes), Licenses: job.On().Licenses, Time: job.TimeLimit,
		exempt: job.Omits(core.OmittedWallLimits),
	}.of(job)
}

// Asked is the function Asked, at the feature level of the class.
func (c *Class) Asked(job *core.JobSpec, nodes uint32) Demand {
	if c.roundsUp {
		return roundedUp(job, nodes)
	}
	return Asked(job, nodes)
}

// Total returns what a job with these resources on its nodes holds.
func Total(job *core.JobSpec, needs []core.Resources) Demand {
	d := Demand{Nodes: uint64(len(needs)), Licenses: job.On().Licenses, Time: job.TimeLimit, exempt: job.Omits(core.OmittedWallLimits)}
	for _, need := range needs {
		d.CPUs, d.MemoryMiB, d.Gres = d.CPUs+uint64(need.CPUs), d.MemoryMiB+need.MemoryMiB, d.Gres.Plus(need.Gres)
	}
	return d.of(job)
}

// Held returns what a job holds on its nodes.
func Held(job *core.JobSpec, on []core.Placement) Demand {
	d := Demand{Nodes: uint64(len(on)), Licenses: job.On().Licenses, Time: job.TimeLimit, exempt: job.Omits(core.OmittedWallLimits)}
	for i := range on {
		d.CPUs += uint64(on[i].CPUs)
		d.MemoryMiB += on[i].MemoryMiB
		d.MemoryShareMiB += on[i].MemoryShareMiB
		d.Gres = d.Gres.Plus(on[i].Gres)
		d.SharedMilliGPUs += on[i].Shards.MilliGPUs()
	}
	return d
}
