package raftcmd

import (
	"bytes"
	"fmt"
	"io"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/view"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api"
	"github.com/rowelhq/rowel/core/controller"
	"github.com/rowelhq/rowel/core/inputfile"
)

func snapshotRestoreCommand() *cli.Command {
	return &cli.Command{
		Name:      "restore",
		Usage:     "restore a snapshot into the running cluster",
		ArgsUsage: "FILE",
		Description: command.Manual(`Replaces the queue with the saved one. Jobs that were pending then are pending again, even if they have run since.
Jobs that ran then and still run continue. All other jobs are ended and recorded in the history. Nodes, controllers and
current tokens are kept; the snapshot's tokens are dropped. The file is verified before anything changes.
A snapshot of another cluster needs --foreign; add --skip-jobs or --next-job to avoid reusing the job IDs that cluster
assigned after the save. See docs/backup.md.`,
			`rowel snapshot save /backup/before.snap
			rowel snapshot restore /backup/rowel-2026-12-01.snap`,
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
			command.JSONFlag(),
		),
		Before: command.Args(1, 1),
		Action: snapshotRestore,
	}
}

// snapshotRestoreOutput is the JSON output of snapshot restore.
type snapshotRestoreOutput struct {
	File    string `json:"file"`     // path of the snapshot
	Jobs    uint64 `json:"jobs"`     // number of jobs after the restore
	NextJob uint64 `json:"next_job"` // next job ID
	Stopped uint64 `json:"stopped"`  // number of running jobs that the restore ended

	TokensDropped uint64 `json:"tokens_dropped"` // number of the snapshot's tokens that were dropped

	DroppedWork []string `json:"dropped_work,omitempty"` // commands and events of automations that were dropped
}

func snapshotRestore(c *cli.Context) error {
	path := c.Args().First()
	snapshot, savedNext, err := readSnapshotFile(path)
	if err != nil {
		return err
	}
	return remote.Do(c, func(client *api.Client) error {
		bar := view.NewProgress(c.App.ErrWriter, len(snapshot))
		options := api.RestoreOptions{Foreign: c.Bool("foreign"), NextJob: core.JobID(c.Uint64("next-job"))}
		if skip := c.Uint64("skip-jobs"); skip > 0 {
			options.NextJob = max(options.NextJob, savedNext+core.JobID(min(skip, core.MaxNextJob)))
		}
		restored, err := client.RestoreSnapshot(c.Context, snapshot, options, bar.Update)
		bar.Finish()
		if core.KindOf(err) == core.Unknown {
			return core.Errorf(core.Unknown, "restore outcome unknown, check the queue before retrying: %w", err)
		}
		if err != nil {
			return err
		}
		command.WarnAll(c.App.ErrWriter, restoreNotes(options, restored))
		if c.Bool("json") {
			return view.WriteJSON(c.App.Writer, snapshotRestoreOutput{
				File: path, Jobs: restored.Jobs, NextJob: uint64(restored.NextJob), Stopped: restored.Stopped,
				TokensDropped: restored.TokensDropped, DroppedWork: droppedWork(restored),
			})
		}
		_, err = fmt.Fprintf(c.App.Writer, "Restored %s: %d jobs; the next job ID is %d\n", path, restored.Jobs, restored.NextJob)
		if err == nil && (options.Foreign || restored.TokensDropped > 0) {
			_, err = fmt.Fprintln(c.App.Writer,
				`The snapshot's tokens were dropped; this cluster's current tokens stay valid. Issue new ones with "rowel token create"`)
		}
		return err
	})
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

// readSnapshotFile reads and verifies a snapshot, and returns it with its next job ID.
func readSnapshotFile(path string) ([]byte, core.JobID, error) {
	file, err := inputfile.Open(path, core.MaxSnapshotBytes)
	if err != nil {
		return nil, 0, core.Errorf(core.Invalid, "read the snapshot: %w", command.TrimPathError(err))
	}
	defer file.Close()
	var snapshot bytes.Buffer // verified while it is read, so that a wrong file is refused at its header
	contents, err := controller.InspectSnapshot(io.TeeReader(file, &snapshot))
	if err == nil {
		_, err = io.Copy(&snapshot, file)
	}
	if err != nil {
		return nil, 0, core.Errorf(core.Invalid, "%s: %w; nothing was changed", path, err)
	}
	return snapshot.Bytes(), contents.NextJob, nil
}
