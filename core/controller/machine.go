package controller

import (
	"io"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/consensus"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
)

// machine adapts the state store to consensus.Machine.
type machine struct{ store *state.Store }

var _ consensus.Machine = machine{}

func (m machine) Reach(level uint32) { m.store.Reach(level) }

func (m machine) Apply(index uint64, at time.Time, commands [][]byte) ([]core.Result, error) {
	return m.store.Apply(index, at, commands)
}

func (m machine) Progress() uint64 { return m.store.Progress() }

func (m machine) Snapshot() (consensus.Snapshot, error) { return m.store.Snapshot() }

func (m machine) Digest() core.Digest { return m.store.View().Digest() }

func (m machine) Restore(r io.Reader) error { return m.store.Restore(r) }

// encode returns a command's bytes for the log, unless it would take too long to apply.
func (m machine) encode(command core.Command, level uint32) ([]byte, error) {
	if err := m.store.View().CheckCost(command); err != nil {
		return nil, err
	}
	return wire.EncodeCommandFor(command, level)
}

// restores reports whether a command replaces the state, also inside a receipt or an audit event.
func restores(command core.Command) bool {
	command = withoutKey(command)
	if audited, ok := command.(core.Audited); ok {
		command = audited.Command
	}
	_, restores := command.(core.RestoreState)
	return restores
}

func withoutKey(command core.Command) core.Command {
	if keyed, ok := command.(core.Keyed); ok {
		return keyed.Command
	}
	return command
}
