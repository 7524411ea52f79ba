package slurmimport

import (
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core/config"
)

// convertLinks converts Links= in the lines of a node's GPUs. The position of its -1 says which GPU a line describes.
func (im *importer) convertLinks(n *node) {
	var lines []*setting
	for _, d := range n.devices {
		if d.links != nil && d.name != "gpu" {
			im.note(Unsupported, d.links, "Rowel chooses only GPUs by their links")
		} else if d.links != nil {
			lines = append(lines, d.links)
		}
	}
	rows := make([]string, len(lines))
	for _, s := range lines {
		cells := split(s.Value)
		if own := slices.Index(cells, "-1"); own >= 0 && own < len(rows) {
			rows[own] = strings.Join(cells, ",")
		}
	}
	if _, err := config.ParseGPULinks(rows); err == nil && len(rows) == int(n.gres.Count("gpu")) {
		n.gpuLinks = strings.Join(rows, " ")
		return
	}
	for _, s := range lines {
		im.note(Changed, s, "left out, so agents detect the links: each GPU of a node needs its own line, with -1 for itself "+
			"and a number for each other")
	}
}
