package spool

import (
	"bytes"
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

// KeepResult notes the end of an attempt.
func (s *Spool) KeepResult(report core.JobReport) error {
	return s.keep(&wire.KeptResult{Report: wire.FromReport(report)})
}

func (s *Spool) keep(entry *wire.KeptResult) error {
	data, err := proto.Marshal(entry)
	if err != nil || len(data) > maxResultBytes/8 {
		return err // the result of so wide a job is kept without its launch
	}
	path := filepath.Join(s.dir, resultsName)
	s.results.Lock()
	defer s.results.Unlock()
	file, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	if err != nil {
		return fmt.Errorf("keep a result: %w", err)
	}
	_, err = file.Write(base64.StdEncoding.AppendEncode([]byte{'\n'}, data))
	if info, _ := file.Stat(); err == nil && info != nil && info.Size() > maxResultBytes {
		err = os.Rename(path, filepath.Join(s.dir, oldResultsName))
	}
	return errors.Join(err, file.Close())
}

// KeptResults returns each kept result once, oldest first, with its launch if that is still there.
func (s *Spool) KeptResults() (results []*wire.KeptResult, _ error) {
	s.results.Lock()
	defer s.results.Unlock()
	launches, listed := map[Attempt]*wire.Job{}, map[Attempt]bool{}
	for _, name := range []string{oldResultsName, resultsName} {
		text, err := os.ReadFile(filepath.Join(s.dir, name))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return results, fmt.Errorf("read the kept results: %w", err)
		}
		for line := range bytes.SplitSeq(text, []byte{'\n'}) {
			entry := new(wire.KeptResult)
			if data, err := base64.StdEncoding.AppendDecode(nil, line); err != nil || proto.Unmarshal(data, entry) != nil {
				continue
			}
			if job := entry.GetJob(); job != nil {
				launches[Attempt{Job: core.JobID(job.GetId()), Number: job.GetAttempt()}] = job
			}
			key := Attempt{Job: core.JobID(entry.GetReport().GetJob()), Number: entry.GetReport().GetAttempt()}
			if key.Job != 0 && !listed[key] {
				entry.Job, listed[key] = launches[key], true
				results = append(results, entry)
			}
		}
	}
	return results, nil
}
