package admission

import (
	"strings"

	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
)

// WorkDirectory warns about a working directory that compute nodes do not mount.
var WorkDirectory = sdk.Admission{
	Info:      sdk.Info{Name: "work-directory", Version: "0.1.0"},
	OnFailure: abi.OnFailureAllow,
	Judge: func(r *abi.AdmissionRequest) abi.AdmissionAnswer {
		if !strings.HasPrefix(r.Job.WorkDir+"/", "/work/") {
			return sdk.Warn("compute nodes cannot read " + r.Job.WorkDir + "\nsubmit from /work, or use --chdir")
		}
		return sdk.Accept()
	},
}
