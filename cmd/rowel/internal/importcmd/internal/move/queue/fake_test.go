package queue

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/importcmd/internal/move"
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
	stored     bool // slurmdbd has its environment
	purged     bool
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
	elements []*element
	state    *state.Scratch
	items    []move.Item

	refuses func(command string) bool // nil: Slurm refuses nothing

	step func() error // before and after each effect; an error is the death of the import
}

func newSite(t *testing.T) *site {
	s := &site{t: t, state: state.NewScratch(), step: func() error { return nil }}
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
		s.elements = append(s.elements, e)
	}
	return id
}

func (s *site) pass(do func(*pass, context.Context) error) error {
	s.items = nil
	run := &move.Run{Report: func(item move.Item) { s.items = append(s.items, item) }, Unfinished: func(string) {}}
	p := &pass{Run: run, reader: reader{run: s.run}, rowel: s, cluster: "c1"}
	if err := p.refresh(s.t.Context()); err != nil {
		return err
	}
	return do(p, s.t.Context())
}

func (s *site) run(_ context.Context, stdin string, out io.Writer, name string, args ...string) error {
	if err := s.step(); err != nil {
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
		case !slices.Contains(ids, fmt.Sprint(e.id)):
		case strings.Contains(format, "SubmitLine"):
			fmt.Fprintln(out, strings.Join([]string{e.name(), "2001", "sbatch --wrap echo hi", fmt.Sprint(e.raw), ""}, separator))
		case strings.Contains(format, "State"):
			fmt.Fprintln(out, strings.Join([]string{e.name(), e.state, "Unknown", fmt.Sprint(e.raw), ""}, separator))
		default:
			fmt.Fprintf(out, "Environment used for %s (must be batch to display)\n%s\n%s\n\n", e.name(), strings.Repeat("-", 80),
				map[bool]string{true: "A=1", false: "NONE"}[e.stored])
		}
	}
}

func (s *site) scontrol(out io.Writer, words []string) {
	switch words[0] + " " + words[1] {
	case "show hostnames":
		fmt.Fprintln(out, strings.Replace(words[2], "[1]", "1", 1))
		return
	case "show config":
		fmt.Fprint(out, "AccountingStorageType = accounting_storage/slurmdbd\nSLURM_VERSION = 22.05.8\n")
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
	return jobs, s.state.View().SkippedIDs(), s.step()
}

func (s *site) MoveJobs(_ context.Context, command core.MoveJobs, testOnly bool) ([]error, error) {
	command, err := wire.ToMoveJobs(wire.FromMoveJobs(command))
	if err = errors.Join(err, s.step()); err != nil {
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
	return holder, s.step()
}

func (s *site) Job(_ context.Context, ref core.JobRef, _ bool) ([]*core.Job, *core.Payload, error) {
	jobs, err := s.state.View().Resolve(ref)
	return jobs, nil, err
}

func (s *site) Jobs(context.Context, client.JobFilter) ([]*core.Job, error) {
	return slices.Collect(s.state.View().Pending()), s.step()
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
