package topology

import (
	"strconv"

	"github.com/rowelhq/rowel/sdk"
)

// hints are a job's --switches and --segment; 0 means not given.
type hints struct {
	switches, segment   int
	spread, consolidate bool   // of the segments
	wait                int64  // for switches, in seconds
	invalid             string // the pending reason if a hint cannot be read
}

// readHints parses each list of hints once, and defers the jobs whose hints are invalid.
func (cfg *config) readHints(c *sdk.Cycle) []*hints {
	byList := make([]*hints, max(len(c.Pairs.End), 1))
	for job, list := range c.Jobs.Hints {
		if byList[list] == nil {
			byList[list] = cfg.parseHints(c, list)
		}
		switch h, nodes := byList[list], int(c.Jobs.Nodes[job]); {
		case h.invalid != "":
			c.Defer(uint32(job), h.invalid)
		case h.segment > 0 && nodes%h.segment != 0:
			c.Defer(uint32(job), "the node count is not a multiple of --segment="+strconv.Itoa(h.segment))
		}
	}
	return byList
}

func (cfg *config) parseHints(c *sdk.Cycle, list uint32) *hints {
	h := &hints{}
	number := func(key string, absent int64) int64 {
		text, given := c.Lookup(list, key)
		if !given {
			return absent
		}
		n, err := strconv.ParseUint(text, 10, 40)
		if err != nil {
			h.invalid = "invalid hint " + key + "=" + quote(text) + ": expected a whole number"
		}
		return int64(n)
	}
	h.switches, h.segment = int(number("switches", 0)), int(number("segment", 0))
	h.spread = h.segment > 0 && number("spread-segments", 0) > 0
	h.consolidate = h.segment > 0 && number("consolidate-segments", 0) > 0
	h.wait = min(number("switches-wait", cfg.wait), cfg.maxWait)
	return h
}
