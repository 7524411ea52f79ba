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

// Hello is what this member says of itself.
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

// RaftHello introduces this member to the server it dials for Raft.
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

// Reply is what this member answers to anyone.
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

// members is the newest roster as others get it, nil for none.
func (c *Client) members() *transport.Members {
	now := c.Committed.Get()
	if now.Index == 0 {
		return nil
	}
	list := &transport.Members{Index: now.Index}
	for _, s := range now.Servers {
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

// announced returns the level that a server said it knows, 0 if it has said nothing yet.
func (c *Client) announced(id string) uint32 {
	p := c.Profile(id)
	if p == (transport.Profile{}) {
		return 0
	}
	return max(p.Level, 1) // the first version had no word for it
}

// CheckTarget refuses a handshake that is meant for another server or cluster.
func (c *Client) CheckTarget(h transport.Hello) error {
	if id := c.Server.Identity.Get(); h.Cluster != id.Cluster || h.TargetID != id.ServerID() {
		return fmt.Errorf("this is controller %s of cluster %q", id.ServerID(), id.Cluster)
	}
	return nil
}

// RefuseReplaced keeps servers out of a cluster that this one took the place of.
func (c *Client) RefuseReplaced(h transport.Hello) error {
	id := c.Server.Identity.Get()
	if h.Cluster == "" || !slices.Contains(id.RecoveredFrom, h.Cluster) {
		return nil
	}
	return fmt.Errorf("controller %s belongs to cluster %s, from which cluster %s was recovered without it: move its data directory away and restart it to rejoin with an empty store",
		h.SenderID, h.Cluster, id.Cluster)
}

// Answer is what came of asking one address who is there.
type Answer struct {
	Target string
	transport.Reply
	Err error
}

// IsMember reports whether the answer came from a cluster that can be joined.
func (s Answer) IsMember() bool {
	return s.Err == nil && s.Cluster != "" && s.Ready != ReadySplitBrain
}

// Survey asks every address but this server's own, all at once, and returns the answers
// in the order of the addresses. It takes as long as the slowest, at most a handshake.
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

// IsSelf reports whether an answer is this process's own, under another address.
func (c *Client) IsSelf(a transport.Reply) bool {
	return a.ServerID == c.Server.ID && a.Nonce == c.Server.Identity.Nonce
}
