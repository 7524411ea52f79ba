// Package membertest runs a Raft server in memory, for the tests of the packages below core/consensus.
package membertest

import (
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/rowelhq/rowel/core/consensus/internal/failstop"
	"github.com/rowelhq/rowel/core/consensus/internal/identity"
	"github.com/rowelhq/rowel/core/consensus/internal/local"
	"github.com/rowelhq/rowel/core/consensus/internal/raftstate"
	"github.com/rowelhq/rowel/core/consensus/internal/storetest"
)

// Identity is a local.IdentityStore in memory. Its writes fail with Err, if that is set.
type Identity struct {
	identity.Record
	Err error
}

// Identity implements local.IdentityStore.
func (i *Identity) Identity() (identity.Record, error) { return i.Record, nil }

// Bootstrap implements local.IdentityStore.
func (i *Identity) Bootstrap(id identity.Record, _ []*raft.Log) error { return i.SaveIdentity(id) }

// SaveIdentity implements local.IdentityStore.
func (i *Identity) SaveIdentity(id identity.Record) error {
	if i.Err == nil {
		i.Record = id
	}
	return i.Err
}

// NewClient returns the client of server "a#1" at address "a", without a network or Raft. The cluster ID may be empty.
func NewClient(t *testing.T, cluster string) *local.Client {
	id := local.NewIdentity(&Identity{Record: identity.Record{Name: "a", Incarnation: "1", Cluster: cluster}})
	server := local.NewServer(t.Context(), id, failstop.NewLatch(func() {}), raftstate.NewProgress())
	return &local.Client{
		Server: server, Committed: new(raftstate.Committed), Name: "a", ClusterName: "test", Advertise: "a", Level: 1,
		Short: func() bool { return false },
	}
}

// Voters returns a configuration of the servers NAME#1, each at the address NAME.
func Voters(names ...string) (c raft.Configuration) {
	for _, name := range names {
		c.Servers = append(c.Servers, raft.Server{ID: raft.ServerID(name + "#1"), Address: raft.ServerAddress(name)})
	}
	return c
}

// StartRaft runs Raft for a server that reaches no other, in a synctest bubble. It waits until a sole voter leads.
func StartRaft(t *testing.T, server *local.Server, voters ...string) *raft.Raft {
	store, snapshots := raft.NewInmemStore(), raft.NewInmemSnapshotStore()
	_, network := raft.NewInmemTransport("a")
	conf := raft.DefaultConfig()
	conf.LocalID, conf.Logger = raft.ServerID(server.ID), hclog.NewNullLogger()
	storetest.Must(t, raft.BootstrapCluster(conf, store, store, snapshots, network, Voters(voters...)))
	r, err := raft.NewRaft(conf, &raft.MockFSM{}, store, store, snapshots, network)
	storetest.Must(t, err)
	t.Cleanup(func() { storetest.Must(t, r.Shutdown().Error()) })
	server.Raft.Store(r)
	time.Sleep(3 * conf.HeartbeatTimeout)
	return r
}
