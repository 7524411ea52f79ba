package jobform

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/batch"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/shellwords"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

// Source is what the cluster still has of an earlier job.
type Source struct {
	Components  []*core.Job // one record, unless the job is heterogeneous
	Script      string      // empty: not stored
	Arguments   []string
	Environment []string // nil: not stored
	Omitted     []string // the names of the variables that Environment lacks
	Index       *uint32  // the only element of its array to submit; nil: all
	Site        batch.Site

	line batch.CommandLine // without parts: not recorded
}

// NewSource completes a job's payload, of which any part may be missing, from its command line. It returns a command
// as a script.
func NewSource(components []*core.Job, payload core.Payload) Source {
	s := Source{Components: components, Script: string(payload.Script), Arguments: payload.Argv, Environment: payload.Environment}
	s.line, _ = batch.ParseCommandLine(components[0].Spec.From().Line) // older clients and other programs have none
	command := s.Script == "" && len(s.Arguments) > 0
	for _, part := range s.line.Parts {
		if len(part.Operands) > 0 && s.Arguments == nil {
			s.Arguments, command = part.Operands[1:], part.Operands[0] == "--"
		}
		for _, given := range part.Settings {
			if given.Option.Name == "wrap" && s.Script == "" {
				s.Script = "#!/bin/sh\n" + given.Value + "\n"
			}
		}
	}
	switch {
	case components[0].Interactive:
		s.Script, s.Arguments = "", nil
	case command:
		s.Script, s.Arguments = "#!/bin/sh\nexec "+shellwords.Join(s.Arguments)+"\n", nil
	}
	return s
}

// Differences says in a sentence how the environment of a rerun differs from the job's, or is empty.
func (s Source) Differences() string {
	switch {
	case s.Environment == nil:
		return "The environment is no longer stored. A rerun gets that of your login on the node, without the variables " +
			"that were set at submission, such as those of an activated conda environment or loaded modules."
	case len(s.Omitted) > 0:
		return "A rerun lacks these variables, which may be secrets and were not stored: " + strings.Join(s.Omitted, ", ") +
			". Set those that it needs in the script."
	}
	return ""
}

// Recorded reports whether the job's options are known as they were given. Otherwise Form takes the common ones from
// its record.
func (s Source) Recorded() bool { return len(s.line.Parts) > 0 }

// Form returns the form that submits the job again.
func (s Source) Form(user client.Identity, now time.Time) Form {
	spec := s.Components[0].Spec
	f := Form{Script: s.Script, Arguments: shellwords.Join(s.Arguments), Directory: spec.WorkDir, Name: spec.LaunchName(), Site: s.Site}
	line := s.line.Without("wrap", "wait", "parsable", "quiet", "verbose", "uid", "gid")
	if !s.Recorded() {
		line = s.reconstruct(f, user, now)
	}
	if s.Index != nil {
		line = line.Without("array")
		line.Parts[0].Settings = append(line.Parts[0].Settings, setting("array", fmt.Sprint(*s.Index)))
	}
	for _, variable := range s.Environment {
		if directory, found := strings.CutPrefix(variable, "SLURM_SUBMIT_DIR="); found && s.Recorded() {
			f.Directory = directory
		}
	}
	f.Options = optionsText(line)
	if job, err := f.Build(user, now); err == nil && job.Components[0].Spec.WorkDir != spec.WorkDir && spec.WorkDir != "" {
		line = line.Without("chdir") // a relative one, and the directory that it began at is unknown
		line.Parts[0].Settings = append(line.Parts[0].Settings, setting("chdir", spec.WorkDir))
		f.Options = optionsText(line)
	}
	if job, err := f.Build(user, now); err == nil && s.Components[0].Attempt > 0 {
		f.Options = optionsText(withoutPredecessors(line, job.Components[0].Spec.On()))
	}
	f.Environment = s.ownVariables(f, now)
	return f
}

// withoutPredecessors removes the dependencies on other jobs, for a job that has started: they were met, and those jobs may
// have left the queue. The option stays, even if empty, to override the script's.
func withoutPredecessors(line batch.CommandLine, terms *core.Terms) batch.CommandLine {
	rest, hasPredecessor := "", false
	for _, d := range terms.Dependencies {
		if d.Kind != core.Singleton {
			hasPredecessor = true
		} else if !terms.AnyOf {
			rest = core.Singleton
		}
	}
	if !hasPredecessor {
		return line
	}
	line = line.Without("dependency")
	for i := range line.Parts {
		line.Parts[i].Settings = append(line.Parts[i].Settings, setting("dependency", rest))
	}
	return line
}

func optionsText(line batch.CommandLine) string {
	var options batch.CommandLine
	for _, part := range line.Parts {
		options.Add("", part.Settings, nil)
	}
	return options.String()
}

// ownVariables returns the environment without the variables that options have added, so that removing an option
// removes its effect.
func (s Source) ownVariables(f Form, now time.Time) []string {
	added := []string{"ROWEL_EXPORT_ENV="}
	if requests, _, err := f.requests(now); err == nil {
		added = append(added, requests.JobVariables()...)
	}
	names := map[string]bool{}
	for _, variable := range added {
		name, _, _ := strings.Cut(variable, "=")
		names[name] = true
	}
	return slices.DeleteFunc(slices.Clone(s.Environment), func(variable string) bool {
		name, _, _ := strings.Cut(variable, "=")
		return names[name]
	})
}

// reconstruct returns the options in which the records differ from what the script asks for by itself.
func (s Source) reconstruct(f Form, user client.Identity, now time.Time) (line batch.CommandLine) {
	f.Directory = "/"
	alone, err := f.Build(user, now)
	for i, job := range s.Components {
		spec, scripted := *job.Spec, optionsOf(&core.JobSpec{Nodes: 1, Tasks: 1, CPUsPerTask: 1})
		if err == nil && i < len(alone.Components) {
			scripted = optionsOf(&alone.Components[i].Spec)
		}
		spec.RestoreRequest()
		var settings []batch.Setting
		for _, option := range optionsOf(&spec) {
			if !slices.Contains(scripted, option) {
				settings = append(settings, option)
			}
		}
		line.Add("sbatch", settings, nil)
	}
	return line
}

// optionsOf returns the common options that a record shows.
func optionsOf(s *core.JobSpec) (settings []batch.Setting) {
	add := func(name string, value any) {
		switch text := fmt.Sprint(value); value.(type) {
		case bool:
			if text == "true" {
				settings = append(settings, setting(name, setting(name, "").Option.Bare))
			}
		case string, core.Gres:
			if text != "" {
				settings = append(settings, setting(name, text))
			}
		default:
			if text != "0" {
				settings = append(settings, setting(name, text))
			}
		}
	}
	on := s.On()
	gpus := func(list core.Gres) string { return strings.ReplaceAll(string(list), "gpu:", "") }
	add("job-name", s.LaunchName())
	add("partition", cmp.Or(on.Partitions, s.Partition))
	add("account", s.Account)
	add("qos", s.QOS)
	if s.TimeLimit != core.Unlimited {
		add("time", notation.TimeLimit(s.TimeLimit))
	}
	if s.Array != nil {
		add("array", s.Array.Description)
	}
	add("nodes", strings.TrimSuffix(fmt.Sprint(s.Nodes, "-", s.MostNodes()), fmt.Sprint("-", s.Nodes)))
	add("ntasks", s.Tasks)
	add("ntasks-per-node", on.TasksPerNode)
	add("cpus-per-task", s.CPUsPerTask)
	add("cpus-per-gpu", on.CPUsPerGPU)
	add("mincpus", on.CPUsPerNode)
	add("mem", s.MemoryMiB)
	add("mem-per-cpu", s.MemPerCPU)
	add("mem-per-gpu", on.MemPerGPU)
	add("gres", s.Gres)
	add("gpus", gpus(on.GresPerJob))
	add("gpus-per-task", gpus(on.GresPerTask))
	add("licenses", on.Licenses)
	add("exclusive", s.Exclusive)
	add("overcommit", on.Overcommit)
	add("constraint", on.Constraint)
	add("nodelist", on.NodeList)
	add("exclude", on.Exclude)
	add("reservation", on.Reservation)
	add("output", s.Output)
	add("error", s.Error)
	add("input", on.Input)
	if on.Append {
		add("open-mode", "append")
	}
	add("requeue", s.Requeue)
	add("no-requeue", s.NoRequeue)
	add("mail-type", on.MailOn)
	add("mail-user", on.MailTo)
	add("nice", s.Nice)
	add("wckey", on.WCKey)
	add("comment", s.Comment)
	return settings
}

var variableStart = regexp.MustCompile(`^[A-Za-z_][^=\s]*=`)

// SplitEnvironment reads a stored environment, which has a newline after each variable. A line that does not begin as
// a variable does continues a value, as in an exported shell function.
func SplitEnvironment(stored []byte) (variables []string) {
	var value strings.Builder
	end := func() {
		if value.Len() > 0 {
			variables = append(variables, strings.TrimSuffix(value.String(), "\n"))
		}
		value.Reset()
	}
	for line := range strings.Lines(string(stored)) {
		if variableStart.MatchString(line) {
			end()
		}
		value.WriteString(line)
	}
	end()
	return variables
}
