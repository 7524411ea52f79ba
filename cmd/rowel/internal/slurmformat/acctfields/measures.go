package acctfields

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
)

// Measure is a step's usage of one TRES: CPU time in milliseconds, sizes in bytes, or joules.
type Measure struct {
	Name string
	ID   int
	core.TaskCount
}

// Measures returns what was measured of a step for the fields TRESUsageIn or TRESUsageOut, by name. CPU time has no maximum.
func Measures(u core.StepUsage, direction string) []Measure {
	all := []Measure{
		{"cpu", 1, core.TaskCount{Total: uint64(u.CPUTime().Milliseconds())}},
		{"energy", 3, u.Energy},
		{"fs/disk", 6, u.DiskRead},
		{"gres/gpumem", 1002, u.GPUMemory.Count(1 << 20)},
		{"gres/gpuutil", 1003, u.GPUUtilization.Count(1)},
		{"mem", 2, core.TaskCount{Max: u.MaxRSS, MaxTask: u.MaxRSSTask, MaxNode: u.MaxRSSNode, Total: u.TotalRSS}},
	}
	if direction == "Out" {
		all = []Measure{{"fs/disk", 6, u.DiskWritten}}
	}
	return slices.DeleteFunc(all, func(m Measure) bool { return u.Tasks == 0 || m.MaxNode == "" && m.Name != "cpu" && m.Name != "mem" })
}

// statistic returns a measure's Tot, Ave, Max, MaxNode or MaxTask, or "" if it has none.
func (m Measure) statistic(name string, tasks uint32, amount func(resource string, n uint64) string) string {
	switch {
	case name == "Tot":
		return amount(m.Name, m.Total)
	case name == "Ave":
		return amount(m.Name, m.Total/uint64(tasks))
	case m.Name == "cpu":
		return ""
	case name == "Max":
		return amount(m.Name, m.Max)
	case name == "MaxNode":
		return m.MaxNode
	}
	return view.Decimal(m.MaxTask)
}

// measured returns the fields of Measures. Their names say what they show.
func (o *Options) measured() []definition {
	table := []definition{
		{name: "MaxRSSNode", width: 10},
		{name: "MaxRSSTask", width: 10},
		{name: "AveRSS", width: 10},
		{name: "AveCPU", width: 10},
		{name: "AveDiskRead", width: 14},
		{name: "AveDiskWrite", width: 14},
		{name: "MaxDiskRead", width: 12},
		{name: "MaxDiskReadNode", width: 15},
		{name: "MaxDiskReadTask", width: 15},
		{name: "MaxDiskWrite", width: 12},
		{name: "MaxDiskWriteNode", width: 16},
		{name: "MaxDiskWriteTask", width: 16},
		{name: "TRESUsageInAve", width: 14},
		{name: "TRESUsageInMax", width: 14},
		{name: "TRESUsageInMaxNode", width: 18},
		{name: "TRESUsageInMaxTask", width: 18},
		{name: "TRESUsageInTot", width: 14},
		{name: "TRESUsageOutAve", width: 15},
		{name: "TRESUsageOutMax", width: 15},
		{name: "TRESUsageOutMaxNode", width: 19},
		{name: "TRESUsageOutMaxTask", width: 19},
		{name: "TRESUsageOutTot", width: 15},
	}
	for i, d := range table {
		table[i].step = func(r step) string { return o.measure(r.Step.Usage, d.name) }
	}
	return append(table,
		leastCPU("MinCPU", func(u core.StepUsage) string { return notation.Duration(u.MinCPU) }),
		leastCPU("MinCPUNode", func(u core.StepUsage) string { return u.MinCPUNode }),
		leastCPU("MinCPUTask", func(u core.StepUsage) string { return view.Decimal(u.MinCPUTask) }),
	)
}

// leastCPU returns a field about the task with the least CPU time.
func leastCPU(name string, value func(core.StepUsage) string) definition {
	return definition{name: name, width: 10, step: func(r step) string {
		u := r.Step.Usage
		if u.Tasks == 1 { // as for a batch script, which has no minimum of its own
			u.MinCPU, u.MinCPUTask, u.MinCPUNode = u.CPUTime(), u.MaxRSSTask, u.MaxRSSNode
		}
		if u.MinCPUNode == "" {
			return ""
		}
		return value(u)
	}}
}

// measure returns a TRESUsage field, or the one item of it that a field such as MaxRSS is.
func (o *Options) measure(u core.StepUsage, field string) string {
	only := measurements[field]
	direction, column := "In", strings.TrimPrefix(cmp.Or(only.column, field), "TRESUsage")
	if strings.HasPrefix(column, "Out") {
		direction = "Out"
	}
	amount := o.amount
	if only.resource == "fs/disk" && !o.Running {
		amount = func(_ string, bytes uint64) string { return o.diskAmount(float64(bytes)) }
	}
	var items []string
	for _, m := range Measures(u, direction) {
		if value := m.statistic(column[len(direction):], u.Tasks, amount); m.Name == only.resource {
			return value
		} else if value != "" && only.resource == "" {
			items = append(items, m.Name+"="+value)
		}
	}
	return strings.Join(items, ",")
}

func (o *Options) amount(resource string, n uint64) string {
	switch resource {
	case "cpu":
		return notation.Duration(time.Duration(n) * time.Millisecond)
	case "mem":
		return o.size(n)
	case "gres/gpumem":
		return o.Units.Bytes(n)
	case "fs/disk":
		return o.withUnit(float64(n), inBytes, 1024)
	}
	return strconv.FormatUint(n, 10)
}
