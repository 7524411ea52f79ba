package wire

import (
	"bytes"
	"encoding/json"

	"github.com/rowelhq/rowel/core"
)

// MaxSpecBytes bounds a specification, which must fit in one message and one log entry.
const MaxSpecBytes = 15 << 20

// maxSpecBytesBefore5 is the bound below feature level 5.
const maxSpecBytesBefore5 = 4 << 20

// FromClusterSpec returns the one JSON text that equal specifications have, or an Invalid
// error if it is too long. It has the form of `rowel export --json`.
func FromClusterSpec(s *core.ClusterSpec) ([]byte, error) {
	text, err := json.Marshal(s)
	if err != nil {
		return nil, core.Errorf(core.Invalid, "encode the cluster's specification: %w", err)
	}
	if len(text) > MaxSpecBytes {
		return nil, core.Errorf(core.Exhausted, "the cluster's specification has %d bytes, the limit is %d", len(text), MaxSpecBytes)
	}
	return text, nil
}

// FromSlurmSettings returns the message for agents, with the cluster's name filled in.
func FromSlurmSettings(s core.SlurmSettings) *SlurmSettings {
	return &SlurmSettings{Strict: s.Strict, MpiDefault: s.MPIDefault, ClusterName: s.Name(), PropagateLimits: s.PropagateLimits}
}

// ToClusterSpec reads what FromClusterSpec wrote. A key that this version does not know is
// an Invalid error, as an unknown field is.
func ToClusterSpec(text []byte) (core.ClusterSpec, error) {
	var spec core.ClusterSpec
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&spec); err != nil {
		return core.ClusterSpec{}, core.Errorf(core.Invalid, "decode the cluster's specification: %w", err)
	}
	return spec, nil
}

// FromSpecEdit returns the message of an edit.
func FromSpecEdit(edit *core.SpecEdit) (m *SpecEdit, err error) {
	m = &SpecEdit{}
	for _, key := range edit.Keys {
		m.Keys = append(m.Keys, &BlockKey{Kind: key.Kind, Name: key.Name})
	}
	m.Blocks, err = FromClusterSpec(&edit.Blocks)
	return m, err
}

// ToSpecEdit returns the edit in m.
func ToSpecEdit(m *SpecEdit) (edit core.SpecEdit, err error) {
	for _, key := range m.GetKeys() {
		edit.Keys = append(edit.Keys, toBlockKey(key))
	}
	edit.Blocks, err = ToClusterSpec(m.GetBlocks())
	return edit, err
}

func toBlockKey(m *BlockKey) core.BlockKey {
	return core.BlockKey{Kind: m.GetKind(), Name: m.GetName()}
}

// FromEditedBlock returns the message of b.
func FromEditedBlock(b core.EditedBlock) *EditedBlock {
	return &EditedBlock{Key: &BlockKey{Kind: b.Kind, Name: b.Name}, By: b.By, TimeUnixNano: toUnixNano(b.At)}
}

// ToEditedBlock returns the value in m.
func ToEditedBlock(m *EditedBlock) core.EditedBlock {
	return core.EditedBlock{BlockKey: toBlockKey(m.GetKey()), By: m.GetBy(), At: fromUnixNano(m.GetTimeUnixNano())}
}
