package local

import (
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/rowelhq/rowel/core/consensus/internal/identity"
)

// IdentityStore persists the identity with the log.
type IdentityStore interface {
	Identity() (identity.Record, error)
	SaveIdentity(id identity.Record) error
	// Bootstrap writes the identity and the first entries of a new cluster to an empty store.
	Bootstrap(id identity.Record, entries []*raft.Log) error
}

// Identity caches the stored identity.
type Identity struct {
	sync.Mutex // serializes updates and the start of Raft
	Store      IdentityStore
	current    atomic.Pointer[identity.Record]
	Nonce      string // of this process
}

// NewIdentity reads the identity, which was validated when the store was opened.
func NewIdentity(store IdentityStore) *Identity {
	i := &Identity{Store: store, Nonce: identity.RandomID()}
	id, err := store.Identity()
	if err != nil {
		panic(fmt.Sprintf("identity changed while it was open: %v", err))
	}
	i.current.Store(&id)
	return i
}

// Get returns the identity without waiting for the lock.
func (i *Identity) Get() identity.Record { return *i.current.Load() }

// Save persists id and then makes it current. The caller holds the lock.
func (i *Identity) Save(id identity.Record) error {
	if err := i.Store.SaveIdentity(id); err != nil {
		return err
	}
	i.current.Store(&id)
	return nil
}

// Bootstrap is Save for the first member of a cluster.
func (i *Identity) Bootstrap(id identity.Record, entries []*raft.Log) error {
	if err := i.Store.Bootstrap(id, entries); err != nil {
		return err
	}
	i.current.Store(&id)
	return nil
}
