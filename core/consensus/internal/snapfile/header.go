package snapfile

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core/consensus/internal/datadir"
	"github.com/rowelhq/rowel/core/consensus/internal/identity"
	"github.com/rowelhq/rowel/core/wire"
)

// SnapshotHeader describes the state in a snapshot.
type SnapshotHeader struct {
	Format    int       // 1 or 2
	Index     uint64    // last applied log index
	Term      uint64    // term at Index; 0 in format 1
	At        time.Time // time of the last command; zero for none
	ClusterID string
	Cluster   string // cluster name; "" in format 1
	Version   string // Rowel version of the writer; "" in format 1
	Level     uint32 // feature level of the cluster, from 1
	Replaces  string // in a saved file: the IDs of the clusters that this one has replaced, separated by spaces
}

// Header layouts (little-endian, sizes in bytes). Format 1 is no longer written but must stay readable.
//
//	2: magic "RWLSNAP2", length 4, wire.SnapshotLabel, crc32c 4 over all of that
//	1: magic "RWLSNAP1", index 8, time 8 (Unix nanoseconds), cluster ID length 2, cluster ID
const (
	magicV2 = "RWLSNAP2"
	magicV1 = "RWLSNAP1"

	maxLabelBytes = 4096
)

var crcTable = crc32.MakeTable(crc32.Castagnoli)

func (h SnapshotHeader) encode() ([]byte, error) {
	label := &wire.SnapshotLabel{
		Index: h.Index, Term: h.Term, ClusterId: h.ClusterID, Cluster: h.Cluster, Version: h.Version, Replaces: h.Replaces,
	}
	if h.Level > 1 {
		label.FeatureLevel = h.Level
	}
	if !h.At.IsZero() {
		label.TimeUnixNano = h.At.UnixNano()
	}
	encoded, err := proto.MarshalOptions{Deterministic: true}.Marshal(label)
	if err != nil {
		return nil, fmt.Errorf("snapshot header: %w", err)
	}
	b := append([]byte{}, magicV2...)
	b = binary.LittleEndian.AppendUint32(b, uint32(len(encoded)))
	b = append(b, encoded...)
	return binary.LittleEndian.AppendUint32(b, crc32.Checksum(b, crcTable)), nil
}

// readHeader reads a header of either format without reading past it.
func readHeader(r io.Reader) (SnapshotHeader, error) {
	magic := make([]byte, len(magicV2))
	if err := readFull(r, magic); err != nil {
		return SnapshotHeader{}, err
	}
	switch string(magic) {
	case magicV2:
		return readHeaderV2(r)
	case magicV1:
		return readHeaderV1(r)
	}
	return SnapshotHeader{},
		fmt.Errorf("snapshot header: starts with %q: not a snapshot, or written by a newer version", magic)
}

func readHeaderV2(r io.Reader) (SnapshotHeader, error) {
	var length [4]byte
	if err := readFull(r, length[:]); err != nil {
		return SnapshotHeader{}, err
	}
	size := binary.LittleEndian.Uint32(length[:])
	if size > maxLabelBytes {
		return SnapshotHeader{}, fmt.Errorf("snapshot header: %w: it claims %d bytes", datadir.ErrCorrupt, size)
	}
	b := make([]byte, size+4)
	if err := readFull(r, b); err != nil {
		return SnapshotHeader{}, err
	}
	encoded, stored := b[:size], binary.LittleEndian.Uint32(b[size:])
	sum := crc32.Checksum([]byte(magicV2), crcTable)
	sum = crc32.Update(crc32.Update(sum, crcTable, length[:]), crcTable, encoded)
	if sum != stored {
		return SnapshotHeader{}, fmt.Errorf("snapshot header: %w: checksum mismatch", datadir.ErrCorrupt)
	}
	var label wire.SnapshotLabel
	if err := proto.Unmarshal(encoded, &label); err != nil {
		return SnapshotHeader{}, fmt.Errorf("snapshot header: %w: %w", datadir.ErrCorrupt, err)
	}
	return SnapshotHeader{
		Format: 2, Index: label.GetIndex(), Term: label.GetTerm(), At: fromUnixNano(label.GetTimeUnixNano()),
		ClusterID: label.GetClusterId(), Cluster: label.GetCluster(), Version: label.GetVersion(),
		Level: max(label.GetFeatureLevel(), 1), Replaces: label.GetReplaces(),
	}, nil
}

func readHeaderV1(r io.Reader) (SnapshotHeader, error) {
	var b [18]byte
	if err := readFull(r, b[:]); err != nil {
		return SnapshotHeader{}, err
	}
	h := SnapshotHeader{
		Format: 1, Level: 1, Index: binary.LittleEndian.Uint64(b[:]),
		At: fromUnixNano(int64(binary.LittleEndian.Uint64(b[8:]))),
	}
	size := binary.LittleEndian.Uint16(b[16:])
	if size > identity.MaxClusterIDBytes {
		return SnapshotHeader{}, fmt.Errorf("snapshot header: %w: cluster ID of %d bytes", datadir.ErrCorrupt, size)
	}
	cluster := make([]byte, size)
	if err := readFull(r, cluster); err != nil {
		return SnapshotHeader{}, err
	}
	h.ClusterID = string(cluster)
	return h, nil
}

func readFull(r io.Reader, b []byte) error {
	if _, err := io.ReadFull(r, b); err != nil {
		return fmt.Errorf("snapshot header: %w: %w", datadir.ErrCorrupt, err)
	}
	return nil
}

// fromUnixNano converts Unix nanoseconds to a time, mapping 0 to the zero time.
func fromUnixNano(nanoseconds int64) time.Time {
	if nanoseconds == 0 {
		return time.Time{}
	}
	return time.Unix(0, nanoseconds)
}
