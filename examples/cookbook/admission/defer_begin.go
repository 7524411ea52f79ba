package admission

import (
	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
)

// DeferBegin delays jobs in the partition lowcarbon until the next midnight, unless they have a begin time.
var DeferBegin = sdk.Admission{
	Info:      sdk.Info{Name: "defer-begin", Version: "0.1.0"},
	OnFailure: abi.OnFailureDeny,
	Judge: func(r *abi.AdmissionRequest) abi.AdmissionAnswer {
		if r.Job.Partition == "lowcarbon" && r.Job.Begin == 0 {
			const day = 24 * 3600 * 1000
			sinceMidnight := (r.Now + 1000*int64(r.UTCOffset)) % day
			return sdk.Amend(abi.Amendment{Begin: new(r.Now - sinceMidnight + day)}, "the job starts after midnight")
		}
		return sdk.Accept()
	},
}
