package wire

import (
	"bytes"
	"encoding/json"
	"time"

	"github.com/rowelhq/rowel/core"
)

// MaxSpecBytes bounds a specification, which must fit in one message and one log entry.
const MaxSpecBytes = 15 << 20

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
	return &SlurmSettings{
		MpiDefault: s.MPIDefault, ClusterName: s.Name(), PropagateLimits: s.PropagateLimits,
		Strict: true, SharedTmpdir: true, ReportInterrupt: true, KillAfterTerm: true, // for the agents of 0.7.0
		OneTaskPerCore: s.DefaultOptions.OneTaskPerCore,
		StepDefaults:   fromDefaultOptions(s.DefaultOptions),
	}
}

func fromDefaultOptions(d core.DefaultOptions) *StepDefaults {
	if d == (core.DefaultOptions{}) {
		return nil
	}
	return &StepDefaults{
		KillOnBadExit: d.KillOnBadExit,
		KillOnOom:     d.OOMKillStep,
		WaitSeconds:   uint32(time.Duration(d.Wait) / time.Second),
		Append:        d.Append,
		CpuBind:       d.CPUBind,
	}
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
