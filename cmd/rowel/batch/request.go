package batch

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/rowelhq/rowel/core"
)

// Request is what options ask for: the job, and what the command does around it. Options
// are applied from the weakest source to the strongest: the script's, the environment's,
// the command line's.
type Request struct {
	Parsable bool // print the job's number alone
	Quiet    bool // print nothing but errors
	Wait     bool // until the job has finished
	Terminal bool // of run: a terminal for the first task
	TestOnly bool // say when it would start, and queue nothing
	Label    bool // begin each line of output with the number of its task
	ForOther bool // root submits it as another user

	Clusters string      // of --clusters: comma-separated names; empty: any
	Command  string      // path of the batch script, or srun's program, if the payload does not tell it
	Line     CommandLine // to record with the job
	Alloc    AllocSettings

	// ExpandHosts replaces the functions in a host list, as core.HostFunctions does. Nil: a list may have none.
	ExpandHosts func(list string) (string, error)

	now   time.Time // that points in time are read by
	spec  core.JobSpec
	terms core.Terms
	given []string // names of the options applied

	warnings      []string // about options that have no effect
	fromVariables int      // how many of those came from srun's input variables

	// As far as they were given: count makes the numbers of the spec out of them.
	nodes, mostNodes, tasks, tasksPerNode, tasksPerGPU uint32
	gpus, gpusPerNode, gpusPerTask                     core.Gres

	chdir, export, exportFile string
	readExportFile            func() (map[string]string, error)
	owner, group              string // instead of the submitter's
	loginTimeout              string // of --get-user-env; empty: not given
	ignorePBS                 bool
	propagate                 []string // soft limits; nil: those that a job needs as they are

	written []string  // NAME=value
	applied []Setting // for the next component

	binding binding
	steps   stepSettings

	contained map[string]string // variables that ask for a container

	nodeCounts []uint32 // of --nodes with a list, ascending

	step bool // of the job that submits it: what describes that is passed on
}

// New returns the request of a submission without options.
func New(now time.Time) *Request {
	return &Request{now: now, export: "ALL", contained: map[string]string{}, spec: core.JobSpec{CPUsPerTask: 1}}
}

// NewStep returns the request of tasks in the job that an environment describes: as many as
// the job has.
func NewStep(now time.Time, environment []string) *Request {
	r := New(now)
	r.step = true
	r.binding.environment = environment
	job := variableMap(environment)
	_ = setCount(&r.tasks, cmp.Or(job["SLURM_NTASKS"], job["ROWEL_NTASKS"]), core.MaxTasksPerJob) // without: one
	r.nodes, r.mostNodes = 1, 1
	return r
}

// rivals are options that exclude each other if they come from one source.
var rivals = [][2]string{
	{"mem", "mem-per-cpu"},
	{"mem", "mem-per-gpu"},
	{"mem-per-cpu", "mem-per-gpu"},
	{"cpus-per-task", "cpus-per-gpu"},
	{"container-mount-home", "no-container-mount-home"},
	{"container-remap-root", "no-container-remap-root"},
	{"container-entrypoint", "no-container-entrypoint"},
	{"container-writable", "container-readonly"},
}

// Apply takes over the options of one source, later ones over earlier ones.
func (r *Request) Apply(settings []Setting) error {
	settings = withoutOverriddenHint(settings)
	r.applied = append(slices.Clip(r.applied), settings...)
	r.written = slices.Clip(r.written) // a copy of the request may share it
	given := map[string]bool{}
	for _, s := range settings {
		if s.Value == "" && s.Option.Value != "" && r.applyEmpty(s.Option.Name) {
			continue
		}
		if err := s.Option.set(r, s.Value); err != nil {
			return fmt.Errorf("--%s: %w", s.Option.Name, err)
		}
		given[s.Option.Name] = true
		r.given = append(r.given, s.Option.Name)
		r.noteWritten(s)
	}
	for _, pair := range rivals {
		if given[pair[0]] && given[pair[1]] {
			return fmt.Errorf("--%s and --%s are mutually exclusive: give one of them", pair[0], pair[1])
		}
	}
	return nil
}

// Warn adds a warning to the notes of the submission or step, once.
func (r *Request) Warn(text string) {
	if text = "warning: " + text; !slices.Contains(r.warnings, text) {
		r.warnings = append(slices.Clip(r.warnings), text)
	}
}

// origin returns how the job is submitted. Text that a job cannot hold is left out.
func (r *Request) origin(payload *core.Payload, by Submitter) *core.Origin {
	o := core.Origin{Command: r.Command, Line: r.Line.recorded()}
	if len(r.binding.gpu) <= core.MaxPathBytes {
		o.GPUBinding = r.binding.gpu
	}
	if o.Command == "" && len(payload.Script) == 0 && len(payload.Argv) > 0 && payload.Argv[0] != core.HoldCommand {
		o.Command = payload.Argv[0]
	}
	if len(o.Command) > core.MaxPathBytes || !utf8.ValidString(o.Command) || strings.ContainsFunc(o.Command, unicode.IsControl) {
		o.Command = ""
	}
	if o.Host, _, _ = strings.Cut(by.Host, "."); o == (core.Origin{}) {
		return nil
	}
	return &o
}

// Submitter is the submitting user, host and directory.
type Submitter struct {
	User        string
	UID, GID    uint32
	Directory   string // absolute
	Host        string
	Environment []string
	Limits      []string // umask and soft limits, as variables: SLURM_UMASK=0022
}

// Submission builds the job. name is its default name. The notes are warnings for the user about requests that are not
// met exactly.
func (r *Request) Submission(payload core.Payload, name string, by Submitter) (job *core.Submission, notes []string, err error) {
	spec, terms := r.spec, r.terms
	spec.User, spec.UID, spec.GID = by.User, by.UID, by.GID
	if err := r.become(&spec, by); err != nil {
		return nil, nil, core.Errorf(core.Invalid, "%w", err)
	}
	spec.Name = cmp.Or(spec.Name, name)
	spec.WorkDir, spec.Origin = r.directory(by), r.origin(&payload, by)
	notes, err = r.count(&spec, &terms)
	if err != nil {
		return nil, nil, core.Errorf(core.Invalid, "%w", err)
	}
	for _, file := range []*string{&spec.Output, &spec.Error, &terms.Input} {
		if strings.EqualFold(*file, "none") {
			*file = os.DevNull
		}
	}
	terms.Layout.ThreadsPerCore = r.binding.threadsPerCore()
	if terms.Layout.ThreadsPerCore > r.binding.inheritedThreads() { // only --ntasks-per-core has asked for that
		terms.Layout.GiveCorePerTask(spec.CPUsPerTask)
	}
	if !reflect.ValueOf(terms).IsZero() {
		spec.Terms = &terms
	}
	variables, more, err := r.environment(by)
	if err != nil {
		return nil, nil, core.Errorf(core.Invalid, "%w", err)
	}
	if len(payload.Script) > 0 && r.export != "ALL" && utf8.ValidString(r.export) {
		variables = append(variables, exportVariable+"="+r.export)
	}
	payload.Environment = variables
	if err := payload.Validate(); err != nil {
		return nil, nil, err
	}
	if err := spec.Validate(); err != nil {
		return nil, nil, err
	}
	return &core.Submission{Spec: spec, Payload: payload, Options: r.options()}, append(notes, more...), nil
}

// directory returns the working directory of the job or step.
func (r *Request) directory(by Submitter) string {
	switch {
	case r.chdir == "":
		return by.Directory
	case filepath.IsAbs(r.chdir):
		return filepath.Clean(r.chdir)
	}
	return filepath.Join(by.Directory, r.chdir)
}
