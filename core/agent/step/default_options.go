package step

import (
	"time"

	"github.com/rowelhq/rowel/core/wire"
)

// Omitted names the options for which a step takes the site's defaults; see core.DefaultOptions.
type Omitted struct {
	KillOnBadExit, KillOnOOM, Wait, Append, CPUBind bool
}

// applyDefaults completes the options with the defaults of a grant, which may be nil.
func (o *Options) applyDefaults(defaults *wire.StepDefaults) {
	if o.Omitted.KillOnBadExit {
		o.KillOnBadExit = defaults.GetKillOnBadExit()
	}
	if o.Omitted.KillOnOOM {
		o.KillOnOOM = defaults.GetKillOnOom()
	}
	if o.Omitted.Wait {
		o.Wait = time.Duration(defaults.GetWaitSeconds()) * time.Second
	}
	if o.Omitted.Append && o.Tasks != nil && defaults.GetAppend() {
		o.Tasks.Append = true
	}
	if binding := o.Tasks.GetBinding(); o.Omitted.CPUBind && binding != nil && binding.CpuBind == "" {
		binding.CpuBind = defaults.GetCpuBind()
	}
}
