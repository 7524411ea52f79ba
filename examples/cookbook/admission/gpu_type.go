package admission

import (
	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
)

// GPUType limits the CPUs per GPU, and routes a job to the partition named after its GPU type.
var GPUType = sdk.Admission{
	Info:      sdk.Info{Name: "gpu-type", Version: "0.1.0"},
	OnFailure: abi.OnFailureDeny,
	Judge: func(r *abi.AdmissionRequest) abi.AdmissionAnswer {
		job := &r.Job
		if job.GPUs() > 0 && job.Tasks*job.CPUsPerTask > 8*job.GPUs()*job.Nodes {
			return sdk.Reject("too many CPUs: request at most 8 per GPU")
		}
		for _, p := range r.Partitions {
			if !job.IsGiven("partition") && abi.Count(job.EffectiveGres, "gpu:"+p.Name) > 0 {
				return sdk.Amend(abi.Amendment{Partition: &p.Name}, "routed to partition "+p.Name)
			}
		}
		return sdk.Accept()
	},
}
