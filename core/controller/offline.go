package controller

import (
	"errors"
	"io/fs"

	"github.com/rowelhq/rowel/core/consensus"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
)

// lostJobs is how many job IDs a recovery leaves out: more than lost entries can have given
// to jobs that an agent still knows.
const lostJobs = 1_000_000

// OpenOffline locks the data directory of a controller that does not run, to look at its
// replicated state. dir is its data_dir, or the directory raft in it. ErrCannotOpen is in
// the error's chain if a controller runs there, or if there is nothing to look at.
func OpenOffline(dir string) (*consensus.Offline, error) {
	offline, err := consensus.OpenOffline(dir, consensus.Meaning{
		Level:   wire.FeatureLevel,
		Machine: func() consensus.Machine { return machine{state.New()} },
		Renew: func(m consensus.Machine) {
			m.(machine).store.SkipJobs(lostJobs)
			m.(machine).store.MarkRecovered()
		},
		Command: wire.CommandName,
	})
	switch {
	case errors.Is(err, consensus.ErrLocked), errors.Is(err, consensus.ErrNoStore), errors.Is(err, fs.ErrPermission):
		return nil, cannotOpen(err)
	case err != nil:
		return nil, err
	}
	return offline, nil
}
