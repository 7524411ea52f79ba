package logstore

import (
	"encoding/json"
	"fmt"
	"time"

	"github.com/hashicorp/raft"
	bolt "go.etcd.io/bbolt"

	"github.com/rowelhq/rowel/core/consensus/internal/datadir"
	"github.com/rowelhq/rowel/core/consensus/internal/identity"
)

var identityKey = []byte("record")

// Store formats. A store is created as formatWithoutWAL, and the first Open raises it to formatBolt.
const (
	formatWithoutWAL = 1
	formatBolt       = 2
	formatSegments   = 3 // only read; see segments.go
)

// NewIdentity returns the identity for a new store, with a random incarnation and no cluster.
func NewIdentity(name string) identity.Record {
	return identity.Record{
		Format: formatWithoutWAL, Name: name, Incarnation: identity.RandomID(), Created: time.Now().UnixMilli(),
	}
}

func encodeIdentity(id identity.Record) ([]byte, error) {
	b, err := json.Marshal(id)
	if err != nil {
		return nil, fmt.Errorf("encode identity: %w", err)
	}
	return addChecksum(b), nil
}

func decodeIdentity(b []byte) (identity.Record, error) {
	var id identity.Record
	value, err := stripChecksum("identity", b)
	if err != nil {
		return id, err
	}
	if err := json.Unmarshal(value, &id); err != nil {
		return id, fmt.Errorf("identity: %w: %w", datadir.ErrCorrupt, err)
	}
	if id.Format < formatWithoutWAL || id.Format > formatSegments {
		return id,
			fmt.Errorf("identity: store format %d, this rowel reads %d to %d", id.Format, formatWithoutWAL, formatSegments)
	}
	if id.Name == "" || id.Incarnation == "" {
		return id, fmt.Errorf("identity: %w: no name or incarnation", datadir.ErrCorrupt)
	}
	return id, nil
}

// Identity implements Store.
func (s *boltStore) Identity() (id identity.Record, err error) {
	err = s.db.View(func(tx *bolt.Tx) error {
		b := s.identityBucket(tx)
		if b == nil {
			return fmt.Errorf("identity: %w: no such bucket", datadir.ErrCorrupt)
		}
		id, err = decodeIdentity(b.Get(identityKey))
		return err
	})
	return id, err
}

// SaveIdentity implements Store.
func (s *boltStore) SaveIdentity(id identity.Record) error {
	record, err := encodeIdentity(id)
	if err != nil {
		return err
	}
	return s.update(func(tx *bolt.Tx) error { return s.identityBucket(tx).Put(identityKey, record) })
}

// Bootstrap uses one transaction. raft.BootstrapCluster uses several, so a crash could leave a store that is
// neither empty nor a cluster member.
func (s *boltStore) Bootstrap(id identity.Record, entries []*raft.Log) error {
	record, err := encodeIdentity(id)
	if err != nil {
		return err
	}
	err = s.update(func(tx *bolt.Tx) error {
		if k, _ := s.logBucket(tx).Cursor().First(); k != nil {
			return raft.ErrCantBootstrap
		}
		if k, _ := s.stableBucket(tx).Cursor().First(); k != nil {
			return raft.ErrCantBootstrap
		}
		if err := s.stableBucket(tx).Put([]byte("CurrentTerm"), addChecksum(encodeUint64(1))); err != nil {
			return err
		}
		for _, entry := range entries {
			if err := s.logBucket(tx).Put(logKey(entry.Index), encodeRecord(entry)); err != nil {
				return err
			}
		}
		return s.identityBucket(tx).Put(identityKey, record)
	})
	if err != nil {
		return fmt.Errorf("bootstrap cluster %s: %w", id.Cluster, err)
	}
	if len(entries) > 0 {
		s.extend(1, make([][]byte, len(entries)), false)
	}
	return nil
}

// IsEmpty implements Store.
func (s *boltStore) IsEmpty() (bool, error) {
	empty := false
	last, _ := s.LastIndex()
	err := s.db.View(func(tx *bolt.Tx) error {
		value, _ := s.stableBucket(tx).Cursor().First()
		empty = last == 0 && value == nil
		return nil
	})
	return empty, err
}
