package agent

import (
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/internal/procfs"
	"github.com/rowelhq/rowel/core/agent/spool"
	"github.com/rowelhq/rowel/core/wire"
)

const (
	maxUsagePoints = 240         // of one series; even
	maxUsageSeries = 10_000      // of finished attempts, in the spool
	seriesSaving   = time.Minute // between two writes of a running attempt's series
)

// usageSeries records the usage of attempts over time. Those that run are in memory, and the others in the spool.
type usageSeries struct {
	spool  *spool.Spool
	logger hclog.Logger

	mu      sync.Mutex
	running map[spool.Attempt]*wire.UsageSeries // guarded by mu; only the sampler writes, so it reads without
	saved   time.Time                           // only the sampler
	failing bool                                // likewise
}

func newUsageSeries(s *spool.Spool, logger hclog.Logger) *usageSeries {
	return &usageSeries{spool: s, logger: logger, running: map[spool.Attempt]*wire.UsageSeries{}, saved: time.Now()}
}

// of returns an attempt's series, or nil.
func (u *usageSeries) of(attempt spool.Attempt) *wire.UsageSeries {
	u.mu.Lock()
	series := proto.CloneOf(u.running[attempt])
	u.mu.Unlock()
	if series == nil {
		return u.spool.ReadUsageSeries(attempt)
	}
	return series
}

// add counts a sample. It continues the series of an earlier agent process.
func (u *usageSeries) add(attempt spool.Attempt, began, now time.Time, sample procfs.Usage, gpus core.GPUUsage) {
	series := u.running[attempt]
	if series == nil {
		series = u.spool.ReadUsageSeries(attempt)
	}
	if series == nil {
		series = &wire.UsageSeries{StartUnixMilliseconds: began.UnixMilli()}
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	u.running[attempt] = series
	addSample(series, now, sample, gpus)
}

// keepOnly moves the series of attempts without a meter to the spool. Now and then it also saves the others.
func (u *usageSeries) keepOnly(meters map[spool.Attempt]*usageMeter) {
	due := time.Since(u.saved) >= seriesSaving
	if due {
		u.saved = time.Now()
	}
	for attempt, series := range u.running {
		if due || meters[attempt] == nil {
			err := u.spool.WriteUsageSeries(attempt, series)
			if err != nil && !u.failing {
				u.logger.Warn("usage samples not saved", "job", attempt.Job, "error", err)
			}
			u.failing = err != nil
		}
		if meters[attempt] == nil {
			u.mu.Lock()
			delete(u.running, attempt)
			u.mu.Unlock()
		}
	}
}

// addSample extends a series to now. One that is full halves its resolution.
func addSample(series *wire.UsageSeries, now time.Time, sample procfs.Usage, gpus core.GPUUsage) {
	length := now.UnixMilli() - series.StartUnixMilliseconds
	for _, p := range series.Points {
		length -= int64(p.Milliseconds)
	}
	if length <= 0 { // the clock was set back
		return
	}
	cpu := uint64((sample.User + sample.System).Milliseconds()) // it falls when an orphan exits
	point := &wire.UsagePoint{
		Milliseconds: uint64(length), CpuMilliseconds: cpu - min(cpu, series.LastCpuMilliseconds),
		MemoryBytes: sample.RSS, GpuMemoryMib: gpus.MemoryMiB,
	}
	series.LastCpuMilliseconds = cpu
	if gpus.HasPercent {
		point.GpuMilliseconds, point.GpuMeasuredMilliseconds = point.Milliseconds*uint64(gpus.Percent)/100, point.Milliseconds
	}
	if last := len(series.Points) - 1; last >= 0 && series.Points[last].Milliseconds < series.ResolutionMilliseconds {
		mergePoint(series.Points[last], point)
		return
	}
	if len(series.Points) >= maxUsagePoints {
		halve(series)
	}
	series.Points = append(series.Points, point)
}

func halve(series *wire.UsageSeries) {
	var points []*wire.UsagePoint
	var total uint64
	for pair := range slices.Chunk(series.Points, 2) {
		if len(pair) == 2 {
			mergePoint(pair[0], pair[1])
		}
		points, total = append(points, pair[0]), total+pair[0].Milliseconds
	}
	series.Points = points
	series.ResolutionMilliseconds = total / uint64(len(points)) * 9 / 10 // samples are not exactly even
}

func mergePoint(into, next *wire.UsagePoint) {
	into.Milliseconds += next.Milliseconds
	into.CpuMilliseconds += next.CpuMilliseconds
	into.GpuMilliseconds += next.GpuMilliseconds
	into.GpuMeasuredMilliseconds += next.GpuMeasuredMilliseconds
	into.MemoryBytes = max(into.MemoryBytes, next.MemoryBytes)
	into.GpuMemoryMib = max(into.GpuMemoryMib, next.GpuMemoryMib)
}
