package backfill

import (
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/cycle"
)

// Queue returns the rows of the pending jobs in scheduling order: highest tier, then jobs that may preempt
// others, then highest priority, then lowest ID.
func Queue(p *abi.Picture) []uint32 {
	return byTier(p, byPriority(p))
}

func byPriority(p *abi.Picture) []uint32 {
	ids, priorities := p.Jobs.ID, p.Jobs.Priority
	if inOrder(ids, priorities) {
		order := make([]uint32, len(ids))
		for i := range order {
			order[i] = uint32(i)
		}
		return order
	}
	keys := make([]uint64, len(ids))
	for i, priority := range priorities {
		keys[i] = uint64(^priority)
	}
	return ordered(ids, keys)
}

// byTier puts jobs of higher tiers first, and within a tier those that may preempt more levels: a requeued job would
// otherwise take back the resources that were freed for its preemptor. It keeps the order of the others.
func byTier(p *abi.Picture, order []uint32) []uint32 {
	if p.Levels.Len() < 2 || len(p.Jobs.Level) == 0 {
		return order
	}
	ranks, sorted := levelRanks(&p.Levels), true
	for i := 1; i < len(order) && sorted; i++ {
		sorted = ranks[p.Jobs.Level[order[i-1]]] <= ranks[p.Jobs.Level[order[i]]]
	}
	if sorted {
		return order
	}
	pairs := make([]pair, len(order))
	for i, job := range order {
		pairs[i] = pair{first: ranks[p.Jobs.Level[job]], second: uint64(i)<<32 | uint64(job)}
	}
	pairs, _ = sortPairs(pairs, make([]pair, len(pairs)))
	for i, at := range pairs {
		order[i] = uint32(at.second)
	}
	return order
}

// levelRanks returns the sort key of each level, least first. A level counts in the highest tier that it may preempt.
func levelRanks(levels *abi.LevelColumns) []uint64 {
	ranks, words := make([]uint64, levels.Len()), (levels.Len()+63)/64
	for level, tier := range levels.Tier {
		victims := uint64(0)
		if end := (level + 1) * words; end <= len(levels.Over) {
			for victim := range members(levels.Over[end-words : end]) {
				if int(victim) < len(ranks) {
					tier, victims = max(tier, levels.Tier[victim]), victims+1
				}
			}
		}
		ranks[level] = ^(uint64(tier)<<32 | victims)
	}
	return ranks
}

// queueBy is Queue by priorities of the policy's own, which those that an operator has set override.
func queueBy(c *cycle.Cycle, priority func(c *cycle.Cycle, job uint32) int64) []uint32 {
	keys := make([]uint64, c.Jobs.Len())
	for i := range keys {
		keys[i] = descending(priority(c, uint32(i)))
	}
	order := ordered(c.Jobs.ID, keys)
	if override := c.Jobs.Override; len(override) > 0 {
		SortBy(order, func(job uint32) int64 {
			switch override[job] {
			case abi.OverrideUp:
				return 1 + int64(c.Jobs.Priority[job])
			case abi.OverrideDown:
				return int64(c.Jobs.Priority[job]) - 1<<32
			}
			return 0
		})
	}
	c.ReportOrder(order...)
	return byTier(c.Picture, order)
}

// ordered returns the rows by key, least first, and equal ones by ID.
func ordered(ids, keys []uint64) []uint32 {
	// Two stable sorts, the last by the most significant key: ID with its row, then key.
	pairs, spare := make([]pair, len(ids)), make([]pair, len(ids))
	for i, id := range ids {
		pairs[i] = pair{first: id, second: uint64(i)}
	}
	pairs, spare = sortPairs(pairs, spare)
	for i := range pairs {
		row := pairs[i].second
		pairs[i] = pair{first: keys[row], second: uint64(i)<<32 | row}
	}
	pairs, _ = sortPairs(pairs, spare)
	order := make([]uint32, len(ids))
	for i, at := range pairs {
		order[i] = uint32(at.second)
	}
	return order
}

func inOrder(ids []uint64, priorities []uint32) bool {
	for i := 1; i < len(ids); i++ {
		if priorities[i] > priorities[i-1] || priorities[i] == priorities[i-1] && ids[i] < ids[i-1] {
			return false
		}
	}
	return true
}
