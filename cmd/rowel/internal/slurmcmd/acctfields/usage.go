package acctfields

import (
	"strconv"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/slurmfmt"
	"github.com/rowelhq/rowel/cmd/rowel/internal/view"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
)

// usage returns the fields of measured CPU time and memory.
func (o *Options) usage() []definition {
	type usage = core.StepUsage
	measured := func(value func(usage) string) func(step) string {
		return func(r step) string {
			if r.Step.Usage.Tasks == 0 {
				return ""
			}
			return value(r.Step.Usage)
		}
	}
	maxRSS := func(u usage) string { return o.size(u.MaxRSS) }
	maxTask := func(u usage) string { return view.Decimal(u.MaxRSSTask) }
	meanCPU := func(u usage) string { return notation.Duration(u.CPUTime() / time.Duration(u.Tasks)) }
	meanRSS := func(u usage) string { return o.size(u.TotalRSS / uint64(u.Tasks)) }
	mean := func(u usage) string {
		return "cpu=" + meanCPU(u) + "," + o.gpuAmounts(u, gpuTotal, u.Tasks) + "mem=" + meanRSS(u)
	}
	total := func(u usage) string {
		return "cpu=" + notation.Duration(u.CPUTime()) + "," + o.gpuAmounts(u, gpuTotal, 1) + "mem=" + o.size(u.TotalRSS)
	}
	jobRSS := func(j job) string {
		if j.Usage.MaxRSS == 0 {
			return ""
		}
		return o.size(j.Usage.MaxRSS)
	}
	return []definition{
		duration("UserCPU", cpuTime, func(r view.Record) time.Duration { return Usage(r).UserTime }),
		duration("SystemCPU", cpuTime, func(r view.Record) time.Duration { return Usage(r).SystemTime }),
		duration("TotalCPU", cpuTime, func(r view.Record) time.Duration { return Usage(r).CPUTime() }),
		{"MaxRSS", 10, word, o.unlessStrict(jobRSS), measured(maxRSS)},
		{"MaxRSSNode", 10, word, nil, measured(func(u usage) string { return u.MaxRSSNode })},
		{"MaxRSSTask", 10, number, nil, measured(maxTask)},
		{"AveRSS", 10, word, nil, measured(meanRSS)},
		{"AveCPU", 10, word, nil, measured(meanCPU)},
		{"TRESUsageInAve", 14, word, nil, measured(mean)},
		{"TRESUsageInMax", 14, word, nil, measured(func(u usage) string { return o.gpuAmounts(u, gpuMax, 1) + "mem=" + maxRSS(u) })},
		{"TRESUsageInMaxNode", 18, word, nil, measured(func(u usage) string { return gpuItems(u, gpuNode, gpuNode) + "mem=" + u.MaxRSSNode })},
		{"TRESUsageInMaxTask", 18, word, nil, measured(func(u usage) string { return gpuItems(u, gpuTask, gpuTask) + "mem=" + maxTask(u) })},
		{"TRESUsageInTot", 14, word, nil, measured(total)},
	}
}

// Usage returns what a step used, or the CPU time of a whole job.
func Usage(r view.Record) core.StepUsage {
	if r.Step != nil {
		return r.Step.Usage
	}
	system := min(r.Job.SystemTime(), r.Job.Usage.CPUTime)
	return core.StepUsage{UserTime: r.Job.Usage.CPUTime - system, SystemTime: system}
}

func cpuTime(d time.Duration) string {
	if d == 0 {
		return notation.Duration(0)
	}
	return notation.CPUTime(d)
}

// size formats measured memory: in KiB by default, and in bytes with --noconvert.
func (o *Options) size(bytes uint64) string {
	switch {
	case o.Units.Fixed != 0:
		return o.Units.Bytes(bytes)
	case o.Units.NoConvert:
		return strconv.FormatUint(bytes, 10)
	}
	return slurmfmt.Units{Fixed: 'K'}.Bytes(bytes)
}
