package shadow

import (
	"encoding/binary"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/sdk/abi"
)

// Report compares a shadow policy with the active policy.
type Report = core.ShadowReport

// Side holds one policy's means over the cycles of a Report.
type Side = core.PolicyStats

// account keeps count.
type account struct {
	index  uint64            // of the activation
	report Report            // sums where a Report has means, but for Side.Waited
	ahead  map[uint64][]turn // by record: what the shadow would have started and still waits, the oldest first

	decidingWaited, shadowWaited int64 // milliseconds, of all jobs together
}

// turn is when the shadow would have started so many jobs of a record.
type turn struct {
	at    int64
	count int
}

// read returns the report with its means.
func (a *account) read() Report {
	r := a.report
	for _, turns := range a.ahead {
		r.Ahead += uint64(total(turns))
	}
	if n := r.Cycles; n > 0 {
		for _, side := range []*Side{&r.Deciding, &r.Shadow} {
			side.Busy /= float64(n)
			side.Took /= time.Duration(n)
			side.Fuel /= int64(n)
		}
	}
	if n := int64(r.Same + r.Earlier + r.Later); n > 0 {
		r.Deciding.Waited = time.Duration(a.decidingWaited/n) * time.Millisecond
		r.Shadow.Waited = time.Duration(a.shadowWaited/n) * time.Millisecond
	}
	return r
}

// compare takes a cycle that both decided.
func (a *account) compare(cycle shown, plan *abi.Plan, took time.Duration, fuel int64) {
	r := &a.report
	r.Cycles++
	would := startsOf(cycle.picture, plan)
	if slices.Equal(cycle.started, would) {
		r.SameJobs++
		if string(cycle.nodes) == string(placed(plan)) {
			r.SameNodes++
		}
	}
	addCycle(&r.Deciding, cycle.picture, cycle.started, cycle.took, cycle.fuel)
	addCycle(&r.Shadow, cycle.picture, would, took, fuel)
	waiting := make(map[uint64][]turn, len(a.ahead))
	for _, id := range cycle.picture.Jobs.ID { // what is in no queue any more is nobody's
		if turns := a.ahead[id]; turns != nil {
			waiting[id] = turns
		}
	}
	a.ahead = waiting
	for _, s := range would {
		if more := s.count - total(a.ahead[s.job]); more > 0 {
			a.ahead[s.job] = append(a.ahead[s.job], turn{cycle.at, more})
		}
	}
	a.settle(cycle, true)
}

// pass takes a cycle that the shadow was not asked about.
func (a *account) pass(cycle shown) { a.settle(cycle, false) }

// settle judges the starts of the policy that decides. Of those that the shadow has not made by now nothing is
// known unless it was asked.
func (a *account) settle(cycle shown, asked bool) {
	for _, s := range cycle.started {
		turns := a.ahead[s.job]
		for ; s.count > 0 && len(turns) > 0; s.count-- {
			if since := cycle.at - turns[0].at; since > 0 {
				a.report.Earlier++
				a.report.EarlierBy += time.Duration(since) * time.Millisecond
			} else {
				a.report.Same++
			}
			a.wait(s, cycle.at, turns[0].at)
			if turns[0].count--; turns[0].count == 0 {
				turns = turns[1:]
			}
		}
		if asked {
			a.report.Later += uint64(s.count)
			for range s.count {
				a.wait(s, cycle.at, cycle.at)
			}
		} else {
			a.report.Unjudged += uint64(s.count)
		}
		if len(turns) == 0 {
			delete(a.ahead, s.job)
		} else {
			a.ahead[s.job] = turns
		}
	}
}

// wait adds how long a job waited, and would have waited.
func (a *account) wait(s start, started, would int64) {
	a.decidingWaited += max(started-s.submitted, 0)
	a.shadowWaited += max(would-s.submitted, 0)
}

// addCycle adds one cycle to the sums of a side.
func addCycle(s *Side, picture *abi.Picture, started []start, took time.Duration, fuel int64) {
	all, busy := uint64(0), uint64(0)
	for n, cpus := range picture.Nodes.CPUs {
		all += uint64(cpus)
		busy += uint64(cpus) - uint64(min(picture.Nodes.CPUsFree[n], cpus))
	}
	counts := make(map[uint64]int, len(started))
	for _, s := range started {
		counts[s.job] = s.count
	}
	for row, id := range picture.Jobs.ID {
		if n := counts[id]; n > 0 {
			busy += uint64(n) * uint64(picture.Jobs.Nodes[row]) * uint64(picture.Jobs.CPUs[row])
		}
	}
	s.Busy += float64(busy) / float64(max(all, 1))
	s.Took += took
	s.Fuel += fuel
}

// startsOf returns how often a plan starts each record, in the order of the queue.
func startsOf(picture *abi.Picture, plan *abi.Plan) []start {
	counts := make([]int, picture.Jobs.Len())
	for _, proposal := range plan.Proposals {
		if proposal.Kind == abi.Start && int(proposal.Job) < len(counts) {
			counts[proposal.Job]++
		}
	}
	var starts []start
	for row, count := range counts {
		if count > 0 {
			starts = append(starts, start{picture.Jobs.ID[row], count, picture.Jobs.Submitted[row]})
		}
	}
	return starts
}

// placed returns the starts of a plan with their nodes, in its order.
func placed(plan *abi.Plan) (text []byte) {
	for _, proposal := range plan.Proposals {
		if proposal.Kind == abi.Start {
			text = binary.LittleEndian.AppendUint32(text, proposal.Job)
			for _, node := range plan.NodesOf(proposal) {
				text = binary.LittleEndian.AppendUint32(text, node)
			}
		}
	}
	return text
}

func total(turns []turn) (count int) {
	for _, t := range turns {
		count += t.count
	}
	return count
}
