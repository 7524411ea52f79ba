package sacctfile

import (
	"cmp"
	"errors"
	"math"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmattr"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
)

// row holds the cells that a trace uses. A cell that is missing, empty or unknown leaves its zero value.
type row struct {
	id, user, uid, account string

	leader uint64 // of a heterogeneous job's component
	offset uint32

	step, active, cancelled, noNodes bool

	submit, start, end int64 // Unix time
	elapsed, limit     time.Duration

	cpus, nodes          uint64
	memory               uint64 // MiB
	memoryPer            byte   // 'c': CPU; 'n': node; otherwise the job
	allocated, requested tres
}

type tres struct {
	cpus, nodes, memory uint64
	gres
}

// cellReader returns the parser of a column, or nil if a trace does not use it.
func cellReader(name string) func(*row, string) error {
	switch name {
	case "jobid", "jobidraw":
		return readID
	case "user":
		return func(r *row, cell string) error { return readName(&r.user, cell) }
	case "uid":
		return func(r *row, cell string) error {
			r.uid = cell
			_, err := strconv.ParseUint(cmp.Or(cell, "0"), 10, 32)
			return err
		}
	case "account":
		return func(r *row, cell string) error { return readName(&r.account, cell) }
	case "state":
		return readState
	case "nodelist":
		return func(r *row, cell string) error {
			r.noNodes = strings.EqualFold(cell, "None assigned")
			return nil
		}
	case "submit":
		return func(r *row, cell string) error { return readTime(&r.submit, cell) }
	case "start":
		return func(r *row, cell string) error { return readTime(&r.start, cell) }
	case "end":
		return func(r *row, cell string) error { return readTime(&r.end, cell) }
	case "elapsed", "elapsedraw":
		return func(r *row, cell string) error { return readDuration(&r.elapsed, cell, time.Second) }
	case "timelimit", "timelimitraw":
		return func(r *row, cell string) error { return readDuration(&r.limit, cell, time.Minute) }
	case "ncpus", "alloccpus":
		return func(r *row, cell string) error { return readAmount(&r.cpus, cell, "cpu") }
	case "nnodes", "allocnodes":
		return func(r *row, cell string) error { return readNodes(&r.nodes, cell) }
	case "reqcpus":
		return func(r *row, cell string) error { return readAmount(&r.requested.cpus, cell, "cpu") }
	case "reqnodes":
		return func(r *row, cell string) error { return readNodes(&r.requested.nodes, cell) }
	case "reqmem":
		return readMemory
	case "alloctres":
		return func(r *row, cell string) error { return r.allocated.read(cell) }
	case "reqtres":
		return func(r *row, cell string) error { return r.requested.read(cell) }
	}
	return nil
}

func isUnset(cell string) bool {
	switch strings.ToLower(cell) {
	case "", "none", "unknown", "invalid", "n/a", "unlimited", "infinite", "partition_limit":
		return true
	}
	return false
}

// readID reads 12, 12_3, 12_[4-9%2] or 12+1, and the IDs of their steps, such as 12.batch.
func readID(r *row, cell string) error {
	if cell == "" || cell[0] < '0' || cell[0] > '9' {
		return errors.New("expected a job ID")
	}
	job, _, _ := strings.Cut(cell, "[") // sacct shortens a long list of indices with dots
	r.id, r.step = cell, strings.Contains(job, ".")
	first, rest, _ := strings.Cut(cell, "+")
	leader, err := strconv.ParseUint(first, 10, 64)
	offset, malformed := strconv.ParseUint(rest, 10, 32)
	if err == nil && malformed == nil && offset < core.MaxComponents {
		r.leader, r.offset = leader, uint32(offset)
	}
	return nil
}

func readName(to *string, cell string) error {
	*to = cell
	if len(cell) > core.MaxNameBytes || !utf8.ValidString(cell) || strings.ContainsFunc(cell, unicode.IsControl) {
		return errors.New("expected a name of up to 200 bytes of UTF-8")
	}
	return nil
}

func readState(r *row, cell string) error {
	state, _, _ := strings.Cut(strings.ToUpper(cell), " ") // CANCELLED by 1000
	switch state {
	case "PENDING", "PD", "RUNNING", "R", "SUSPENDED", "S", "REVOKED", "RV":
		r.active = true
	case "CANCELLED", "CA", "DEADLINE", "DL":
		r.cancelled = true
	}
	return nil
}

// readTime reads sacct's default format, its variants with a space or a zone, and seconds since 1970. A time without
// a zone counts as UTC, because only differences matter.
func readTime(to *int64, cell string) error {
	if isUnset(cell) {
		return nil
	}
	seconds, err := strconv.ParseInt(cell, 10, 64)
	if err != nil {
		cell = strings.Replace(strings.ReplaceAll(strings.ToUpper(cell), "/", "-"), " ", "T", 1)
		for _, layout := range []string{
			"2006-01-02T15:04:05", time.RFC3339, "2006-01-02T15:04:05Z0700", "2006-01-02T15:04:05 Z0700",
			"2006-01-02T15:04", "2006-01-02-15:04:05",
		} {
			var t time.Time
			if t, err = time.Parse(layout, cell); err == nil {
				seconds = t.Unix()
				break
			}
		}
	}
	if *to = seconds; err != nil || seconds < 0 || seconds > math.MaxUint32 {
		return errors.New("expected a time such as 2026-01-31T08:00:00; run sacct without SLURM_TIME_FORMAT")
	}
	return nil
}

// readDuration reads [D-][HH:]MM:SS[.mmm], or a plain number of the given unit.
func readDuration(to *time.Duration, cell string, unit time.Duration) (err error) {
	if isUnset(cell) {
		return nil
	}
	if n, err := strconv.ParseUint(cell, 10, 32); err == nil {
		*to = time.Duration(min(n, uint64(core.MaxTimeLimit/unit))) * unit
		return nil
	}
	if whole, fraction, found := strings.Cut(cell, "."); found && strings.Contains(whole, ":") &&
		strings.Trim(fraction, "0123456789") == "" {
		cell = whole
	}
	*to, err = notation.ParseTimeLimit(cell)
	days, _, found := strings.Cut(cell, "-")
	if err != nil && found && len(days) > 3 && strings.Trim(days, "0123456789") == "" {
		*to, err = core.MaxTimeLimit, nil
	}
	if err != nil {
		return errors.New("expected a duration such as 1-12:00:00")
	}
	return nil
}

// readAmount reads a resource's amount, such as 64 or 1.50K.
func readAmount(to *uint64, cell, resource string) error {
	if isUnset(cell) {
		return nil
	}
	n, err := slurmattr.ParseAmount(resource, cell)
	if err != nil || n > core.MaxMemoryMiB {
		return errors.New("expected a number such as 64 or 1.5G")
	}
	*to = n
	return nil
}

// readNodes reads a count, or the lower end of a pending job's range.
func readNodes(to *uint64, cell string) error {
	if least, _, isRange := strings.Cut(cell, "-"); isRange && least != "" {
		cell = least
	}
	return readAmount(to, cell, "node")
}

// readMemory reads ReqMem. Before 21.08 it ends in c or n; a question mark stands for an unknown unit.
func readMemory(r *row, cell string) error {
	if strings.HasSuffix(cell, "?") {
		return nil
	}
	if lower := strings.ToLower(cell); !isUnset(cell) && (strings.HasSuffix(lower, "c") || strings.HasSuffix(lower, "n")) {
		cell, r.memoryPer = cell[:len(cell)-1], lower[len(lower)-1]
	}
	return readAmount(&r.memory, cell, "mem")
}

// read reads a list such as billing=4,cpu=4,gres/gpu=2,gres/gpu:a100=2,mem=8G,node=1.
func (t *tres) read(cell string) error {
	if isUnset(cell) {
		return nil
	}
	for item := range strings.SplitSeq(strings.ToLower(cell), ",") {
		var err error
		switch name, value, found := strings.Cut(strings.TrimSpace(item), "="); {
		case !found:
			err = errors.New("expected a list such as cpu=4,mem=8G,node=1")
		case name == "cpu":
			err = readAmount(&t.cpus, value, "cpu")
		case name == "node":
			err = readAmount(&t.nodes, value, "node")
		case name == "mem":
			err = readAmount(&t.memory, value, "mem")
		case strings.HasPrefix(name, "gres/"):
			err = t.add(strings.TrimPrefix(name, "gres/"), value)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// ParseDuration reads a cell such as 1-12:00:00, without its fraction of a second. An unset or unlimited one is 0.
func ParseDuration(cell string) (d time.Duration, err error) {
	err = readDuration(&d, cell, time.Second)
	return d, err
}
