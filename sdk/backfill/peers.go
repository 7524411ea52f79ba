package backfill

import "slices"

// VictimSearch finds nodes and victims for the job that Options.PeerVictims was called for. It takes the running rows
// that the policy offers, most expendable first, uses the shortest prefix that suffices, and of that the fewest jobs
// on each node. It respects Filter, Select and reservations, and skips jobs that may not be preempted.
//
// It returns nodes without victims if jobs that are already ending free enough, and no nodes if the rows do not suffice.
type VictimSearch func(rows []uint32) (nodes, victims []uint32)

// The searches of one cycle share a budget, counted in visits to a node or a running row.
const (
	peerBudget = 400_000
	huntCost   = 40 // of choosing the victims on one node
)

// peerSearch implements VictimSearch.
type peerSearch struct {
	*scheduler
	search VictimSearch // run, bound once
	budget int

	request request
	hunt    hunt
	open    []uint64 // the nodes that the job may use and that are not yet in found
	found   []uint64
	bags    []bag // the victims on the nodes in found

	// By node, an upper bound of what is free without the offered jobs. It spares most nodes the exact test.
	rooms []room
	gres  []uint32
}

// preemptPeers applies Options.PeerVictims to a job that cannot start.
func (s *scheduler) preemptPeers(job uint32, r request) bool {
	c := s.c
	if len(c.Jobs.Peers) == 0 || c.Jobs.Peers[job] == 0 || s.preempted == mostPreemptions {
		return false
	}
	p := s.peerSearch()
	if p.budget <= 0 {
		return false
	}
	p.request, p.hunt.job, p.hunt.alone = r, job, c.Whole(r.more)
	nodes, victims := s.o.PeerVictims(c, job, p.search)
	p.budget -= len(victims) * c.Running.Len() / 4 // Cycle.Preempt scans the rows for each victim
	return len(nodes) > 0 && s.evict(job, r, division{nodes: nodes}, victims)
}

func (s *scheduler) peerSearch() *peerSearch {
	if c := s.c; s.peers == nil {
		s.peers = &peerSearch{scheduler: s, budget: peerBudget + 4*c.Running.Len()}
		s.peers.rooms, s.peers.gres = make([]room, c.Nodes.Len()), make([]uint32, c.Nodes.Len())
		s.peers.search, s.peers.hunt = s.peers.run, hunt{c: c, peers: make([]bool, c.Running.Len())}
	}
	return s.peers
}

func (p *peerSearch) run(rows []uint32) (nodes, victims []uint32) {
	c, need := p.c, p.request.need
	kind, count := p.reset()
	open, offered, rooms, gres := p.open, p.hunt.peers, p.rooms, p.gres
	for n, free := range rooms {
		if free.holds(need) && gres[n] >= count && has(open, uint32(n)) {
			p.tryNode(uint32(n))
		}
	}
	if nodes, victims = p.result(); nodes != nil {
		return nodes, victims
	}
	on, cpus, memory, demands := c.Running.Node, c.Running.CPUs, c.Running.Memory, c.Running.Demand
	for i, row := range rows {
		n := on[row]
		offered[row] = true
		rooms[n] += roomOf(cpus[row], memory[row])
		if count > 0 && demands[row] != 0 {
			gres[n] += c.Needs(demands[row], n, kind)
		}
		if rooms[n].holds(need) && gres[n] >= count && has(open, n) && p.tryNode(n) {
			if nodes, victims = p.result(); nodes != nil {
				p.budget -= i
				return nodes, victims
			}
		}
	}
	p.budget -= len(rows)
	return nil, nil
}

// reset starts a search. It returns the kind of generic resource that gres counts, and how many the job needs.
func (p *peerSearch) reset() (kind int, count uint32) {
	c, kinds := p.c, p.c.Gres.Len()
	p.open = without(p.allowed(p.hunt.job, p.request), p.awaited)
	p.found, p.bags = make([]uint64, len(p.open)), p.bags[:0]
	p.budget -= len(p.rooms)
	clear(p.hunt.peers)
	for k, n := range c.Demands.Gres[int(p.request.more)*kinds:][:kinds] {
		if n > 0 {
			kind, count = k, n
		}
	}
	rooms, memory, soon, stride := p.rooms, c.Free.Memory, c.Releasing(), c.Amounts()
	for n, cpus := range c.Free.CPUs {
		rooms[n] = roomOf(cpus+uint32(soon[n*stride]), memory[n]+uint32(soon[n*stride+1]))
		if count > 0 && c.GPUs(uint32(n)).Counts(kind) {
			p.gres[n] = count // only the hunt can tell
		} else if count > 0 {
			p.gres[n] = c.Free.Gres[n*kinds+kind] + uint32(soon[n*stride+2+kind])
		}
	}
	return kind, count
}

// tryNode adds a node to found if the jobs offered so far free enough there.
func (p *peerSearch) tryNode(n uint32) bool {
	p.budget -= huntCost
	rows, enough := p.hunt.on(n, anyNumber)
	if enough {
		exclude(p.open, n)
		include(p.found, n)
		p.bags = append(p.bags, bag{n, rows})
	}
	return enough
}

// result returns the nodes and victims, if the nodes found so far suffice.
func (p *peerSearch) result() (nodes, victims []uint32) {
	if len(p.bags) < int(p.request.nodes) {
		return nil, nil
	}
	if !p.selects(p.request) {
		return distinctVictims(p.c, p.bags[:p.request.nodes])
	}
	on := func(n uint32) bag { return p.bags[slices.IndexFunc(p.bags, func(b bag) bool { return b.node == n })] }
	rank := func(n uint32) pair { return pair{uint64(len(on(n).rows)), p.tie(n)} }
	var chosen []bag
	for _, n := range p.callSelect(p.hunt.job, &Candidates{Set: p.found, At: p.c.Now, rank: rank}).Nodes {
		chosen = append(chosen, on(n))
	}
	return distinctVictims(p.c, chosen)
}
