package spool

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"
)

// What is added to an attempt's name in output/.
const (
	Stdout = ".out"
	Stderr = ".err"
)

// Incomplete is the mode bit of an output file that lacks the end of its stream. Setting it needs no disk space.
const Incomplete = fs.ModeSticky

// OutputPath returns the file for a stream of a job that names none; stream is Stdout or
// Stderr.
func (s *Spool) OutputPath(a Attempt, stream string) string {
	return filepath.Join(s.dir, "output", a.String()+stream)
}

// Sweep removes output that was last written before a time. If most is not 0, it then removes further output until the
// rest has at most that many bytes, always the oldest file of the user who has most. The output of a held job, which
// runs or is not reported yet, stays and does not count.
func (s *Spool) Sweep(before time.Time, most uint64, held func(Attempt) bool) error {
	files, err := s.outputs(held)
	if err != nil {
		return fmt.Errorf("sweep the spool: %w", err)
	}
	var problems []error
	var recent []fs.FileInfo
	var kept uint64
	for _, file := range files {
		if file.ModTime().Before(before) {
			problems = append(problems, s.dropOutput(file))
		} else if file.Size() > 0 {
			recent, kept = append(recent, file), kept+uint64(file.Size())
		}
	}
	for _, file := range dropOrder(recent) {
		if most == 0 || kept <= most {
			break
		}
		problems, kept = append(problems, s.dropOutput(file)), kept-uint64(file.Size())
	}
	return errors.Join(problems...)
}

// outputs lists the output files of the attempts that are not held.
func (s *Spool) outputs(held func(Attempt) bool) (files []fs.FileInfo, err error) {
	entries, err := os.ReadDir(filepath.Join(s.dir, "output"))
	for _, entry := range entries {
		attempt, err := ParseAttempt(strings.TrimSuffix(strings.TrimSuffix(entry.Name(), Stdout), Stderr))
		if err != nil || held(attempt) {
			continue
		}
		if info, err := entry.Info(); err == nil && info.Mode().IsRegular() {
			files = append(files, info)
		}
	}
	return files, err
}

func (s *Spool) dropOutput(file fs.FileInfo) error {
	return dropFile(filepath.Join(s.dir, "output", file.Name()))
}

// dropOrder sorts files so that each is the oldest of the user who has most in it and the following ones.
func dropOrder(files []fs.FileInfo) []fs.FileInfo {
	slices.SortFunc(files, func(a, b fs.FileInfo) int { return b.ModTime().Compare(a.ModTime()) })
	totals, withNewer := map[uint32]int64{}, map[string]int64{}
	for _, file := range files {
		owner := file.Sys().(*syscall.Stat_t).Uid
		totals[owner] += file.Size()
		withNewer[file.Name()] = totals[owner]
	}
	slices.Reverse(files)
	slices.SortStableFunc(files, func(a, b fs.FileInfo) int { return cmp.Compare(withNewer[b.Name()], withNewer[a.Name()]) })
	return files
}
