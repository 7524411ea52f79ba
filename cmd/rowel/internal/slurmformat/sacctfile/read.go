// Package sacctfile reads an export of Slurm's sacct as a history for the simulator.
package sacctfile

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"
	"unicode"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/inputfile"
	"github.com/rowelhq/rowel/core/simulation"
)

// Columns are those that Read uses, of which Slurm 21.08 and later have all.
const Columns = "JobID,JobIDRaw,User,Account,Partition,QOS,Submit,Eligible,Start,End,Elapsed,Timelimit,State," +
	"Constraints,ReqTRES,Reservation,NodeList,JobName,AllocTRES,SubmitLine"

// Command prints a cluster's history with the Columns.
const Command = "sacct -a -X -P -D -S now-30days -o " + Columns

const (
	maxRowBytes = 1 << 20
	maxJobs     = 20_000_000
)

// Recognize reports whether the start of a file looks like the output of sacct, parsable or not, or like another table
// with titles, of which Read can name what it lacks.
func Recognize(start []byte) bool {
	for line := range bytes.Lines(start) {
		line = bytes.TrimSpace(line)
		if bytes.HasPrefix(line, []byte(";")) {
			continue
		}
		hasTitles := bytes.Count(line, []byte(",")) > 2 && bytes.ContainsFunc(line, unicode.IsLetter)
		if hasTitles || bytes.Contains(line, []byte("|")) || hasJobID(string(line)) {
			return true
		}
	}
	return false
}

// HasPartitions reports whether the start of an export has a header with the column Partition.
func HasPartitions(start []byte) bool {
	t := table{zone: time.UTC}
	for line := range bytes.Lines(start) {
		if err := t.findHeader(strings.TrimRight(string(line), "\r\n")); err != nil || t.columns != nil {
			break
		}
	}
	return t.has("partition")
}

// Site is what is known of the cluster that an export comes from. Each field may be zero.
type Site struct {
	Zone  core.ZoneRule // of the times that have none
	Nodes []simulation.Nodes
	Spec  *core.ClusterSpec

	Directives map[core.JobID]string // the #SBATCH options of some jobs, as a command line
}

type reader struct {
	table
	requests requests
	history  simulation.History
	seen     map[rowKey]*simulation.Record
	texts    map[string]string // so that records share equal names, and keep no line alive
	finished int               // records that ran to an end
}

// rowKey identifies a row that appears twice because the periods of two joined files overlap.
type rowKey struct {
	id     core.JobID
	index  uint32
	submit int64
}

// Read returns the records of jobs, without those of steps. An error names its line.
func Read(from io.Reader, site Site) (*simulation.History, error) {
	r := &reader{table: table{zone: site.Zone.Location()}, requests: newRequests(site), seen: map[rowKey]*simulation.Record{}, texts: map[string]string{}}
	switch err := r.readLines(from); {
	case err != nil:
		return nil, err
	case r.columns == nil:
		return nil, errors.New("no header with the column JobID: name the columns as sacct does, or create the trace with: " + Command)
	case r.finished == 0:
		return nil, errors.New("the trace has no finished job that ran")
	}
	r.history.Zone = site.Zone
	r.noteMissingColumns(site.Spec != nil)
	return &r.history, nil
}

// readLines gives each line to r.line, together with the further lines of its last column.
func (r *reader) readLines(from io.Reader) (err error) {
	lines := bufio.NewScanner(from)
	lines.Buffer(nil, maxRowBytes)
	var row string // incomplete, because a job's name or comment has a line break
	number, first := 0, 0
	next := func() (line string, found bool) {
		number++
		found = lines.Scan()
		return lines.Text(), found
	}
	for line, found := next(); found && err == nil; {
		if row == "" {
			first = number
		}
		whole := line
		line, found = next()
		for found && len(whole) < maxRowBytes && r.continuesCommand(whole, line) {
			whole += "\n" + line
			line, found = next()
		}
		row, err = r.line(row, whole)
	}
	if err == nil && row != "" {
		err = r.wrongWidth(row)
	}
	switch {
	case lines.Err() != nil:
		return fmt.Errorf("line %d: %w", number, lines.Err())
	case err != nil:
		return fmt.Errorf("line %d: %w", first, err)
	}
	return nil
}

// noteMissingColumns names what the export cannot tell. Without a specification, few of the columns would matter.
func (r *reader) noteMissingColumns(specified bool) {
	for _, missing := range []struct {
		names, effect string
		matters       bool
	}{
		{"Timelimit TimelimitRaw", "jobs have the default time limit, or none, which prevents backfill", true},
		{"NCPUS AllocCPUS ReqCPUS AllocTRES ReqTRES", "all jobs take whole nodes", true},
		{"Partition", "all jobs are in the default partition", specified},
		{"QOS", "all jobs have their default QOS", specified},
		{"Account", "all jobs have their default account", specified},
		{"Eligible", "holds, begin times and dependencies in scripts are unknown", specified},
		{"Constraints", "features are known only from command lines", specified},
		{"ReqTRES ReqCPUS", "jobs request what they were allocated", specified},
		{"SubmitLine", "dependencies, partition lists, node lists and nice values are unknown", specified},
	} {
		if names := strings.Fields(missing.names); missing.matters && !r.has(strings.Fields(strings.ToLower(missing.names))...) {
			r.history.Gaps.Add(fmt.Sprintf("the trace has no %s column: %s", names[0], missing.effect), 0)
		}
	}
}

// line adds a line to an incomplete row, and returns the row if it is still incomplete.
func (r *reader) line(row, line string) (string, error) {
	if r.columns == nil {
		if problem := inputfile.CheckLines([]byte(line)); problem != nil {
			return "", errors.New(problem.Text)
		}
		if err := r.findHeader(line); err != nil || r.columns == nil {
			return "", err
		}
		r.requests.lacksCPUs, r.requests.hasConstraints = !r.has(cpuColumns...), r.has("constraints")
		if !r.headerless {
			return "", nil
		}
	}
	switch {
	case row == "" && r.isFiller(line):
		return "", nil
	case row != "" && (len(r.split(line)) >= len(r.columns) || len(row) > maxRowBytes):
		return "", r.wrongWidth(row)
	case row != "":
		line = row + "\n" + line
	}
	cells := r.split(line)
	if len(cells) < len(r.columns) {
		return line, nil
	}
	parsed, err := r.parse(cells)
	if err != nil || parsed.step {
		return "", err
	}
	return "", r.add(&parsed)
}

func (r *reader) text(s string) string {
	if _, known := r.texts[s]; !known {
		s = strings.Clone(s)
		r.texts[s] = s
	}
	return r.texts[s]
}

func (r *reader) add(row *row) error {
	record := r.recordOf(row)
	request := r.requests.of(row, record.Submit)
	if request.Submission == nil || row.submit == 0 || record.Elapsed < 0 {
		if row.kind != simulation.OfComponent || row.index == 0 {
			r.history.LeftOut++
			r.history.Gaps.Add("their rows have no usable size or times, so they are left out", 1)
		}
		return nil
	}
	record.Request, record.Order, record.Complete = request.Submission, request.order, request.complete
	record.Submitted, record.RefusedScript = request.submitted, request.refusedScript
	if r.requests.lacksCPUs {
		record.CPUs = r.requests.wholeNodesCPUs(request.Spec.Nodes)
	}
	record.MilliGPU, record.Unsupported, record.Gaps = request.milliGPU, request.unsupported, request.gaps
	if record.Ran && record.State.Terminal() {
		r.finished++
	}
	if row.indices != "" {
		r.addElements(record, row.indices)
	} else {
		r.keep(record)
	}
	if len(r.history.Records) > maxJobs {
		return fmt.Errorf("trace too large: the limit is %d jobs", maxJobs)
	}
	return nil
}

// keep adds a record. Of two rows for one attempt, the one that knows more stays.
func (r *reader) keep(record *simulation.Record) {
	key := rowKey{id: record.ID, index: record.Index, submit: record.Submit.Unix()}
	known := r.seen[key]
	if known == nil || (known.Ran && record.Ran && known.Started.Before(record.Started)) { // a resized job keeps its Submit
		r.seen[key], r.history.Records = record, append(r.history.Records, record)
	} else if !known.State.Terminal() && (record.State.Terminal() || record.Ran) {
		*known = *record
	}
}

// maxUnstarted bounds the elements that one row adds. They only load the cluster.
const maxUnstarted = 10_000

// addElements adds a record for each of the unstarted elements that one row lists, as in 12_[4-9%2].
func (r *reader) addElements(record *simulation.Record, indices string) {
	array, err := core.ParseArray(indices)
	if err != nil {
		r.history.LeftOut++
		r.history.Gaps.Add("sacct has shortened the indices of these pending arrays, so they are left out; set SLURM_BITSTR_LEN=0", 1)
		return
	}
	if array.MaxAtOnce > 0 && record.Order == nil {
		record.Order = &simulation.Order{MaxAtOnce: array.MaxAtOnce}
	}
	left := maxUnstarted
	for index := range array.Indices.All() {
		if left--; left < 0 {
			r.history.LeftOut += int(array.Indices.Len()) - maxUnstarted
			r.history.Gaps.Add("they are unstarted elements beyond an array's first 10000, so they are left out", int(array.Indices.Len())-maxUnstarted)
			return
		}
		element := *record
		element.Index, element.OwnID = index, 0
		r.keep(&element)
	}
}

// recordOf returns what a row says of its job's fate.
func (r *reader) recordOf(row *row) *simulation.Record {
	at := func(seconds int64) time.Time {
		if seconds == 0 {
			return time.Time{}
		}
		return time.Unix(seconds, 0)
	}
	record := &simulation.Record{
		ID: core.JobID(cmp.Or(row.id, row.ownID)), OwnID: core.JobID(row.ownID), Index: row.index, Kind: row.kind, State: row.state,
		Submit: at(row.submit), Eligible: at(row.eligible), Ended: at(row.end), Elapsed: row.elapsed, Partition: r.text(row.partition),
	}
	if !r.has("elapsed", "elapsedraw") && row.start != 0 && row.end != 0 {
		record.Elapsed = time.Duration(row.end-row.start) * time.Second
	}
	// Before 22.05, Slurm gives a job that was cancelled in the queue a start time, and no elapsed time.
	cancelled := record.Elapsed == 0 && (row.state == core.JobCancelled || row.state == core.JobDeadline)
	lacksStart := r.has("start") && row.start == 0
	unstarted := row.state == core.JobPending || row.noNodes || row.indices != "" || lacksStart
	record.Ran = !cancelled && !unstarted
	record.Held = !record.Ran && r.has("eligible") && row.eligible == 0
	unended := r.has("end") && row.end == 0
	if record.State == 0 || unended {
		switch {
		case unended && record.Ran:
			record.State = core.JobRunning
		case unended:
			record.State = core.JobPending
		case record.Ran:
			record.State = core.JobCompleted
		default:
			record.State = core.JobCancelled
		}
	}
	if row.start != 0 && row.start < row.submit { // as when a clock is set back
		row.start, record.Ended = row.submit, time.Time{}
	}
	if record.Ran {
		record.Started, record.Nodes, record.NodeCount = at(row.start), r.text(row.nodeList), uint32(min(row.allocatedNodes(), core.MaxNodesPerJob))
		record.CPUs, record.MemoryMiB, record.Gres = row.allocatedCPUs(), row.allocated.memory, row.allocated.totals()
	}
	return record
}
