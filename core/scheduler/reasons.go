package scheduler

import (
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
)

// Bounds on what one sentence repeats. They keep it well below the 1 KiB that the state
// keeps of a message: one that the state cuts would differ from what is in the record,
// and be sent again for ever.
const (
	namedNodes  = 3   // before the rest is counted
	quotedBytes = 120 // of why a node is out of service
)

const noNodes = "no node has registered yet"

// verdict is why a job waits. Its sentence has no figure that moves while nodes come
// and go from work: a record is written only when its reason changes.
type verdict = cluster.Verdict

func because(reason core.Reason, format string, args ...any) verdict {
	return cluster.Because(reason, format, args...)
}

// reasons says why jobs wait that the nodes in service cannot hold, once for each
// distinct question.
type reasons struct {
	nodes []*core.Node
	where *regions
	known map[question]verdict

	memory   []uint64 // distinct node sizes, ascending
	censuses map[request]*census
}

type question struct {
	request
	nodes uint32
}

func (r *reasons) reset(nodes []*core.Node, where *regions) {
	r.nodes, r.where = nodes, where
	if r.known == nil {
		r.known = map[question]verdict{}
	}
	clear(r.known)
	r.memory, r.censuses = nil, map[request]*census{}
}

// unfit explains why fewer nodes than asked for take jobs and could hold the request.
func (r *reasons) unfit(of request, nodes uint32) verdict {
	asked := question{of, nodes}
	v, known := r.known[asked]
	if !known {
		v = r.explain(asked)
		r.known[asked] = v
	}
	return v
}

func (r *reasons) explain(asked question) verdict {
	if len(r.nodes) == 0 {
		return because(core.ReasonResources, noNodes)
	}
	if node := r.where.missing(asked.region); node != "" {
		return because(core.ReasonBadConstraints, "requests node %s, which does not exist", node)
	}
	c := r.census(asked.request)
	all, where, able, out, shut := c.all, c.where, c.able, c.out, c.shut
	switch {
	case all == 0 && r.where.particular(asked.region):
		return because(core.ReasonBadConstraints, "there is no node in %s", where)
	case all == 0:
		return because(core.ReasonResources, noNodes+" in %s", where)
	case able >= asked.nodes && len(shut) > 0:
		return because(core.ReasonNodesNotAvailable, "the suitable nodes are reserved: %s", r.where.reservation(asked.region, shut[0]))
	case able >= asked.nodes && len(out) == 0:
		return because(core.ReasonBadConstraints, "no set of %s in %s satisfies the job's constraints", count(asked.nodes, "node"), where)
	case able >= asked.nodes:
		return because(core.ReasonNodesNotAvailable, "the suitable nodes are out of service: %s", standings(out))
	case able == 0:
		return because(core.ReasonBadConstraints, "%s", tooLarge(asked.need, c.most))
	case int(able) == all:
		return because(core.ReasonBadConstraints, "requests %s; %s has %d", count(asked.nodes, "node"), where, able)
	}
	return because(core.ReasonBadConstraints, "requests %s with %v each; %s has %d of that size", count(asked.nodes, "node"), asked.need, where, able)
}

// census counts the nodes of a region for one request.
type census struct {
	where     string
	all       int
	able      uint32       // large enough
	out, shut []*core.Node // of those: out of service, reserved
	most      core.Resources
}

// census looks at the nodes once for all amounts of memory between two node sizes.
func (r *reasons) census(asked request) *census {
	if r.memory == nil {
		for _, node := range r.nodes {
			r.memory = append(r.memory, node.Capacity.MemoryMiB)
		}
		slices.Sort(r.memory)
		r.memory = slices.Compact(r.memory)
	}
	key := asked
	tooSmall, _ := slices.BinarySearch(r.memory, asked.need.MemoryMiB)
	key.need.MemoryMiB = uint64(tooSmall)
	if known := r.censuses[key]; known != nil {
		return known
	}
	rows, where := r.where.rows(asked.region)
	c := &census{where: where, all: len(rows)}
	for _, row := range rows {
		node := r.nodes[row]
		c.most.CPUs, c.most.MemoryMiB = max(c.most.CPUs, node.Capacity.CPUs), max(c.most.MemoryMiB, node.Capacity.MemoryMiB)
		if !asked.need.FitsIn(node.Capacity) {
			continue
		}
		c.able++
		if !node.Schedulable() {
			c.out = append(c.out, node)
		} else if !r.where.has(asked.region, row) {
			c.shut = append(c.shut, node)
		}
	}
	r.censuses[key] = c
	return c
}

// tooLarge explains why no node, in service or not, could hold the need.
func tooLarge(need, most core.Resources) string {
	switch {
	case need.CPUs > most.CPUs:
		return fmt.Sprintf("requests %s on one node; the largest node has %d", count(need.CPUs, "CPU"), most.CPUs)
	case need.MemoryMiB > most.MemoryMiB:
		return fmt.Sprintf("requests %d MiB of memory on one node; the largest node has %d MiB", need.MemoryMiB, most.MemoryMiB)
	}
	return fmt.Sprintf("requests %v on one node; no node has both", need)
}

// standings names nodes with why they take no jobs.
func standings(nodes []*core.Node) string {
	var b strings.Builder
	for i, node := range nodes {
		if i == namedNodes {
			fmt.Fprintf(&b, " and %d more", len(nodes)-namedNodes)
			break
		}
		if i > 0 {
			b.WriteString(", ")
		}
		standing, why := "drained", node.Why()
		if node.Down {
			standing, why = "down", node.DownReason
		}
		fmt.Fprintf(&b, "%s (%s", node.Name, standing)
		if why != "" {
			fmt.Fprintf(&b, ": %s", quoted(why))
		}
		b.WriteByte(')')
	}
	return b.String()
}

// quoted returns the beginning of a text, cutting no character.
func quoted(text string) string {
	if len(text) <= quotedBytes {
		return text
	}
	end := quotedBytes
	for end > 0 && !utf8.RuneStart(text[end]) {
		end--
	}
	return text[:end] + "…"
}

func arrayLimit(job *core.Job) verdict {
	most := uint32(0)
	if job.Spec.Array != nil {
		most = job.Spec.Array.MaxAtOnce
	}
	return because(core.ReasonJobArrayTaskLimit, "the array has reached its limit of %%%d running jobs", most)
}

// queued reports whether a job's reason is one that an eligible job can have.
func queued(job *core.Job) bool {
	return job.Reason == core.ReasonPriority || job.Reason == core.ReasonResources && !strings.HasPrefix(job.Message, noNodes)
}

// requeuedElements looks after elements of arrays that were queued again: they have a
// record of their own, and the one that counts for the array's %limit may be gone.
type requeuedElements struct {
	of      scene
	running map[core.JobID]uint32 // by array; made when it is first asked
}

// counts reports whether a job is such an element of an array with a %limit.
func (r *requeuedElements) counts(job *core.Job) bool {
	return job.Spec.Array != nil && job.Spec.Array.MaxAtOnce > 0 && !job.ArrayMaster()
}

// full reports whether such an element has to wait for others of its array.
func (r *requeuedElements) full(job *core.Job) bool {
	if !r.counts(job) {
		return false
	}
	if r.running == nil {
		r.running = map[core.JobID]uint32{}
		for running := range r.of.Allocated() {
			if running.ArrayID != 0 {
				r.running[running.ArrayID]++
			}
		}
	}
	return r.running[job.ArrayID] >= job.Spec.Array.MaxAtOnce
}

func count(n uint32, what string) string {
	if n == 1 {
		return "1 " + what
	}
	return fmt.Sprintf("%d %ss", n, what)
}
