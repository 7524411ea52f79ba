package admission

import (
	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
)

// RequireGPU keeps jobs without GPUs out of the partition gpu.
var RequireGPU = sdk.Admission{
	Info:      sdk.Info{Name: "require-gpu", Version: "0.1.0"},
	OnFailure: abi.OnFailureDeny,
	Judge: func(r *abi.AdmissionRequest) abi.AdmissionAnswer {
		if r.Job.Partition == "gpu" && r.Job.GPUs() == 0 {
			return sdk.Reject("partition gpu requires a GPU: add --gres=gpu:1")
		}
		return sdk.Accept()
	},
}
