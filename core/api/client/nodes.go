package client

import (
	"context"
	"time"

	"connectrpc.com/connect"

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
	var nodes []*core.Node
	err := call(ctx, c, func(ctx context.Context, e *endpoint) error {
		response, err := e.Nodes().List(ctx, connect.NewRequest(&wire.ListNodesRequest{Names: names}))
		if err == nil {
			nodes, err = toNodes(response.Msg.GetNodes())
		}
		return err
	})
	listed := make(map[string]*core.Node, len(nodes)) // an older controller lists all
	for _, node := range nodes {
		listed[node.Name] = node
	}
	found := make(map[string]*core.Node, len(names))
	for _, name := range names {
		if node := listed[name]; node != nil {
			found[name] = node
		}
	}
	return found, err
}

// MostCPUs returns the CPUs of each partition's largest node. It is empty if the controller is older than the client.
func (c *Client) MostCPUs(ctx context.Context) (most map[string]uint32, err error) {
	err = call(ctx, c, func(ctx context.Context, e *endpoint) error {
		request := &wire.ListNodesRequest{MostCpus: true, WithoutCertificates: true, Stale: true}
		response, err := message(e.Nodes().List(ctx, connect.NewRequest(request)))
		most = response.GetMostCpus()
		return err
	})
	return most, err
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
	err = call(ctx, c, func(ctx context.Context, e *endpoint) error {
		response, err := e.Nodes().List(ctx, connect.NewRequest(request))
		if err != nil {
			return err
		}
		for _, m := range response.Msg.GetCertificates() {
			certificates = append(certificates, wire.ToCertificateStatus(m))
		}
		nodes, err = toNodes(response.Msg.GetNodes())
		return err
	})
	return nodes, certificates, err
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
	var detail *NodeDetail
	err := call(ctx, c, func(ctx context.Context, e *endpoint) error {
		response, err := e.Nodes().Get(ctx, connect.NewRequest(&wire.GetNodeRequest{Name: name, Stale: stale}))
		if err != nil {
			return err
		}
		nodes, err := toNodes([]*wire.Node{response.Msg.GetNode()})
		if err != nil {
			return err
		}
		jobs, err := toJobs(response.Msg.GetJobs())
		if err != nil {
			return err
		}
		detail = &NodeDetail{Node: nodes[0], Jobs: jobs, Vitals: core.Vitals{
			Load: response.Msg.GetLoadAverage(), ClockSkew: response.Msg.GetClockSkew().AsDuration(), Lacks: response.Msg.GetLacks(),
			Checks: wire.ToCheckReports(response.Msg.GetChecks(), time.Now()),
		}}
		detail.Certificate = wire.ToCertificateStatus(response.Msg.GetCertificate())
		if at := response.Msg.GetHeardAt(); at != nil {
			detail.HeardAt = at.AsTime()
		}
		return nil
	})
	return detail, err
}

// SetDown is Drain, but the nodes' jobs fail or are requeued as after a node failure. It requires feature level 5.
func (c *Client) SetDown(ctx context.Context, names []string, reason string) error {
	return write(ctx, c, true, func(ctx context.Context, e *endpoint) error {
		_, err := e.Nodes().Drain(ctx, connect.NewRequest(&wire.DrainRequest{Names: names, Reason: reason, Down: true}))
		return err
	})
}

// Drain stops new jobs from starting on the named nodes. Running jobs continue.
func (c *Client) Drain(ctx context.Context, names []string, reason string) error {
	return write(ctx, c, true, func(ctx context.Context, e *endpoint) error {
		_, err := e.Nodes().Drain(ctx, connect.NewRequest(&wire.DrainRequest{Names: names, Reason: reason}))
		return err
	})
}

// ImportDrain drains a node with the reason, author and time of an outage in another system. A node that has not
// registered is drained once it does; until then [Client.Outages] lists it. It requires feature level 6.
func (c *Client) ImportDrain(ctx context.Context, o core.Outage) error {
	request := &wire.DrainRequest{Names: []string{o.Node}, Reason: o.Reason, Down: o.Down, By: o.By, SinceUnixSeconds: max(o.Start.Unix(), 1)}
	return write(ctx, c, true, func(ctx context.Context, e *endpoint) error {
		_, err := e.Nodes().Drain(ctx, connect.NewRequest(request))
		return err
	})
}

// Resume returns drained nodes to service. The notes are messages for the operator.
func (c *Client) Resume(ctx context.Context, names []string) (notes []string, err error) {
	err = write(ctx, c, true, func(ctx context.Context, e *endpoint) error {
		response, err := e.Nodes().Resume(ctx, connect.NewRequest(&wire.ResumeRequest{Names: names}))
		if err == nil {
			notes = response.Msg.GetNotes()
		}
		return err
	})
	return notes, err
}

// RemoveNodes deletes nodes, all or none. Without force, a node with jobs or a connected agent is a Conflict error.
// The notes are messages for the operator.
func (c *Client) RemoveNodes(ctx context.Context, names []string, force bool) (notes []string, err error) {
	err = write(ctx, c, false, func(ctx context.Context, e *endpoint) error {
		response, err := message(e.NodeAdmin().Remove(ctx, connect.NewRequest(&wire.RemoveNodesRequest{Names: names, Force: force})))
		notes = response.GetNotes()
		return err
	})
	return notes, err
}

// RebootNodes requests a reboot of nodes once they are idle, or cancels that. The command's Reboot.By is ignored.
func (c *Client) RebootNodes(ctx context.Context, command core.RebootNodes) error {
	return write(ctx, c, false, func(ctx context.Context, e *endpoint) error {
		_, err := e.NodePower().Reboot(ctx, connect.NewRequest(&wire.RebootNodesRequest{
			Names: command.Names, Reason: command.Reboot.Reason, Asap: command.Reboot.ASAP, Next: command.Reboot.Next,
			Cancel: command.Cancel,
		}))
		return err
	})
}

// Outages returns the periods in which nodes were down or drained: the last [core.MaxOutages], then those that last.
func (c *Client) Outages(ctx context.Context) (outages []core.Outage, err error) {
	err = call(ctx, c, func(ctx context.Context, e *endpoint) error {
		response, err := e.Nodes().List(ctx, connect.NewRequest(&wire.ListNodesRequest{Outages: true}))
		if err != nil {
			return err
		}
		if len(response.Msg.GetNodes()) > 0 {
			return core.Errorf(core.Conflict, "the controller's release records no outages: upgrade it")
		}
		outages = make([]core.Outage, len(response.Msg.GetOutages()))
		for i := 0; i < len(outages) && err == nil; i++ {
			outages[i], err = wire.ToOutage(response.Msg.GetOutages()[i])
		}
		return err
	})
	return outages, err
}
