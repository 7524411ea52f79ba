package slurmcli

import (
	"os"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/remote"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/checkup"
	"github.com/rowelhq/rowel/core/api"
)

// OwnNode returns the node of the health check command that started this process, if name is empty, the node's name
// or the host name. Otherwise it returns nil.
func OwnNode(name string) (*core.Node, error) {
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

// WithNodes calls use with the cluster's nodes or, in a health check command that lists no other, with its own.
func WithNodes(c *cli.Context, listed []string, use func(*core.ClusterSpec, []*core.Node) error) error {
	node, err := OwnNode(strings.Join(listed, ","))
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
