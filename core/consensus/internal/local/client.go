package local

import (
	"fmt"
	"slices"
	"sync"

	"github.com/hashicorp/raft"

	"github.com/rowelhq/rowel/core/consensus/internal/raftstate"
	"github.com/rowelhq/rowel/core/consensus/internal/transport"
)

// Client sends the local server's handshakes and composes its replies.
type Client struct {
	Server    *Server
	Committed *raftstate.Committed
	Stream    *transport.Stream // nil in tests with an in-memory transport

	// The settings that handshakes announce; see consensus.Config.
	Name, ClusterName     string
	Advertise, APIAddress string
	Version               string
	Level                 uint32
	Peers                 []string
	BootstrapsAlone       bool
	Short                 func() bool
}

// Hello returns a handshake that describes this server.
func (c *Client) Hello(targetAddress string) transport.Hello {
	id := c.Server.Identity.Get()
	_, ready := c.Server.Ready()
	return transport.Hello{
		Cluster: id.Cluster, ClusterName: c.ClusterName,
		SenderID: id.ServerID(), SenderAddress: c.Advertise, TargetAddress: targetAddress,
		Nonce: c.Server.Identity.Nonce, APIAddress: c.APIAddress, Version: c.Version, Level: c.Level,
		Members: c.members(), RecoveredFrom: id.RecoveredFrom, Probes: true,
		Serving: ready, BootstrapsAlone: c.BootstrapsAlone, Created: id.Created,
	}
}

// RaftHello returns the handshake for a Raft connection, or an error if this server must not make one.
func (c *Client) RaftHello(targetID, targetAddress string) (transport.Hello, error) {
	id := c.Server.Identity.Get()
	if id.Cluster == "" {
		return transport.Hello{}, fmt.Errorf("%s belongs to no cluster", id.ServerID())
	}
	if err := c.Server.Fenced(); err != nil {
		return transport.Hello{}, err
	}
	h := c.Hello(targetAddress)
	h.TargetID = targetID
	return h, nil
}

// Reply returns a reply that describes this server.
func (c *Client) Reply() transport.Reply {
	id := c.Server.Identity.Get()
	a := transport.Reply{
		ServerID: id.ServerID(), Address: c.Advertise, Nonce: c.Server.Identity.Nonce,
		Cluster: id.Cluster, ClusterName: c.ClusterName, Peers: c.Peers,
		APIAddress: c.APIAddress, Version: c.Version, Level: c.Level, Members: c.members(), RecoveredFrom: id.RecoveredFrom,
		Short: c.Short(), Probes: true, BootstrapsAlone: c.BootstrapsAlone, Created: id.Created,
	}
	a.Ready, _ = c.Server.Ready()
	if id.Pending != nil {
		a.Pending = id.Pending.Cluster
	}
	r := c.Server.Raft.Load()
	if r == nil {
		return a
	}
	leader, _ := r.LeaderWithID()
	a.Leading, a.LeaderAddress = c.Server.Leads(r), string(leader)
	a.Term, a.LastIndex = r.CurrentTerm(), r.LastIndex()
	a.AppliedIndex = c.Server.progress.Applied(r.CommitIndex())
	return a
}

// members returns the committed configuration for a handshake, or nil if there is none.
func (c *Client) members() *transport.Members {
	conf := c.Committed.Get()
	if conf.Index == 0 {
		return nil
	}
	list := &transport.Members{Index: conf.Index}
	for _, s := range conf.Servers {
		list.Servers = append(list.Servers, string(s.ID))
	}
	return list
}

// Identify asks the server at an address for its identity and status.
func (c *Client) Identify(address string) (transport.Reply, error) {
	return c.Stream.Call(address, transport.PurposeIdentity, c.Hello(address))
}

// Profile returns what a server has announced, or the zero value.
func (c *Client) Profile(id string) transport.Profile {
	if c.Stream == nil {
		return transport.Profile{}
	}
	return c.Stream.Peers.Profile(id)
}

// CommonLevel returns the highest level that all of the servers know.
func (c *Client) CommonLevel(servers []raft.Server) uint32 {
	common := c.Level
	for _, s := range servers {
		if id := string(s.ID); id != c.Server.ID {
			common = min(common, c.announced(id))
		}
	}
	return common
}

// announced returns the level that a server has announced, or 0 if it has sent no handshake.
func (c *Client) announced(id string) uint32 {
	p := c.Profile(id)
	if p == (transport.Profile{}) {
		return 0
	}
	return max(p.Level, 1) // the first version announced none
}

// RefuseReplaced refuses a server of a cluster that this one replaced by recovery.
func (c *Client) RefuseReplaced(h transport.Hello) error {
	id := c.Server.Identity.Get()
	if h.Cluster == "" || !slices.Contains(id.RecoveredFrom, h.Cluster) {
		return nil
	}
	return fmt.Errorf("controller %s belongs to cluster %s, from which cluster %s was recovered without it: move its data directory away and restart it to rejoin with an empty store",
		h.SenderID, h.Cluster, id.Cluster)
}

// Answer is the result of Identify for the address Target.
type Answer struct {
	Target string
	transport.Reply
	Err error
}

// IsMember reports whether the answer came from a cluster that can be joined.
func (s Answer) IsMember() bool {
	return s.Err == nil && s.Cluster != "" && s.Ready != ReadySplitBrain
}

// Survey calls Identify concurrently for every address except this server's, and returns the answers in order.
func (c *Client) Survey(addresses []string) []Answer {
	found := make([]Answer, 0, len(addresses))
	for _, address := range addresses {
		if address != c.Advertise {
			found = append(found, Answer{Target: address})
		}
	}
	var wg sync.WaitGroup
	for i := range found {
		wg.Go(func() {
			s := &found[i]
			s.Reply, s.Err = c.Identify(s.Target)
		})
	}
	wg.Wait()
	return found
}

// IsSelf reports whether a reply comes from this process, reached at another address.
func (c *Client) IsSelf(a transport.Reply) bool {
	return a.ServerID == c.Server.ID && a.Nonce == c.Server.Identity.Nonce
}
