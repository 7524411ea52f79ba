package clustercmd

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strconv"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/cluster"
)

// nodesOutput is the JSON output of nodes.
type nodesOutput struct {
	Nodes []nodeOutput `json:"nodes"` // the selected nodes
}

// Nodes returns the command "rowel nodes".
func Nodes() *cli.Command {
	return &cli.Command{
		Name:      "nodes",
		Category:  command.CategoryCluster,
		Usage:     "list the cluster's nodes",
		ArgsUsage: "[NODES...]",
		Description: command.Manual(`Lists the nodes in the host lists NODES (default: all) with their state, CPUs (allocated/idle/total), memory
(allocated/total), jobs, certificate expiry, and why they are down or drained.`,
			`rowel nodes
			rowel nodes 'n[1-2]' --json`, command.ExitDone, command.ExitRefused, command.ExitUsage, command.ExitUnavailable),
		Flags: remote.Flags(command.NoHeaderFlag(), remote.StaleFlag(), command.JSONFlag()),
		Action: func(c *cli.Context) error {
			names, err := nodeNames(c)
			if err != nil {
				return err
			}
			return remote.Do(c, func(client *api.Client) error { return nodes(c, client, names) })
		},
	}
}

func nodes(c *cli.Context, client *api.Client, names []string) error {
	list, certificates, err := client.NodesAndCertificates(c.Context, c.Bool("stale"))
	if err == nil && names != nil {
		list, err = selectNodes(list, names)
	}
	if err != nil {
		return err
	}
	certs := map[string]core.CertificateStatus{}
	for _, cert := range certificates {
		certs[cert.Name] = cert
	}
	if c.Bool("json") {
		rules, err := nodeRules(c, client)
		if err != nil {
			return err
		}
		toOutput := func(n *core.Node) nodeOutput { return toNodeOutput(n, certs[n.Name], rules.IsCloud(n.Name)) }
		return view.WriteJSON(c.App.Writer, nodesOutput{Nodes: view.List(list, toOutput)})
	}
	return writeNodes(c.App.Writer, list, certs, !c.Bool("noheader"))
}

// nodeRules returns the rules of the specification without its accounts and users.
func nodeRules(c *cli.Context, client *api.Client) (*cluster.Rules, error) {
	spec, _, err := client.PartOfSpec(c.Context, api.SpecFilter{OnlyUsers: true, OnlyAccounts: true, Stale: c.Bool("stale")})
	if err != nil {
		return nil, err
	}
	spec.Normalize()
	return cluster.New(spec), nil
}

// selectNodes picks nodes from a list that is sorted by name.
func selectNodes(list []*core.Node, names []string) (selected []*core.Node, _ error) {
	for _, name := range names {
		i, found := slices.BinarySearchFunc(list, name, func(n *core.Node, name string) int { return cmp.Compare(n.Name, name) })
		if !found {
			return nil, core.Refuse(core.NotFound, "node_not_found", name)
		}
		selected = append(selected, list[i])
	}
	return selected, nil
}

// writeNodes prints the column CERT-EXPIRES only if any certificate is known.
func writeNodes(w io.Writer, list []*core.Node, certs map[string]core.CertificateStatus, header bool) error {
	columns := []view.Column{
		view.Left("NODELIST"), view.Left("STATE"), view.Right("CPUS(A/I/T)"), view.Right("MEMORY(A/T)"), view.Right("JOBS"),
	}
	if len(certs) > 0 {
		columns = append(columns, view.Left("CERT-EXPIRES"))
	}
	t := view.NewTable(append(columns, view.Left("REASON"))...)
	for _, n := range list {
		row := []string{
			n.Name, string(n.State()), fmt.Sprintf("%d/%d/%d", n.BusyCPUs(), n.Free().CPUs, n.Capacity.CPUs),
			notation.Memory(n.Allocated.MemoryMiB) + "/" + notation.Memory(n.Capacity.MemoryMiB),
			strconv.FormatUint(uint64(n.Jobs), 10),
		}
		if len(certs) > 0 {
			row = append(row, expiryText(certs[n.Name]))
		}
		t.Add(append(row, n.Why())...)
	}
	return t.Write(w, header)
}

func expiryText(cert core.CertificateStatus) string {
	date := cert.ExpiresAt.Local().Format(time.DateOnly)
	switch cert.State {
	case "":
		return "-"
	case core.CertificateValid:
		return date
	}
	return fmt.Sprintf("%s(%s)", date, cert.State)
}
