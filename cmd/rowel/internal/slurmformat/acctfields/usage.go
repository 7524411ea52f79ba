package acctfields

import (
	"strconv"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmfmt"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
)

// usage returns the fields of the CPU time, memory and energy of both jobs and steps.
func (o *Options) usage() []definition {
	energy := func(name string, width int, format func(uint64) string) definition {
		ofStep := func(r step) string { return format(r.Step.Usage.Energy.Total) }
		return definition{
			name: name, width: width, kind: word,
			job:  func(j job) string { return format(j.Counters().Joules) },
			step: ofStep,
		}
	}
	return []definition{
		duration("UserCPU", cpuTime, func(r view.Record) time.Duration { return Usage(r).UserTime }),
		duration("SystemCPU", cpuTime, func(r view.Record) time.Duration { return Usage(r).SystemTime }),
		duration("TotalCPU", cpuTime, func(r view.Record) time.Duration { return Usage(r).CPUTime() }),
		{
			name: "MaxRSS", width: 10, kind: word,
			step: func(r step) string { return o.measure(r.Step.Usage, "MaxRSS") },
		},
		energy("ConsumedEnergy", 14, func(joules uint64) string { return o.withUnit(float64(joules), inBytes, 1000) }),
		energy("ConsumedEnergyRaw", 17, func(joules uint64) string { return o.amount("energy", joules) }),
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
