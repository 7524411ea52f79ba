// Package releasedlog is the format of the long logs that each release has written, which core/state replays.
// record.sh copies it into the tree of a release, so it uses only what every release has.
package releasedlog

import (
	"compress/gzip"
	"encoding/gob"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
)

// Log is a log from index 1, with what the release made of it.
type Log struct {
	Entries   []Entry
	Snapshots []Snapshot // by index; the last one follows the last entry
}

// Entry is a log entry and its effect.
type Entry struct {
	Level    uint32 // the cluster's feature level from this entry on
	At       time.Time
	Commands [][]byte

	Outcomes []string // see Outcomes
	Digest   string   // of the state after the entry
}

// Snapshot is the state after an entry, as the release wrote it.
type Snapshot struct {
	Index uint64
	Data  []byte
}

// Outcomes describes the results of an entry's commands. It leaves out sentences, whose wording may change.
func Outcomes(results []core.Result) (outcomes []string) {
	for _, result := range results {
		outcomes = append(outcomes, outcome(result))
	}
	return outcomes
}

func outcome(result core.Result) string {
	switch r := result.(type) {
	case error:
		return fmt.Sprintf("refused with kind %d", core.KindOf(r))
	case core.Submitted:
		return fmt.Sprintf("submitted %d, duplicate %t", r.Jobs, r.Duplicate)
	case core.Planned:
		return fmt.Sprintf("started %d, preempted %d, refused %d", r.Started, r.Preempted, len(r.Refused))
	case core.Reported:
		return fmt.Sprintf("ended %d", r.Ended)
	case core.Forgotten:
		return fmt.Sprintf("forgot %d jobs and %d requests", r.Jobs, r.Requests)
	case core.Controlled:
		parts := []string{fmt.Sprint("changed ", r.Changed)}
		for _, err := range r.Errors {
			parts = append(parts, outcome(err))
		}
		return strings.Join(parts, ", ")
	}
	return "accepted"
}

// Write stores the log in a file.
func (l *Log) Write(path string) error {
	file, err := os.Create(path)
	if err != nil {
		return err
	}
	packed, _ := gzip.NewWriterLevel(file, gzip.BestCompression) // the level is valid
	return errors.Join(gob.NewEncoder(packed).Encode(l), packed.Close(), file.Close())
}

// Read returns the log in a file.
func Read(path string) (*Log, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	unpacked, err := gzip.NewReader(file)
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", path, err)
	}
	var log Log
	if err := gob.NewDecoder(unpacked).Decode(&log); err != nil {
		return nil, fmt.Errorf("read %s: %w", path, err)
	}
	return &log, nil
}
