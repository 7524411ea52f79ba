package admission

import (
	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
)

// InteractiveTime caps the time limit of jobs without a batch script at four hours.
var InteractiveTime = sdk.Admission{
	Info:      sdk.Info{Name: "interactive-time", Version: "0.1.0"},
	OnFailure: abi.OnFailureDeny,
	Judge: func(r *abi.AdmissionRequest) abi.AdmissionAnswer {
		const most uint64 = 4 * 3600
		if r.Job.Script == "" && (r.Job.TimeSeconds == 0 || r.Job.TimeSeconds > most) {
			return sdk.Amend(abi.Amendment{TimeSeconds: new(most)}, "interactive jobs are limited to 4 hours")
		}
		return sdk.Accept()
	},
}
