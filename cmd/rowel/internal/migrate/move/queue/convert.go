package queue

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/batch"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/slurmlive"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmcli"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/submitline"
	"github.com/rowelhq/rowel/core"
)

// The assumptions that --queue-assume can allow, where Slurm's commands do not print a fact.
const (
	assumeLoginEnvironment = "login-env"
	assumeSplitArguments   = "split-args"
	assumeScriptOptions    = "script-options"
)

// Assumptions lists the values of --queue-assume.
func Assumptions() []string {
	return []string{assumeLoginEnvironment, assumeSplitArguments, assumeScriptOptions}
}

var (
	errNoEnvironment = errors.New("its environment in StateSaveLocation is unreadable: run the import as root on the Slurm controller, " +
		"or give --queue-assume=login-env to run it with its user's login environment")
	errNoSubmitLine = errors.New("its sbatch command line is not in Slurm's accounting: " +
		"give --queue-assume=script-options to use only its #SBATCH lines and what scontrol shows")
	errArguments = errors.New("its arguments have no quotes as Slurm prints them, and job_state in StateSaveLocation does not settle them: " +
		"give --queue-assume=split-args to split them at spaces")
	errChanged = errors.New("it has changed in Slurm during the import: repeat the import")
)

// source is the part of a submission that cannot change.
type source struct {
	stored
	script     string
	unreadable error // why there is no environment
}

// converter turns one of Slurm's jobs into an adoption.
type converter struct {
	source
	details map[core.JobID]details
	saved   *slurmlive.JobState
	assume  []string
	site    batch.Site
	hosts   func(list string) (string, error) // Slurm shows a host list function as it was given
	now     time.Time

	line       submitline.Line
	directives [][]batch.Setting
	login      bool     // it starts from its user's login environment
	notes      []string // warnings
}

// importedVariable has the node put Rowel's commands first in the PATH, which leads to Slurm's.
const importedVariable = "ROWEL_IMPORTED=1"

const wrapHeader = "#!/bin/sh\n# This script was created by sbatch --wrap.\n\n"

// convert returns the adoption of a job's pending records, and those of them that it includes. It leaves out the array
// elements whose settings differ from the majority.
func (c *converter) convert(records []*record) (a core.Adoption, included []*record, _ error) {
	first := records[0]
	if first.number("BatchFlag") == 0 {
		return a, nil, errors.New("it belongs to a running salloc or srun: its user must start it again in Rowel")
	}
	if slices.ContainsFunc(records, func(r *record) bool { return c.details[r.raw()] == nil }) {
		return a, nil, errChanged
	}
	if c.script == "" {
		return a, nil, errors.New(`"scontrol write batch_script" does not print its script: run the import as root`)
	}
	if err := c.readOptions(first); err != nil {
		return a, nil, err
	}
	parts := records
	if first.isArray() {
		records = c.largestGroup(records)
		parts = records[:1]
	}
	originals, err := c.submissions(parts, nil)
	if err == nil {
		a.Parts, err = c.submissions(parts, originals)
	}
	if err != nil {
		return a, nil, err
	}
	var indices []uint32
	for _, r := range records {
		indices = append(indices, r.indices...)
	}
	base := parts[0]
	a.Job = core.ExternalJob{ID: base.whole(), Moved: indexSet(indices, true), SubmittedAt: slurmlive.ParseTime(base.get("SubmitTime"))}
	c.setArray(&a, base)
	setHolds(&a, records)
	for i := range a.Parts {
		slurmcli.SetDefaultOutput(&a.Parts[i].Spec)
	}
	return a, records, nil
}

// readOptions parses the command line and the script, and checks that nothing is missing.
func (c *converter) readOptions(r *record) (err error) {
	if c.uid != r.number("UserID") { // the record of an earlier job with this ID
		c.stored.line = ""
	}
	known := map[string]string{
		"job-name": r.get("Name"), "comment": r.get("Comment"), "chdir": r.get("WorkDir"), "export": c.variable("SLURM_EXPORT_ENV"),
		"wrap":  strings.TrimSuffix(strings.TrimPrefix(c.script, wrapHeader), "\n"),
		"wckey": r.get("WCKey"), "output": r.get("StdOut"), "error": r.get("StdErr"), "input": r.get("StdIn"),
	}
	switch {
	case c.stored.line != "":
		c.line, err = submitline.Parse(c.stored.line, r.get("Command"), known, c.environment, c.site)
	case slices.Contains(c.assume, assumeScriptOptions):
		c.line.Components = [][]batch.Setting{nil}
		c.line.FindScript(r.get("Command"), r.get("Command"))
	default:
		err = errNoSubmitLine
	}
	if err != nil {
		return err
	}
	if c.directives, err = c.site.ComponentDirectives([]byte(c.script)); err != nil {
		return fmt.Errorf("script: %w", err)
	}
	options := map[string]string{}
	for _, s := range slices.Concat(c.directives[0], c.line.Components[0]) {
		options[s.Option.Name] = cmp.Or(s.Value, "set")
	}
	c.login = c.environment == nil || c.variable("SLURM_GET_USER_ENV") != ""
	switch {
	case options["wait"] != "":
		return errors.New("sbatch --wait waits for its end in Slurm: let it run there")
	case c.environment == nil && !strings.EqualFold(options["export"], "NONE") && !slices.Contains(c.assume, assumeLoginEnvironment):
		return fmt.Errorf("%w (%v)", errNoEnvironment, c.unreadable)
	case !c.settleArguments(r) && !slices.Contains(c.assume, assumeSplitArguments):
		return errArguments
	case c.environment == nil: // the values that --export gave are known
		for item := range strings.SplitSeq(options["export"], ",") {
			if strings.Contains(item, "=") {
				c.environment = append(c.environment, item)
			}
		}
	}
	return nil
}

// settleArguments takes the script's path and arguments from slurmctld's state, and reports whether they are certain.
// If the state is unreadable, only a single word is.
func (c *converter) settleArguments(r *record) bool {
	if c.saved == nil {
		if c.line.Script != r.get("Command") {
			c.line.ExtendScript(r.get("Name"))
		}
		return len(c.line.Arguments) < 2
	}
	if len(c.line.Arguments) == 0 || c.saved.Lacks(r.whole(), slurmlive.ParseTime(r.get("SubmitTime"))) {
		return len(c.line.Arguments) < 2
	}
	find := func(arguments []string) []string {
		return c.saved.Argv(r.whole(), c.stored.line, strings.Join(append([]string{c.line.Script}, arguments...), " "))
	}
	argv := find(c.line.Arguments)
	if argv == nil { // sbatch drops each argument that is a colon
		argv = find(slices.DeleteFunc(slices.Clone(c.line.Arguments), func(word string) bool { return word == ":" }))
	}
	if argv != nil {
		c.line.Script, c.line.Arguments = argv[0], argv[1:]
	}
	return argv != nil
}

func (s stored) variable(name string) string {
	for _, variable := range s.environment {
		if value, found := strings.CutPrefix(variable, name+"="); found {
			return value
		}
	}
	return ""
}

// submissions applies each component's own options as sbatch does and then, if the originals are given, Slurm's present values.
func (c *converter) submissions(parts []*record, originals []core.Submission) ([]core.Submission, error) {
	var requests batch.Components
	for i, r := range parts {
		request := batch.New(c.now)
		request.ExpandHosts = c.hosts
		if c.line.Script != "" {
			request.Command = path.Clean(c.line.Script)
		}
		variables, err := batch.Variables(c.environment)
		err = cmp.Or(err, requests.Add(request), request.ApplyHintVariables("SBATCH", c.environment))
		sources := [][]batch.Setting{nil, variables, c.line.Components[min(i, len(c.line.Components)-1)]}
		if i < len(c.directives) {
			sources[0] = c.directives[i]
		}
		for _, options := range sources {
			err = cmp.Or(err, request.Apply(slices.DeleteFunc(slices.Clone(options), func(s batch.Setting) bool {
				ignored := s.Option.Name == "priority" && number(s.Value) != r.mark().priority // by Slurm, unless an operator gave it
				return ignored || slices.Contains(superseded, s.Option.Name)
			})))
		}
		if err == nil && originals != nil {
			err = c.applyPresent(request, r, &originals[i])
		}
		if err != nil {
			return nil, batch.Blame(err, i, len(parts))
		}
	}
	r := parts[0]
	by := batch.Submitter{
		User: r.get("UserName"), UID: uint32(r.number("UserID")), GID: uint32(r.number("GroupID")),
		Directory: cmp.Or(c.variable("SLURM_SUBMIT_DIR"), r.get("WorkDir")), Host: c.variable("SLURM_SUBMIT_HOST"),
		Environment: append(slices.Clip(c.environment), importedVariable),
	}
	if restarts := c.details[r.raw()]["Restarts"]; number(restarts) > 0 {
		by.Environment = append(by.Environment, "SLURM_RESTART_COUNT="+restarts)
	}
	jobs, notes, err := requests.Submissions(core.Payload{Script: []byte(c.script), Argv: c.line.Arguments}, "sbatch", by)
	c.notes = notes
	for i := range jobs {
		if comment := parts[i].mark().comment; comment != "" {
			jobs[i].Spec.Terms = new(*jobs[i].Spec.On())
			jobs[i].Spec.Terms.AdminComment = comment
		}
	}
	return jobs, err
}

func (c *converter) applyPresent(request *batch.Request, r *record, original *core.Submission) error {
	present, err := presentSettings(r, c.details[r.raw()], original, c.now)
	if err != nil {
		return err
	}
	dependencies, err := r.dependencies()
	if err != nil {
		return err
	}
	present.add("dependency", dependencies)
	present.addIf(c.login, "get-user-env", 0)
	return present.applyTo(request)
}

var errNeverSatisfied = errors.New("its dependency can never be satisfied: cancel the job, or change its dependency")

// dependencies returns the value of --dependency for what a record still waits for. An array's aftercorr is judged again
// for each element.
func (r *record) dependencies() (string, error) {
	text := strings.ReplaceAll(r.get("Dependency"), "(unfulfilled)", "")
	separator := ","
	if strings.Contains(text, "?") {
		separator = "?"
	}
	var open []string
	items := strings.Split(text, separator)
	for _, item := range items {
		if item, failed := strings.CutSuffix(item, "(failed)"); !failed || r.isArray() && strings.HasPrefix(item, core.AfterCorr) {
			open = append(open, item)
		}
	}
	if len(open) == 0 || separator == "," && len(open) < len(items) {
		return "", errNeverSatisfied
	}
	return strings.Join(open, separator), nil
}

// awaited returns the dependencies that a record can still meet.
func (r *record) awaited() (list []core.Dependency) {
	text, _ := r.dependencies()
	list, _, _ = batch.ParseDependencies(text)
	return list
}

// largestGroup returns the most elements of an array that have equal settings. Its first record has all their dependencies.
func (c *converter) largestGroup(records []*record) []*record {
	groups, sizes := map[string][]*record{}, map[string]int{}
	for _, r := range records {
		d := c.details[r.raw()]
		present, err := presentSettings(r, d, &core.Submission{}, c.now)
		_, never := r.dependencies()
		others := slices.DeleteFunc(r.awaited(), func(d core.Dependency) bool { return d.Kind == core.AfterCorr })
		key := fmt.Sprintf("%q %v %v %v %s %q", present, err, never, others, d["Restarts"], r.mark().comment)
		groups[key] = append(groups[key], r)
		sizes[key] += len(r.indices)
	}
	group := groups[slices.MaxFunc(slices.Sorted(maps.Keys(groups)), func(a, b string) int { return cmp.Compare(sizes[a], sizes[b]) })]
	slices.SortStableFunc(group, func(a, b *record) int {
		return cmp.Or(cmp.Compare(len(b.awaited()), len(a.awaited())), cmp.Compare(len(b.indices), len(a.indices)))
	})
	return group
}

// setArray keeps the indices that the array was submitted with, because its elements can read their number and bounds.
func (c *converter) setArray(a *core.Adoption, r *record) {
	spec := &a.Parts[0].Spec
	if !r.isArray() {
		spec.Array = nil
		return
	}
	indices := slices.Collect(a.Job.Moved.All())
	if spec.Array != nil {
		indices = slices.AppendSeq(indices, spec.Array.Indices.All())
	}
	spec.Array = &core.ArraySpec{Indices: indexSet(indices, true), MaxAtOnce: uint32(number(c.details[r.raw()]["ArrayTaskThrottle"]))}
	spec.Array.Description = fmt.Sprintf("%.4000s", spec.Array.Indices)
	if spec.Array.MaxAtOnce > 0 {
		spec.Array.Description += fmt.Sprint("%", spec.Array.MaxAtOnce)
	}
}

func setHolds(a *core.Adoption, records []*record) {
	base := records[0].mark()
	a.Held, a.AgeFrom = base.held, base.age()
	for _, r := range records[1:] {
		if held := r.mark().held; !r.isArray() {
			a.Held = max(a.Held, held)
		} else if held != a.Held {
			for _, index := range r.indices {
				a.Holds = append(a.Holds, core.ElementHold{Index: index, Held: held})
			}
		}
	}
}
