package check

import (
	"fmt"
	"strings"

	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
)

// LinkFlaps drains a node whose log shows three or more lost links. The granted command selects the time window.
var LinkFlaps = sdk.Check{
	Info:      sdk.Info{Name: "link-flaps", Version: "0.1.0"},
	Inputs:    []string{abi.InputCommands},
	OnFailure: abi.OnFailureKeep,
	Judge: func(node *abi.CheckRequest) string {
		for _, c := range node.Commands {
			if failure := c.Failure(); failure != "" {
				return failure
			}
			log := strings.ToLower(c.Stdout)
			if flaps := strings.Count(log, "link down") + strings.Count(log, "link is down"); flaps >= 3 {
				return fmt.Sprintf("a link went down %d times", flaps)
			}
		}
		return ""
	},
}
