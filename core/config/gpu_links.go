package config

import (
	"fmt"
	"strconv"
	"strings"
)

// ParseGPULinks parses agent.gpu_links: for each GPU, its number of links to every GPU, and -1 for itself.
func ParseGPULinks(rows []string) (links [][]int, _ error) {
	for own, row := range rows {
		cells := strings.Split(row, ",")
		if len(cells) != len(rows) {
			return nil, fmt.Errorf("%.80q has %d numbers, but there are %d rows: give each GPU a row with a number for every GPU",
				row, len(cells), len(rows))
		}
		counts := make([]int, len(cells))
		for i, cell := range cells {
			count, err := strconv.ParseInt(strings.TrimSpace(cell), 10, 16)
			if err != nil || count < -1 || (count == -1) != (i == own) {
				return nil, fmt.Errorf("invalid %.20q in the row of GPU %d: use -1 for that GPU itself, and the number of links "+
					"for each other", cell, own)
			}
			counts[i] = max(int(count), 0)
		}
		links = append(links, counts)
	}
	return links, nil
}
