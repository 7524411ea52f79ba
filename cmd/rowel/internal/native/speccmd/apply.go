package speccmd

import (
	"fmt"
	"io"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/batch"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/internal/native/pluginnames"
	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/config"
	"github.com/rowelhq/rowel/core/inputfile"
)

// maxSpecFileBytes leaves room for indentation and comments around the specification of a large site.
const maxSpecFileBytes = 64 << 20

// applyOutput is the JSON output of apply.
type applyOutput struct {
	Added   int    `json:"added"`   // number of specification blocks added
	Changed int    `json:"changed"` // number of blocks changed
	Removed int    `json:"removed"` // number of blocks removed
	Applied bool   `json:"applied"` // false for a dry run, or if nothing changed
	Index   uint64 `json:"index"`   // log index of the current specification

	Undone []string `json:"undone"` // blocks whose last change by sacctmgr or scontrol the file undoes
}

// Apply returns the command "rowel apply".
func Apply() *cli.Command {
	return &cli.Command{
		Name:      "apply",
		Category:  command.CategoryCluster,
		Usage:     "apply a cluster specification",
		ArgsUsage: "FILE",
		Description: command.Manual(`Replaces the cluster's partitions, QOS, accounts, users, licenses, node features, reservations, priorities and
active plugins with those in FILE; anything that it leaves out is removed. FILE is HCL, or JSON if its name ends in .json;
- is standard input. The command checks the file, prints the changes and asks for confirmation; without a terminal it
requires --yes. It first installs the plugins that the cluster lacks: shipped ones, and those with a source, which it
downloads and verifies (--dry-run too, but that installs nothing). The change is atomic, and is
refused if the specification has changed meanwhile. It names each change by sacctmgr or scontrol that it undoes.
An empty FILE, or a truncated export, removes and changes nothing without --allow-incomplete.`,
			`rowel export > spec.hcl
			rowel apply spec.hcl --dry-run
			rowel apply spec.hcl --yes`,
			"0 applied, or nothing to change",
			"1 refused: the specification changed meanwhile, or jobs use something that FILE omits", command.ExitUsage,
			"65 FILE is unreadable, empty, truncated or invalid; each error is printed with its line", command.ExitUnavailable),
		Flags: remote.Flags(
			&cli.BoolFlag{Name: "yes", Aliases: []string{"y"}, Usage: "apply without asking for confirmation"},
			&cli.BoolFlag{
				Name: "dry-run", Aliases: []string{"n"},
				Usage: "validate the file and print the changes without applying them",
			},
			&cli.StringFlag{Name: "only", Usage: "`SECTIONS` change only these, such as partition,node (default: all)"},
			&cli.StringFlag{Name: "except", Usage: "`SECTIONS` leave these unchanged, such as account,user (default: none)"},
			&cli.BoolFlag{Name: "allow-incomplete", Usage: "apply an empty or truncated file, and remove all that it lacks"},
			command.JSONFlag(),
		),
		Before: command.Args(1, 1),
		Action: apply,
	}
}

func apply(c *cli.Context) error {
	ask := !c.Bool("yes") && !c.Bool("dry-run")
	if ask && (c.Bool("json") || !view.IsTerminal(c.App.Reader) || !view.IsTerminal(c.App.Writer)) {
		return command.UsageErrorf("%s: confirmation needs a terminal: give --yes, or --dry-run to see what would change",
			command.Name(c))
	}
	src, complete, err := readSpec(c)
	if err != nil {
		return err
	}
	return remote.Do(c, func(client *api.Client) error {
		before, seen, err := client.Spec(c.Context)
		if err != nil {
			return err
		}
		spec, err := complete(before)
		if err != nil {
			return err
		}
		spec.KeepRetiredKeys(before)
		if err := client.ResolveUsers(c.Context, spec); err != nil {
			return err
		}
		plugins, err := planPlugins(c, client, before, spec)
		if err != nil {
			return err
		}
		diff := config.DiffSpecs(before, spec)
		if err := refuseIncomplete(c, src, &diff); err != nil {
			return err
		}
		if err := writePlan(c, &diff); err != nil {
			return err
		}
		undone, err := warnOfUndoneEdits(c, client, before, spec)
		if err != nil {
			return err
		}
		deactivated, err := warnOfUndoneActivations(c, client, before, spec)
		if err != nil {
			return err
		}
		undone = append(undone, deactivated...)
		plugins.warnOfNames(c, client, spec, func(string) bool { return true })
		warnOfUncountedBudgets(c, spec)
		replaced := core.SpecReplaced{Index: seen, Unchanged: true}
		if !diff.Empty() {
			if _, err := client.ReplaceSpec(c.Context, plugins.withoutMissing(spec), seen, true); err != nil {
				return err
			}
			if !c.Bool("yes") {
				plugins.announce(c)
			}
			if ask {
				if yes, err := command.Confirm(c, "Apply this?"); err != nil || !yes {
					return err
				}
			}
			if !c.Bool("dry-run") {
				if replaced, err = plugins.replaceSpec(c, client, spec, seen); err != nil {
					return err
				}
				pluginnames.WarnOfEffects(c, client, changedPlugins(before, spec)...)
			}
		}
		return writeApplied(c, &diff, replaced, undone)
	})
}

// readSpec reads the file that the command line names. Its result adds the sections that are to stay unchanged.
func readSpec(c *cli.Context) (src []byte, complete func(current *core.ClusterSpec) (*core.ClusterSpec, error), _ error) {
	sections, err := selectedSections(c)
	if err != nil {
		return nil, nil, err
	}
	path := inputName(c)
	if c.Args().First() == "-" {
		src, err = io.ReadAll(inputfile.Text(inputfile.Limit(c.App.Reader, path, maxSpecFileBytes)))
	} else {
		src, err = inputfile.ReadText(path, maxSpecFileBytes)
	}
	if err != nil {
		return nil, nil, core.Errorf(core.Invalid, "read the specification: %w", command.TrimPathError(err))
	}
	command.WarnAll(c.App.ErrWriter, config.RetiredKeys(path, src))
	complete = func(current *core.ClusterSpec) (*core.ClusterSpec, error) {
		spec, err := config.ParseSections(path, src, sections, current)
		if err != nil {
			return nil, &command.ExitError{Code: core.ExitBadInput, Err: err}
		}
		return spec, batch.CheckSiteOptions(spec.Options)
	}
	if len(sections) < len(config.SpecSections()) {
		return src, complete, nil
	}
	spec, err := complete(nil) // the errors of a whole file need no controller
	return src, func(*core.ClusterSpec) (*core.ClusterSpec, error) { return spec, nil }, err
}

// writePlan prints the pending changes.
func writePlan(c *cli.Context, diff *config.SpecDiff) error {
	if c.Bool("json") {
		return nil
	}
	if diff.Empty() {
		_, err := fmt.Fprintln(c.App.Writer, "Nothing to change")
		return err
	}
	_, err := fmt.Fprintf(c.App.Writer, "%s\n%d to add, %d to change, %d to remove\n", diff.Text, diff.Added,
		diff.Changed, diff.Removed)
	return err
}

// writeApplied prints the result of apply.
func writeApplied(c *cli.Context, diff *config.SpecDiff, replaced core.SpecReplaced, undone []string) error {
	output := applyOutput{diff.Added, diff.Changed, diff.Removed, !replaced.Unchanged, replaced.Index, undone}
	if replaced.Unchanged {
		return command.Printf(c, output, "")
	}
	return command.Printf(c, output, "Applied\n")
}
