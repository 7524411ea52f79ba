package step

import (
	"testing"
	"time"

	"github.com/rowelhq/rowel/core/wire"
)

func TestDefaultsApplyOnlyToOmittedOptions(t *testing.T) {
	defaults := &wire.StepDefaults{KillOnBadExit: true, KillOnOom: true, WaitSeconds: 9, Append: true, CpuBind: "cores"}
	for _, want := range []Omitted{{}, {KillOnBadExit: true}, {KillOnOOM: true}, {Wait: true}, {Append: true}, {CPUBind: true}} {
		o := &Options{Omitted: want, Tasks: &wire.TaskOptions{Binding: &wire.TaskBinding{}}}
		o.applyDefaults(defaults)
		got := Omitted{
			KillOnBadExit: o.KillOnBadExit,
			KillOnOOM:     o.KillOnOOM,
			Wait:          o.Wait == 9*time.Second,
			Append:        o.Tasks.Append,
			CPUBind:       o.Tasks.Binding.CpuBind == "cores",
		}
		if got != want {
			t.Errorf("applied %+v, want %+v", got, want)
		}
	}
}

func TestDefaultBindingLeavesAnImpliedOne(t *testing.T) {
	o := &Options{Omitted: Omitted{CPUBind: true}, Tasks: &wire.TaskOptions{Binding: &wire.TaskBinding{CpuBind: "none"}}}
	o.applyDefaults(&wire.StepDefaults{CpuBind: "cores"})
	if got := o.Tasks.Binding.CpuBind; got != "none" {
		t.Errorf("the binding is %s", got)
	}
}
