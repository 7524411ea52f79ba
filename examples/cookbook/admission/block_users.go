package admission

import (
	"slices"

	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/json"
)

var blockedUsers []string

// BlockUsers refuses jobs of the configured users and of the group "suspended".
var BlockUsers = sdk.Admission{
	Info: sdk.Info{
		Name: "block-users", Version: "0.1.0",
		ConfigSchema: `{"properties": {"users": {"type": "array", "items": {"type": "string", "x-rowel-name": "user"}}}}`,
	},
	OnFailure: abi.OnFailureDeny,
	Inputs:    []string{abi.InputGroups},
	Configure: func(config json.Value) error {
		blockedUsers = config.Get("users").Texts()
		return nil
	},
	Judge: func(r *abi.AdmissionRequest) abi.AdmissionAnswer {
		if slices.Contains(blockedUsers, r.User) || slices.Contains(r.Groups, "suspended") {
			return sdk.Reject("user " + r.User + " is blocked: contact support")
		}
		return sdk.Accept()
	},
}
