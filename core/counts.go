package core

import (
	"fmt"
	"strings"
)

// FoldCounts formats per-node counts in Slurm's run-length notation: "4(x2),3".
func FoldCounts(counts []uint32) string {
	var parts []string
	for i := 0; i < len(counts); {
		end := i + 1
		for end < len(counts) && counts[end] == counts[i] {
			end++
		}
		part := fmt.Sprint(counts[i])
		if end-i > 1 {
			part += fmt.Sprintf("(x%d)", end-i)
		}
		parts, i = append(parts, part), end
	}
	return strings.Join(parts, ",")
}
