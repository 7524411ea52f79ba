package importcmd

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/move"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/move/config"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/slurmlive"
	"github.com/rowelhq/rowel/cmd/rowel/internal/native/shipped"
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
	remaining     []string // jobs and nodes among the left
	unfinished    []string
}

// failure returns an error if jobs or nodes did not move.
func (r passResult) failure() error {
	if len(r.remaining) == 0 {
		return nil
	}
	left := slices.Compact(slices.SortedFunc(slices.Values(r.remaining), core.CompareHosts))
	return fmt.Errorf("move incomplete: %d left (%.400s); resolve the reasons above, and repeat the command", len(left), strings.Join(left, ", "))
}

func importLive(c *cli.Context) error {
	selected, err := selectParts(c, parts())
	if err != nil {
		return err
	}
	ask := !c.Bool("yes") && !c.Bool("dry-run")
	usesCluster := c.Bool("shared-nodes") || slices.ContainsFunc(selected, func(p part) bool { return p.name != "files" })
	if ask && usesCluster && (c.Bool("json") || !view.IsTerminal(c.App.Reader) || !view.IsTerminal(c.App.Writer)) {
		return command.UsageErrorf("%s: confirmation needs a terminal: give --yes, or --dry-run to see what would change",
			command.Name(c))
	}
	im := &importer{c: c, parts: selected, listed: map[move.Item]bool{}}
	if im.base, err = newRun(c); err != nil {
		return err
	}
	im.base.Writes = slices.ContainsFunc(selected, func(p part) bool { return p.name == "queue" })
	im.base.Follows, im.base.Lease = follows(c), c.Duration("lease")
	if im.base.Follows {
		im.base.Lease += c.Duration("interval")
	}
	if usesCluster {
		if im.base.Rowel, err = remote.NewClient(c); err != nil {
			return err
		}
		defer im.base.Rowel.Close()
	}
	if ask && usesCluster {
		plan, err := im.pass(true, true)
		if err != nil || plan.changes == 0 && !follows(c) {
			return cmp.Or(err, plan.failure())
		}
		if yes, err := command.Confirm(c, "Import this?"); err != nil || !yes {
			return err
		}
	}
	if follows(c) {
		return im.follow()
	}
	result, err := im.pass(c.Bool("dry-run"), true)
	if err != nil || c.Bool("dry-run") {
		return err
	}
	return result.failure()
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
		slurm.Conf = ConfPath(c)
	}
	input := inputOf(c)
	last, _ := readManifest(c.String("output"))
	if !c.IsSet("port") {
		input.Port = cmp.Or(last.Port, input.Port)
	}
	input.LoginNodes = cmp.Or(input.LoginNodes, last.LoginNodes)
	direction := move.Nowhere
	if c.Bool("cut-over") {
		direction = move.ToRowel
		if settings, err := slurm.Settings(c.Context); err != nil || settings.SuspendsDrained() {
			return move.Run{}, cmp.Or(err, errors.New("power saving in Slurm would turn off the nodes that have moved: "+
				`add SuspendExcStates=DRAIN to slurm.conf, or remove SuspendProgram, and run "scontrol reconfigure"`))
		}
	} else if c.Bool("back") {
		direction = move.ToSlurm
	}
	return move.Run{
		Slurm: slurm, Direction: direction, Dir: c.String("output"), Input: input, Force: c.Bool("force"),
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
	run.Exceptions = map[string]move.Direction{}
	run.Unfinished = func(reason string) { result.unfinished = append(result.unfinished, reason) }
	run.Report = func(item move.Item) {
		if item.Left && (item.Part == "queue" || item.Part == "handover") {
			result.remaining = append(result.remaining, item.Subject)
		}
		switch {
		case !item.Left && !first && (item.Part == "usage" || item.Subject == "Slurm's jobs"): // these change all the time
			return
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
	if run.Rowel != nil { // the cluster remembers --shared-nodes
		memory, err := run.Recall(c.Context, "shared-nodes", &run.SharedNodes)
		run.SharedNodes = run.SharedNodes || c.Bool("shared-nodes") || run.Direction != move.Nowhere
		if err == nil {
			err = memory.Store(c.Context, run.SharedNodes)
		}
		if err != nil {
			return result, err
		}
	}
	if follows(c) && run.Direction != move.ToSlurm {
		if _, active, err := run.Slurm.ActiveJobs(c.Context); err != nil {
			return result, err
		} else if active > 0 {
			run.Unfinished(fmt.Sprintf("jobs running in Slurm: %d", active))
		}
	}
	for _, p := range im.parts {
		if err = p.run(c.Context, &run); err != nil {
			err = fmt.Errorf("import %s: %w", p.name, err)
			break
		}
	}
	if err == nil && run.Direction == move.ToRowel && len(result.unfinished)+len(result.remaining) == 0 {
		err = config.SwitchPartitions(c.Context, &run)
	}
	if result.changes+result.left == 0 && (!first || err != nil) {
		return result, err
	}
	summary := "Changes made: %d, not imported: %d\n"
	if dryRun {
		summary = "Changes to make: %d, cannot be imported: %d\n"
	}
	return result, cmp.Or(err, command.Printf(c, output, summary, result.changes, result.left))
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
	if im.base.Direction != move.Nowhere { // two directions at once could resume a node in both systems
		lock, err := net.Listen("unix", "@rowel-import-slurm")
		if err != nil {
			return fmt.Errorf("another --cut-over or --back is running: stop it first (%w)", err)
		}
		defer lock.Close()
	}
	for first := true; ; first = false {
		began := time.Now()
		result, err := im.pass(false, first)
		next := "waiting: " + strings.Join(slices.Compact(result.unfinished), "; ")
		switch {
		case err != nil && first:
			return err
		case err != nil:
			next = err.Error() + "; retrying"
		case len(result.unfinished) == 0 && len(result.remaining) > 0:
			return result.failure()
		case len(result.unfinished) == 0:
			im.base.Progress("finished: no job is left to wait for, and nothing to import")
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
