package queue

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmlive"
	"github.com/rowelhq/rowel/core"
)

// runner runs one of Slurm's commands.
type runner func(ctx context.Context, stdin string, stdout io.Writer, name string, args ...string) error

func runnerOf(slurm *slurmlive.Slurm) runner {
	return func(ctx context.Context, stdin string, stdout io.Writer, name string, args ...string) error {
		var stderr bytes.Buffer
		cmd := slurm.Command(ctx, name, args...)
		cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(stdin), stdout, &stderr
		cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL} // it must not release a job under the next import
		if err := cmd.Run(); err != nil {
			return core.Errorf(core.Unavailable, "run Slurm's %s: %w: %.500s", name, err, bytes.TrimSpace(stderr.Bytes()))
		}
		return nil
	}
}

func (run runner) output(ctx context.Context, stdin, name string, args ...string) (string, error) {
	var out strings.Builder
	err := run(ctx, stdin, &out, name, args...)
	return out.String(), err
}

// newSeparator returns a word that no user's text contains. It starts with a letter, so squeue does not take it for a width.
func newSeparator() string { return "x" + strings.ToLower(rand.Text()) + "x" }

// columns are those of squeue --Format that every version from 20.11 has. They include all of a job's free text.
var columns = strings.Fields(`ArrayTaskID JobID ArrayJobID HetJobID State UserID UserName GroupID Name Comment admin_comment WCKey
	Command WorkDir StdOut StdErr StdIn Dependency Reason PriorityLong SubmitTime AccrueTime StartTime BatchFlag`)

// record is a job, a component, an array element, or the elements of an array that Slurm has not split off.
type record struct {
	values  []string // by columns
	indices []uint32 // of an array; otherwise 0
}

// get returns a column, and "" if it is not set.
func (r *record) get(column string) string {
	if value := r.values[slices.Index(columns, column)]; value != "(null)" {
		return value
	}
	return ""
}

func (r *record) number(column string) uint64 { return number(r.get(column)) }

// number returns 0 for anything but digits, such as N/A.
func number(text string) uint64 {
	n, _ := strconv.ParseUint(text, 10, 64)
	return n
}

// parseTime returns the zero time for Unknown and the like.
func parseTime(text string) time.Time {
	t, _ := time.Parse("2006-01-02T15:04:05", text)
	return t
}

func (r *record) raw() core.JobID    { return core.JobID(r.number("JobID")) }
func (r *record) leader() core.JobID { return core.JobID(r.number("HetJobID")) }
func (r *record) isArray() bool      { return r.get("ArrayTaskID") != "N/A" }
func (r *record) pending() bool      { return r.get("State") == "PENDING" }

// id is the ID by which dependencies name the record.
func (r *record) id() core.JobID {
	if r.isArray() {
		return core.JobID(r.number("ArrayJobID"))
	}
	return r.raw()
}

// whole is the ID of its array or heterogeneous job, or else its own.
func (r *record) whole() core.JobID { return cmp.Or(r.leader(), r.id()) }

// target names some of the record's indices for scontrol, and no other record.
func (r *record) target(indices []uint32) string {
	switch {
	case r.isArray():
		return fmt.Sprintf("%d_[%s]", r.id(), indexSet(indices, false))
	case r.leader() != 0:
		return fmt.Sprintf("%d+%d", r.leader(), r.raw()-r.leader())
	}
	return r.raw().String()
}

// jobState reduces one of Slurm's states to pending, running, completed or failed. A completing job may yet be requeued.
func jobState(text string) core.JobState {
	switch name, _, _ := strings.Cut(text, " "); name {
	case "COMPLETED":
		return core.JobCompleted
	case "CANCELLED", "FAILED", "TIMEOUT", "NODE_FAIL", "PREEMPTED", "BOOT_FAIL", "DEADLINE", "OUT_OF_MEMORY":
		return core.JobFailed
	case "PENDING", "REQUEUED", "REQUEUE_HOLD", "REQUEUE_FED", "SPECIAL_EXIT", "RESV_DEL_HOLD":
		return core.JobPending
	}
	return core.JobRunning
}

// indexSet returns the set of indices in any order, with or without ranges such as 1-9:2.
func indexSet(indices []uint32, steps bool) core.IndexSet {
	var ranges []core.IndexRange
	for rest := slices.Compact(slices.Sorted(slices.Values(indices))); len(rest) > 0; {
		step, n := uint32(1), 1
		if steps && len(rest) > 2 && rest[1]-rest[0] == rest[2]-rest[1] {
			step = rest[1] - rest[0]
		}
		for n < len(rest) && rest[n] == rest[n-1]+step {
			n++
		}
		ranges = append(ranges, core.IndexRange{First: rest[0], Last: rest[n-1], Step: step})
		rest = rest[n:]
	}
	set, _ := core.NewIndexSet(ranges) // Slurm's indices are far below the limit
	return set
}

// readQueue returns all jobs that Slurm lists, by their raw IDs. It has squeue print each array element, because squeue
// otherwise merges records that differ.
func readQueue(ctx context.Context, run runner) ([]*record, error) {
	w := &rowWriter{separator: newSeparator(), records: map[string]*record{}}
	format := strings.Join(columns, ":0"+w.separator+",") + ":0" + w.separator + w.separator
	if err := run(ctx, "", w, "squeue", "--all", "--array", "--noheader", "--states=all", "--Format="+format); err != nil {
		return nil, err
	}
	if len(w.rest) > 0 {
		return nil, fmt.Errorf("unexpected output of Slurm's squeue: %.200q", w.rest)
	}
	records := slices.SortedFunc(maps.Values(w.records), func(a, b *record) int { return cmp.Compare(a.raw(), b.raw()) })
	for _, r := range records {
		slices.Sort(r.indices)
	}
	return records, nil
}

// rowWriter parses squeue's rows as they arrive, and keeps one for each record.
type rowWriter struct {
	separator string
	rest      []byte
	records   map[string]*record // by JobID
}

func (w *rowWriter) Write(data []byte) (int, error) {
	w.rest = append(w.rest, data...)
	for {
		// An empty value followed by one that starts with a line feed looks like the end of a row, so count the columns.
		parts := bytes.SplitN(w.rest, []byte(w.separator), len(columns)+2)
		if len(parts) < len(columns)+2 || len(parts[len(columns)+1]) == 0 {
			return len(data), nil
		}
		if len(parts[len(columns)]) > 0 || parts[len(columns)+1][0] != '\n' {
			return 0, fmt.Errorf("unexpected output of Slurm's squeue: %.200q", w.rest)
		}
		r := w.records[string(parts[1])]
		if r == nil {
			r = &record{}
			for _, value := range parts[:len(columns)] {
				r.values = append(r.values, string(value))
			}
			w.records[r.values[1]] = r
		}
		r.indices = append(r.indices, uint32(number(string(parts[0]))))
		w.rest = parts[len(columns)+1][1:]
	}
}
