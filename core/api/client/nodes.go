package client

import (
	"context"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// Nodes lists all nodes, sorted by name.
func (c *Client) Nodes(ctx context.Context, stale bool) ([]*core.Node, error) {
	nodes, _, err := c.listNodes(ctx, &wire.ListNodesRequest{Stale: stale, WithoutCertificates: true})
	return nodes, err
}

// NodesByName returns those of the named nodes that exist.
func (c *Client) NodesByName(ctx context.Context, names []string) (map[string]*core.Node, error) {
	if len(names) == 0 { // which would list all
		return nil, nil
	}
	nodes, _, err := c.listNodes(ctx, &wire.ListNodesRequest{Names: names})
	found := make(map[string]*core.Node, len(nodes))
	for _, node := range nodes {
		found[node.Name] = node
	}
	return found, err
}

// MostCPUs returns the CPUs of each partition's largest node.
func (c *Client) MostCPUs(ctx context.Context) (most map[string]uint32, err error) {
	response, err := callNodeList(ctx, c, &wire.ListNodesRequest{MostCpus: true, WithoutCertificates: true, Stale: true})
	return response.GetMostCpus(), err
}

// NodesAndCertificates lists all nodes and the certificates of all agents, including those of login nodes. Both are
// sorted by name.
func (c *Client) NodesAndCertificates(
	ctx context.Context, stale bool,
) (nodes []*core.Node, certificates []core.CertificateStatus, err error) {
	return c.listNodes(ctx, &wire.ListNodesRequest{Stale: stale})
}

func (c *Client) listNodes(
	ctx context.Context, request *wire.ListNodesRequest,
) (nodes []*core.Node, certificates []core.CertificateStatus, err error) {
	response, err := callNodeList(ctx, c, request)
	if err != nil {
		return nil, nil, err
	}
	nodes, err = appendParsed([]*core.Node{}, response.GetNodes(), wire.ToNode)
	return nodes, convertAll(response.GetCertificates(), wire.ToCertificateStatus), err
}

// NodeDetail is a node with its jobs and the data of its last heartbeat.
type NodeDetail struct {
	Node *core.Node
	Jobs []*core.Job
	core.Vitals
	HeardAt time.Time // last heartbeat; zero, like Vitals, if this leader has received none

	Certificate core.CertificateStatus // of its agent; zero if unknown
}

// Node returns one node.
func (c *Client) Node(ctx context.Context, name string, stale bool) (*NodeDetail, error) {
	response, err := callNodeGet(ctx, c, &wire.GetNodeRequest{Name: name, Stale: stale})
	if err != nil {
		return nil, err
	}
	node, err := wire.ToNode(response.GetNode())
	if err != nil {
		return nil, decodeError(err)
	}
	jobs, err := toJobs(response.GetJobs())
	if err != nil {
		return nil, err
	}
	detail := &NodeDetail{Node: node, Jobs: jobs, Certificate: wire.ToCertificateStatus(response.GetCertificate()), Vitals: core.Vitals{
		Load: response.GetLoadAverage(), ClockSkew: response.GetClockSkew().AsDuration(), Lacks: response.GetLacks(),
		Checks: wire.ToCheckReports(response.GetChecks(), time.Now()),
	}}
	if at := response.GetHeardAt(); at != nil {
		detail.HeardAt = at.AsTime()
	}
	return detail, nil
}

// SetDown is Drain, but the nodes' jobs fail or are requeued as after a node failure. It requires feature level 5.
func (c *Client) SetDown(ctx context.Context, names []string, reason string) error {
	_, err := callNodeDrain(ctx, c, &wire.DrainRequest{Names: names, Reason: reason, Down: true})
	return err
}

// Drain stops new jobs from starting on the named nodes. Running jobs continue.
func (c *Client) Drain(ctx context.Context, names []string, reason string) error {
	_, err := callNodeDrain(ctx, c, &wire.DrainRequest{Names: names, Reason: reason})
	return err
}

// DrainOrder is a drain with all its options.
type DrainOrder struct {
	Reason string
	Down   bool // see [Client.SetDown]

	// These require feature level 8; see [core.DrainNode].
	Future      bool
	ResumeAfter time.Duration // whole seconds
}

// DrainWith is Drain with options.
func (c *Client) DrainWith(ctx context.Context, names []string, order DrainOrder) error {
	_, err := callNodeDrain(ctx, c, &wire.DrainRequest{
		Names: names, Reason: order.Reason, Down: order.Down, Future: order.Future, ResumeAfterSeconds: int64(order.ResumeAfter / time.Second),
	})
	return err
}

// ImportDrain drains a node with the reason, author and time of an outage in another system. A node that has not
// registered is drained once it does; until then [Client.Outages] lists it. It requires feature level 6.
func (c *Client) ImportDrain(ctx context.Context, o core.Outage) error {
	request := &wire.DrainRequest{Names: []string{o.Node}, Reason: o.Reason, Down: o.Down, By: o.By, SinceUnixSeconds: max(o.Start.Unix(), 1)}
	_, err := callNodeDrain(ctx, c, request)
	return err
}

// Resume returns drained nodes to service. The notes are messages for the operator.
func (c *Client) Resume(ctx context.Context, names []string) (notes []string, err error) {
	response, err := callNodeResume(ctx, c, &wire.ResumeRequest{Names: names})
	return response.GetNotes(), err
}

// RemoveNodes deletes nodes, all or none. Without force, a node with jobs or a connected agent is a Conflict error.
// The notes are messages for the operator.
func (c *Client) RemoveNodes(ctx context.Context, names []string, force bool) (notes []string, err error) {
	response, err := callNodeAdminRemove(ctx, c, &wire.RemoveNodesRequest{Names: names, Force: force})
	return response.GetNotes(), err
}

// RebootNodes requests a reboot of nodes once they are idle, or cancels that. The command's Reboot.By is ignored.
func (c *Client) RebootNodes(ctx context.Context, command core.RebootNodes) error {
	_, err := callNodePowerReboot(ctx, c, &wire.RebootNodesRequest{
		Names: command.Names, Reason: command.Reboot.Reason, Asap: command.Reboot.ASAP, Next: command.Reboot.Next,
		Cancel: command.Cancel,
	})
	return err
}

// Outages returns the periods in which nodes were down or drained: the last [core.MaxOutages], then those that last.
func (c *Client) Outages(ctx context.Context) (outages []core.Outage, err error) {
	response, err := callNodeList(ctx, c, &wire.ListNodesRequest{Outages: true})
	if err != nil {
		return nil, err
	}
	if len(response.GetNodes()) > 0 {
		return nil, core.Errorf(core.Conflict, "the controller's release records no outages: upgrade it")
	}
	return appendParsed([]core.Outage{}, response.GetOutages(), wire.ToOutage)
}

// CheckResults returns the last result of an active health check on each connected node in its scope. A node that has
// none yet has the zero value.
func (c *Client) CheckResults(ctx context.Context, check string) (map[string]core.CheckReport, error) {
	response, err := callNodeList(ctx, c, &wire.ListNodesRequest{Check: check, WithoutCertificates: true})
	results := map[string]core.CheckReport{}
	for _, node := range response.GetResults() {
		results[node.GetNode()] = core.CheckReport{}
		for _, report := range wire.ToCheckReports(node.GetReports(), time.Now()) {
			results[node.GetNode()] = report
		}
	}
	return results, err
}

// NodesWithoutCommand returns the host list of the connected nodes whose agents do not define a command.
func (c *Client) NodesWithoutCommand(ctx context.Context, command string) (string, error) {
	response, err := callNodeList(ctx, c, &wire.ListNodesRequest{WithoutCommand: command, WithoutCertificates: true})
	return response.GetWithoutCommand(), err
}
