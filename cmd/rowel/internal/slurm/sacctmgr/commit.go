package sacctmgr

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/username"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/acctedit"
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
	t.report(heading, t.describe(a))
}

func (t *transaction) describe(a acctedit.Association) string {
	a = t.Resolve(a)
	line := fmt.Sprintf("C = %-10s A = %-20s", t.spec.Slurm.Name(), a.Account)
	if a.User != "" {
		line += fmt.Sprintf(" U = %-9s", a.User)
	}
	if a.Partition != "" {
		line += " P = " + a.Partition
	}
	return strings.TrimSpace(line)
}

// Summary returns the text in which sacctmgr reports the changes so far.
func (t *transaction) Summary() string {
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

// committer commits transactions. It needs no terminal.
type committer struct {
	to             *client.Client
	nothing        error                     // the result of a change that reports nothing
	confirm        func(summary string) bool // nil: none is needed
	activateBudget func() error
}

// commit makes a change, after confirmation. It fetches only what the filter selects, unless the change needs more.
// The filter lists every typed user name, even if it selects all users.
func (c committer) commit(ctx context.Context, filter client.SpecFilter, change func(*transaction) error) (*transaction, error) {
	var names username.Names
	spellings := slices.Concat(filter.Users, view.List(filter.Users, strings.ToLower))
	if err := names.Resolve(ctx, c.to, spellings...); err != nil {
		return nil, err
	}
	filter.Users = names.Widen(filter.Users)
	var t *transaction
	var plugins []core.PluginUse // before the change
	confirmed := ""
	attempt := func(spec *core.ClusterSpec) error {
		plugins = spec.Plugins
		t = &transaction{Editor: acctedit.New(spec, filter.OnlyUsers), spec: spec, lines: map[string][]string{}}
		t.Names = names
		if err := t.run(change); err != nil || len(t.headings) == 0 && c.nothing != nil {
			return cmp.Or(err, c.nothing)
		}
		if summary := t.Summary(); summary != confirmed && c.confirm != nil {
			if confirmed = summary; !c.confirm(summary) {
				return discarded
			}
		}
		if t.ActivatesBudget {
			if spent, err := c.to.SpentTime(ctx, false); err != nil || len(spent) > 0 { // the site has a bank of its own
				return err
			}
			return c.activateBudget() // the edit is then outdated, and is repeated
		}
		if t.OldBudgets() { // first, so that a new account never lacks its budget
			return replacePlugins(ctx, c.to, plugins, spec.Plugins)
		}
		return nil
	}
	notes, err := c.to.EditSpec(ctx, filter, attempt)
	if errors.Is(err, acctedit.ErrPartial) {
		filter = client.SpecFilter{}
		notes, err = c.to.EditSpec(ctx, filter, attempt)
	}
	if err == nil && !t.OldBudgets() { // last, so that a budget that moves to the specification always holds
		err = replacePlugins(ctx, c.to, plugins, t.spec.Plugins)
	}
	for i := 0; err == nil && i < len(t.Resets); i++ {
		err = c.to.ResetUsage(ctx, t.Resets[i])
	}
	if err != nil {
		return nil, err
	}
	t.Notes = append(t.Notes, notes...)
	return t, nil
}

// commit makes a change, and prints its warnings and summary.
func (s *session) commit(filter client.SpecFilter, nothing outcome, change func(*transaction) error) error {
	return remote.Do(s.Context, func(to *client.Client) error {
		t, err := committer{to, nothing, s.confirm, s.activateBudget}.commit(s.ctx(), filter, change)
		if err != nil {
			return err
		}
		command.WarnAll(s.App.ErrWriter, t.Notes)
		return s.announce(t.Summary())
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
func replacePlugins(ctx context.Context, to *client.Client, before, after []core.PluginUse) error {
	if reflect.DeepEqual(before, after) {
		return nil
	}
	spec, seen, err := to.Spec(ctx)
	if err != nil {
		return err
	}
	if !reflect.DeepEqual(spec.Plugins, before) {
		return core.Errorf(core.Conflict, "the plugins changed meanwhile: repeat the command")
	}
	spec.Plugins = after
	_, err = to.ReplaceSpec(ctx, spec, seen, false)
	return err
}
