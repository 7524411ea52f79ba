package acctfields

import (
	"strconv"

	"github.com/rowelhq/rowel/cmd/rowel/internal/view"
	"github.com/rowelhq/rowel/core"
)

// gpuItems returns the measured GPU items of a TRESUsageIn field, each followed by a comma.
func gpuItems(u core.StepUsage, memory, utilization func(core.TaskUsage) string) (items string) {
	if u.GPUMemory.MaxNode != "" {
		items = "gres/gpumem=" + memory(u.GPUMemory) + ","
	}
	if u.GPUUtilization.MaxNode != "" {
		items += "gres/gpuutil=" + utilization(u.GPUUtilization) + ","
	}
	return items
}

// gpuAmounts is gpuItems for an amount that is divided among tasks.
func (o *Options) gpuAmounts(u core.StepUsage, amount func(core.TaskUsage) uint64, tasks uint32) string {
	return gpuItems(u,
		func(t core.TaskUsage) string { return o.Units.Bytes(amount(t) << 20 / uint64(tasks)) },
		func(t core.TaskUsage) string { return strconv.FormatUint(amount(t)/uint64(tasks), 10) })
}

func gpuTotal(t core.TaskUsage) uint64 { return t.Total }
func gpuMax(t core.TaskUsage) uint64   { return uint64(t.Max) }
func gpuNode(t core.TaskUsage) string  { return t.MaxNode }
func gpuTask(t core.TaskUsage) string  { return view.Decimal(t.MaxTask) }
