package wire

import (
	"bytes"
	"encoding/json"

	"github.com/rowelhq/rowel/core"
)

// maxSpecBytes bounds a specification: it is one entry of the log, and others must get a
// word in between. It is enough for some 50,000 users.
const maxSpecBytes = 4 << 20

// FromClusterSpec returns the one JSON text that equal specifications have, or an Invalid
// error if it is too long. It has the form of `rowel export --json`.
func FromClusterSpec(s *core.ClusterSpec) ([]byte, error) {
	text, err := json.Marshal(s)
	if err != nil {
		return nil, core.Errorf(core.Invalid, "encode the cluster's specification: %w", err)
	}
	if len(text) > maxSpecBytes {
		return nil, core.Errorf(core.Exhausted, "the cluster's specification has %d bytes, the limit is %d", len(text), maxSpecBytes)
	}
	return text, nil
}

// FromSlurmSettings returns the message for agents, with the cluster's name filled in.
func FromSlurmSettings(s core.SlurmSettings) *SlurmSettings {
	return &SlurmSettings{Strict: s.Strict, MpiDefault: s.MPIDefault, ClusterName: s.Name()}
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
