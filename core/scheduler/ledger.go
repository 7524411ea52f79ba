package scheduler

import (
	"cmp"
	"fmt"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/sdk/abi"
)

// The kinds of illegal proposal. They name a strike in logs and metrics.
const (
	strikeMalformed        = "malformed-plan"
	strikeUnknownKind      = "unknown-kind"
	strikeUnknownReason    = "unknown-reason"
	strikeUnknownJob       = "unknown-job"
	strikeWrongNodes       = "wrong-nodes"
	strikeDuplicateStart   = "duplicate-start"
	strikeOversubscription = "oversubscription"
	strikeWrongVictims     = "wrong-victims"
)

// StrikeKinds returns the kinds of illegal proposal.
func StrikeKinds() []string {
	return []string{
		strikeMalformed, strikeUnknownKind, strikeUnknownReason, strikeUnknownJob, strikeWrongNodes, strikeDuplicateStart, strikeOversubscription,
		strikeWrongVictims,
	}
}

// illegal is why a plan was thrown away.
type illegal struct {
	kind  string
	cause error
}

func breach(kind, format string, args ...any) *illegal {
	return &illegal{kind: kind, cause: fmt.Errorf(format, args...)}
}

// ledger is the core's own running account of one plan: what is left on the nodes and
// of the records while its proposals are admitted in their order. Its buffers are
// reused by the next plan.
type ledger struct {
	picture *picture
	left    []core.Resources   // by node row
	started []uint32           // by job row
	told    []core.Reason      // by job row: what the policy said of it
	seenBy  []uint32           // by node row: the last proposal that named it, from 1
	closed  []bool             // by node row: a job of this plan has it for itself
	taken   taken              // of the limits
	limited map[uint32]verdict // by job row: the limit that left no room for a start

	texts    map[uint32]string         // by job row: the reason for which the policy defers it
	flexible map[core.JobID]*candidate // those started that a shorter time limit will do for
	deferred map[core.JobID]bool       // left to the next cycle by deferOvertakers

	decision
	expected []core.ExpectedStart
}

// open starts an account of the picture as drawn.
func (l *ledger) open(p *picture) {
	l.picture = p
	l.left = append(l.left[:0], p.free...)
	l.started = zeroed(l.started, len(p.jobs))
	l.told = zeroed(l.told, len(p.jobs))
	l.seenBy, l.closed = zeroed(l.seenBy, len(p.nodes)), zeroed(l.closed, len(p.nodes))
	l.taken, l.limited = append(l.taken[:0], p.gate.taken...), nil
	l.decision, l.expected = decision{}, nil // handed out
	l.flexible, l.deferred, l.texts = map[core.JobID]*candidate{}, nil, nil
}

// admit turns a policy's whole plan into the core's, or says which proposal is illegal.
func (l *ledger) admit(plan *abi.Plan) *illegal {
	if plan == nil || plan.Cycle != l.picture.Cycle {
		return breach(strikeMalformed, "the plan is not for cycle %d", l.picture.Cycle)
	}
	for i, proposal := range plan.Proposals {
		if uint64(proposal.Job) >= uint64(len(l.picture.jobs)) {
			return breach(strikeUnknownJob, "proposal %d names job %d of %d", i, proposal.Job, len(l.picture.jobs))
		}
		if end := uint64(proposal.FirstNode) + uint64(proposal.NodeCount); end > uint64(len(plan.Nodes)) {
			return breach(strikeMalformed, "proposal %d names nodes outside its plan", i)
		}
		var wrong *illegal
		switch proposal.Kind {
		case abi.Start:
			wrong = l.start(proposal.Job, plan.NodesOf(proposal), uint32(i+1))
		case abi.Skip:
			wrong = l.skip(plan, proposal)
		case abi.Preempt:
			wrong = l.preempt(plan, proposal, uint32(i+1))
		case abi.Reserve:
			l.tell(proposal.Job, core.ReasonResources)
			l.expect(proposal, plan.NodesOf(proposal))
		default:
			wrong = breach(strikeUnknownKind, "proposal %d has the unknown kind %d", i, proposal.Kind)
		}
		if wrong != nil {
			return wrong
		}
	}
	return nil
}

// start takes a job's share out of each of its nodes. number tells this proposal from
// the others.
func (l *ledger) start(job uint32, rows []uint32, number uint32) *illegal {
	c := l.picture.jobs[job]
	if l.started[job] == c.count {
		return breach(strikeDuplicateStart, "job %s is started more than %s", c.job.DisplayID(), count(c.count, "time"))
	}
	if uint32(len(rows)) != c.nodes {
		return breach(strikeWrongNodes, "job %s is started on %d nodes but requests %d", c.job.DisplayID(), len(rows), c.nodes)
	}
	if wrong := l.checkNodes(c, rows, number); wrong != nil {
		return wrong
	}
	if !l.roomy(c, rows) {
		l.tell(job, core.ReasonResources)
		return nil
	}
	takes := l.picture.gate.limits(c.spec, c.nodes, c.request().CPUs)
	if _, limit := l.taken.room(takes, 1); limit != nil {
		l.exceed(job, limit.Verdict())
		return nil
	}
	for _, row := range rows {
		l.left[row] = l.left[row].Minus(c.need.From(l.left[row]))
		l.closed[row] = c.alone
	}
	l.taken.add(takes)
	l.started[job]++
	l.starts = append(l.starts, core.Start{Job: c.job.ID, Nodes: l.picture.names(rows), Partition: c.elsewhere()})
	if c.spec.On().MinTime > 0 {
		l.flexible[c.job.ID] = c
	}
	return nil
}

// expect keeps what the policy says of a job that starts later. Nothing depends on it, so a
// node that does not exist is left out.
func (l *ledger) expect(proposal abi.Proposal, rows []uint32) {
	c := l.picture.jobs[proposal.Job]
	expected := core.ExpectedStart{Job: c.job.ID, Partition: c.elsewhere()}
	if proposal.At < abi.Never {
		expected.At = time.UnixMilli(proposal.At).UTC()
	}
	for _, row := range rows {
		if uint64(row) < uint64(len(l.picture.nodes)) {
			expected.Nodes = append(expected.Nodes, l.picture.nodes[row].Name)
		}
	}
	l.expected = append(l.expected, expected)
}

// checkNodes returns what the policy could have known to be wrong with a job's nodes, or
// nil.
func (l *ledger) checkNodes(c *candidate, rows []uint32, number uint32) *illegal {
	if wrong := l.checkPlaces(c, rows, number); wrong != nil {
		return wrong
	}
	for _, row := range rows {
		if c.need.CPUs > l.left[row].CPUs || c.need.MemoryMiB > l.left[row].MemoryMiB {
			return breach(strikeOversubscription, "job %s needs %v on node %s, which has %v left",
				c.job.DisplayID(), c.need, l.picture.nodes[row].Name, l.left[row])
		}
	}
	return nil
}

// checkPlaces returns what is wrong with a job's nodes whatever they have free, or nil.
func (l *ledger) checkPlaces(c *candidate, rows []uint32, number uint32) *illegal {
	for _, row := range rows {
		if uint64(row) >= uint64(len(l.picture.nodes)) {
			return breach(strikeWrongNodes, "job %s is started on node %d of %d", c.job.DisplayID(), row, len(l.picture.nodes))
		}
		name := l.picture.nodes[row].Name
		switch {
		case l.seenBy[row] == number:
			return breach(strikeWrongNodes, "job %s is started twice on node %s", c.job.DisplayID(), name)
		case !l.picture.shapes.has(c.set, row):
			return breach(strikeWrongNodes, "job %s is not allowed on node %s", c.job.DisplayID(), name)
		}
		l.seenBy[row] = number
	}
	return nil
}

// roomy reports whether nodes that have the CPUs and the memory have all else that a job
// needs of them. A policy need not know, so a start without it is dropped and no fault.
func (l *ledger) roomy(c *candidate, rows []uint32) bool {
	for _, row := range rows {
		node, left := l.picture.nodes[row], l.left[row]
		if l.closed[row] || c.alone && (node.Jobs > 0 || left != node.Capacity) || !c.need.FitsIn(left) {
			return false
		}
	}
	return true
}

// exceed drops a start that comes after others of the same plan which took what a limit had
// left. A policy need not know of limits, so this is no fault of its own.
func (l *ledger) exceed(job uint32, because verdict) {
	if l.limited == nil {
		l.limited = map[uint32]verdict{}
	}
	l.limited[job] = because
}

func (l *ledger) skip(plan *abi.Plan, proposal abi.Proposal) *illegal {
	job, because := proposal.Job, proposal.Reason
	switch because {
	case abi.BecausePolicy:
		if l.texts == nil {
			l.texts = map[uint32]string{}
		}
		l.told[job], l.texts[job] = core.ReasonPolicy, cmp.Or(l.texts[job], plan.ReasonOf(proposal))
	case abi.BecauseResources:
		l.tell(job, core.ReasonResources)
	case abi.BecausePriority:
		l.tell(job, core.ReasonPriority)
	case abi.BecauseLimit:
		c := l.picture.jobs[job]
		if _, limit := l.taken.room(l.picture.gate.limits(c.spec, c.nodes, c.request().CPUs), 1); limit != nil {
			l.exceed(job, limit.Verdict())
		} else {
			l.tell(job, core.ReasonPriority)
		}
	default:
		return breach(strikeUnknownReason, "job %s is skipped for the unknown reason %d", l.picture.jobs[job].job.DisplayID(), because)
	}
	return nil
}

// tell keeps the first reason that the policy gives for a job.
func (l *ledger) tell(job uint32, reason core.Reason) {
	if l.told[job] == core.ReasonNone {
		l.told[job] = reason
	}
}

func zeroed[T any](s []T, size int) []T {
	s = sized(s[:0], size)
	clear(s)
	return s
}
