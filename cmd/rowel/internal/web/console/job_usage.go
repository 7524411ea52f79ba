package console

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/wire"
)

const (
	sampleInterval = 5 * time.Second // of the agents
	plotPoints     = 120
)

// usageOverTime has the plots of a job, or the reason why it has none.
type usageOverTime struct {
	Plots  []usagePlot
	Length time.Duration
	Note   string
}

// usagePlot is a curve in a box of 100 by 100.
type usagePlot struct {
	Title, Summary, Course string // Course is the curve in words
	Points, Top, Half      string
	Limit                  string // the height of the allocation; empty: it has none
}

type nodeSeries struct {
	series      []*wire.UsageSeries
	unreachable []string
}

func (r *request) usageOverTime(job *core.Job) *usageOverTime {
	if job.Imported() != "" {
		return nil
	}
	var got nodeSeries
	if job.Ran(r.Now) >= sampleInterval {
		key := r.private("usage series", job.ID, job.Attempt, job.State)
		if job.State.Terminal() {
			key.Every = 6 * sampleInterval
		}
		got = fromLeader(r, "Use over time", key, func(ctx context.Context, c *client.Client) (s nodeSeries, err error) {
			s.series, s.unreachable, err = c.UsageSeries(ctx, job.ID)
			return s, err
		})
	}
	u := plotUsage(job, got.series)
	switch {
	case len(got.unreachable) > 0:
		u.Note = "The samples of " + core.FoldHosts(got.unreachable) + " are missing: no answer."
	case len(got.series) == 0 && job.Ran(r.Now) < 3*sampleInterval:
		u.Note = "No samples: the first is taken after 5 to 10 seconds."
	case len(got.series) == 0:
		u.Note = "No samples: a node keeps them for up to a week."
	case len(got.series) < len(job.Placements):
		u.Note = fmt.Sprintf("These are the sums over %d of its %d nodes.", len(got.series), len(job.Placements))
	}
	return u
}

// plotUsage sums the series of the nodes, and compares that with what the job holds on them.
func plotUsage(job *core.Job, all []*wire.UsageSeries) *usageOverTime {
	u := &usageOverTime{}
	start, end := int64(math.MaxInt64), int64(0)
	var cpus, memory, gpus float64
	for _, s := range all {
		until := s.GetStartUnixMilliseconds()
		for _, p := range s.GetPoints() {
			until += int64(p.GetMilliseconds())
		}
		start, end = min(start, s.GetStartUnixMilliseconds()), max(end, until)
		held := job.ShareOf(s.GetNode())
		cpus, memory, gpus = cpus+float64(held.CPUs), memory+float64(held.MemoryMiB<<20), gpus+float64(held.MilliGPUs())/1000
	}
	if end <= start {
		return u
	}
	u.Length = time.Duration(end-start) * time.Millisecond
	add := func(title string, limit float64, format func(float64) string, peaks bool, value func(*wire.UsagePoint) float64) {
		sums := make([]float64, plotPoints)
		for _, s := range all {
			for i, v := range resample(s, start, end, peaks, value) {
				sums[i] += v
			}
		}
		u.Plots = append(u.Plots, newUsagePlot(title, sums, limit, format))
	}
	measured := func(has func(*wire.UsagePoint) bool) bool {
		return slices.ContainsFunc(all, func(s *wire.UsageSeries) bool { return slices.ContainsFunc(s.GetPoints(), has) })
	}
	add("Busy CPUs", cpus, number, false, func(p *wire.UsagePoint) float64 { return ratio(p.CpuMilliseconds, p.Milliseconds) })
	add("Memory", memory, size, true, func(p *wire.UsagePoint) float64 { return float64(p.MemoryBytes) })
	if measured(func(p *wire.UsagePoint) bool { return p.GpuMeasuredMilliseconds > 0 }) {
		add("Busy GPUs", gpus, number, false, func(p *wire.UsagePoint) float64 {
			return ratio(p.GpuMilliseconds, p.GpuMeasuredMilliseconds)
		})
	}
	if measured(func(p *wire.UsagePoint) bool { return p.GpuMemoryMib > 0 }) {
		add("GPU memory", 0, size, true, func(p *wire.UsagePoint) float64 { return float64(p.GpuMemoryMib) * (1 << 20) })
	}
	return u
}

// resample returns the mean, or the peak, of a series in each of plotPoints equal periods. The last point lasts until
// the next sample is due, because nodes do not sample at the same moment.
func resample(s *wire.UsageSeries, start, end int64, peaks bool, value func(*wire.UsagePoint) float64) []float64 {
	values, width := make([]float64, plotPoints), float64(end-start)/plotPoints
	from := float64(s.GetStartUnixMilliseconds()-start) / width
	for n, p := range s.GetPoints() {
		until := from + float64(p.GetMilliseconds())/width
		if n == len(s.GetPoints())-1 {
			until += float64(sampleInterval.Milliseconds()) / width
		}
		for i := max(int(from), 0); i < plotPoints && float64(i) < until; i++ {
			if peaks {
				values[i] = max(values[i], value(p))
			} else {
				values[i] += value(p) * (min(until, float64(i+1)) - max(from, float64(i)))
			}
		}
		from = until
	}
	return values
}

func newUsagePlot(title string, values []float64, limit float64, format func(float64) string) usagePlot {
	mean := func(values []float64) (sum float64) {
		for _, v := range values {
			sum += v
		}
		return sum / float64(len(values))
	}
	peak := slices.Max(values)
	top := max(limit, peak)
	if limit == 0 {
		top = math.Exp2(math.Ceil(math.Log2(max(peak, 1))))
	}
	p := usagePlot{Title: title, Top: format(top), Half: format(top / 2)}
	p.Summary = "mean " + format(mean(values)) + ", peak " + format(peak)
	if limit > 0 {
		p.Limit, p.Summary = fmt.Sprintf("%.2f", 100-100*limit/top), p.Summary+" of "+format(limit)
	}
	var points, fifths []string
	for i, v := range values {
		points = append(points, fmt.Sprintf("%.2f,%.2f", 100*ratio(i, len(values)-1), 100-100*v/top))
	}
	for fifth := range slices.Chunk(values, len(values)/5) {
		fifths = append(fifths, format(mean(fifth)))
	}
	p.Points, p.Course = strings.Join(points, " "), strings.Join(fifths, "; ")
	return p
}
