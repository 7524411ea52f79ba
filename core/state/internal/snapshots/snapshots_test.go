package snapshots

import (
	"bufio"
	"errors"
	"io"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core/state/internal/dbtest"
	"github.com/rowelhq/rowel/core/wire"
)

func TestSnapshotWriterKeepsItsFirstError(t *testing.T) {
	w := &writer{out: bufio.NewWriter(io.Discard), sum: newChecksum()}
	w.record(&wire.SnapshotRecord{Kind: &wire.SnapshotRecord_Node{Node: &wire.Node{Name: "\xff"}}})
	first := w.err
	w.record(new(wire.SnapshotRecord))
	w.write([]byte("x"))
	dbtest.Want(t, "error, records and bytes", []any{first != nil && errors.Is(w.err, first), w.records, w.written}, []any{true, uint64(0), int64(0)})
}

func TestRecycledRecordHidesNoUnknownField(t *testing.T) {
	known := &wire.Job{Id: 1, Spec: &wire.JobSpec{Name: "first", Tasks: 1}}
	unknown := &wire.Job{Id: 2, Spec: &wire.JobSpec{Tasks: 1}}
	unknown.Spec.ProtoReflect().SetUnknown([]byte{0xf8, 0x7f, 1})
	var reader decoder
	for _, job := range []*wire.Job{known, {Id: 3, Spec: &wire.JobSpec{Tasks: 2}}, {Id: 4}, known, unknown} {
		data, err := proto.Marshal(&wire.SnapshotRecord{Kind: &wire.SnapshotRecord_Job{Job: job}})
		dbtest.Want(t, "error", err, nil)
		got, err := reader.decode(data)
		dbtest.Want(t, "refused", errors.As(err, new(*wire.UnknownFieldError)), job == unknown)
		dbtest.Want(t, "equal", proto.Equal(got.GetJob(), job), true)
		if job.GetSpec() != nil {
			reader.recycle(got)
		}
	}
}
