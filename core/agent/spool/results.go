package spool

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// The node keeps its latest launches and results after they are acknowledged, for a cluster that is rebuilt from an older
// backup. Each is a wire.KeptResult in base64 on a line of its own, so a torn write costs one entry.
const (
	resultsName    = "results"
	oldResultsName = "results.old"
	maxResultBytes = 4 << 20 // of each file; both fit in one message
)

// KeepLaunch notes the record of an attempt that is launched here.
func (s *Spool) KeepLaunch(job *wire.Job) error { return s.keep(&wire.KeptResult{Job: job}) }

// KeepComponents notes the launch of a heterogeneous job's leader with that of its other components.
func (s *Spool) KeepComponents(leader *wire.Job, others []*wire.Job) error {
	return s.keep(&wire.KeptResult{Job: leader, Components: others})
}

// KeepComponentEnd notes that a component does not share the result of its leader.
func (s *Spool) KeepComponentEnd(end *wire.ComponentEnd) error {
	return s.keep(&wire.KeptResult{ComponentEnd: end})
}

// KeepSuspension notes that an attempt is suspended or resumed.
func (s *Spool) KeepSuspension(order *wire.SuspendJob) error {
	return s.keep(&wire.KeptResult{Suspension: order})
}

// KeepResult notes the end of an attempt.
func (s *Spool) KeepResult(report core.JobReport) error {
	return s.keep(&wire.KeptResult{Report: wire.FromReport(report)})
}

// KeepTimeLimit notes a change of an attempt's time limit.
func (s *Spool) KeepTimeLimit(order *wire.SetTimeLimit) error {
	return s.keep(&wire.KeptResult{TimeLimit: order})
}

// KeepCancellation notes the order that stops an attempt.
func (s *Spool) KeepCancellation(order *wire.Terminate) error {
	return s.keep(&wire.KeptResult{Cancellation: order})
}

func (s *Spool) keep(entry *wire.KeptResult) error {
	s.results.Lock()
	defer s.results.Unlock()
	size, err := s.appendResults(appendKept(nil, entry))
	if err != nil || size <= maxResultBytes {
		return err
	}
	return s.rotateResults()
}

// appendKept leaves out the launch of so wide a job that it would displace many others. Its result is kept without it.
func appendKept(lines []byte, entry *wire.KeptResult) []byte {
	data, err := proto.Marshal(entry)
	if err != nil || len(data) > maxResultBytes/8 {
		return lines
	}
	return base64.StdEncoding.AppendEncode(append(lines, '\n'), data)
}

func (s *Spool) appendResults(lines []byte) (size int64, _ error) {
	file, err := os.OpenFile(filepath.Join(s.dir, resultsName), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	if err != nil {
		return 0, fmt.Errorf("keep a result: %w", err)
	}
	_, err = file.Write(lines)
	if info, _ := file.Stat(); info != nil {
		size = info.Size()
	}
	return size, errors.Join(err, file.Close())
}

// rotateResults drops the older file. The entries of attempts that still run begin the new one, so no long job loses its own.
func (s *Spool) rotateResults() error {
	var carried []byte
	all, _ := s.keptAttempts() // the file must not grow, even if it is unreadable
	for _, entry := range all {
		if entry.GetReport() != nil || len(carried) >= maxResultBytes/4 {
			continue
		}
		if _, err := s.Read(attemptOf(entry)); err == nil {
			carried = appendKept(carried, entry)
		}
	}
	if err := os.Rename(filepath.Join(s.dir, resultsName), filepath.Join(s.dir, oldResultsName)); err != nil {
		return err
	}
	_, err := s.appendResults(carried)
	return err
}

func (s *Spool) eachKept(name string, do func(*wire.KeptResult)) error {
	text, err := os.ReadFile(filepath.Join(s.dir, name))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("read the kept results: %w", err)
	}
	for line := range bytes.SplitSeq(text, []byte{'\n'}) {
		entry := new(wire.KeptResult)
		data, err := base64.StdEncoding.AppendDecode(nil, line)
		if err == nil && proto.Unmarshal(data, entry) == nil && attemptOf(entry).Job != 0 {
			do(entry)
		}
	}
	return nil
}

func attemptOf(entry *wire.KeptResult) Attempt {
	if job := entry.GetJob(); job != nil {
		return Attempt{Job: core.JobID(job.GetId()), Number: job.GetAttempt()}
	}
	if order := entry.GetTimeLimit(); order != nil {
		return Attempt{Job: core.JobID(order.GetJob()), Number: order.GetAttempt()}
	}
	if end := entry.GetComponentEnd(); end != nil {
		return ToAttempt(end.GetLeader())
	}
	if order := entry.GetSuspension(); order != nil {
		return Attempt{Job: core.JobID(order.GetJob()), Number: order.GetAttempt()}
	}
	if order := entry.GetCancellation(); order != nil {
		return Attempt{Job: core.JobID(order.GetJob()), Number: order.GetAttempt()}
	}
	return Attempt{Job: core.JobID(entry.GetReport().GetJob()), Number: entry.GetReport().GetAttempt()}
}

// KeptResults returns each kept result once, oldest first, with its launch if that is still there.
func (s *Spool) KeptResults() ([]*wire.KeptResult, error) {
	all, err := s.Recall()
	return all.GetResults(), err
}

// Recall returns KeptResults, and the launches and the last orders of the attempts without a result. After an
// error it returns what it has read.
func (s *Spool) Recall() (*wire.Recalled, error) {
	s.results.Lock()
	defer s.results.Unlock()
	attempts, err := s.keptAttempts()
	all := &wire.Recalled{}
	for _, known := range attempts {
		if known.GetReport() != nil {
			known.TimeLimit = nil
			all.Results = append(all.Results, known)
			continue
		}
		if known.GetJob() != nil {
			all.Unfinished = append(all.Unfinished, known.GetJob())
			all.Components = append(all.Components, known.GetComponents()...)
		}
		if known.GetTimeLimit() != nil {
			all.TimeLimits = append(all.TimeLimits, known.GetTimeLimit())
		}
		if known.GetSuspension() != nil {
			all.Suspensions = append(all.Suspensions, known.GetSuspension())
		}
		if known.GetCancellation() != nil {
			all.Cancellations = append(all.Cancellations, known.GetCancellation())
		}
	}
	return all, err
}

// mayChange reports whether a kept result, which may be nil, gives way to a later one. After a reboot, the agent makes a
// node failure of an unacknowledged end by a signal.
func mayChange(kept *wire.JobReport) bool {
	report, err := wire.ToReport(kept)
	return kept == nil || err != nil || report.KilledAsByShutdown()
}

// keptAttempts merges the entries of each attempt, and returns the oldest first.
func (s *Spool) keptAttempts() (all []*wire.KeptResult, _ error) {
	attempts := map[Attempt]*wire.KeptResult{}
	merge := func(entry *wire.KeptResult) {
		key := attemptOf(entry)
		known := attempts[key]
		if known == nil {
			attempts[key] = entry
			all = append(all, entry)
			return
		}
		known.Job = cmp.Or(entry.GetJob(), known.GetJob())
		known.TimeLimit = cmp.Or(entry.GetTimeLimit(), known.GetTimeLimit())
		known.Suspension = cmp.Or(entry.GetSuspension(), known.GetSuspension())
		if entry.GetReport() != nil && mayChange(known.GetReport()) {
			known.Report = entry.GetReport()
		}
		if order := entry.GetCancellation(); order != nil && known.GetCancellation().GetCancelledBy() == "" {
			order.IsGrace = order.GetIsGrace() || known.GetCancellation().GetIsGrace()
			known.Cancellation = order
		}
		if len(entry.GetComponents()) > 0 {
			known.Components = entry.GetComponents()
		}
		for i, component := range known.GetComponents() {
			if record := entry.GetComponentEnd().GetRecord(); record.GetId() == component.GetId() {
				known.Components[i] = record
			}
		}
	}
	err := errors.Join(s.eachKept(oldResultsName, merge), s.eachKept(resultsName, merge))
	return all, err
}
