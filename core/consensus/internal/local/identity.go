package local

import (
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/rowelhq/rowel/core/consensus/internal/identity"
)

// IdentityStore keeps the identity beside the log.
type IdentityStore interface {
	Identity() (identity.Record, error)
	SaveIdentity(id identity.Record) error
	// Bootstrap makes the empty store the first of its cluster, with the entries that its log begins with.
	Bootstrap(id identity.Record, entries []*raft.Log) error
}

// Identity is the member's identity in memory, kept equal to the one on disk.
type Identity struct {
	sync.Mutex // serializes updates and the start of Raft
	Store      IdentityStore
	current    atomic.Pointer[identity.Record]
	Nonce      string // of this process
}

// NewIdentity reads the identity, which whoever opened the store has checked.
func NewIdentity(store IdentityStore) *Identity {
	i := &Identity{Store: store, Nonce: identity.RandomID()}
	id, err := store.Identity()
	if err != nil {
		panic(fmt.Sprintf("identity changed while it was open: %v", err))
	}
	i.current.Store(&id)
	return i
}

func (i *Identity) Get() identity.Record { return *i.current.Load() }

// Save makes id durable and then current. Callers take turns, see Member.startMu.
func (i *Identity) Save(id identity.Record) error {
	if err := i.Store.SaveIdentity(id); err != nil {
		return err
	}
	i.current.Store(&id)
	return nil
}

// Bootstrap is save for the first member of a cluster.
func (i *Identity) Bootstrap(id identity.Record, entries []*raft.Log) error {
	if err := i.Store.Bootstrap(id, entries); err != nil {
		return err
	}
	i.current.Store(&id)
	return nil
}
