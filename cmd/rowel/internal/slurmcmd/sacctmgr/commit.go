package sacctmgr

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/acctedit"
	"github.com/rowelhq/rowel/cmd/rowel/internal/view"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

// transaction is one attempt at a change.
type transaction struct {
	*acctedit.Editor
	spec     *core.ClusterSpec // its accounts, users and QOS stay as they were
	headings []string
	lines    map[string][]string

	reportsBlocks bool // the change leaves it to run to say what differs
}

// report adds lines to what the command prints.
func (t *transaction) report(heading string, lines ...string) {
	for _, line := range lines {
		if t.lines[heading] == nil {
			t.headings = append(t.headings, heading)
		}
		t.lines[heading] = append(t.lines[heading], view.Printable(line))
	}
}

// run makes a change in the specification.
func (t *transaction) run(change func(*transaction) error) error {
	before := *t.spec
	if err := t.Finish(change(t)); err != nil || !t.reportsBlocks {
		return err
	}
	for _, key := range before.EditTo(t.spec).Keys {
		t.report("Added or changed...", key.String())
	}
	if !reflect.DeepEqual(before.Plugins, t.spec.Plugins) {
		t.report("Added or changed...", "plugin budget")
	}
	return nil
}

func (t *transaction) reportAssociation(heading string, a acctedit.Association) {
	a = t.Resolve(a)
	line := fmt.Sprintf("C = %-10s A = %-20s", t.spec.Slurm.Name(), a.Account)
	if a.User != "" {
		line += fmt.Sprintf(" U = %-9s", a.User)
	}
	if a.Partition != "" {
		line += " P = " + a.Partition
	}
	t.report(heading, strings.TrimSpace(line))
}

func (t *transaction) summary() string {
	var b strings.Builder
	for _, heading := range t.headings {
		fmt.Fprintf(&b, " %s\n  %s\n", heading, strings.Join(t.lines[heading], "\n  "))
	}
	return b.String()
}

// checkCluster refuses the name of another cluster.
func checkCluster(spec *core.ClusterSpec, names ...string) error {
	for _, name := range names {
		if !strings.EqualFold(name, spec.Slurm.Name()) {
			return fmt.Errorf("cluster %.80q does not exist: give Cluster=%s, or set slurm.cluster_name in the specification",
				name, spec.Slurm.Name())
		}
	}
	return nil
}

// outcome ends a command without a change. Portals look for its text on standard output.
type outcome struct {
	text string
	code int
}

func (o outcome) Error() string { return o.text }

var (
	nothingAdded    = outcome{"Nothing new added.", core.ExitFailure}
	nothingLoaded   = outcome{nothingAdded.text, core.ExitOK}
	nothingModified = outcome{"Nothing modified", core.ExitFailure}
	nothingDeleted  = outcome{"Nothing deleted", core.ExitFailure}
	discarded       = outcome{"Changes Discarded", core.ExitOK}
)

// commit makes a change, after confirmation. It fetches only what the filter selects, unless the change needs more.
func (s *session) commit(filter client.SpecFilter, nothing outcome, change func(*transaction) error) error {
	var t *transaction
	var plugins []core.PluginUse // before the change
	confirmed := ""
	return remote.Do(s.Context, func(to *client.Client) error {
		attempt := func(spec *core.ClusterSpec) error {
			plugins = spec.Plugins
			t = &transaction{Editor: acctedit.New(spec, filter.OnlyUsers), spec: spec, lines: map[string][]string{}}
			if err := t.run(change); err != nil || len(t.headings) == 0 {
				return cmp.Or[error](err, nothing)
			}
			if summary := t.summary(); summary != confirmed {
				if confirmed = summary; !s.confirm(summary) {
					return discarded
				}
			}
			if t.ActivatesBudget {
				return s.activateBudget() // the edit is then outdated, and is repeated
			}
			if t.OldBudgets() { // first, so that a new account never lacks its budget
				return s.replacePlugins(to, plugins, spec.Plugins)
			}
			return nil
		}
		notes, err := to.EditSpec(s.ctx(), filter, attempt)
		if errors.Is(err, acctedit.ErrPartial) {
			filter = client.SpecFilter{}
			notes, err = to.EditSpec(s.ctx(), filter, attempt)
		}
		if err == nil && !t.OldBudgets() { // last, so that a budget that moves to the specification always holds
			err = s.replacePlugins(to, plugins, t.spec.Plugins)
		}
		for i := 0; err == nil && i < len(t.Resets); i++ {
			err = to.ResetUsage(s.ctx(), t.Resets[i])
		}
		if err != nil {
			return err
		}
		command.WarnAll(s.App.ErrWriter, append(t.Notes, notes...))
		return s.announce(t.summary())
	})
}

// confirm asks whether to commit, unless --immediate is given.
func (s *session) confirm(summary string) bool {
	if s.Bool("immediate") {
		return true
	}
	fmt.Fprint(s.App.Writer, summary+"Would you like to commit changes?\n(N/y): ")
	answer, _ := s.input.ReadSlice('\n') // no answer is no; the buffer bounds it
	return strings.HasPrefix(strings.ToLower(strings.TrimSpace(string(answer))), "y")
}

// announce prints the summary of a committed change, unless confirm has.
func (s *session) announce(summary string) (err error) {
	if s.Bool("immediate") && !s.Bool("quiet") {
		_, err = fmt.Fprint(s.App.Writer, summary)
	}
	return err
}

// replacePlugins commits the budgets in the automation's configuration, which an edit cannot carry.
func (s *session) replacePlugins(to *client.Client, before, after []core.PluginUse) error {
	if reflect.DeepEqual(before, after) {
		return nil
	}
	spec, seen, err := to.Spec(s.ctx())
	if err != nil {
		return err
	}
	if !reflect.DeepEqual(spec.Plugins, before) {
		return core.Errorf(core.Conflict, "the plugins changed meanwhile: repeat the command")
	}
	spec.Plugins = after
	_, err = to.ReplaceSpec(s.ctx(), spec, seen, false)
	return err
}
