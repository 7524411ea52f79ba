package consensus

import (
	"fmt"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core/consensus/internal/failstop"
	"github.com/rowelhq/rowel/core/consensus/internal/fsm"
	"github.com/rowelhq/rowel/core/wire"
)

// replay takes a machine through a log in memory, as fsm does while a member runs.
type replay struct {
	machine Machine
	index   uint64    // the last entry in the machine
	term    uint64    // of that entry
	at      time.Time // of the last command
	level   *fsm.Level
	stopped bool // an entry before could not be read or applied

	checkpoints fsm.Checkpoints
}

// replay begins with an empty state.
func (m Meaning) replay() *replay {
	r := &replay{machine: m.Machine(), level: fsm.NewLevel(m.Level)}
	r.machine.Reach(r.level.Cluster())
	return r
}

// take applies the entry if it is the next one.
func (r *replay) take(entry *raft.Log) error {
	if r.stopped || entry.Index <= r.index {
		return nil
	}
	if entry.Type == raft.LogCommand {
		if err := failstop.CatchPanic(func() error { return r.apply(entry) }); err != nil {
			return err
		}
	}
	r.index, r.term = entry.Index, entry.Term
	return nil
}

func (r *replay) apply(entry *raft.Log) error {
	var batch wire.Entry
	if err := proto.Unmarshal(entry.Data, &batch); err != nil {
		return fmt.Errorf("decode: %w", err)
	}
	if at := time.Unix(0, batch.GetTimeUnixNano()); at.After(r.at) {
		r.at = at
	}
	if err := r.level.Reach(batch.GetFeatureLevel(), r.machine); err != nil {
		return err
	}
	results, err := r.machine.Apply(entry.Index, r.at, batch.GetCommands())
	if err == nil && len(results) != len(batch.GetCommands()) {
		err = fmt.Errorf("%d results for %d commands", len(results), len(batch.GetCommands()))
	}
	if err != nil {
		return fmt.Errorf("the state machine cannot apply it: %w", err)
	}
	if len(results) == 0 {
		r.checkpoints.Record(fsm.NewCheckpoint(entry.Index, r.machine.Digest()))
	}
	return nil
}
