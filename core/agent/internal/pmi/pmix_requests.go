package pmi

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// handle answers a request of the helper. The meaning of a and b depends on the operation. An empty result means failure.
func (p *pmixServer) handle(operation, rankList, a, b string, done func(result []string)) {
	s, success := p.server, []string{""}
	ranks, err := parseRanks(rankList, len(s.nodeOf))
	switch {
	case err != nil:
		done(nil)
	case operation == "fence":
		done(p.fence(ranks, a))
	case len(ranks) != 1:
		done(nil)
	case operation == "modex":
		s.call(s.nodeOf[ranks[0]], done, "modex", rankList)
	case s.tasks[ranks[0]] == nil:
		done(nil)
	case operation == "connected" || operation == "finalized":
		p.setJoined(ranks[0], operation == "connected")
		done(success)
	case operation == "abort":
		s.abortCalled(ranks[0], a, b)
		done(success)
	case operation == "spawn":
		s.abort(ranks[0], 1, spawnUnsupported)
		done(nil)
	default:
		done(nil)
	}
}

// parseRanks returns the sorted ranks of a comma-separated list, or nil for "all".
func parseRanks(list string, size int) ([]uint32, error) {
	if list == "all" {
		return nil, nil
	}
	var ranks []uint32
	for text := range strings.SplitSeq(list, ",") {
		rank, err := strconv.ParseUint(text, 10, 32)
		if err != nil || rank >= uint64(size) {
			return nil, fmt.Errorf("invalid rank %q", text)
		}
		ranks = append(ranks, uint32(rank))
	}
	slices.Sort(ranks)
	return slices.Compact(ranks), nil
}

// fence returns the joined data of the nodes that hold the ranks.
func (p *pmixServer) fence(ranks []uint32, data string) []string {
	s := p.server
	var nodes []uint32
	for _, rank := range ranks {
		nodes = append(nodes, s.nodeOf[rank])
	}
	slices.Sort(nodes)
	key := fmt.Sprintf("pmix/%x", sha256.Sum256([]byte(joinRanks(ranks))))
	parts, err := s.gather(key, slices.Compact(nodes), []byte(data))
	if err != nil {
		p.fail(fmt.Errorf("PMIx fence failed: %w", err))
		return nil
	}
	return []string{string(bytes.Join(parts, nil))}
}
