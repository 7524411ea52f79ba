package core

import (
	"fmt"
	"strings"
)

// FoldCounts writes a number for each node in Slurm's notation, with equal neighbours together: "4(x2),3".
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
