package spool

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/google/renameio/v2"

	"github.com/rowelhq/rowel/core/wire"
)

// clusterFile is the content of the file "cluster", which is empty until the node has registered.
type clusterFile struct {
	ID           string `json:"cluster_id,omitempty"`
	Restores     uint32 `json:"restores,omitempty"`
	FeatureLevel uint32 `json:"feature_level,omitempty"`

	Replaces []string `json:"replaces,omitempty"`
}

func (s *Spool) clusterPath() string { return filepath.Join(s.dir, "cluster") }

// Cluster returns the cluster that the spool belongs to, or nil if the node has never registered.
// A spool that is in use but has not recorded its cluster, as with older agents, gives a binding without an ID.
func (s *Spool) Cluster() (*wire.ClusterBinding, error) {
	var stored clusterFile
	data, err := os.ReadFile(s.clusterPath())
	registered := len(data) > 0
	switch {
	case errors.Is(err, fs.ErrNotExist):
		_, err = os.Stat(filepath.Join(s.dir, "id"))
		registered = err == nil
	case err != nil:
		return nil, fmt.Errorf("read the spool's cluster ID: %w", err)
	case registered:
		if err := json.Unmarshal(data, &stored); err != nil {
			return nil, fmt.Errorf("corrupt file %s: %w; delete it, and the agent rejoins the cluster that it registered with",
				s.clusterPath(), err)
		}
	}
	if !registered && s.isEmpty("jobs") && s.isEmpty("output") {
		return nil, nil
	}
	return &wire.ClusterBinding{Id: stored.ID, Restores: stored.Restores, FeatureLevel: stored.FeatureLevel, Replaces: stored.Replaces}, nil
}

func (s *Spool) isEmpty(name string) bool {
	entries, err := os.ReadDir(filepath.Join(s.dir, name))
	return err == nil && len(entries) == 0
}

// MarkUnregistered tells a new spool from that of an older agent. It keeps a recorded cluster.
func (s *Spool) MarkUnregistered() error {
	file, err := os.OpenFile(s.clusterPath(), os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return fmt.Errorf("prepare the spool: %w", err)
	}
	return file.Close()
}

// SetCluster atomically records the cluster that the spool belongs to.
func (s *Spool) SetCluster(b *wire.ClusterBinding) error {
	data, err := json.Marshal(clusterFile{ID: b.GetId(), Restores: b.GetRestores(), FeatureLevel: b.GetFeatureLevel(), Replaces: b.GetReplaces()})
	if err == nil {
		err = s.WithRoom(func() error {
			return renameio.WriteFile(s.clusterPath(), append(data, '\n'), 0o600, renameio.WithTempDir(s.dir))
		})
	}
	if err != nil {
		return fmt.Errorf("write the spool's cluster ID: %w", err)
	}
	return nil
}

// Archive moves the files of the spool's cluster to a new directory, which it returns, and leaves a
// spool that belongs to no cluster. The caller holds the lock, and no job runs. An interrupted call
// can be repeated: the binding is removed last.
func (s *Spool) Archive() (string, error) {
	bound, _ := s.Cluster() // it only names the directory
	parent := filepath.Join(s.dir, "former")
	if err := os.MkdirAll(parent, 0o700); err != nil {
		return "", fmt.Errorf("archive the spool: %w", err)
	}
	dir, err := os.MkdirTemp(parent, cmp.Or(bound.GetId(), "unknown")+"-")
	if err != nil {
		return "", fmt.Errorf("archive the spool: %w", err)
	}
	// The ID goes first: under the old ID, the cluster would launch jobs again whose records are gone.
	for _, name := range []string{"id", "jobs", "records", "scripts", "output", "opened", "usage", "links", resultsName, oldResultsName, "cluster"} {
		if err := os.Rename(filepath.Join(s.dir, name), filepath.Join(dir, name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return "", fmt.Errorf("archive the spool: %w", err)
		}
	}
	return dir, nil
}
