// Package sacctfile reads the output of Slurm's "sacct --parsable2" or "--parsable" as a trace for the simulator.
package sacctfile

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/inputfile"
	"github.com/rowelhq/rowel/core/simulation"
)

// Command prints a cluster's history with all the columns that Read uses.
const Command = "sacct -a -X -P -S now-30days " +
	"-o JobID,User,Account,Submit,Start,End,Elapsed,Timelimit,State,NNodes,NCPUS,AllocTRES"

const (
	maxRowBytes = 1 << 20
	maxJobs     = 20_000_000
)

// Recognize reports whether the start of a file looks like the output of sacct, parsable or not.
func Recognize(start []byte) bool {
	for line := range bytes.Lines(inputfile.TrimBOM(start)) {
		line = bytes.ToLower(bytes.TrimSpace(line))
		if !bytes.HasPrefix(line, []byte(";")) &&
			(bytes.Contains(line, []byte("|")) || bytes.Contains(line, []byte("jobid"))) {
			return true
		}
	}
	return false
}

type reader struct {
	table
	trace simulation.Trace
	seen  map[jobKey]struct{}

	attempts map[uint64][]attempt // of heterogeneous jobs, by the leader's ID

	changes map[string]int // requests by warning
}

// jobKey identifies a job that appears twice because the periods of two joined files overlap.
type jobKey struct {
	id     string
	submit int64
}

// Read returns the finished jobs; steps are skipped, and jobs that never started or still run are counted as left
// out. The warnings name missing columns and changed requests. An error names its line.
func Read(from io.Reader) (trace *simulation.Trace, warnings []string, err error) {
	r := &reader{seen: map[jobKey]struct{}{}, attempts: map[uint64][]attempt{}, changes: map[string]int{}}
	lines := bufio.NewScanner(from)
	lines.Buffer(nil, maxRowBytes)
	var row string // incomplete, because a job's name or comment has a line break
	number, first := 0, 0
	for lines.Scan() && err == nil {
		if number++; row == "" {
			first = number
		}
		row, err = r.line(row, string(inputfile.TrimBOM(lines.Bytes())))
	}
	if err == nil && row != "" {
		err = r.wrongWidth(row)
	}
	switch {
	case lines.Err() != nil:
		return nil, nil, fmt.Errorf("line %d: %w", number+1, lines.Err())
	case err != nil:
		return nil, nil, fmt.Errorf("line %d: %w", first, err)
	case r.columns == nil:
		return nil, nil, errors.New("no header with columns separated by |: create the trace with: " + Command)
	case len(r.trace.Jobs) == 0:
		return nil, nil, errors.New("the trace has no finished job that ran")
	}
	r.joinComponents()
	slices.SortStableFunc(r.trace.Jobs, func(a, b simulation.Job) int { return cmp.Compare(a.Submit, b.Submit) })
	for i, begin := 0, r.trace.Jobs[0].Submit; i < len(r.trace.Jobs); i++ {
		r.trace.Jobs[i].Submit -= begin
	}
	if !r.has("timelimit", "timelimitraw") {
		warnings = append(warnings, "the trace has no Timelimit column: jobs have no time limit, which prevents backfill")
	}
	for _, change := range slices.Sorted(maps.Keys(r.changes)) {
		warnings = append(warnings, fmt.Sprintf("%s: %d", change, r.changes[change]))
	}
	return &r.trace, warnings, nil
}

// line adds a line to an incomplete row, and returns the row if it is still incomplete.
func (r *reader) line(row, line string) (string, error) {
	if r.columns == nil {
		if problem := inputfile.CheckLines([]byte(line)); problem != nil {
			return "", errors.New(problem.Text)
		}
		if !strings.Contains(line, "|") || strings.Contains(line, "sacct ") { // a title, or the command itself
			return "", nil
		}
		return "", r.readHeader(line)
	}
	width := strings.Count(line, "|") + 1
	switch {
	case row == "" && (strings.Trim(line, "| \t\r") == "" || strings.EqualFold(strings.TrimSpace(line), r.header)):
		return "", nil
	case row != "" && (width >= len(r.columns) || len(row) > maxRowBytes):
		return "", r.wrongWidth(row)
	case row != "":
		line = row + "\n" + line
	}
	if strings.Count(line, "|")+1 < len(r.columns) {
		return line, nil
	}
	parsed, err := r.parse(line)
	if err != nil || parsed.step {
		return "", err
	}
	return "", r.add(&parsed)
}

func (r *reader) add(row *row) error {
	key := jobKey{strings.Clone(row.id), row.submit}
	if _, repeated := r.seen[key]; repeated {
		return nil
	}
	run := row.elapsed
	if !r.has("elapsed", "elapsedraw") {
		run = time.Duration(row.end-row.start) * time.Second
	}
	cpus := cmp.Or(row.allocated.cpus, row.cpus, row.requested.cpus)
	if !r.ran(row, run) || cpus == 0 || cpus > core.MaxTasksPerJob {
		if row.offset == 0 {
			r.trace.LeftOut++
		}
		return nil
	}
	if len(r.trace.Jobs) == maxJobs {
		return fmt.Errorf("trace too large: the limit is %d jobs", maxJobs)
	}
	job := simulation.Job{
		Submit: time.Duration(row.submit) * time.Second, Run: run, Limit: row.limit,
		Nodes: uint32(min(cmp.Or(row.allocated.nodes, row.nodes, row.requested.nodes), cpus, core.MaxNodesPerJob)),
		Tasks: uint32(cpus), CPUsPerTask: 1, User: strings.Clone(cmp.Or(row.user, row.uid, "unknown")),
		Account: strings.Clone(row.account),
	}
	row.size(&job)
	r.setGres(&job, row)
	r.seen[key] = struct{}{}
	if row.leader != 0 {
		r.addComponent(row.leader, row.offset, job)
	} else {
		r.trace.Jobs = append(r.trace.Jobs, job)
	}
	return nil
}

// ran reports whether a job started and has ended. Before 22.05, Slurm gives a job that was cancelled in the queue
// a start time, and no elapsed time.
func (r *reader) ran(row *row, run time.Duration) bool {
	switch {
	case row.submit == 0, run < 0, row.active, row.noNodes, run == 0 && row.cancelled:
		return false
	case r.has("start") && row.start == 0, r.has("end") && row.end == 0:
		return false
	}
	return true
}

// size sets a job's memory. Slurm's totals are spread evenly over the nodes.
func (row *row) size(job *simulation.Job) {
	share := func(total uint64, parts uint32) uint64 { return (total + uint64(parts) - 1) / uint64(parts) }
	total := cmp.Or(row.allocated.memory, row.requested.memory)
	switch {
	case total == 0 && row.memoryPer == 'c':
		job.MemPerCPU = row.memory
	case total == 0 && row.memoryPer == 'n':
		job.MemoryMiB = row.memory
	case job.Nodes > 0:
		job.MemoryMiB = share(cmp.Or(total, row.memory), job.Nodes)
	default:
		job.MemPerCPU = share(cmp.Or(total, row.memory), job.Tasks)
	}
}
