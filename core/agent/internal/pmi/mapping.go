package pmi

import (
	"fmt"
	"slices"
	"strings"
)

// maxMapping leaves room for the rest of the reply in MPICH's line buffer of 1024 bytes.
const maxMapping = 960

// processMapping returns the value of PMI_process_mapping: blocks of (first node, nodes, consecutive ranks on each).
// It returns "" if the layout is too irregular to fit; MPICH then compares host names.
func processMapping(nodeOf []uint32) string {
	mapping := vector(nodeOf)
	// A reader repeats the blocks until all ranks are placed, so one round of a cyclic layout is enough.
	for period := 1; len(mapping) > maxMapping && period < len(nodeOf); period++ {
		if slices.Equal(nodeOf[period:], nodeOf[:len(nodeOf)-period]) {
			mapping = vector(nodeOf[:period])
			break
		}
	}
	if len(mapping) > maxMapping {
		return ""
	}
	return mapping
}

func vector(nodeOf []uint32) string {
	type block struct{ first, nodes, ranks int }
	var blocks []block
	for len(nodeOf) > 0 {
		node, ranks := int(nodeOf[0]), 1
		for ranks < len(nodeOf) && nodeOf[ranks] == nodeOf[0] {
			ranks++
		}
		nodeOf = nodeOf[ranks:]
		if last := len(blocks) - 1; last >= 0 && blocks[last].ranks == ranks &&
			blocks[last].first+blocks[last].nodes == node {
			blocks[last].nodes++
		} else {
			blocks = append(blocks, block{node, 1, ranks})
		}
	}
	var text strings.Builder
	for _, b := range blocks {
		fmt.Fprintf(&text, ",(%d,%d,%d)", b.first, b.nodes, b.ranks)
	}
	return "(vector" + text.String() + ")"
}
