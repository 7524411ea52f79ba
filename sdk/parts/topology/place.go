package topology

import (
	"math/bits"
	"slices"
	"strconv"

	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/backfill"
)

// placer chooses node sets in one cycle.
type placer struct {
	*network
	enforce bool     // block mode: a job waits for the smallest block that can hold it
	problem string   // the error of a malformed feed
	hints   []*hints // by list

	spans   [][]span         // by leaf: its nodes; one extra leaf has the nodes outside the network
	counts  []int            // by leaf: the usable candidates of the current call
	largest map[uint32][]int // by node set and level: the nodes of the largest domain
	reasons map[constraint]string
}

// span is the part of a leaf in one word of a node set.
type span struct {
	word int
	mask uint64
}

// constraint describes the acceptable node sets of a job.
type constraint struct {
	nodes    int
	segment  int  // each leaf contributes a multiple of this
	spread   bool // each leaf contributes one segment
	leaves   int  // at most this many
	height   int  // within one domain of this level or a lower one
	switches bool // --switches is in force
}

func (p *placer) bind(w *network, leafOf []int) {
	p.network, p.spans, p.counts = w, make([][]span, w.leaves+1), make([]int, w.leaves+1)
	for n, leaf := range leafOf {
		if leaf < 0 {
			leaf = w.leaves
		}
		if own := p.spans[leaf]; len(own) == 0 || own[len(own)-1].word != n/64 {
			p.spans[leaf] = append(own, span{word: n / 64})
		}
		p.spans[leaf][len(p.spans[leaf])-1].mask |= 1 << (n % 64)
	}
}

// count fills counts, and returns the highest within the network.
func (p *placer) count(set []uint64, want constraint) (highest int) {
	counts, segment := p.counts, want.segment
	for leaf, spans := range p.spans {
		n := 0
		for i := range spans {
			n += bits.OnesCount64(set[spans[i].word] & spans[i].mask)
		}
		if want.spread && leaf < len(counts)-1 {
			n = min(n, segment)
		}
		if segment > 1 {
			n -= int(uint32(n) % uint32(segment))
		}
		if counts[leaf] = n; n > highest && leaf < len(counts)-1 {
			highest = n
		}
	}
	return highest
}

func (p *placer) sum(domain []int) (nodes int) {
	for _, leaf := range domain {
		nodes += p.counts[leaf]
	}
	return nodes
}

// largestDomains returns, by level, the most nodes of a set that one domain has. It is never empty.
func (p *placer) largestDomains(c *sdk.Cycle, set uint32) []int {
	sizes := p.largest[set]
	if sizes == nil {
		p.count(c.Set(set), constraint{segment: 1})
		sizes = make([]int, max(len(p.levels), 1))
		for height, l := range p.levels {
			for _, domain := range l.domains {
				sizes[height] = max(sizes[height], p.sum(domain))
			}
		}
		p.largest[set] = sizes
	}
	return sizes
}

// choose implements backfill.Options.Select.
func (p *placer) choose(c *sdk.Cycle, job uint32, from *backfill.Candidates) (chosen backfill.Selection) {
	h, nodes, sizes := p.hints[c.Jobs.Hints[job]], int(c.Jobs.Nodes[job]), p.largestDomains(c, c.Jobs.Set[job])
	if h.segment > 0 && nodes%h.segment != 0 {
		return chosen
	}
	want := constraint{nodes: nodes, segment: max(h.segment, 1), spread: h.spread, leaves: nodes, height: len(p.levels) - 1}
	confined := p.enforce && h.segment == 0 && p.confine(&want, sizes)
	if h.consolidate {
		confined = p.consolidate(&want, c.Set(c.Jobs.Set[job]))
	}
	if deadline := c.Jobs.Submitted[job] + 1000*h.wait; h.switches > 0 && h.switches < want.leaves && from.At < deadline {
		want.leaves, want.switches, chosen.Retry = h.switches, true, deadline
	}
	if sizes[0] == 0 && p.problem == "" { // none of the job's nodes is in the network
		return backfill.Selection{Nodes: from.Best(from.Nodes(), nodes)}
	}
	leaves := p.search(want, p.count(from.Set, want))
	if leaves == nil && !want.switches && want.segment == 1 { // the last resort: nodes outside the network
		if leaves = p.fewestLeaves([]int{p.leaves}, want); leaves == nil && p.connected && !confined {
			leaves = p.fewestLeaves(sequence(p.leaves+1), want)
		}
	}
	if leaves == nil {
		chosen.Reason = p.reason(want, from.At == abi.Never)
		return chosen
	}
	return backfill.Selection{Nodes: p.collect(leaves, nodes, from)}
}

// confine restricts a job to the smallest block that can hold it, and reports whether there is one. Just above the
// base blocks of BlockSizes, the job may use no more of them than it needs.
func (p *placer) confine(want *constraint, sizes []int) bool {
	for height, l := range p.levels {
		if want.nodes <= l.size || l.size == 0 && want.nodes <= sizes[height] {
			want.height = height
			if base := p.levels[0].size; height == 1 && base > 0 {
				want.leaves = (want.nodes + base - 1) / base
			}
			return true
		}
	}
	return false
}

// consolidate restricts a job with segments to the lowest level at which its nodes could hold it, and reports whether
// there is one.
func (p *placer) consolidate(want *constraint, set []uint64) bool {
	p.count(set, *want)
	for height, l := range p.levels {
		if slices.ContainsFunc(l.domains, func(domain []int) bool { return p.sum(domain) >= want.nodes }) {
			want.height = height
			return true
		}
	}
	return false
}

// search returns leaves from the lowest level that can hold the job, and there from the domain with the fewest
// candidates, which keeps larger ones free.
func (p *placer) search(want constraint, highest int) (best []int) {
	if highest*want.leaves < want.nodes {
		return nil
	}
	if nodes := want.nodes; highest >= nodes { // the common case: one leaf is enough
		tightest, fewest := 0, highest+1
		for leaf, n := range p.counts[:p.leaves] {
			if n >= nodes && n < fewest {
				if tightest, fewest = leaf, n; n == nodes {
					break
				}
			}
		}
		return p.levels[0].domains[tightest]
	}
	for height := 1; height <= want.height && best == nil; height++ {
		fewest := 0
		for _, domain := range p.levels[height].domains {
			if free := p.sum(domain); free >= want.nodes && (best == nil || free < fewest) {
				if leaves := p.fewestLeaves(domain, want); leaves != nil {
					best, fewest = leaves, free
				}
			}
			if fewest == want.nodes {
				break
			}
		}
	}
	return best
}

// fewestLeaves takes the leaves with the most candidates, and for the remainder the best fit. It returns nil if the
// domain has too few candidates, or needs too many leaves.
func (p *placer) fewestLeaves(domain []int, want constraint) []int {
	if p.sum(domain) < want.nodes {
		return nil
	}
	counts, leaves, missing := p.counts, slices.Clone(domain), want.nodes
	for taken := range want.leaves {
		best, size := 0, 0
		for i, leaf := range leaves[taken:] {
			if n := counts[leaf]; size < missing && n > size || n >= missing && n < size {
				best, size = taken+i, n
			}
		}
		leaves[taken], leaves[best] = leaves[best], leaves[taken]
		if missing -= size; missing <= 0 {
			return leaves[:taken+1]
		}
	}
	return nil
}

// collect takes the best candidates of each leaf in turn.
func (p *placer) collect(leaves []int, total int, from *backfill.Candidates) []uint32 {
	nodes := make([]uint32, 0, p.sum(leaves))
	for _, leaf := range leaves {
		taken := len(nodes)
		for _, s := range p.spans[leaf] {
			for word := from.Set[s.word] & s.mask; word != 0; word &= word - 1 {
				nodes = append(nodes, uint32(64*s.word+bits.TrailingZeros64(word)))
			}
		}
		nodes = append(nodes[:taken], from.Best(nodes[taken:], min(p.counts[leaf], total-taken))...)
	}
	return nodes
}

func (p *placer) reason(want constraint, never bool) string {
	switch {
	case p.problem != "":
		return p.problem
	case never:
		return "the topology cannot provide " + p.describe(want)
	case p.reasons[want] == "":
		p.reasons[want] = "waiting for " + p.describe(want)
	}
	return p.reasons[want]
}

func (p *placer) describe(want constraint) string {
	text := strconv.Itoa(want.nodes) + " nodes"
	if want.segment > 1 {
		text += " in segments of " + strconv.Itoa(want.segment)
	}
	switch {
	case want.switches && want.leaves == 1:
		return text + " on one leaf switch"
	case want.switches:
		return text + " on at most " + strconv.Itoa(want.leaves) + " leaf switches"
	case want.segment > 1:
		return text
	case !p.enforce:
		return text + " in one switch fabric"
	case want.leaves < want.nodes:
		return text + " in " + strconv.Itoa(want.leaves) + " base blocks"
	}
	return text + " in one block"
}
