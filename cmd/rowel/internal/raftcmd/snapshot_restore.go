package raftcmd

import (
	"bytes"
	"fmt"
	"os"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/view"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api"
	"github.com/rowelhq/rowel/core/api/client"
)

func snapshotRestoreCommand(name string) *cli.Command {
	return &cli.Command{
		Name:      "restore",
		Usage:     "restore a backup or a snapshot into the running cluster",
		ArgsUsage: "FILE",
		Description: command.Manual(`Adds the records of a backup that the job history lacks, and replaces the queue with the saved one. Jobs that were
pending then are pending again, even if they have run since. Jobs that ran then continue, or keep the result that they
have had since. All other jobs are ended and recorded in the history. Usage, nodes, controllers and
current tokens are kept; the file's tokens are dropped. The file is verified before anything changes.
A file of another cluster needs --foreign, and brings its own usage; add --skip-jobs or --next-job to avoid reusing the
job IDs that cluster assigned after the save. See docs/backup.md.`,
			`rowel `+name+` restore --dry-run /backup/rowel-2026-12-01`+extensions[name]+`
			rowel `+name+` restore /backup/rowel-2026-12-01`+extensions[name],
			command.ExitDone, "1 refused: a snapshot of another cluster, or permission denied", command.ExitUsage,
			exitBadSnapshot, command.ExitUnavailable),
		Flags: remote.Flags(
			&cli.BoolFlag{
				Name:  "foreign",
				Usage: "accept a snapshot of another cluster, as needed after the loss of all controllers",
			},
			&cli.Uint64Flag{
				Name:  "next-job",
				Usage: "`N` continue job IDs at N or higher (default: after the last known ID)",
			},
			&cli.Uint64Flag{
				Name:  "skip-jobs",
				Usage: "`N` leave N job IDs unused after the last one in the snapshot (default: 0)",
			},
			&cli.BoolFlag{Name: "dry-run", Usage: "list the jobs that the restore would kill, drop and rerun, and change nothing"},
			&cli.BoolFlag{Name: "no-history", Usage: "restore only the state from a backup, and leave the job history as it is"},
			command.JSONFlag(),
		),
		Before: command.Args(1, 1),
		Action: snapshotRestore,
	}
}

// snapshotRestoreOutput is the JSON output of snapshot restore, backup restore.
type snapshotRestoreOutput struct {
	File    string `json:"file"`     // path of the snapshot
	Jobs    uint64 `json:"jobs"`     // number of jobs after the restore
	NextJob uint64 `json:"next_job"` // next job ID
	Stopped uint64 `json:"stopped"`  // number of running jobs that the restore ended

	TokensDropped uint64 `json:"tokens_dropped"` // number of the snapshot's tokens that were dropped

	DroppedWork []string `json:"dropped_work,omitempty"` // commands and events of automations that were dropped

	HistoryAdded int                  `json:"history_added,omitempty"` // number of records of jobs and steps that the history lacked
	Effects      []core.RestoreEffect `json:"effects,omitzero"`        // only with --dry-run
	Omitted      uint64               `json:"omitted,omitempty"`       // number of further effects
}

func toRestoreOutput(path string, restored core.Restored) snapshotRestoreOutput {
	return snapshotRestoreOutput{
		File: path, Jobs: restored.Jobs, NextJob: uint64(restored.NextJob), Stopped: restored.Stopped,
		TokensDropped: restored.TokensDropped, DroppedWork: droppedWork(restored),
	}
}

func snapshotRestore(c *cli.Context) error {
	path := c.Args().First()
	file, err := os.Open(path)
	if err != nil {
		return core.Errorf(core.Invalid, "read the snapshot: %w", command.TrimPathError(err))
	}
	defer file.Close()
	var snapshot bytes.Buffer
	contents, err := inspectFile(file, &snapshot)
	if err != nil {
		return core.Errorf(core.Invalid, "%s: %w; nothing was changed", path, err)
	}
	options := api.RestoreOptions{Foreign: c.Bool("foreign"), NextJob: core.JobID(c.Uint64("next-job"))}
	if skip := c.Uint64("skip-jobs"); skip > 0 {
		options.NextJob = max(options.NextJob, contents.NextJob+core.JobID(min(skip, core.MaxNextJob)))
	}
	return remote.Do(c, func(client *api.Client) error {
		added := 0
		if c.Bool("dry-run") || contents.history != nil && !c.Bool("no-history") {
			preview, err := client.PreviewRestore(c.Context, snapshot.Bytes(), options) // a refused file adds no history
			if err == nil && c.Bool("dry-run") {
				return writePreview(c, preview)
			}
			if err == nil {
				added, err = restoreHistory(c.Context, client, file)
			}
			if err != nil {
				return err
			}
		}
		return restoreState(c, client, snapshot.Bytes(), options, added)
	})
}

func restoreState(c *cli.Context, client *api.Client, snapshot []byte, options api.RestoreOptions, added int) error {
	bar := view.NewProgress(c.App.ErrWriter, len(snapshot))
	restored, err := client.RestoreSnapshot(c.Context, snapshot, options, bar.Update)
	bar.Finish()
	if core.KindOf(err) == core.Unknown {
		return core.Errorf(core.Unknown, "restore outcome unknown, check the queue before retrying: %w", err)
	}
	if err != nil {
		return err
	}
	command.WarnAll(c.App.ErrWriter, restoreNotes(options, restored))
	out, notes := toRestoreOutput(c.Args().First(), restored), ""
	out.HistoryAdded = added
	if added > 0 {
		notes = fmt.Sprintf("Added %d records of jobs and steps to the history\n", added)
	}
	if options.Foreign || restored.TokensDropped > 0 {
		notes += `The snapshot's tokens were dropped; this cluster's current tokens stay valid. Issue new ones with "rowel token create"` + "\n"
	}
	return command.Printf(c, out, "Restored %s: %d jobs; the next job ID is %d\n%s", out.File, out.Jobs, out.NextJob, notes)
}

func writePreview(c *cli.Context, preview client.RestorePreview) error {
	out := toRestoreOutput(c.Args().First(), preview.Restored)
	out.Effects, out.Omitted = append([]core.RestoreEffect{}, preview.Effects...), preview.Omitted
	var b strings.Builder
	for _, e := range out.Effects {
		fmt.Fprintf(&b, "%-5s job %s of %s (%s)\n", e.Effect, e.Job, view.Printable(e.User), view.Printable(e.Name))
	}
	if out.Omitted > 0 {
		fmt.Fprintf(&b, "and %d more\n", out.Omitted)
	}
	for _, work := range out.DroppedWork {
		fmt.Fprintf(&b, "%-5s %s\n", core.RestoreDrops, view.Printable(work))
	}
	return command.Printf(c, out, "%sNothing was changed. The restore would leave %d jobs, with the next job ID %d\n", &b, out.Jobs, out.NextJob)
}

// restoreNotes lists the side effects of a restore.
func restoreNotes(options api.RestoreOptions, restored core.Restored) []string {
	var notes []string
	if restored.Stopped > 0 {
		notes = append(notes,
			fmt.Sprintf(`running jobs ended by the restore: %d; "rowel history --duplicates" lists them`, restored.Stopped))
	}
	for _, work := range droppedWork(restored) {
		notes = append(notes, "dropped by the restore: "+work)
	}
	if options.Foreign && options.NextJob == 0 {
		notes = append(notes, fmt.Sprintf("the other cluster may have assigned job IDs from %d on after the save: "+
			"to avoid reusing them, restore with --skip-jobs or --next-job", restored.NextJob))
	}
	return notes
}

func droppedWork(restored core.Restored) []string {
	return strings.FieldsFunc(restored.DroppedWork, func(r rune) bool { return r == '\n' })
}
