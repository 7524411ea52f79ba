// Package jobform turns the console's submission form into a job, with sbatch's own parser, and an earlier job into a
// form. A job gets nothing from this process: no variable, directory, file or account of its machine.
package jobform

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/batch"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/shellwords"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmcli"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/container/containerenv"
	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/inputfile"
)

// Form is what a user would give to sbatch.
type Form struct {
	Script      string
	Options     string // as on the command line; they override the script's
	Arguments   string // quoted as in a shell
	Directory   string
	Name        string   // unless an option gives one
	Environment []string // nil: that of the user's login on the node
	Site        batch.Site
	ExpandHosts func(list string) (string, error) // as in batch.Request

	Partition, Account, QOS string // for every component, in place of the options; empty: not chosen
}

// Job is a form that is ready to be submitted.
type Job struct {
	Components []core.Submission
	Notes      []string
	TestOnly   bool
	Clusters   string // of --clusters
}

// Build returns the job of a form. Its error is Invalid, and names the field.
func (f Form) Build(user client.Identity, now time.Time) (*Job, error) {
	job, err := f.build(user, now)
	if err != nil {
		return nil, core.Errorf(core.Invalid, "%w", err)
	}
	return job, nil
}

func (f Form) build(user client.Identity, now time.Time) (*Job, error) {
	arguments, err := shellwords.Split(f.Arguments, true)
	switch {
	case err != nil:
		return nil, fmt.Errorf("arguments: %w", err)
	case user.UID == math.MaxUint32:
		return nil, fmt.Errorf("user %s not found on the controller: create the account there to submit jobs", user.User)
	case !filepath.IsAbs(f.Directory):
		return nil, fmt.Errorf("invalid directory %.80q: give an absolute path on the nodes, such as your home directory", f.Directory)
	case strings.TrimSpace(f.Script) == "":
		return nil, errors.New("the script is empty: begin it with a line such as #!/bin/bash")
	}
	payload := core.Payload{Script: []byte(f.Script), Argv: arguments}
	if err := payload.Validate(); err != nil {
		return nil, err
	}
	requests, notes, err := f.requests(now)
	if err != nil {
		return nil, err
	}
	if line := requests[0].Line; len(arguments) > 0 {
		line.Parts[len(line.Parts)-1].Operands = append([]string{"-"}, arguments...)
	}
	last := requests.Last()
	if warning := last.ForeignDirectives(payload.Script); warning != "" {
		requests[0].Warn(warning)
	}
	if last.Wait {
		requests[0].Warn("--wait has no effect in the console: the job's page follows it")
	}
	by := batch.Submitter{
		User: user.User, UID: user.UID, GID: user.GID, Directory: filepath.Clean(f.Directory), Environment: f.Environment,
	}
	jobs, more, err := requests.Submissions(payload, cmp.Or(f.Name, "sbatch"), by)
	for i := range jobs {
		slurmcli.SetDefaultOutput(&jobs[i].Spec)
	}
	return &Job{jobs, append(notes, more...), last.TestOnly, last.Clusters}, err
}

// requests applies to each component its #SBATCH lines and its options, as sbatch does. The notes name the lines that
// the options override.
func (f Form) requests(now time.Time) (requests batch.Components, notes []string, _ error) {
	if problem := inputfile.CheckStart([]byte(f.Script)); problem != nil {
		return nil, nil, fmt.Errorf("script: %w", problem)
	}
	directives, err := f.Site.ComponentDirectives([]byte(f.Script))
	if err != nil {
		return nil, nil, fmt.Errorf("script: %w", err)
	}
	line, err := f.Site.ParseOptions(f.Options)
	if err != nil {
		return nil, nil, fmt.Errorf("options: %w", err)
	}
	for _, chosen := range []batch.Setting{setting("partition", f.Partition), setting("account", f.Account), setting("qos", f.QOS)} {
		if chosen.Value != "" {
			line = line.Without(chosen.Option.Name)
			for i := range line.Parts {
				line.Parts[i].Settings = append(line.Parts[i].Settings, chosen)
			}
		}
	}
	size := max(len(directives), len(line.Parts))
	directives = append(directives, make([][]batch.Setting, size-len(directives))...)
	for i := range size {
		r, options := batch.New(now), line.Parts[min(i, len(line.Parts)-1)].Settings
		r.ExpandHosts = f.ExpandHosts
		if err := requests.Add(r); err != nil {
			return nil, nil, err
		}
		if f.Environment == nil {
			directives[i] = slices.Insert(directives[i], 0, setting("get-user-env", "0"))
		}
		if err := f.apply(r, directives[i]); err != nil {
			return nil, nil, fmt.Errorf("script: %w", batch.Blame(err, i, size))
		}
		if err := f.apply(r, options); err != nil {
			return nil, nil, fmt.Errorf("options: %w", batch.Blame(err, i, size))
		}
		notes = append(notes, overridden(directives[i], options)...)
	}
	requests[0].Line = line
	return requests, slices.Compact(notes), nil
}

func setting(name, value string) batch.Setting {
	option, _, _, _ := batch.Lookup("--" + name) // callers give constant names
	return batch.Setting{Option: option, Value: value}
}

func overridden(directives, options []batch.Setting) (notes []string) {
	family := func(s batch.Setting) string {
		return cmp.Or(map[string]string{"mem-per-cpu": "mem", "mem-per-gpu": "mem"}[s.Option.Name], s.Option.Name)
	}
	for _, d := range directives {
		for _, o := range options {
			if family(o) == family(d) && o != d && !o.Option.Repeatable && o.Option.Name != "get-user-env" {
				notes = append(notes, fmt.Sprintf("the option --%s=%.80s overrides the script's --%s=%.80s",
					o.Option.Name, o.Value, d.Option.Name, d.Value))
			}
		}
	}
	return notes
}

// apply keeps settings away from this machine: it refuses those that would read its files or accounts, and resolves
// paths against the form's directory.
func (f Form) apply(r *batch.Request, settings []batch.Setting) error {
	settings = slices.Clone(settings)
	for i, s := range settings {
		switch name := s.Option.Name; {
		case name == "uid" || name == "gid":
			return fmt.Errorf("--%s is not supported in the console: the job runs as the user who is signed in", name)
		case name == "nodefile" || name == "export-file",
			(name == "nodelist" || name == "exclude") && strings.Contains(s.Value, "/"):
			return fmt.Errorf("--%s: the console cannot read files: list the values in --nodelist, --exclude or --export", name)
		case s.Value == "" || filepath.IsAbs(s.Value) || strings.Contains(s.Value, "://") && name == "container-image":
		case name == "container-save" || name == "container-image" && containerenv.SpelledAsPath(s.Value):
			settings[i].Value = filepath.Clean(f.Directory) + "/" + s.Value
		case name == "container-image":
			settings[i].Value = "docker://" + s.Value
		}
	}
	return r.Apply(settings)
}
