package console

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// drawNodes draws the total of the forecast, and its nodes in rows.
func (p *timelinePage) drawNodes(f *forecast) {
	step := p.Horizon.length / timelineColumns
	g := grid{from: p.now, step: step, count: timelineColumns, width: step - 1}
	loads, first := f.loads(g), 0
	for _, last := range rowEnds(f.nodes) {
		areas := f.profile(g, loads, first, last).areas()
		p.Rows = append(p.Rows, nodeRow{f.nodes[first].Name, f.nodes[last-1].Name, last - first, areas})
		first = last
	}
	total := f.profile(g, loads, 0, len(f.nodes))
	p.Total, p.Capacity = total.areas(), total.capacity
}

// rowEnds divides nodes into rows. A new prefix of the names begins a row, unless there are many.
func rowEnds(nodes []*node) (ends []int) {
	prefix := func(i int) string { return strings.TrimRight(nodes[i].Name, "0123456789") }
	var families []int
	for i := 1; i < len(nodes); i++ {
		if prefix(i) != prefix(i-1) {
			families = append(families, i)
		}
	}
	if len(families) > maxNodeRows {
		families = nil
	}
	each, first := (len(nodes)+maxNodeRows-1)/maxNodeRows, 0
	for _, end := range append(families, len(nodes)) {
		for first < end {
			first = min(first+each, end)
			ends = append(ends, first)
		}
	}
	return ends
}

// drawLanes draws the reservations of the period that hold one of the nodes, or only licenses.
func (p *timelinePage) drawLanes(f *forecast) {
	until := p.now.Add(p.Horizon.length)
	for _, v := range f.reservations.Current() {
		here := v.Nodes == "" || slices.ContainsFunc(f.nodes, func(n *node) bool { return v.has(n.Name) })
		if !here || !v.Start.Before(until) {
			continue
		}
		if len(p.Lanes) == maxLanes {
			p.MoreLanes++
			continue
		}
		var path strings.Builder
		for start, end := range v.occurrences(p.now) {
			if !start.Before(until) {
				break
			}
			path.WriteString(p.Bar(start, end))
		}
		p.Lanes = append(p.Lanes, lane{v, path.String()})
	}
}

// tabulate evaluates the forecast at the ticks of the axis.
func (p *timelinePage) tabulate(f *forecast) {
	g := grid{from: p.now, step: p.Horizon.length / time.Duration(p.Horizon.ticks), count: p.Horizon.ticks + 1}
	total := f.profile(g, f.loads(g), 0, len(f.nodes))
	for i, used := range total.at {
		t := tick{At: g.from.Add(time.Duration(i) * g.step).Truncate(time.Minute), Free: total.capacity}
		for use, amount := range used {
			used[use] = max(amount, 0) // rounding errors
			t.Free = max(t.Free-amount, 0)
		}
		t.Running, t.Private, t.Planned = used[useRunning], used[usePrivate], used[usePlanned]
		t.Reserved, t.Unavailable = used[useMaintenance]+used[useReserved], used[useUnavailable]
		p.Ticks = append(p.Ticks, t)
	}
}

// Labels names the ticks of the axis.
func (h horizon) Labels() []string {
	labels := []string{"now"}
	for i := 1; i <= h.ticks; i++ {
		ahead := h.length / time.Duration(h.ticks) * time.Duration(i)
		if ahead > 24*time.Hour && ahead%(24*time.Hour) != 0 {
			labels = append(labels, fmt.Sprintf("+%.0fh", ahead.Hours()))
		} else {
			labels = append(labels, "+"+duration(ahead))
		}
	}
	return labels
}

// Grid returns the path of the lines at the ticks.
func (h horizon) Grid() (path string) {
	for i := 1; i < h.ticks; i++ {
		path += fmt.Sprintf("M%.2f 0V100", float64(i*timelineColumns)/float64(h.ticks))
	}
	return path
}

// Box returns the viewBox of all drawings.
func (p *timelinePage) Box() string { return fmt.Sprintf("0 0 %d 100", timelineColumns) }

// Bar returns the path of the time from start to end, which may be zero for no end. A short one stays visible.
func (p *timelinePage) Bar(start, end time.Time) string {
	x := func(t time.Time) float64 {
		return timelineColumns * max(0, min(float64(t.Sub(p.now))/float64(p.Horizon.length), 1))
	}
	return fmt.Sprintf("M%.1f 0H%.1fV100H%.1[1]fz", x(start), max(x(span{End: end}.end()), x(start)+0.2))
}

// Amount formats an amount of the resource.
func (p *timelinePage) Amount(n float64) string { return p.format(n) }
