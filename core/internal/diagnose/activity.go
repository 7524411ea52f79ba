package diagnose

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// recent is the period over which a node's use is averaged.
const recent = 30 * time.Second

// addActivity sets only the fields about nodes.
func addActivity(d *core.Diagnosis, job *core.Job, reports []NodeReport, private bool) {
	var unreachable []string
	for i, report := range reports {
		if !report.Answered {
			unreachable = append(unreachable, report.Node)
		} else if len(report.Series.GetPoints()) > 0 {
			d.Nodes = append(d.Nodes, activityOf(job.Placements[i], report.Series))
		}
	}
	d.Unreachable = core.FoldHosts(unreachable)
	d.Outlier, d.Difference = usageOutlier(d.Nodes)
	if !private {
		return
	}
	d.Waits = pathWaits(reports)
	switch node, difference := waitOutlier(reports); {
	case node == "":
	case d.Outlier == "":
		d.Outlier, d.Difference = node, difference
	case d.Outlier == node:
		d.Difference += ", and " + difference
	}
}

func activityOf(held core.Placement, series *wire.UsageSeries) core.NodeActivity {
	var sum wire.UsagePoint
	points := series.GetPoints()
	for _, p := range slices.Backward(points) {
		if sum.Milliseconds >= uint64(recent.Milliseconds()) {
			break
		}
		sum.Milliseconds, sum.CpuMilliseconds = sum.Milliseconds+p.GetMilliseconds(), sum.CpuMilliseconds+p.GetCpuMilliseconds()
		sum.GpuMilliseconds += p.GetGpuMilliseconds()
		sum.GpuMeasuredMilliseconds += p.GetGpuMeasuredMilliseconds()
	}
	a := core.NodeActivity{
		Node: held.Node, CPUs: held.CPUs, MemoryBytes: points[len(points)-1].GetMemoryBytes(),
		BusyCPUs: float64(sum.CpuMilliseconds) / float64(max(sum.Milliseconds, 1)),
	}
	if sum.GpuMeasuredMilliseconds > 0 {
		a.GPUs, a.BusyGPUs = float64(held.MilliGPUs())/1000, float64(sum.GpuMilliseconds)/float64(sum.GpuMeasuredMilliseconds)
	}
	return a
}

// usageOutlier returns the node whose use differs from that of all others with the same allocation.
func usageOutlier(nodes []core.NodeActivity) (node, difference string) {
	type allocation struct {
		cpus uint32
		gpus float64
	}
	groups := map[allocation][]core.NodeActivity{}
	var peers []core.NodeActivity // the largest group
	for _, n := range nodes {
		key := allocation{cpus: n.CPUs, gpus: n.GPUs}
		if groups[key] = append(groups[key], n); len(groups[key]) > len(peers) {
			peers = groups[key]
		}
	}
	for _, measure := range []struct {
		unit string
		of   func(core.NodeActivity) float64
	}{
		{"GPUs", func(n core.NodeActivity) float64 { return n.BusyGPUs }},
		{"CPUs", func(n core.NodeActivity) float64 { return n.BusyCPUs }},
	} {
		if found, others := extreme(peers, measure.of); found != nil {
			return found.Node, fmt.Sprintf("it keeps %.1f %s busy, and they %.1f", measure.of(*found), measure.unit, others)
		}
	}
	return "", ""
}

// extreme returns the node that stands apart at the low end, or else at the high end, and the median of the others. Of
// two nodes, the one that does less is taken to be stuck.
func extreme(nodes []core.NodeActivity, value func(core.NodeActivity) float64) (*core.NodeActivity, float64) {
	const (
		clearGap = 0.4 // most of one rank
		leastGap = 0.1 // suffices if one side does next to nothing
	)
	if len(nodes) < 2 {
		return nil, 0
	}
	sorted := slices.SortedFunc(slices.Values(nodes), func(a, b core.NodeActivity) int { return cmp.Compare(value(a), value(b)) })
	for range 2 {
		own, nearest, farthest := value(sorted[0]), value(sorted[1]), value(sorted[len(sorted)-1])
		gap := math.Abs(nearest - own)
		large := gap >= clearGap || (gap >= leastGap && 4*min(own, nearest) <= max(own, nearest))
		if large && gap > math.Abs(farthest-nearest) {
			return &sorted[0], value(sorted[(len(sorted)+1)/2])
		}
		slices.Reverse(sorted)
	}
	return nil, 0
}

// waitOutlier returns the only node on which a program that runs on all of them is stuck in some state. Ranks that wait
// for one that hangs often use as little as it does, but wait for something else.
func waitOutlier(reports []NodeReport) (node, difference string) {
	type wait struct{ name, state string }
	programs, waits, count := map[string]map[string]bool{}, map[wait][]string{}, 0
	for _, report := range reports {
		states := slices.DeleteFunc(slices.Clone(report.Waits), func(w *wire.ProcessWait) bool { return w.GetPath() != "" })
		count += min(len(states), 1)
		for _, w := range states {
			if programs[w.GetName()] == nil {
				programs[w.GetName()] = map[string]bool{}
			}
			programs[w.GetName()][report.Node] = true
			key := wait{name: w.GetName(), state: w.GetState()}
			waits[key] = append(waits[key], report.Node)
		}
	}
	inOrder := func(a, b wait) int { return cmp.Or(strings.Compare(a.name, b.name), strings.Compare(a.state, b.state)) }
	for _, w := range slices.SortedFunc(maps.Keys(waits), inOrder) {
		everywhere := count >= 3 && len(programs[w.name]) == count
		stuck := w.state != "" && w.state != "do_wait" // a shell waits for its child
		if !everywhere || !stuck || len(waits[w]) > 1 || isOwnProgram(w.name) {
			continue
		}
		if node != "" && node != waits[w][0] {
			return "", ""
		}
		node, difference = waits[w][0], fmt.Sprintf("only there, %s %s", printable(w.name), inWords(w.state))
	}
	return node, difference
}

const maxPathWaits = 5

// pathWaits returns a line for each of the first files that a job waits for.
func pathWaits(reports []NodeReport) (lines string) {
	var waits []string
	nodes := map[string][]string{}
	for _, report := range reports {
		for _, w := range report.Waits {
			if w.GetPath() == "" {
				continue
			}
			subject := printable(w.GetName())
			if subject == "" || isOwnProgram(subject) {
				subject = "the job"
			}
			wait := subject + " waits for " + printable(w.GetPath())
			if nodes[wait] == nil {
				waits = append(waits, wait)
			}
			nodes[wait] = append(nodes[wait], report.Node)
		}
	}
	for _, wait := range waits[:min(len(waits), maxPathWaits)] {
		lines += fmt.Sprintf("On %s, %s\n", core.FoldHosts(slices.Compact(nodes[wait])), wait)
	}
	return lines
}

// isOwnProgram reports whether a process is one of Rowel's, whose threads wait in turns.
func isOwnProgram(name string) bool {
	return name == "exe" || name == "srun" || strings.HasPrefix(name, "rowel")
}

func inWords(state string) string {
	if state == "running" || state == "stopped" || state == "sleeping" {
		return "is " + state
	}
	return "waits in " + printable(state)
}
