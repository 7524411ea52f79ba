package slurmcli

import (
	"os"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/checkup/localnode"
)

// OwnNode returns the node of the health check command that started this process, if name is empty, the node's name
// or the host name. Otherwise it returns nil.
func OwnNode(name string) (*core.Node, error) {
	local := localnode.Current()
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
