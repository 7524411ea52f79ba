package queue

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/move"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
)

// element is a job or an array element in the fake Slurm, which has split every array.
type element struct {
	raw, id    int
	index      int // -1: no array
	state      string
	held       core.Hold
	comment    string
	dependency string
	stored     bool   // slurmctld has its environment
	accounted  string // its environment in slurmdbd
	purged     bool
	unrecorded bool           // slurmdbd does not have it
	columns    map[string]any // of squeue, in place of the usual ones
}

func (e *element) name() string {
	if e.index < 0 {
		return fmt.Sprint(e.id)
	}
	return fmt.Sprintf("%d_%d", e.id, e.index)
}

// site is a fake Slurm beside Rowel's real state.
type site struct {
	t        *testing.T
	dir      string // StateSaveLocation
	elements []*element
	state    *state.Scratch
	items    []move.Item

	refuses func(command string) bool // nil: Slurm refuses nothing
	before  func(call string) error   // precedes each program of Slurm and each call to Rowel, and may fail it
	config  string                    // more lines of "scontrol show config"
	dryRun  bool
	planned *core.ClusterSpec
	holder  string   // of the lease, if that is another import
	waits   []string // why the import is unfinished

	step func() error // before and after each effect; an error is the death of the import
}

func newSite(t *testing.T) *site {
	s := &site{t: t, dir: t.TempDir(), state: state.NewScratch(), step: func() error { return nil }, before: func(string) error { return nil }}
	s.apply(core.ReplaceSpec{Spec: core.ClusterSpec{FirstJobID: 1000}, By: "root"})
	s.apply(core.RegisterNode{Name: "n0", Capacity: core.Resources{CPUs: 100, MemoryMiB: 10000}})
	return s
}

func (s *site) apply(command core.Command) core.Result {
	result, err := s.state.Apply(time.Now(), command)
	if refusal, _ := result.(error); err != nil || refusal != nil {
		s.t.Fatal(err, refusal)
	}
	return result
}

// submit adds a job, or an array with so many elements.
func (s *site) submit(size int, change func(*element)) int {
	id := len(s.elements) + 1
	for i := range max(1, size) {
		e := &element{raw: id + i, id: id, index: min(i, size-1), state: "PENDING", stored: true}
		change(e)
		if dir := fmt.Sprintf("%s/hash.%d/job.%d", s.dir, id%10, id); e.stored {
			file := append(binary.NativeEndian.AppendUint32(nil, 1), "A=1\x00"...)
			expect(s.t, "its environment", cmp.Or(os.MkdirAll(dir, 0o700), os.WriteFile(dir+"/environment", file, 0o600)), nil)
		}
		s.elements = append(s.elements, e)
	}
	return id
}

func (s *site) pass(do func(*pass, context.Context) error) error {
	s.items, s.waits = nil, nil
	run := &move.Run{
		Report: func(item move.Item) { s.items = append(s.items, item) }, Unfinished: func(why string) { s.waits = append(s.waits, why) },
		DryRun: s.dryRun, Planned: s.planned, Writes: true, Follows: true, Lease: time.Hour,
	}
	p := &pass{Run: run, reader: reader{run: s.run}, rowel: s, cluster: "c1"}
	if err := p.refresh(s.t.Context()); err != nil {
		return err
	}
	return do(p, s.t.Context())
}

func (s *site) run(_ context.Context, stdin string, out io.Writer, name string, args ...string) error {
	if err := errors.Join(s.step(), s.before(name+" "+strings.Join(args, " ")+stdin)); err != nil {
		return err
	}
	refused := func(command string) bool { return s.refuses != nil && s.refuses(command) }
	if len(args) > 0 && refused(name+" "+strings.Join(args, " ")) {
		return errors.New("Access/permission denied")
	}
	var failure error
	option := func(prefix string) string {
		at := slices.IndexFunc(args, func(arg string) bool { return strings.HasPrefix(arg, prefix) })
		return strings.TrimPrefix(args[max(at, 0)], prefix)
	}
	switch {
	case name == "squeue":
		s.squeue(out, option("--Format="))
	case name == "sacct":
		s.sacct(out, strings.Split(option("--jobs="), ","), option("--format="), option("--delimiter="))
	case name == "scancel":
		for _, e := range s.elements {
			if slices.Contains(args, e.name()) || slices.Contains(args, fmt.Sprintf("%d_[%d]", e.id, e.index)) {
				e.state = "CANCELLED"
			}
		}
	case len(args) > 0:
		s.scontrol(out, args)
	}
	for line := range strings.Lines(stdin) {
		fmt.Fprint(out, "scontrol: ")
		if refused("scontrol " + line) {
			failure = errors.New("Access/permission denied")
			continue
		}
		s.scontrol(out, strings.Fields(line))
		if !strings.HasPrefix(line, "show") && !strings.HasPrefix(line, "write") {
			if err := s.step(); err != nil {
				return err
			}
		}
	}
	return errors.Join(failure, s.step())
}

func (s *site) squeue(out io.Writer, format string) {
	for _, e := range s.elements {
		values := map[string]any{
			"ArrayTaskID": "N/A", "JobID": e.raw, "ArrayJobID": e.id, "State": e.state, "UserID": 2001, "UserName": "ann", "GroupID": 2001,
			"Name": "a|b=c d", "admin_comment": e.comment, "WorkDir": "/w", "Dependency": e.dependency, "PriorityLong": 0, "BatchFlag": 1,
			"Reason": e.held.Reason(), "SubmitTime": "2026-01-01T00:00:00", "Command": "", "StdIn": "/dev/null",
		}
		if e.index >= 0 {
			values["ArrayTaskID"] = e.index
		}
		if e.held == core.NotHeld {
			values["PriorityLong"], values["AccrueTime"] = 5, "2026-01-02T00:00:00"
		}
		maps.Copy(values, e.columns)
		row := ""
		for column := range strings.SplitSeq(format, ",") {
			name, suffix, _ := strings.Cut(column, ":0")
			row += strings.Replace(fmt.Sprint(values[name]), "<nil>", "(null)", 1) + suffix
		}
		if !e.purged {
			fmt.Fprintln(out, row)
		}
	}
}

func (s *site) sacct(out io.Writer, ids []string, format, separator string) {
	for _, e := range s.elements {
		switch {
		case e.unrecorded || !slices.Contains(ids, fmt.Sprint(e.id)):
		case strings.Contains(format, "SubmitLine"):
			fmt.Fprintln(out, strings.Join([]string{e.name(), "2001", "sbatch --wrap echo hi", fmt.Sprint(e.raw), ""}, separator))
		case strings.Contains(format, "State"):
			fmt.Fprintln(out, strings.Join([]string{e.name(), e.state, "Unknown", fmt.Sprint(e.raw), ""}, separator))
		default:
			fmt.Fprint(out, headingOf(e.name()), cmp.Or(e.accounted, "NONE"), "\n\n")
		}
	}
}

func (s *site) scontrol(out io.Writer, words []string) {
	switch words[0] + " " + words[1] {
	case "show hostnames":
		fmt.Fprintln(out, strings.Replace(words[2], "[1]", "1", 1))
		return
	case "show config":
		fmt.Fprint(out, s.config, "StateSaveLocation = ", s.dir, "\nAccountingStorageType = accounting_storage/slurmdbd\nSLURM_VERSION = 22.05.8\n") // the first value counts
		return
	case "show job":
		fmt.Fprint(out, "JobId=1 JobName=a|b=c d\n   TimeLimit=00:10:00 Nice=0 OverSubscribe=OK\n   Command=\n   StdOut=x\n\n")
		return
	case "write batch_script":
		fmt.Fprint(out, wrapHeader+"echo hi\n")
		return
	}
	target := strings.NewReplacer("JobId=", "", "[", "", "]", "").Replace(words[1])
	e := s.elements[slices.IndexFunc(s.elements, func(e *element) bool { return e.name() == target })]
	for _, word := range words {
		switch key, value, _ := strings.Cut(word, "="); key {
		case "AdminComment":
			e.comment = value
		case "Dependency":
			e.dependency = strings.TrimPrefix(value, "0")
		case "Priority":
			e.held = core.HeldByOperator
		case "uhold":
			e.held = core.HeldByUser
		case "release":
			e.held = core.NotHeld
		}
	}
}

func (s *site) ExternalJobs(context.Context) (jobs []core.ExternalJob, _ []core.IDRange, _ error) {
	for x := range s.state.View().ExternalJobs(0) {
		jobs = append(jobs, *x)
	}
	return jobs, s.state.View().SkippedIDs(), errors.Join(s.step(), s.before("ExternalJobs"))
}

func (s *site) ImportLease(context.Context) (*core.ImportLease, error) {
	return new(s.state.View().ImportLease()), nil
}

func (s *site) MoveJobs(_ context.Context, command core.MoveJobs, testOnly bool) ([]error, error) {
	command, err := wire.ToMoveJobs(wire.FromMoveJobs(command))
	if err = errors.Join(err, s.step(), s.before(fmt.Sprint("MoveJobs ", testOnly, " ", len(command.Adopt)+len(command.Return)))); err != nil {
		return nil, err
	}
	if testOnly {
		return s.state.View().TryMove(command, time.Now()).Errors, nil
	}
	refusals := s.apply(command).(core.Controlled).Errors
	if err := s.step(); err != nil {
		return nil, err
	}
	return refusals, nil
}

func (s *site) LockImport(_ context.Context, holder, _ string) (string, error) {
	return cmp.Or(s.holder, holder), errors.Join(s.step(), s.before("LockImport"))
}

func (s *site) Job(_ context.Context, ref core.JobRef, _ bool) ([]*core.Job, *core.Payload, error) {
	jobs, err := s.state.View().Resolve(ref)
	return jobs, nil, cmp.Or(s.before("Job"), err)
}

func (s *site) Jobs(context.Context, client.JobFilter) ([]*core.Job, error) {
	return slices.Collect(s.state.View().Pending()), errors.Join(s.step(), s.before("Jobs"))
}

// inRowel returns the record of an element, or nil.
func (s *site) inRowel(e *element) *core.Job {
	ref := core.JobRef{ID: core.JobID(e.id)}
	if e.index >= 0 {
		ref.Index = new(uint32(e.index))
	}
	if jobs, err := s.state.View().Resolve(ref); err == nil {
		return jobs[0]
	}
	return nil
}

// must runs a part, and returns what it has reported.
func (s *site) must(do func(*pass, context.Context) error) string {
	s.t.Helper()
	if err := s.pass(do); err != nil {
		s.t.Fatal(err)
	}
	var lines []string
	for _, item := range s.items {
		lines = append(lines, item.Subject+": "+item.Text)
	}
	return strings.Join(append(lines, s.waits...), "\n")
}

func (s *site) start(id int) {
	s.apply(core.ApplyPlan{Plan: core.Plan{Starts: []core.Start{{Job: core.JobID(id), Nodes: []string{"n0"}}}}})
}

func (s *site) cancel(id int) {
	s.apply(core.CancelJobs{JobSelection: core.JobSelection{Refs: []core.JobRef{{ID: core.JobID(id)}}}, By: "ann"})
}

// moved lists the elements that Rowel has.
func (s *site) moved() string {
	var names []string
	for _, e := range s.elements {
		if s.inRowel(e) != nil {
			names = append(names, e.name())
		}
	}
	return strings.Join(names, " ")
}

// once changes something just before the first call that starts with a text.
func (s *site) once(call string, change func()) {
	s.before = func(text string) error {
		if strings.HasPrefix(text, call) {
			s.before = func(string) error { return nil }
			change()
		}
		return nil
	}
}

func showing(column string, value any) func(*element) {
	return func(e *element) { e.columns = map[string]any{column: value} }
}

func expect[T comparable](t *testing.T, rule string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %v, want %v", rule, got, want)
	}
}

// says checks that a text has each of the parts, and none of those that start with "!".
func says(t *testing.T, rule string, text any, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if part, absent := strings.CutPrefix(part, "!"); strings.Contains(fmt.Sprint(text), part) == absent {
			t.Errorf("%s: %q is present: %t, in %q", rule, part, absent, text)
		}
	}
}
