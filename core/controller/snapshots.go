package controller

import (
	"bytes"
	"compress/flate"
	"context"
	"encoding/hex"
	"io"
	"strings"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api"
	"github.com/rowelhq/rowel/core/config"
	"github.com/rowelhq/rowel/core/consensus"
	"github.com/rowelhq/rowel/core/state"
)

// SnapshotContents is what a snapshot holds, for people.
type SnapshotContents struct {
	consensus.SnapshotHeader
	SHA256  string // hex; "" in format 1, which has none
	NextJob core.JobID
	Jobs    state.Counts
	Nodes   int
	Members int // controllers that announced themselves
	Plugins int

	MemberAddresses string // of their APIs, separated by spaces
}

// InspectSnapshot reads a whole snapshot, as restoring it would, and says what is in it.
// An Invalid error says what is wrong with it.
func InspectSnapshot(r io.Reader) (SnapshotContents, error) {
	snapshot, err := consensus.OpenSnapshot(r)
	if err != nil {
		return SnapshotContents{}, badSnapshot(err)
	}
	contents := SnapshotContents{SnapshotHeader: snapshot.Header}
	view, err := readState(snapshot, snapshot)
	if err != nil {
		return contents, badSnapshot(err)
	}
	contents.SHA256 = hex.EncodeToString(snapshot.SHA256())
	contents.NextJob, contents.Jobs = view.NextJob(), view.Counts()
	for range view.Nodes() {
		contents.Nodes++
	}
	contents.Members = len(view.Members())
	for _, member := range view.Members() {
		contents.MemberAddresses = strings.TrimSpace(contents.MemberAddresses + " " + member.APIAddress)
	}
	for range view.Plugins() {
		contents.Plugins++
	}
	return contents, nil
}

// SnapshotSpec returns the specification that restoring a snapshot gives, with its active plugins.
func SnapshotSpec(r io.Reader) (*core.ClusterSpec, error) {
	snapshot, err := consensus.OpenSnapshot(r)
	if err != nil {
		return nil, badSnapshot(err)
	}
	view, err := readState(snapshot, snapshot)
	if err != nil {
		return nil, badSnapshot(err)
	}
	return new(view.UpgradedSpec(max(snapshot.Header.Level, 1))), nil
}

func badSnapshot(err error) error { return core.Errorf(core.Invalid, "%w", err) }

// snapshots is what the API does with snapshots.
type snapshots struct{ *Controller }

var _ api.Snapshots = snapshots{}

// TakeSnapshot returns a snapshot of what is applied here. If the disk has room, Raft stores one too, so that this
// controller has a recent state to save if it has to start without the others.
func (s snapshots) TakeSnapshot(ctx context.Context) (io.ReadCloser, int64, error) {
	taken, err := s.store.Snapshot()
	if err != nil {
		return nil, 0, err
	}
	file, err := s.member.EncodeSnapshot(taken, taken.Index(), taken.Time())
	if err != nil {
		return nil, 0, err
	}
	if s.space.hasRoomFor(2 * config.Size(len(file))) {
		if stored, _, err := s.member.TakeSnapshot(ctx); err == nil { // the caller needs only the file
			_ = stored.Close()
		}
	}
	return io.NopCloser(bytes.NewReader(file)), int64(len(file)), nil
}

// UnpackSnapshot reads a whole snapshot, as restoring it will.
func (s snapshots) UnpackSnapshot(r io.Reader) (api.UnpackedSnapshot, error) {
	snapshot, err := consensus.OpenSnapshot(r)
	if err != nil {
		return api.UnpackedSnapshot{}, badSnapshot(err)
	}
	// The state enters the log as opaque bytes, so the check of commands does not see its fields and keys.
	if level := s.store.View().Level(); snapshot.Header.Level > level {
		return api.UnpackedSnapshot{}, core.Errorf(core.Conflict,
			"the snapshot needs feature level %d and this cluster is at level %d: upgrade all controllers first; nothing was restored",
			snapshot.Header.Level, level)
	}
	var packed bytes.Buffer
	var view *state.View
	w, err := flate.NewWriter(&packed, flate.BestSpeed)
	if err == nil {
		view, err = readState(snapshot, io.TeeReader(snapshot, w))
	}
	if err == nil {
		err = w.Close()
	}
	if err != nil {
		return api.UnpackedSnapshot{}, badSnapshot(err)
	}
	id := snapshot.Header.ClusterID
	return api.UnpackedSnapshot{
		ClusterID: id, Foreign: id != s.member.ClusterID(), SHA256: hex.EncodeToString(snapshot.SHA256()), State: packed.Bytes(),
		View: view, Replaces: snapshot.Header.Replaces,
	}, nil
}

// readState reads the state in a snapshot through r, to the end. Damage to the snapshot
// is told before what it does to the state.
func readState(snapshot *consensus.SnapshotReader, r io.Reader) (*state.View, error) {
	view, err := state.ReadSnapshot(r)
	if err != nil {
		if _, damage := io.Copy(io.Discard, snapshot); damage != nil {
			return nil, damage
		}
	}
	return view, err
}
