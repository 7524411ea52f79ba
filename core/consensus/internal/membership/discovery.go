package membership

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/rowelhq/rowel/core/consensus/internal/local"
	"github.com/rowelhq/rowel/core/consensus/internal/raftstate"
	"github.com/rowelhq/rowel/core/consensus/internal/transport"
	"github.com/rowelhq/rowel/core/internal/retry"
)

// Discovery searches the configured addresses and the peers while this server has no leader or has moved. That lets
// Raft find moved servers, this server learn of its removal, and the leader learn this server's address.
type Discovery struct {
	Server       *local.Server
	Client       *local.Client
	Removal      *Removal
	Logger       hclog.Logger
	PollInterval time.Duration
	Pause        time.Duration // after a search

	logged string // only Run
}

// Run searches whenever that is needed, until ctx is done.
func (d *Discovery) Run(ctx context.Context) {
	for ctx.Err() == nil {
		pause := retry.UntilTick(d.PollInterval)
		if r := d.Server.Raft.Load(); r != nil && d.needed(r) {
			d.search(r)
			pause = d.Pause
		}
		retry.Sleep(ctx, pause)
	}
}

func (d *Discovery) needed(r *raft.Raft) bool {
	if d.Server.Failure.Failed() || r.State() == raft.Leader {
		return false
	}
	return !d.Removal.isFollowing(r) || d.hasMoved(r)
}

// hasMoved reports whether the configuration has this server at another address.
func (d *Discovery) hasMoved(r *raft.Raft) bool {
	self, found := raftstate.Latest(r).Find(d.Server.ID)
	return found && raftstate.AddressOf(self) != d.Client.Advertise
}

func (d *Discovery) search(r *raft.Raft) {
	known := raftstate.Latest(r)
	addresses := slices.Clone(d.Client.Peers)
	for _, server := range known.Servers {
		addresses = append(addresses, raftstate.AddressOf(server))
	}
	slices.Sort(addresses)
	found := d.Client.Survey(slices.Compact(addresses))
	for _, answer := range found {
		if answer.Err == nil && answer.Cluster == d.Server.ClusterID() && !d.Client.IsSelf(answer.Reply) {
			d.Removal.Observe(answer.Cluster, answer.Members)
		}
	}
	d.recordAddresses(known, found)
	if d.hasMoved(r) {
		d.announce(found)
	}
}

// recordAddresses records where servers have moved. If one also answers at its configured address, the other is a copy.
func (d *Discovery) recordAddresses(known raftstate.Configuration, found []local.Answer) {
	atConfigured := make(map[string]bool)
	for _, answer := range found {
		if server, listed := known.Find(answer.ServerID); listed && answer.Err == nil && raftstate.AddressOf(server) == answer.Target {
			atConfigured[answer.ServerID] = true
			d.Client.Stream.Peers.ClearAltAddress(answer.ServerID)
		}
	}
	for _, answer := range found {
		_, listed := known.Find(answer.ServerID)
		if answer.Err != nil || !listed || atConfigured[answer.ServerID] || answer.Cluster != d.Server.ClusterID() {
			continue
		}
		if answer.ServerID == d.Server.ID {
			if !d.Client.IsSelf(answer.Reply) {
				d.warn(fmt.Sprintf("a copy of this controller's store runs at %s: empty one of the two data directories", answer.Target))
			}
			continue
		}
		d.Client.Stream.Peers.SetAltAddress(answer.ServerID, answer.Target)
	}
}

// announce sends this server's address to the leader.
func (d *Discovery) announce(found []local.Answer) {
	for _, answer := range found {
		if answer.Err != nil || !answer.Leading || answer.Cluster != d.Server.ClusterID() {
			continue
		}
		if _, err := d.Client.Stream.Call(answer.Target, transport.PurposeJoin, d.Client.Hello(answer.Target)); err != nil {
			d.warn(fmt.Sprintf("the leader rejected this controller's new address %s: %v", d.Client.Advertise, err))
		}
		return
	}
}

// warn logs a message once until it changes.
func (d *Discovery) warn(message string) {
	if message != d.logged {
		d.logged = message
		d.Logger.Warn("cannot rejoin the cluster", "reason", message)
	}
}
