package importcmd

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/importcmd/internal/move"
	"github.com/rowelhq/rowel/cmd/rowel/internal/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/shipped"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmlive"
	"github.com/rowelhq/rowel/cmd/rowel/internal/view"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
)

// passOutput is the JSON output of import slurm --live. With --follow, each pass that has new items prints one object.
type passOutput struct {
	DryRun bool         `json:"dry_run"` // nothing was changed
	Items  []itemOutput `json:"items"`   // changes, and what was left in Slurm
}

type itemOutput struct {
	Part    string `json:"part"`    // such as nodes
	Subject string `json:"subject"` // such as node n1
	Text    string `json:"text"`    // the change, or the reason and the remedy
	Left    bool   `json:"left"`    // it was not imported
}

// importer runs the passes of one command.
type importer struct {
	c      *cli.Context
	parts  []part
	base   move.Run           // copied for each pass
	listed map[move.Item]bool // what earlier passes of --follow left in Slurm
}

// passResult sums up a pass.
type passResult struct {
	changes, left int
	unfinished    []string
}

func importLive(c *cli.Context) error {
	selected, err := selectParts(c, parts())
	if err != nil {
		return err
	}
	ask := !c.Bool("yes") && !c.Bool("dry-run")
	usesCluster := slices.ContainsFunc(selected, func(p part) bool { return p.name != "files" })
	if ask && usesCluster && (c.Bool("json") || !view.IsTerminal(c.App.Reader) || !view.IsTerminal(c.App.Writer)) {
		return command.UsageErrorf("%s: confirmation needs a terminal: give --yes, or --dry-run to see what would change",
			command.Name(c))
	}
	im := &importer{c: c, parts: selected, listed: map[move.Item]bool{}}
	if im.base, err = newRun(c); err != nil {
		return err
	}
	if usesCluster {
		if im.base.Rowel, err = remote.NewClient(c); err != nil {
			return err
		}
		defer im.base.Rowel.Close()
	}
	if ask && usesCluster {
		plan, err := im.pass(true, true)
		if err != nil || plan.changes == 0 && !c.Bool("follow") {
			return err
		}
		if yes, err := command.Confirm(c, "Import this?"); err != nil || !yes {
			return err
		}
	}
	if c.Bool("follow") {
		return im.follow()
	}
	_, err = im.pass(c.Bool("dry-run"), true)
	return err
}

// newRun returns the settings that all passes share.
func newRun(c *cli.Context) (move.Run, error) {
	var since time.Time
	if c.IsSet("history-since") {
		var err error
		if since, err = notation.ParsePoint(c.String("history-since"), time.Now()); err != nil {
			return move.Run{}, command.UsageErrorf("%s: --history-since: %w", command.Name(c), err)
		}
	}
	slurm, err := slurmlive.Find(c.String("slurm-bin"))
	if err != nil {
		return move.Run{}, &command.ExitError{Code: core.ExitUnavailable, Err: err}
	}
	if c.Args().Present() {
		slurm.Conf = confPath(c)
	}
	input := inputOf(c)
	last, _ := readManifest(c.String("output"))
	if !c.IsSet("port") {
		input.Port = cmp.Or(last.Port, input.Port)
	}
	input.LoginNodes = cmp.Or(input.LoginNodes, last.LoginNodes)
	return move.Run{
		Slurm: slurm, Dir: c.String("output"), Input: input, Force: c.Bool("force"),
		Module:       func(name string) ([]byte, error) { return shipped.Module(c, name) },
		Assume:       command.SplitList(c.String("queue-assume")),
		HistorySince: since, HistoryRescan: c.Bool("history-rescan"),
		Progress: func(text string) { command.Warn(c.App.ErrWriter, view.Printable(text)) },
	}, nil
}

// pass runs each part once, and stops at the first that fails: later parts rely on earlier ones.
func (im *importer) pass(dryRun, first bool) (result passResult, err error) {
	c, run := im.c, im.base
	output := passOutput{DryRun: dryRun, Items: []itemOutput{}}
	run.DryRun, run.HistoryRescan = dryRun, run.HistoryRescan && first
	run.Unfinished = func(reason string) { result.unfinished = append(result.unfinished, reason) }
	run.Report = func(item move.Item) {
		switch {
		case !item.Left:
			result.changes++
		case !first && im.listed[item]:
			return
		default:
			result.left++
			im.listed[item] = true
		}
		if c.Bool("json") {
			output.Items = append(output.Items, itemOutput(item))
		} else {
			fmt.Fprintln(c.App.Writer, formatItem(item))
		}
	}
	for _, p := range im.parts {
		if err = p.run(c.Context, &run); err != nil {
			err = fmt.Errorf("import %s: %w", p.name, err)
			break
		}
	}
	if result.changes+result.left == 0 && (!first || err != nil) {
		return result, err
	}
	summary := "Changes made: %d, not imported: %d\n"
	if dryRun {
		summary = "Changes to make: %d, cannot be imported: %d\n"
	}
	if printErr := command.Printf(c, output, summary, result.changes, result.left); err == nil {
		err = printErr
	}
	return result, err
}

func formatItem(item move.Item) string {
	text := item.Text
	if item.Left {
		text = "not imported: " + text
	}
	return view.Printable(item.Part + ": " + item.Subject + ": " + text)
}

// follow repeats the passes until one began after Slurm's last job had ended, and left no part unfinished.
// Only an error of the first pass ends it: either system may be unreachable for a while in the days that follow.
func (im *importer) follow() error {
	c, status := im.c, ""
	for first := true; ; first = false {
		began := time.Now()
		var result passResult
		active, err := activeJobs(c.Context, im.base.Slurm)
		if err == nil {
			result, err = im.pass(false, first)
		}
		if active > 0 {
			result.unfinished = append(result.unfinished, fmt.Sprintf("jobs running in Slurm: %d", active))
		}
		next := "waiting: " + strings.Join(result.unfinished, "; ")
		switch {
		case err != nil && first:
			return err
		case err != nil:
			next = err.Error() + "; retrying"
		case len(result.unfinished) == 0:
			im.base.Progress("finished: Slurm has no running job, and nothing is left to import")
			return nil
		}
		if next != status {
			status = next
			im.base.Progress(status)
		}
		select { // slow passes keep Slurm busy for at most half of the time
		case <-c.Context.Done():
			return c.Context.Err()
		case <-time.After(max(c.Duration("interval"), time.Since(began))):
		}
	}
}

// activeJobs counts the jobs that hold nodes in Slurm.
func activeJobs(ctx context.Context, slurm *slurmlive.Slurm) (int, error) {
	out, err := slurm.Output(ctx, "squeue", "--all", "--noheader", "--format=%A", "--states=R,S,CG,CF,ST,SI,SO,RS")
	return len(strings.Fields(out)), err
}
