package admission

import (
	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
)

// RequireQOS refuses jobs that rely on their account's default QOS.
var RequireQOS = sdk.Admission{
	Info:      sdk.Info{Name: "require-qos", Version: "0.1.0"},
	OnFailure: abi.OnFailureDeny,
	Judge: func(r *abi.AdmissionRequest) abi.AdmissionAnswer {
		if !r.Job.IsGiven("qos") {
			return sdk.Reject("no QOS given: add --qos")
		}
		return sdk.Accept()
	},
}
