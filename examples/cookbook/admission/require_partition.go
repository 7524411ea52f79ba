package admission

import (
	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
)

// RequirePartition refuses jobs that rely on the default partition.
var RequirePartition = sdk.Admission{
	Info:      sdk.Info{Name: "require-partition", Version: "0.1.0"},
	OnFailure: abi.OnFailureDeny,
	Judge: func(r *abi.AdmissionRequest) abi.AdmissionAnswer {
		if !r.Job.IsGiven("partition") {
			return sdk.Reject("no partition given: add --partition")
		}
		return sdk.Accept()
	},
}
