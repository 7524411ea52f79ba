package spool

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core/wire"
)

func (s *Spool) usageDir() string { return filepath.Join(s.dir, "usage") }

// WriteUsageSeries replaces an attempt's usage series atomically.
func (s *Spool) WriteUsageSeries(a Attempt, series *wire.UsageSeries) error {
	data, err := proto.Marshal(series)
	if err != nil {
		return err
	}
	if err := os.Mkdir(s.usageDir(), 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	return Replace(filepath.Join(s.usageDir(), a.String()), data, 0o600)
}

// ReadUsageSeries returns an attempt's usage series, or nil if it has none that can be read.
func (s *Spool) ReadUsageSeries(a Attempt) *wire.UsageSeries {
	series := &wire.UsageSeries{}
	data, err := os.ReadFile(filepath.Join(s.usageDir(), a.String()))
	if err != nil || proto.Unmarshal(data, series) != nil || len(series.GetPoints()) == 0 {
		return nil
	}
	return series
}

// SweepUsageSeries removes the series that were last written before a time, and the oldest of the rest until at most
// so many remain. Those of held attempts stay, and do not count.
func (s *Spool) SweepUsageSeries(before time.Time, most int, held func(Attempt) bool) error {
	entries, err := os.ReadDir(s.usageDir())
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	var files []fs.FileInfo
	for _, entry := range entries {
		attempt, notOurs := ParseAttempt(strings.TrimSuffix(entry.Name(), ".new"))
		if info, gone := entry.Info(); notOurs == nil && gone == nil && !held(attempt) {
			files = append(files, info)
		}
	}
	slices.SortFunc(files, func(a, b fs.FileInfo) int { return b.ModTime().Compare(a.ModTime()) })
	for i, file := range files {
		if i >= most || file.ModTime().Before(before) {
			err = errors.Join(err, dropFile(filepath.Join(s.usageDir(), file.Name())))
		}
	}
	return err
}
