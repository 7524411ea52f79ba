package admission

import (
	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
)

// SharedNodes refuses exclusive jobs and jobs that choose their nodes.
var SharedNodes = sdk.Admission{
	Info:      sdk.Info{Name: "shared-nodes", Version: "0.1.0"},
	OnFailure: abi.OnFailureDeny,
	Judge: func(r *abi.AdmissionRequest) abi.AdmissionAnswer {
		if r.Job.Exclusive || r.Job.NodeList != "" || r.Job.Exclude != "" {
			return sdk.Reject("nodes are shared: remove --exclusive, --nodelist and --exclude")
		}
		return sdk.Accept()
	},
}
