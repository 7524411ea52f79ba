package core

import (
	"bytes"
	"fmt"
	"path"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/internal/quoting"
)

// The limits of one job. They keep records small and rule out overflow; site limits belong in the
// specification or in plugins.
const (
	MaxNameBytes       = 200
	MaxPathBytes       = 4096
	MaxCommentBytes    = 1024
	MaxRequestKeyBytes = 64
	MaxNodesPerJob     = 1 << 16
	MaxTasksPerJob     = 1 << 20
	MaxCPUsPerTask     = 1 << 16
	MaxMemoryMiB       = 1 << 32
	MaxTimeLimit       = 10 * 365 * 24 * time.Hour
	MaxSubmissions     = 10_000  // in one SubmitJobs
	MaxPayloadBytes    = 8 << 20 // script, arguments and environment together
)

// Validate makes the checks that do not depend on the cluster, and returns an Invalid error that names the
// field, or nil.
func (s *JobSpec) Validate() error { return s.ValidateAt(feature.NodeChoice) }

// ValidateAt is Validate for a cluster at a feature level.
func (s *JobSpec) ValidateAt(level uint32) error {
	texts := []struct {
		field, value string
		limit        int
	}{
		{"job name", s.Name, MaxNameBytes},
		{"job name", s.From().LaunchName, MaxNameBytes},
		{"user", s.User, MaxNameBytes},
		{"partition", s.Partition, MaxNameBytes},
		{"account", s.Account, MaxNameBytes},
		{"QOS", s.QOS, MaxNameBytes},
		{"comment", s.Comment, MaxCommentBytes},
		{"working directory", s.WorkDir, MaxPathBytes},
		{"output", s.Output, MaxPathBytes},
		{"error", s.Error, MaxPathBytes},
		{"command", s.From().Command, MaxPathBytes},
		{"gpu-bind", s.From().GPUBinding, MaxPathBytes},
		{"submit host", s.From().Host, MaxNameBytes},
	}
	for _, text := range texts {
		if err := validateText(text.field, text.value, text.limit); err != nil {
			return err
		}
	}
	if s.Name == "" {
		return Refuse(Invalid, "job_name_missing")
	}
	if s.WorkDir != "" && !path.IsAbs(s.WorkDir) {
		return Refuse(Invalid, "work_dir_relative", s.WorkDir)
	}
	if s.TimeLimit < 0 || s.TimeLimit > MaxTimeLimit || s.TimeLimit%time.Second != 0 {
		return Refuse(Invalid, "time_limit_invalid", s.TimeLimit)
	}
	if s.Requeue && s.NoRequeue {
		return Refuse(Invalid, "requeue_contradiction")
	}
	if s.Array != nil {
		if err := s.Array.validate(); err != nil {
			return err
		}
	}
	if err := s.Gres.validate(); err != nil {
		return err
	}
	if err := s.On().validateAt(level); err != nil {
		return err
	}
	if err := s.validateCounts(); err != nil {
		return err
	}
	return s.validateWhere(level)
}

func (a *ArraySpec) validate() error {
	if n := a.Indices.Len(); n == 0 || n > MaxArrayElements {
		return Refuse(Invalid, "array_size_invalid", MaxArrayElements, n)
	}
	if n := len(a.Indices.Ranges()); n > MaxArrayRanges {
		return Refuse(Invalid, "array_ranges_too_many", MaxArrayRanges, n)
	}
	return validateText("array", a.Description, MaxPathBytes)
}

func (s *JobSpec) validateCounts() error {
	counts := []struct {
		field       string
		value       uint64
		least, most uint64
	}{
		{"nodes", uint64(s.Nodes), 1, MaxNodesPerJob},
		{"tasks", uint64(s.Tasks), 1, MaxTasksPerJob},
		{"CPUs per task", uint64(s.CPUsPerTask), 1, MaxCPUsPerTask},
		{"memory in MiB", s.MemoryMiB, 0, MaxMemoryMiB},
		{"memory per CPU in MiB", s.MemPerCPU, 0, MaxMemoryMiB},
		{"nice", uint64(s.Nice), 0, BasePriority},
	}
	for _, c := range counts {
		if c.value < c.least || c.value > c.most {
			return Refuse(Invalid, "value_out_of_range", c.field, c.least, c.most, c.value)
		}
	}
	if s.MaxNodes != 0 && (s.MaxNodes < s.Nodes || s.MaxNodes > MaxNodesPerJob) {
		return Refuse(Invalid, "max_nodes_invalid", s.MaxNodes, s.Nodes, MaxNodesPerJob)
	}
	if s.Tasks < s.Nodes {
		return Refuse(Invalid, "tasks_too_few", s.Tasks, s.Nodes)
	}
	if cpus := uint64(s.Tasks) * uint64(s.CPUsPerTask); cpus > MaxTasksPerJob {
		return Refuse(Invalid, "cpus_too_many", cpus, MaxTasksPerJob)
	}
	return nil
}

func validateText(field, value string, limit int) error {
	if len(value) > limit {
		return Refuse(Invalid, "text_too_long", field, len(value), limit)
	}
	if !utf8.ValidString(value) {
		return Refuse(Invalid, "text_not_utf8", field)
	}
	if at := strings.IndexFunc(value, unicode.IsControl); at >= 0 {
		return Refuse(Invalid, "text_control_character", field, at+1)
	}
	return nil
}

// Validate checks the size, that a script starts with #!, and that nothing has a NUL byte, which exec cannot pass
// on.
func (p *Payload) Validate() error {
	if size := p.Size(); size > MaxPayloadBytes {
		return Refuse(Invalid, "payload_too_large", size, MaxPayloadBytes)
	}
	switch {
	case len(p.Script) == 0 && len(p.Argv) == 0:
		return Refuse(Invalid, "payload_missing")
	case len(p.Script) == 0 && p.Argv[0] == "":
		return Refuse(Invalid, "command_empty")
	}
	if at := bytes.IndexByte(p.Script, 0); at >= 0 {
		return Refuse(Invalid, "script_has_nul", at)
	}
	if len(p.Script) > 0 && !bytes.HasPrefix(p.Script, []byte("#!")) {
		return Refuse(Invalid, "script_lacks_interpreter")
	}
	for i, arg := range p.Argv {
		if strings.IndexByte(arg, 0) >= 0 {
			return Refuse(Invalid, "argument_has_nul", i)
		}
		if !utf8.ValidString(arg) {
			return Refuse(Invalid, "argument_not_utf8", i)
		}
	}
	for _, variable := range p.Environment {
		name, _, ok := strings.Cut(variable, "=")
		if !ok || name == "" || strings.IndexByte(variable, 0) >= 0 {
			return Refuse(Invalid, "environment_entry_invalid", variable)
		}
		if !utf8.ValidString(variable) {
			return Refuse(Invalid, "environment_not_utf8", name)
		}
	}
	return nil
}

const maxNodeNameBytes = 63

// ValidateNodeName checks the name under which an agent registers.
func ValidateNodeName(name string) error {
	if name == "" || len(name) > maxNodeNameBytes {
		return Refuse(Invalid, "node_name_length", name)
	}
	for _, r := range name {
		if !strings.ContainsRune("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.", r) {
			return Refuse(Invalid, "node_name_character", name, fmt.Sprintf("%q", quoting.Stable(r)))
		}
	}
	return nil
}
