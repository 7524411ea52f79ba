package mail

import (
	"fmt"
	"strings"

	"github.com/rowelhq/rowel/core"
)

// maxListedNodes bounds the nodes whose use a mail lists, beside the one that differs from the others.
const maxListedNodes = 32

// introduction returns the paragraphs that precede the facts in a mail about a failed attempt, or "".
func introduction(d *core.Diagnosis, attempt *core.Job) string {
	text := d.Text(attempt, stamp)
	if len(d.Nodes) > 0 {
		text += "\nUse of the nodes in the last half minute:\n"
	}
	for i, n := range d.Nodes {
		if i >= maxListedNodes && n.Node != d.Outlier {
			continue
		}
		text += fmt.Sprintf("  %s: %.1f of %d CPUs", n.Node, n.BusyCPUs, n.CPUs)
		if n.GPUs > 0 {
			text += fmt.Sprintf(", %.1f of %g GPUs", n.BusyGPUs, n.GPUs)
		}
		text += fmt.Sprintf(", %d MiB\n", n.MemoryBytes>>20)
	}
	if text == "" {
		return ""
	}
	return strings.TrimPrefix(text, "\n") + "\n"
}
