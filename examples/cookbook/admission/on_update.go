package admission

import (
	"slices"

	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
)

// OnUpdate lets only operators move a job to another partition. Rules that ignore r.Update apply to updates as well.
var OnUpdate = sdk.Admission{
	Info:      sdk.Info{Name: "on-update", Version: "0.1.0"},
	OnFailure: abi.OnFailureDeny,
	Judge: func(r *abi.AdmissionRequest) abi.AdmissionAnswer {
		if u := r.Update; u != nil && !u.Operator && slices.Contains(u.Fields, "partition") && r.Job.Partition != u.Old.Partition {
			return sdk.Reject("only operators move a job out of partition " + u.Old.Partition)
		}
		return sdk.Accept()
	},
}
