package layout

import (
	"cmp"
	"fmt"
	"slices"
	"sort"

	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// Step has a demand for each part of a step; an ordinary step has one. The parts run on different nodes, and their
// ranks follow each other.
type Step []*Demand

var errNodesTaken = fmt.Errorf("%s: the parts of a heterogeneous step need different nodes, and the job has too few", noNodes)

// Admit is Pool.Admit for all parts of a step. pools has the pool of each request.
func Admit(pools []*Pool, requests []*wire.StepRequest) (Step, error) {
	s := make(Step, len(requests))
	for i, request := range requests {
		pool := pools[i]
		competes := slices.Contains(pools[:i], pool) || slices.Contains(pools[i+1:], pool)
		if competes && request.GetAsked().GetMinNodes() == 0 {
			request = pool.onFewestNodes(request)
		}
		var err error
		if s[i], err = pool.Admit(request); err != nil {
			return nil, err
		}
		s[i].competes = competes
	}
	if len(s) == 1 {
		return s, nil
	}
	for _, d := range s {
		for _, other := range s {
			if other.pool == d.pool {
				d.optional = slices.DeleteFunc(d.optional, func(i int) bool { return slices.Contains(other.required, i) })
			}
		}
	}
	return s, s.Check()
}

// onFewestNodes returns a request with the lowest node count that holds it.
func (p *Pool) onFewestNodes(request *wire.StepRequest) *wire.StepRequest {
	on := func(nodes int) *wire.StepRequest {
		sized := proto.CloneOf(request)
		sized.Asked = cmp.Or(sized.GetAsked(), &wire.StepShape{})
		sized.Asked.MinNodes, sized.Asked.MaxNodes = uint32(nodes), uint32(nodes)
		return sized
	}
	most := len(p.nodes)
	for _, n := range p.nodes {
		if n.lost != "" || slices.Contains(request.GetExclude(), n.Name) {
			most--
		}
	}
	return on(1 + sort.Search(most-int(request.GetRelative())-1, func(i int) bool {
		_, err := p.Admit(on(i + 1))
		return err == nil
	}))
}

// Check returns why an admitted step can no longer run, or nil.
func (s Step) Check() error {
	_, err := s.plan(false)
	return err
}

// Place gives a step its resources, in the order of its demands and then of the job's nodes. It returns nil if the
// step has to wait.
func (s Step) Place() []Part {
	parts, _ := s.plan(true)
	for i := range parts {
		parts[i].book(+1)
	}
	return parts
}

// plan lets each of the demands that compete for nodes choose first, until all fit.
func (s Step) plan(respect bool) (parts []Part, refusal error) {
	for first, d := range s {
		if first > 0 && !d.competes {
			continue
		}
		plans, err := s.planFrom(first, respect)
		if err == nil {
			return join(plans)
		}
		refusal = cmp.Or(refusal, err)
	}
	return nil, refusal
}

func (s Step) planFrom(first int, respect bool) (plans [][]Part, err error) {
	plans = make([][]Part, len(s))
	mark := func(parts []Part, taken bool) {
		for i := range parts {
			parts[i].node.taken = taken
		}
	}
	for turn := 0; turn < len(s) && err == nil; turn++ {
		i := (first + turn) % len(s)
		plans[i], err = s[i].pool.plan(s[i], respect && s[i].holds)
		err = s[i].pool.explain(err)
		mark(plans[i], true)
	}
	for _, parts := range plans {
		mark(parts, false)
	}
	return plans, err
}

// join numbers the ranks of all plans through.
func join(plans [][]Part) (all []Part, _ error) {
	var tasks uint32
	for demand, parts := range plans {
		first := tasks
		for _, part := range parts {
			for i := range part.Ranks {
				part.Ranks[i] += first
			}
			part.Demand = uint32(demand)
			all, tasks = append(all, part), tasks+uint32(len(part.Ranks))
		}
		if tasks > core.MaxTasksPerJob {
			return nil, errTooManyTasks
		}
	}
	return all, nil
}
