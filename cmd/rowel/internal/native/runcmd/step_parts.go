package runcmd

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/batch"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
)

// part is one part of a heterogeneous step, or all of an ordinary one.
type part struct {
	line *cli.Context // its options
	argv []string

	component uint32
	request   *batch.Request
	step      *batch.Step
}

// splitParts cuts srun's command line at each ":" that separates two parts. A part without a command gets the next one's.
func splitParts(c *cli.Context) (parts []*part, err error) {
	certain := os.Getenv("ROWEL_HET_SIZE") != ""
	for line := c; line != nil; certain = true {
		p := &part{line: line}
		if p.argv, line, err = cutPart(c, line, certain || line.IsSet("het-group")); err != nil {
			return nil, err
		}
		parts = append(parts, p)
	}
	for i := len(parts) - 2; i >= 0; i-- {
		if len(parts[i].argv) == 0 {
			parts[i].argv = parts[i+1].argv
		}
	}
	return parts, nil
}

// sizeOptions begin the options that show a ":" before them to be a separator.
var sizeOptions = []string{"-n", "-N", "--ntasks", "--nodes", "--het-group", "--pack-group", "--cpus-per-task", "--gres", "--gpus"}

// cutPart returns the command of a part, and the next part or nil. Slurm takes every ":" for a separator. Here one stays
// an argument, as of cut or mpiexec, unless the words after it make a part. If the step is not certain to be
// heterogeneous, they must also look like one.
func cutPart(c, line *cli.Context, certain bool) (argv []string, next *cli.Context, err error) {
	argv = line.Args().Slice()
	if program := filepath.Base(line.Args().First()); strings.HasPrefix(program, "mpiexec") || strings.HasPrefix(program, "mpirun") {
		return argv, nil, nil
	}
	for i, word := range argv {
		if word != command.ComponentSeparator {
			continue
		}
		rest := argv[i+1:]
		sized := len(rest) > 0 && slices.ContainsFunc(sizeOptions, func(option string) bool { return strings.HasPrefix(rest[0], option) })
		next, err = command.ParseComponent(c, rest)
		if i == 0 || sized || err == nil && next.NArg() > 0 && rest[0] != word && (certain || looksLikePart(line, next, argv[i-1], rest[0])) {
			return argv[:i], next, err
		}
	}
	return argv, nil, nil
}

// looksLikePart reports whether the words after a ":" name a program, or begin with srun's options. Those do not count if
// the ":" may be the value of an option, as in "cut -d : -s FILE".
func looksLikePart(before, next *cli.Context, wordBefore, wordAfter string) bool {
	program := next.Args().First()
	contained := before.IsSet("container-image") || before.IsSet("container-name")
	if wordAfter != program && !strings.HasPrefix(wordBefore, "-") || next.IsSet("container-image") || next.IsSet("container-name") {
		return true
	}
	if program == command.ComponentSeparator { // a part with options only
		return true
	}
	if _, missing := os.Stat(program); missing != nil && contained && filepath.IsAbs(program) {
		return true
	}
	directory := cmp.Or(next.String("chdir"), before.String("chdir"), ".")
	return slices.ContainsFunc([]string{program, directory + "/" + program}, func(path string) bool {
		_, err := exec.LookPath(path)
		return err == nil
	})
}

// blame makes a usage error of a problem with one part.
func blame(c *cli.Context, err error, i, parts int) error {
	return command.UsageErrorf("%s: %w", command.Name(c), batch.Blame(err, i, parts))
}

// newJobRequests makes each part a component of a new job.
func newJobRequests(c *cli.Context, now time.Time, parts []*part, environment []string) (requests batch.Components, err error) {
	for i, p := range parts {
		p.component, p.request = uint32(i), withHostFunctions(c, batch.New(now))
		if p.line.IsSet("het-group") {
			return nil, command.UsageErrorf(`%s: --het-group needs an existing job: use it in a batch script, under salloc or with --jobid`,
				command.Name(c))
		}
		if err := cmp.Or(requests.Add(p.request), applyRunOptions(p.line, p.request, environment)); err != nil {
			return nil, blame(c, err, i, len(parts))
		}
		requests[0].Line.Add("srun", command.OptionSettings(p.line, batch.OnRun), p.argv)
	}
	return requests, nil
}

// stepParts returns the parts of a step in the job, ordered by component: one for each that a line's --het-group lists,
// or else one in the component with the line's position. In an ordinary job the components only order the parts.
func (a *allocation) stepParts(c *cli.Context, now time.Time, lines []*part, sender batch.Submitter) (parts []*part, err error) {
	var earlier batch.Components
	for i, line := range lines {
		offsets := []uint32{a.firstComponent() + uint32(i)}
		if line.line.IsSet("het-group") {
			if offsets, err = batch.ParseHetGroups(line.line.String("het-group")); err != nil {
				return nil, command.UsageErrorf("%s: --het-group: %w", command.Name(c), err)
			}
		}
		before := slices.Clip(earlier)
		for _, offset := range offsets {
			if err := a.checkComponent(offset, parts, len(lines)+len(offsets) > 2); err != nil {
				return nil, command.UsageErrorf("%s: %w", command.Name(c), err)
			}
			p, by := &part{line: line.line, argv: line.argv, component: offset}, sender
			if a.components != nil {
				by.Environment = batch.ComponentEnvironment(by.Environment, offset)
			}
			p.request, earlier = withHostFunctions(c, batch.NewStep(now, by.Environment)), before
			if err = cmp.Or(earlier.Add(p.request), applyRunOptions(p.line, p.request, by.Environment)); err == nil {
				p.step, err = p.request.Step(p.argv, by)
			}
			if err != nil {
				return nil, blame(c, err, int(offset), len(lines))
			}
			parts = append(parts, p)
		}
	}
	if err := joinParts(c, parts); err != nil {
		return nil, err
	}
	slices.SortFunc(parts, func(a, b *part) int { return cmp.Compare(a.component, b.component) })
	return parts, nil
}

// checkComponent returns why a step with the earlier parts cannot have one in a component.
func (a *allocation) checkComponent(offset uint32, earlier []*part, several bool) error {
	switch {
	case slices.ContainsFunc(earlier, func(p *part) bool { return p.component == offset }):
		return fmt.Errorf("duplicate component %d: a step can have one part in each; use another srun", offset)
	case a.components != nil && int(offset) >= len(a.components):
		return fmt.Errorf("job %d has no component %d: they are numbered from 0 to %d", a.job, offset, len(a.components)-1)
	case a.components == nil && offset > 0 && !several:
		return fmt.Errorf("job %d has no component %d: it is not heterogeneous, or its first node has an older agent", a.job, offset)
	}
	return nil
}

// joinParts checks and completes the parts of a heterogeneous step.
func joinParts(c *cli.Context, parts []*part) error {
	if len(parts) == 1 {
		return nil
	}
	for _, p := range parts {
		if err := p.request.JoinPart(p.step, parts[0].request); err != nil {
			return blame(c, err, int(p.component), len(parts))
		}
	}
	return nil
}
