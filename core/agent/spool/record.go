package spool

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"time"

	"github.com/rowelhq/rowel/core"
)

// Record is what the spool knows of one attempt. Its file has a JSON line for each step
// in the attempt's life, appended as it is taken, so that whatever moment its writer
// died at, the lines before it hold.
type Record struct {
	Process *Process        // the job's first process; nil: not known to have been started
	Exit    *core.JobReport // the result, known before the cleanup and the epilog; nil: its processes have not exited
	End     *core.JobReport // nil: not over
}

// Process names a process beyond doubt: numbers are used again, within a boot and after
// the next.
type Process struct {
	PID   int    `json:"pid"`
	Start uint64 `json:"start"` // clock ticks since boot
	Boot  string `json:"boot"`
}

// recordLine is one line: exactly one field is set. What a newer version adds is ignored.
type recordLine struct {
	Begun   *recordBegun `json:"begun,omitempty"`
	Process *Process     `json:"process,omitempty"`
	Exit    *recordEnd   `json:"exit,omitempty"`
	End     *recordEnd   `json:"end,omitempty"`
}

type recordBegun struct {
	Job     uint64 `json:"job"`
	Attempt uint32 `json:"attempt"`
}

type recordEnd struct {
	State    core.JobState `json:"state"`
	Reason   core.Reason   `json:"reason,omitempty"`
	Message  string        `json:"message,omitempty"`
	ExitCode int32         `json:"exit_code,omitempty"`
	Signal   int32         `json:"signal,omitempty"`

	CPUTime int64  `json:"cpu_time_ms,omitempty"`
	System  int64  `json:"system_time_ms,omitempty"`
	Read    uint64 `json:"read_bytes,omitempty"`
	Written uint64 `json:"written_bytes,omitempty"`
	MaxRSS  uint64 `json:"max_rss,omitempty"`

	Unstarted bool   `json:"unstarted,omitempty"`
	Drain     string `json:"drain,omitempty"`
	Survivors bool   `json:"survivors,omitempty"`

	Interrupted bool          `json:"interrupted,omitempty"`
	FaultyNode  string        `json:"faulty_node,omitempty"`
	UnknownUser bool          `json:"unknown_user,omitempty"`
	EndedAt     time.Time     `json:"ended_at,omitzero"`
	Ran         time.Duration `json:"ran_ns,omitempty"`

	Failure *recordFailure `json:"failure,omitempty"`
}

type recordFailure struct {
	Step         core.StepID   `json:"step,omitempty"`
	Task         uint32        `json:"task,omitempty"`
	Node         string        `json:"node,omitempty"`
	At           time.Time     `json:"at,omitzero"`
	ExitCode     int32         `json:"exit_code,omitempty"`
	Signal       int32         `json:"signal,omitempty"`
	OutOfMemory  bool          `json:"out_of_memory,omitempty"`
	OutputOffset uint64        `json:"output_offset,omitempty"`
	Silence      time.Duration `json:"silence_ns,omitempty"`
	ShutDownNode string        `json:"shut_down_node,omitempty"`
}

func recordOfFailure(f *core.Failure) *recordFailure {
	if f == nil {
		return nil
	}
	return &recordFailure{
		Step: f.First.Step, Task: f.First.Task, Node: f.First.Node, At: f.First.At, ExitCode: f.First.ExitCode,
		Signal: f.First.Signal, OutOfMemory: f.First.OutOfMemory, OutputOffset: f.OutputOffset, Silence: f.Silence,
		ShutDownNode: f.Node,
	}
}

func (f *recordFailure) failure() *core.Failure {
	if f == nil {
		return nil
	}
	first := core.TaskFailure{
		Step: f.Step, Task: f.Task, Node: f.Node, At: f.At, ExitCode: f.ExitCode, Signal: f.Signal, OutOfMemory: f.OutOfMemory,
	}
	return &core.Failure{First: first, OutputOffset: f.OutputOffset, Silence: f.Silence, Node: f.ShutDownNode}
}

func (l recordLine) encode() ([]byte, error) {
	line, err := json.Marshal(l)
	return append(line, '\n'), err
}

// decodeRecord reads the record of an attempt. A last line without its newline was cut
// short by its writer's death and is left out; any other line that makes no sense, or a
// missing first one, is an error, and the caller keeps the file.
func decodeRecord(attempt Attempt, data []byte) (Record, error) {
	var r Record
	var begun *recordBegun
	for number := 1; len(data) > 0; number++ {
		text, rest, whole := bytes.Cut(data, []byte{'\n'})
		if !whole {
			break
		}
		data = rest
		var line recordLine
		if err := json.Unmarshal(text, &line); err != nil {
			return Record{}, fmt.Errorf("line %d: %w", number, err)
		}
		switch end := cmp.Or(line.Exit, line.End); {
		case line.Begun != nil:
			begun = line.Begun
		case line.Process != nil:
			r.Process = line.Process
		case end != nil && !end.State.Terminal():
			return Record{}, fmt.Errorf("line %d: %s is not a final state", number, end.State)
		case line.Exit != nil:
			r.Exit = line.Exit.report(attempt)
		case line.End != nil:
			r.End = line.End.report(attempt)
		}
	}
	if begun == nil {
		return Record{}, fmt.Errorf("truncated: %d bytes without a complete first line", len(data))
	}
	if *begun != (recordBegun{Job: uint64(attempt.Job), Attempt: attempt.Number}) {
		return Record{}, fmt.Errorf("the record belongs to job attempt %d.%d", begun.Job, begun.Attempt)
	}
	return r, nil
}

func endLine(r core.JobReport) recordLine {
	return recordLine{End: &recordEnd{
		State: r.State, Reason: r.Reason, Message: r.Message, ExitCode: r.ExitCode, Signal: r.Signal,
		CPUTime: r.Usage.CPUTime.Milliseconds(), MaxRSS: r.Usage.MaxRSS, Unstarted: r.Unstarted, Drain: r.Drain,
		Survivors: r.Survivors, FaultyNode: r.FaultyNode, UnknownUser: r.UnknownUser, EndedAt: r.EndedAt.UTC(), Ran: r.Ran,
		System: r.SystemTime.Milliseconds(), Read: r.Counters.ReadBytes, Written: r.Counters.WrittenBytes,
		Failure: recordOfFailure(r.Failure), Interrupted: r.Interrupted,
	}}
}

func (e *recordEnd) report(attempt Attempt) *core.JobReport {
	return &core.JobReport{
		Job: attempt.Job, Attempt: attempt.Number,
		State: e.State, Reason: e.Reason, Message: e.Message, ExitCode: e.ExitCode, Signal: e.Signal,
		Usage:      core.Usage{CPUTime: time.Duration(e.CPUTime) * time.Millisecond, MaxRSS: e.MaxRSS},
		SystemTime: time.Duration(e.System) * time.Millisecond,
		Counters:   core.Counters{ReadBytes: e.Read, WrittenBytes: e.Written},
		Unstarted:  e.Unstarted, Drain: e.Drain, Survivors: e.Survivors,
		FaultyNode: e.FaultyNode, UnknownUser: e.UnknownUser, EndedAt: e.EndedAt, Ran: e.Ran,
		Failure: e.Failure.failure(), Interrupted: e.Interrupted,
	}
}
