package admission

import (
	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
)

// Reservation ties reservations to a QOS, and allows one "common" license per job.
var Reservation = sdk.Admission{
	Info:      sdk.Info{Name: "reservation", Version: "0.1.0"},
	OnFailure: abi.OnFailureDeny,
	Judge: func(r *abi.AdmissionRequest) abi.AdmissionAnswer {
		if r.Job.Reservation != "" && r.Job.QOS != "reservation" {
			return sdk.Reject("a reservation requires --qos=reservation")
		}
		if abi.Count(r.Job.Licenses, "common") > 1 {
			return sdk.Reject("too many licenses: request at most common:1")
		}
		return sdk.Accept()
	},
}
