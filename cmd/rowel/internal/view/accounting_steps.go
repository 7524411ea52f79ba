package view

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/columns"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
)

// AccountingFields returns the output fields of sacct and history --format, with sacct's widths.
func AccountingFields(now time.Time) []columns.Field[Record] {
	var fields []columns.Field[Record]
	ofStep := stepValues(now)
	for _, f := range jobAccountingFields(now) {
		stepValue := ofStep[f.Name]
		value := func(r Record) string {
			switch {
			case r.Step == nil:
				return f.Value(r.Job)
			case stepValue == nil: // as in Slurm, a step does not repeat its job's user, partition and so on
				return ""
			}
			return stepValue(r)
		}
		fields = append(fields, columns.Field[Record]{Name: f.Name, Title: f.Title, Width: f.Width, Value: value})
	}
	return append(fields, StepUsageFields()...)
}

// stepValues returns the values of the job fields that steps have too, by name.
func stepValues(now time.Time) map[string]func(Record) string {
	cpuTime := func(r Record) time.Duration { return r.Elapsed(now).Truncate(time.Second) * time.Duration(r.Step.CPUs) }
	cpus := func(r Record) string { return fmt.Sprint(r.Step.CPUs) }
	nodes := func(r Record) string { return fmt.Sprint(r.Step.NodeCount) }
	start := func(r Record) string { return notation.Time(r.Step.StartedAt) }
	return map[string]func(Record) string{
		"JobID":      Record.ID,
		"JobIDRaw":   func(r Record) string { return r.Job.ID.String() + "." + r.Step.ID.String() },
		"JobName":    func(r Record) string { return r.Step.Name },
		"Account":    func(r Record) string { return r.Job.Spec.Account },
		"State":      func(r Record) string { return r.Step.State.String() },
		"ExitCode":   func(r Record) string { return fmt.Sprintf("%d:%d", r.Step.ExitCode, r.Step.Signal) },
		"Submit":     start,
		"Start":      start,
		"End":        func(r Record) string { return notation.Time(r.Step.EndedAt) },
		"Elapsed":    func(r Record) string { return notation.Duration(r.Elapsed(now)) },
		"ElapsedRaw": func(r Record) string { return fmt.Sprint(int64(r.Elapsed(now) / time.Second)) },
		"CPUTime":    func(r Record) string { return notation.Duration(cpuTime(r)) },
		"CPUTimeRAW": func(r Record) string { return fmt.Sprint(int64(cpuTime(r) / time.Second)) },
		"TotalCPU":   func(r Record) string { return notation.CPUTime(r.Step.Usage.CPUTime()) },
		"UserCPU":    func(r Record) string { return notation.CPUTime(r.Step.Usage.UserTime) },
		"SystemCPU":  func(r Record) string { return notation.CPUTime(r.Step.Usage.SystemTime) },
		"MaxRSS":     func(r Record) string { return notation.Size(r.Step.Usage.MaxRSS) },
		"AllocCPUS":  cpus,
		"NCPUS":      cpus,
		"ReqCPUS":    cpus,
		"AllocTRES":  func(r Record) string { return StepTRES(r.Step) },
		"AllocNodes": nodes,
		"NNodes":     nodes,
		"NTasks":     func(r Record) string { return fmt.Sprint(r.Step.Tasks) },
		"NodeList":   func(r Record) string { return r.Step.Nodes },
		"Timelimit": func(r Record) string {
			if r.Step.TimeLimit == core.Unlimited {
				return ""
			}
			return notation.Duration(r.Step.TimeLimit)
		},
	}
}

// unmeasuredFields are Slurm's usage fields that Rowel does not measure. They are empty, as in a Slurm
// cluster without the plugin that gathers them, so that scripts that list them still get the others.
const unmeasuredFields = `MaxVMSize MaxVMSizeNode MaxVMSizeTask AveVMSize MaxPages MaxPagesNode MaxPagesTask AvePages
	MinCPU MinCPUNode MinCPUTask AveCPUFreq MaxDiskRead AveDiskRead MaxDiskWrite AveDiskWrite ConsumedEnergy`

// StepUsageFields returns the fields of sacct and sstat that only measured steps have.
func StepUsageFields() []columns.Field[Record] {
	type usage = core.StepUsage
	field := func(name string, value func(usage) string) columns.Field[Record] {
		return columns.Field[Record]{Name: name, Title: name, Width: max(10, len(name)), Value: func(r Record) string {
			if r.Step == nil || r.Step.Usage.Tasks == 0 {
				return ""
			}
			return value(r.Step.Usage)
		}}
	}
	meanCPU := func(u usage) string { return notation.Duration(u.CPUTime() / time.Duration(u.Tasks)) }
	meanRSS := func(u usage) string { return notation.Size(u.TotalRSS / uint64(u.Tasks)) }
	fields := []columns.Field[Record]{
		field("MaxRSSNode", func(u usage) string { return u.MaxRSSNode }),
		field("MaxRSSTask", func(u usage) string { return strconv.FormatUint(uint64(u.MaxRSSTask), 10) }),
		field("AveRSS", meanRSS),
		field("AveCPU", meanCPU),
		field("TRESUsageInAve", func(u usage) string { return "cpu=" + meanCPU(u) + ",mem=" + meanRSS(u) }),
		field("TRESUsageInTot", func(u usage) string {
			return "cpu=" + notation.Duration(u.CPUTime()) + ",mem=" + notation.Size(u.TotalRSS)
		}),
	}
	for _, name := range strings.Fields(unmeasuredFields) {
		fields = append(fields, field(name, func(usage) string { return "" }))
	}
	return fields
}

// StepTRES formats a step's resources in Slurm's notation: cpu=8,gres/gpu=2,mem=64G,node=2.
func StepTRES(s *core.Step) string {
	text := fmt.Sprintf("cpu=%d", s.CPUs)
	if s.GPUs > 0 {
		text += fmt.Sprintf(",gres/gpu=%d", s.GPUs)
	}
	if s.MemoryMiB > 0 {
		text += ",mem=" + notation.Memory(s.MemoryMiB)
	}
	return text + fmt.Sprintf(",node=%d", s.NodeCount)
}
