package cgroup

import (
	"strconv"

	"github.com/rowelhq/rowel/core/agent/internal/cgroupfs"
)

// setting is a value for a file of a cgroup.
type setting struct{ dir, file, value string }

// apply writes the settings in order. It skips those without a directory, whose controller is missing, or a value.
func apply(settings ...setting) error {
	for _, s := range settings {
		if s.dir == "" || s.value == "" {
			continue
		}
		if err := cgroupfs.Write(s.dir, s.file, s.value); err != nil {
			return err
		}
	}
	return nil
}

func writeNumber(dir, file string, n uint64) error { return apply(setting{dir, file, decimal(n)}) }

func decimal(n uint64) string { return strconv.FormatUint(n, 10) }
