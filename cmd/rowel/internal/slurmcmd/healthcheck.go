package slurmcmd

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/remote"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/checkup"
	"github.com/rowelhq/rowel/core/api"
)

// ownNode returns the node of the health check command that started this process, if name is empty, the node's name
// or the host name. Otherwise it returns nil.
func ownNode(name string) (*core.Node, error) {
	local := checkup.CurrentLocalNode()
	if local == "" {
		return nil, nil
	}
	node, err := local.Node()
	if err != nil || name == "" {
		return node, err
	}
	host, _ := os.Hostname() // without one, only the node's name matches
	short, _, _ := strings.Cut(host, ".")
	if !slices.Contains([]string{node.Name, host, short}, name) {
		return nil, nil
	}
	node.Name = name
	return node, nil
}

// withNodes calls use with the cluster's nodes or, in a health check command that lists no other, with its own.
func withNodes(c *cli.Context, listed []string, use func(*core.ClusterSpec, []*core.Node) error) error {
	node, err := ownNode(strings.Join(listed, ","))
	if err != nil {
		return err
	}
	if node != nil {
		return use(&core.ClusterSpec{}, []*core.Node{node})
	}
	return remote.Do(c, func(client *api.Client) error {
		spec, _, err := client.Spec(c.Context)
		if err != nil {
			return err
		}
		nodes, err := client.Nodes(c.Context, false)
		if err != nil {
			return err
		}
		return use(spec, nodes)
	})
}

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
	node, err := ownNode(name)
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
