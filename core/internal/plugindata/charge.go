package plugindata

import (
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/sdk/abi"
)

// Holders returns holders as plugins see them.
func Holders(holders ...cluster.Holder) []abi.Holder {
	list := make([]abi.Holder, len(holders))
	for i, h := range holders {
		list[i] = abi.Holder{Name: h.Name, Parent: h.Parent, HalfLife: int64(h.HalfLife / time.Second), Budgeted: h.Minutes != ""}
	}
	return list
}

// Charge returns what each second of an attempt costs, or nil if it has not started.
func Charge(rules *cluster.Rules, job *core.Job) *abi.Charge {
	if len(job.Placements) == 0 {
		return nil
	}
	factor := float64(rules.UsageFactor(job.Spec)) / 100
	charge := &abi.Charge{Holders: Holders(rules.HoldersOf(job.Spec)...), Resources: map[string]float64{core.ResourceWall: factor}}
	for resource, amount := range job.Named() {
		charge.Resources[resource] = float64(amount) * factor
	}
	return charge
}

// Reset returns the content of a core.EventUsageReset.
func Reset(rules *cluster.Rules, e *core.AutomationEvent) *abi.UsageReset {
	reset := &abi.UsageReset{Holders: Holders(rules.HolderPath(e.Holder)...), Seconds: map[string]float64{}}
	for resource, seconds := range e.Seconds.Amounts() {
		reset.Seconds[resource] = float64(seconds)
	}
	return reset
}
