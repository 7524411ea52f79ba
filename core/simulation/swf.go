package simulation

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/inputfile"
)

// The fields of a line of the Standard Workload Format, from 0. -1 stands for what is not known.
// https://www.cs.huji.ac.il/labs/parallel/workload/swf.html
const (
	swfSubmit       = 1
	swfWait         = 2
	swfRun          = 3
	swfUsedCPUs     = 4
	swfUsedMemory   = 6 // KiB for each processor
	swfAskedCPUs    = 7
	swfAskedTime    = 8
	swfAskedMemory  = 9
	swfStatus       = 10
	swfUser         = 11
	swfGroup        = 12
	swfFields       = 18
	swfLeastFields  = swfUser + 1 // some archives leave the last ones out
	swfCancelled    = 5
	maxSWFLine      = 64 << 10
	maxSWFJobs      = 20_000_000
	maxTraceSeconds = 1 << 32
)

// ReadSWF reads a trace in the Standard Workload Format, as the Parallel Workloads Archive has them: comments and
// header lines begin with ';', jobs may stand in any order. The error is Invalid and names the line.
func ReadSWF(from io.Reader) (*Trace, error) {
	trace, _, err := ReadRecordedSWF(from)
	return trace, err
}

// ReadRecordedSWF is ReadSWF with the recorded waits, and with the date and time zone of the header.
func ReadRecordedSWF(from io.Reader) (*Trace, *Recorded, error) {
	t := &swfFile{}
	if err := t.read(from); err != nil {
		return nil, nil, err
	}
	order := make([]int, len(t.Jobs))
	for i := range order {
		order[i] = i
	}
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(t.Jobs[a].Submit, t.Jobs[b].Submit) })
	recorded := &Recorded{Zone: t.zone, Waits: make([]time.Duration, len(order))}
	for to, from := range order {
		recorded.Waits[to] = t.waits[from]
	}
	if t.unixStart > 0 {
		recorded.Start = time.Unix(t.unixStart, 0).Add(t.Jobs[order[0]].Submit)
	}
	t.sort()
	return &t.Trace, recorded, nil
}

// swfFile is a trace in the order of its lines.
type swfFile struct {
	Trace
	waits     []time.Duration
	unixStart int64
	zone      core.ZoneRule
}

func (t *swfFile) read(from io.Reader) error {
	lines := bufio.NewScanner(from)
	lines.Buffer(nil, maxSWFLine)
	lines.Split(scanSWFLine)
	number := 1
	for ; lines.Scan(); number++ {
		line := strings.TrimSpace(lines.Text())
		switch {
		case line == "":
		case line[0] == ';':
			t.readHeader(line)
		case len(t.Jobs) == maxSWFJobs:
			return core.Errorf(core.Invalid, "line %d: trace too large: the limit is %d jobs", number, maxSWFJobs)
		default:
			if err := t.readJob(line); err != nil {
				err = cmp.Or(lines.Err(), err) // a read error cuts the last line short
				return core.Errorf(core.Invalid, "line %d: %w", number, err)
			}
		}
	}
	if err := lines.Err(); err != nil {
		return core.Errorf(core.Invalid, "read the trace: line %d: %w", number, err)
	}
	if len(t.Jobs) == 0 {
		return core.Errorf(core.Invalid, "the trace has no runnable job")
	}
	return nil
}

// scanSWFLine is bufio.ScanLines with errors that name the cause of an unreadable line.
func scanSWFLine(data []byte, atEOF bool) (advance int, line []byte, err error) {
	advance, line, _ = bufio.ScanLines(data, atEOF)
	if advance == 0 && len(data) >= maxSWFLine {
		line, err = data, fmt.Errorf("line too long: the limit is %d KiB", maxSWFLine>>10)
	}
	if problem := inputfile.CheckLines(line); problem != nil {
		err = errors.New(problem.Text)
	}
	return advance, line, err
}

// readHeader takes the size of the machine and the calendar from a line such as "; MaxNodes: 128".
func (t *swfFile) readHeader(line string) {
	line = strings.Join(strings.Fields(line), " ")
	name, value, _ := strings.Cut(strings.TrimLeft(line, "; \t"), ":")
	digits, _, _ := strings.Cut(strings.TrimSpace(value), " ")
	if zone := core.ZoneRule(inputfile.ZoneRuleOf(digits)); name == "TimeZoneString" && zone.Valid() {
		t.zone = zone
	}
	n, err := strconv.ParseUint(digits, 10, 32)
	if err != nil {
		return
	}
	switch name {
	case "UnixStartTime":
		t.unixStart = int64(n)
	case "MaxNodes":
		t.MaxNodes = uint32(n)
	case "MaxProcs":
		t.MaxCPUs = uint32(n)
	}
}

func (t *swfFile) readJob(line string) error {
	var fields [swfFields]int64
	words := strings.Fields(line)
	if len(words) < swfLeastFields || len(words) > swfFields {
		return core.Errorf(core.Invalid, "it has %d fields, the Standard Workload Format has %d", len(words), swfFields)
	}
	for i := range fields {
		fields[i] = -1
		if i < len(words) {
			value, err := strconv.ParseFloat(words[i], 64) // averages may have fractions
			if err != nil || math.IsNaN(value) || math.Abs(value) > 1<<53 {
				return core.Errorf(core.Invalid, "field %d is not a number: %.40q", i+1, words[i])
			}
			fields[i] = int64(value)
		}
	}
	cpus := fields[swfAskedCPUs]
	if cpus <= 0 {
		cpus = fields[swfUsedCPUs]
	}
	submit, run := fields[swfSubmit], fields[swfRun]
	if submit < 0 || submit > maxTraceSeconds || run > maxTraceSeconds {
		return errors.New("its times are out of range")
	}
	if cpus <= 0 || cpus > core.MaxTasksPerJob || run < 0 || run == 0 && fields[swfStatus] == swfCancelled {
		t.LeftOut++
		return nil
	}
	memory := fields[swfAskedMemory]
	if memory <= 0 {
		memory = fields[swfUsedMemory]
	}
	t.waits = append(t.waits, time.Duration(min(max(fields[swfWait], -1), maxTraceSeconds))*time.Second)
	t.Jobs = append(t.Jobs, Job{
		Submit: time.Duration(submit) * time.Second, Run: time.Duration(run) * time.Second, Limit: swfLimit(fields[swfAskedTime]),
		Tasks: uint32(cpus), CPUsPerTask: 1, MemPerCPU: swfMebibytes(memory), User: "user" + strconv.FormatInt(max(fields[swfUser], 0), 10),
		Account: swfAccount(fields[swfGroup]),
	})
	return nil
}

func swfAccount(group int64) string {
	if group < 0 {
		return ""
	}
	return "group" + strconv.FormatInt(group, 10)
}

func swfLimit(seconds int64) time.Duration {
	if seconds <= 0 {
		return core.Unlimited
	}
	return time.Duration(min(seconds, int64(core.MaxTimeLimit/time.Second))) * time.Second
}

func swfMebibytes(kibibytes int64) uint64 {
	if kibibytes <= 0 {
		return 0
	}
	return min((uint64(kibibytes)+1023)/1024, core.MaxMemoryMiB/core.MaxTasksPerJob)
}
