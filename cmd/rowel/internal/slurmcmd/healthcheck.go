package slurmcmd

import (
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/slurmcli"
	"github.com/rowelhq/rowel/core/agent/checkup"
)

// scontrolInCheck handles the requests of a health check command to show, drain or resume its own node.
func scontrolInCheck(c *cli.Context, args []string) (handled bool, _ error) {
	var name, state, reason string
	for i, arg := range args {
		key, value, assigned := strings.Cut(arg, "=")
		switch strings.ToLower(key) {
		case "node", "nodes", "nodename":
			if name = value; !assigned && i+1 < len(args) {
				name = args[i+1]
			}
		case "state":
			state = strings.ToUpper(value)
		case "reason":
			reason = value
		}
	}
	verb := strings.ToLower(args[0])
	if name == "" || verb != "show" && verb != "update" {
		return false, nil
	}
	node, err := slurmcli.OwnNode(name)
	switch {
	case node == nil:
		return err != nil, err
	case verb == "show":
		text := fmt.Sprintf("NodeName=%s\n   CPUTot=%d RealMemory=%d\n   State=%s\n",
			node.Name, node.Capacity.CPUs, node.Capacity.MemoryMiB, node.State())
		if node.Drain {
			text += "   Reason=" + node.DrainReason + "\n"
		}
		_, err := fmt.Fprint(c.App.Writer, text)
		return true, err
	case slices.Contains([]string{"RESUME", "UNDRAIN", "IDLE"}, state):
		return true, checkup.CurrentLocalNode().Drain("")
	case slices.Contains([]string{"DRAIN", "DOWN", "FAIL"}, state) && reason != "":
		return true, checkup.CurrentLocalNode().Drain(reason)
	}
	return true, command.UsageErrorf("%s: give State=DRAIN, DOWN or FAIL with a Reason, or State=RESUME", command.Name(c))
}
