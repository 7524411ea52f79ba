package gpu

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/core/agent/internal/sysfs"
)

const (
	kfdXGMI       = 11 // CRAT_IOLINK_TYPE_XGMI
	kfdHopWeight  = 15 // of each XGMI hop
	sameCardLinks = 16 // between the partitions of an AMD card, more than any two cards have
)

// Links counts the NVLink or XGMI links from each GPU to each other, by their numbers on the node.
type Links [][]int

// Count returns the number of links from a to b. It is 0 for a GPU that the table lacks.
func (l Links) Count(a, b uint32) int {
	if a == b || int(a) >= len(l) || int(b) >= len(l[a]) {
		return 0
	}
	return l[a][b]
}

// FindLinks detects the links between the GPUs that Find has returned. MIG instances have none.
func FindLinks(root *sysfs.Root, gpus []GPU) (links Links, warnings []string) {
	links = make(Links, len(gpus))
	for i := range links {
		links[i] = make([]int, len(gpus))
		if gpus[i].kfdNode != "" {
			findXGMI(root, gpus, i, links[i])
		}
	}
	listed := slices.DeleteFunc(slices.Clone(gpus), func(g GPU) bool { return g.smiName == "" || g.MIG })
	if len(listed) < 2 {
		return links, nil
	}
	text, err := root.Run("nvidia-smi", "topo", "-m")
	if err != nil {
		return links, []string{fmt.Sprintf("GPUs are chosen without their NVLinks: %v; set agent.gpu_links", err)}
	}
	matrix := parseMatrix(text)
	for i, from := range gpus {
		for j, to := range gpus {
			if !from.MIG && !to.MIG {
				links[i][j] += matrix[[2]string{from.smiName, to.smiName}]
			}
		}
	}
	return links, nil
}

// nameAsListed notes the cards' names in the matrix of nvidia-smi. list is the output of "nvidia-smi -L".
func nameAsListed(cards []GPU, list string) {
	for line := range strings.Lines(list) {
		var number uint
		if _, err := fmt.Sscanf(line, "GPU %d:", &number); err != nil {
			continue
		}
		for i, card := range cards {
			if card.UUID != "" && strings.Contains(line, "(UUID: "+card.UUID+")") {
				cards[i].smiName = fmt.Sprint("GPU", number)
			}
		}
	}
}

// parseMatrix returns the NVLinks in the output of "nvidia-smi topo -m", by row and column. The header is underlined
// with escape sequences, also in a pipe. GPUs come before network adapters and the columns whose names have spaces.
func parseMatrix(text string) map[[2]string]int {
	links := map[[2]string]int{}
	var columns []string
	for line := range strings.Lines(regexp.MustCompile("\x1b\\[[0-9;]*m").ReplaceAllString(text, "")) {
		cells := strings.Fields(line)
		switch {
		case len(cells) == 0 || !strings.HasPrefix(cells[0], "GPU"):
		case columns == nil:
			columns = cells
		default:
			for i, cell := range cells[1:min(len(cells), len(columns)+1)] {
				digits, isLink := strings.CutPrefix(cell, "NV")
				if count, err := strconv.ParseUint(digits, 10, 8); isLink && err == nil {
					links[[2]string{cells[0], columns[i]}] = int(count)
				}
			}
		}
	}
	return links
}

// findXGMI fills the row of an AMD GPU. The KFD lists every GPU of a hive, also those that are several hops away. Its
// lowest bandwidth is that of one link, and its highest that of all; older kernels give neither.
func findXGMI(root *sysfs.Root, gpus []GPU, own int, row []int) {
	dir := path.Join(kfdNodes, gpus[own].kfdNode, "io_links")
	for _, link := range root.List(dir) {
		p := parseProperties(root.Read(dir, link, "properties"))
		to := slices.IndexFunc(gpus, func(g GPU) bool { return g.kfdNode == strconv.FormatUint(p["node_to"], 10) })
		switch {
		case to < 0 || p["type"] != kfdXGMI:
		case p["min_bandwidth"] > 0:
			row[to] = int(min(max(p["max_bandwidth"]/p["min_bandwidth"], 1), sameCardLinks-1))
		case p["weight"] <= kfdHopWeight:
			row[to] = 1
		}
	}
	for to, other := range gpus {
		if to != own && other.Address == gpus[own].Address {
			row[to] = sameCardLinks
		}
	}
}
