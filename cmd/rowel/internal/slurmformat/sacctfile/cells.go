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

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmattr"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/simulation"
)

// row holds the cells that a history uses. A cell that is missing, empty or unknown leaves its zero value.
type row struct {
	id, ownID uint64 // of the whole job, and of this element or component
	kind      simulation.RecordKind
	index     uint32 // of an element, or a component's offset
	indices   string // of an array's unstarted elements

	step, noNodes bool
	state         core.JobState
	nodeList      string

	submit, eligible, start, end int64 // Unix time
	elapsed                      time.Duration

	asked
	allocation
}

// asked is the cells about a request.
type asked struct {
	user, uid, account, partition, qos, reservation string
	freeTexts

	limit      time.Duration
	memory     uint64 // MiB
	memoryPer  byte   // 'c': CPU; 'n': node; otherwise the job
	requested  tres
	oldRequest gres // on each node
}

// freeTexts is the cells in which sacct escapes no separator.
type freeTexts struct{ name, constraints, line string }

// allocation is the cells about what a job got.
type allocation struct {
	cpus, nodes uint64
	allocated   tres
	oldGres     gres
}

type tres struct {
	cpus, nodes, memory uint64
	licenses            core.Gres
	gres
}

// cellReader returns the parser of a column, or nil if a history does not use it.
func cellReader(name string, zone *time.Location) func(*row, string) error {
	switch name {
	case "jobid":
		return readID
	case "jobidraw":
		return func(r *row, cell string) error {
			var own row
			err := readID(&own, cell)
			r.ownID, r.step = own.id, own.step
			return err
		}
	case "partition":
		return func(r *row, cell string) error { return readName(&r.partition, cell) }
	case "qos":
		return func(r *row, cell string) error { return readName(&r.qos, cell) }
	case "reservation":
		return func(r *row, cell string) error { return readName(&r.reservation, cell) }
	case "jobname":
		return func(r *row, cell string) error { return readText(&r.name, cell) }
	case "constraints":
		return func(r *row, cell string) error { return readText(&r.constraints, cell) }
	case "submitline":
		return func(r *row, cell string) error { return readText(&r.line, cell) }
	case "eligible":
		return func(r *row, cell string) error { return readTime(&r.eligible, cell, zone) }
	case "allocgres":
		return func(r *row, cell string) error { return readOldGres(&r.oldGres, cell) }
	case "reqgres":
		return func(r *row, cell string) error { return readOldGres(&r.oldRequest, cell) }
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
			r.nodeList, r.noNodes = cell, r.noNodes || strings.EqualFold(cell, "None assigned")
			return nil
		}
	case "submit":
		return func(r *row, cell string) error { return readTime(&r.submit, cell, zone) }
	case "start":
		return func(r *row, cell string) error { return readTime(&r.start, cell, zone) }
	case "end":
		return func(r *row, cell string) error { return readTime(&r.end, cell, zone) }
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
func readID(r *row, cell string) (err error) {
	job, indices, _ := strings.Cut(cell, "[") // sacct shortens a long list of indices with dots
	job, _, r.step = strings.Cut(job, ".")
	rest := strings.TrimLeft(job, "0123456789")
	if r.id, err = strconv.ParseUint(job[:len(job)-len(rest)], 10, 64); err != nil {
		return errors.New("expected a job ID")
	}
	if rest == "" {
		return nil
	}
	index, err := strconv.ParseUint(rest[1:], 10, 31)
	switch {
	case rest == "_" && indices != "":
		r.kind, r.indices = simulation.OfElement, strings.TrimSuffix(indices, "]")
	case err == nil && rest[0] == '_':
		r.kind, r.index = simulation.OfElement, uint32(index)
	case err == nil && rest[0] == '+' && index < core.MaxComponents:
		r.kind, r.index = simulation.OfComponent, uint32(index)
	case !r.step:
		return errors.New("expected a job ID such as 12, 12_3 or 12+1")
	}
	return nil
}

func readText(to *string, cell string) error {
	*to = cell
	return nil
}

// readState takes a state that Rowel does not have for a failure.
func readState(r *row, cell string) (err error) {
	state, _, _ := strings.Cut(strings.TrimSuffix(strings.ToUpper(cell), "+"), " ") // CANCELLED by 1000
	switch state {
	case "":
	case "REVOKED", "RV": // it ran on another cluster
		r.state, r.noNodes = core.JobCancelled, true
	case "RESIZING", "RS":
		r.state = core.JobRequeued
	default:
		if r.state, err = core.ParseJobState(state); err != nil {
			r.state = core.JobFailed
		}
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

// readTime reads sacct's default format, its variants with a space or a zone, and seconds since 1970. A time without
// a zone is in the given one.
func readTime(to *int64, cell string, zone *time.Location) error {
	if isUnset(cell) {
		return nil
	}
	seconds, err := strconv.ParseInt(cell, 10, 64)
	if err != nil {
		cell = strings.Replace(strings.ReplaceAll(strings.ToUpper(cell), "/", "-"), " ", "T", 1)
		for _, layout := range []string{
			"2006-01-02T15:04:05", time.RFC3339, "2006-01-02T15:04:05Z0700", "2006-01-02T15:04:05 Z0700",
			"2006-01-02T15:04:05Z07", "2006-01-02T15:04", "2006-01-02-15:04:05",
		} {
			var t time.Time
			if t, err = time.ParseInLocation(layout, cell, zone); err == nil {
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
		case strings.HasPrefix(name, "license/"):
			t.licenses = slurmattr.ParseTRES(cell).Licenses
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
