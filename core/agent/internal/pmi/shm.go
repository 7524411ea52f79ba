package pmi

import (
	"errors"
	"os"
	"strings"

	"github.com/rowelhq/rowel/core/internal/environ"
)

const (
	// shmVariable sets the directory of Open MPI's shared-memory files. Open MPI 5 accepts it as an alias.
	shmVariable = "OMPI_MCA_btl_vader_backing_directory"
	shmPrefix   = "rowel-shm."
)

// sharedMemory is a directory for one node's shared-memory files. Open MPI names them by host name and local rank, so
// those of nodes on the same machine would collide in /dev/shm.
//
// It starts in the job's directory, which is removed even if the step is killed. Only a step that uses PMIx moves it.
type sharedMemory struct {
	path   string // "" if the node needs none
	target string // in /dev/shm, after the move
}

func newSharedMemory(step Step) sharedMemory {
	host, _ := os.Hostname()
	host, _, _ = strings.Cut(host, ".")
	node, _, _ := strings.Cut(step.Nodes[step.Node], ".")
	_, set := environ.Lookup(step.Environment, shmVariable)
	_, setByNewName := environ.Lookup(step.Environment, "OMPI_MCA_btl_sm_backing_directory")
	if set || setByNewName || host == node || len(step.Nodes) == 1 || len(step.Ranks[step.Node]) == 1 {
		return sharedMemory{}
	}
	path, _ := os.MkdirTemp(step.Dir, shmPrefix)
	return sharedMemory{path: path}
}

// moveToMemory replaces the directory with a link into /dev/shm, if it can.
func (m *sharedMemory) moveToMemory() error {
	if m.path == "" {
		return nil
	}
	if m.target, _ = os.MkdirTemp("/dev/shm", shmPrefix); m.target == "" || os.Remove(m.path) != nil {
		return nil
	}
	return os.Symlink(m.target, m.path)
}

func (m *sharedMemory) remove() error {
	return errors.Join(os.RemoveAll(m.path), os.RemoveAll(m.target))
}
