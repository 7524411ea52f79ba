package simulatecmd

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/gob"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/sitedir"
	"github.com/rowelhq/rowel/core/simulation"
)

const (
	// maxKeptRuns bounds a directory's runs. The least recently used go first.
	maxKeptRuns = 64

	// worthKeeping is the estimated time from which "rowel simulate" keeps a run.
	worthKeeping = 200 * time.Millisecond

	keptSuffix = ".run"
)

// keptRuns is the finished runs in an assessment's directory. A file's name is a hash of all that its run depends on,
// this program too, so the format is no contract. A run that cannot be read is made again. The receiver may be nil.
type keptRuns struct {
	dir    string
	inputs []byte // a hash of what all runs share
	writes bool

	stderr io.Writer
	warned sync.Once
}

func (r *replayer) openKeptRuns() *keptRuns {
	if r.assessment == nil || hasOperations(r.c) || r.trace != nil {
		return nil
	}
	program, err := os.Executable()
	if err != nil {
		return nil
	}
	built, err := os.Stat(program)
	if err != nil {
		return nil
	}
	inputs := sha256.New()
	for _, name := range []string{sitedir.AssessmentFile, sitedir.JobsFile} {
		if hashFile(inputs, filepath.Join(r.title, name)) != nil {
			return nil
		}
	}
	shared := []any{built.Size(), built.ModTime(), r.since, r.until, r.zone, r.exempts, r.restoresNodes(r.c), r.work[0].identity()}
	if json.NewEncoder(inputs).Encode(shared) != nil {
		return nil
	}
	return &keptRuns{
		dir: filepath.Join(r.title, sitedir.RunsDir), inputs: inputs.Sum(nil),
		writes: r.offline || r.timeOf(r.work[0]) >= worthKeeping, stderr: r.c.App.ErrWriter,
	}
}

func hashFile(hash io.Writer, path string) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()
	_, err = io.Copy(hash, file)
	return err
}

// identity returns all values of a side that decide its runs.
func (w *sideWork) identity() []any {
	return []any{w.Spec, w.Identities, w.parts.plugins, w.parts.nodes, w.policy, w.pace}
}

// nameOf returns the path of a run's file, or "".
func (k *keptRuns) nameOf(r *replayer, t task) string {
	if k == nil {
		return ""
	}
	hash := sha256.New()
	shift, seed := r.shiftOf(t)
	if json.NewEncoder(hash).Encode([]any{k.inputs, t.identity(), shift, seed, r.in.TimeStep, r.Exemptions()}) != nil {
		return ""
	}
	return filepath.Join(k.dir, fmt.Sprintf("%.16x", hash.Sum(nil))+keptSuffix)
}

// read returns nil unless the file has a whole run of the workload.
func (k *keptRuns) read(path string, w *simulation.Workload) *simulation.Replayed {
	packed, err := os.ReadFile(path)
	if k == nil || err != nil {
		return nil
	}
	plain, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		return nil
	}
	run := &simulation.Replayed{}
	if gob.NewDecoder(plain).Decode(run) != nil {
		return nil
	}
	if _, err := io.Copy(io.Discard, plain); err != nil || run.Check(w) != nil { // the checksum comes last
		return nil
	}
	_ = os.Chtimes(path, time.Time{}, time.Now()) // otherwise it is removed earlier
	return run
}

// write only warns of a failure, as in a directory that belongs to another user.
func (k *keptRuns) write(path string, run *simulation.Replayed) {
	if path == "" || !k.writes {
		return
	}
	if err := k.store(path, run); err != nil {
		k.warned.Do(func() { command.Warn(k.stderr, fmt.Sprintf("the runs are not kept for later comparisons: %v", err)) })
	}
}

func (k *keptRuns) store(path string, run *simulation.Replayed) error {
	var data bytes.Buffer
	packed := gzip.NewWriter(&data)
	if err := errors.Join(gob.NewEncoder(packed).Encode(run), packed.Close()); err != nil {
		return err
	}
	if err := os.MkdirAll(k.dir, 0o700); err != nil {
		return err
	}
	if err := command.ReplaceFile(path, data.Bytes(), 0o600); err != nil {
		return err
	}
	k.prune()
	return nil
}

// prune ignores errors, because another command may be pruning too.
func (k *keptRuns) prune() {
	entries, _ := os.ReadDir(k.dir)
	var runs []fs.FileInfo
	for _, entry := range entries {
		if info, err := entry.Info(); err == nil && filepath.Ext(entry.Name()) == keptSuffix {
			runs = append(runs, info)
		}
	}
	slices.SortFunc(runs, func(a, b fs.FileInfo) int { return b.ModTime().Compare(a.ModTime()) })
	for _, old := range runs[min(len(runs), maxKeptRuns):] {
		_ = os.Remove(filepath.Join(k.dir, old.Name()))
	}
}
