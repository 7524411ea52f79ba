// Package assesscmd implements "rowel assess". Package assess reads the running Slurm, and the replay is passed in.
package assesscmd

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/shellwords"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/assess"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/importcmd"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/move"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/sitedir"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/slurmimport"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/slurmlive"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
)

// Simulator is the part of an assessment that follows the reading.
type Simulator struct {
	Flags  []cli.Flag
	Check  func(c *cli.Context) (core.ZoneRule, error) // validates the flags, and returns the site's time zone
	Replay func(c *cli.Context, dir string) error
}

// Assess returns the command "rowel assess".
func Assess(simulator Simulator) *cli.Command {
	return &cli.Command{
		Name:      "assess",
		Category:  command.CategoryCluster,
		Usage:     "replay a running Slurm's last month under Rowel, and write a report",
		ArgsUsage: "[SLURM.CONF | DIRECTORY]",
		Description: command.Manual(`Reads the configuration, the accounts, the usage and the jobs of a running Slurm through Slurm's own
commands. It needs neither root nor a Rowel cluster, and changes nothing in Slurm. Then it replays the jobs under the converted
configuration and under a change, and writes report.html and report.json: which settings do not carry over, which submissions
Rowel would refuse, and who gains and who loses. The directory keeps all inputs for "rowel simulate --trace DIR". It has the
users' job names and command lines, so only their owner can read its files.`,
			`rowel assess
			rowel assess --since now-7days --against my-rule.lua --output week`,
			command.ExitDone, command.ExitUsage, "65 Slurm's configuration or a plugin is invalid, or Slurm has no accounting database",
			"69 a command of Slurm failed", "73 the directory has an assessment already, or cannot be written"),
		Flags: append([]cli.Flag{
			&cli.StringFlag{Name: "since", Value: "now-30days", Usage: "`TIME` start of the period (default: now-30days)"},
			&cli.StringFlag{Name: "until", Value: "now", Usage: "`TIME` end of the period (default: now)"},
			&cli.StringFlag{Name: "output", Aliases: []string{"o"}, Value: "rowel-assessment", Usage: "`DIR` output directory (default: rowel-assessment)"},
			&cli.BoolFlag{Name: "force", Usage: "replace the files of an earlier assessment"},
			&cli.BoolFlag{Name: "no-replay", Usage: "only read Slurm, to replay the directory on another machine"},
			&cli.StringFlag{Name: "slurm-bin", Usage: "`DIR` directory of Slurm's commands (default: the first in PATH that is not Rowel's)"},
		}, simulator.Flags...),
		Before: command.Args(0, 1),
		Action: func(c *cli.Context) error { return runAssessment(c, simulator) },
	}
}

// savedOutput is the JSON output of assess --no-replay.
type savedOutput struct {
	Directory string   `json:"directory"` // that has the inputs
	Hidden    []string `json:"hidden"`    // what could not be read
}

func runAssessment(c *cli.Context, simulator Simulator) error {
	zone, err := simulator.Check(c)
	if err != nil {
		return err
	}
	for _, flag := range []string{"against", "against-config", "against-spec", "runs", "parallel", "time-step"} {
		if c.Bool("no-replay") && c.IsSet(flag) {
			return command.UsageErrorf("%s: --%s conflicts with --no-replay", command.Name(c), flag)
		}
	}
	a, err := newAssessment(c, zone)
	if err != nil {
		return err
	}
	dir := c.String("output")
	if err := collect(c, a, dir); err != nil {
		return err
	}
	if c.Bool("no-replay") {
		command.WarnAll(c.App.ErrWriter, a.Hidden)
		return command.Printf(c, savedOutput{Directory: dir, Hidden: append([]string{}, a.Hidden...)},
			"Wrote %s. To replay it, run:\n  rowel simulate --trace %s --against predict --report FILE.html\n", dir, shellwords.Quote(dir))
	}
	return simulator.Replay(c, dir)
}

func newAssessment(c *cli.Context, zone core.ZoneRule) (a *sitedir.Assessment, err error) {
	a = &sitedir.Assessment{Version: sitedir.AssessmentVersion, TimeZone: zone}
	now := time.Now().In(zone.Location()).Truncate(time.Second)
	if a.Since, err = notation.ParsePoint(c.String("since"), now); err != nil {
		return nil, command.UsageErrorf("%s: --since: %w", command.Name(c), err)
	}
	if a.Until, err = notation.ParsePoint(c.String("until"), now.Add(time.Second)); err != nil {
		return nil, command.UsageErrorf("%s: --until: %w", command.Name(c), err)
	}
	if !a.Since.Before(a.Until) || !a.Since.Before(now) {
		return nil, command.UsageErrorf("%s: --since must be before --until, and in the past", command.Name(c))
	}
	return a, nil
}

// removeOutdated removes the files of an earlier assessment that the new ones do not replace. A replay would take
// the nodes of any agent's file in the directory.
func removeOutdated(dir string, files []slurmimport.File) error {
	outdated := importcmd.OtherAgentFiles(dir, files)
	if _, err := os.Lstat(filepath.Join(dir, sitedir.AssessmentFile)); err == nil {
		return importcmd.RemoveFiles(append(outdated, filepath.Join(dir, sitedir.HTMLFile), filepath.Join(dir, sitedir.JSONFile)))
	}
	if len(outdated) > 0 {
		return &command.ExitError{Code: core.ExitCannotOpen, Err: fmt.Errorf(
			"%s is not from an assessment, and would add its nodes to the replay: remove it, or choose another --output", outdated[0])}
	}
	return nil
}

// collect reads Slurm, and fills the directory.
func collect(c *cli.Context, a *sitedir.Assessment, dir string) error {
	slurm, err := slurmlive.Find(c.String("slurm-bin"))
	if err != nil {
		return &command.ExitError{Code: core.ExitUnavailable, Err: err}
	}
	if c.Args().Present() {
		slurm.Conf = importcmd.ConfPath(c)
	}
	if _, err := os.Lstat(filepath.Join(dir, slurmimport.SpecFile)); err == nil && !c.Bool("force") {
		return &command.ExitError{Code: core.ExitCannotOpen, Err: fmt.Errorf(
			`%s has a %s already: replay it with "rowel simulate --trace", choose another --output, or give --force`, dir, slurmimport.SpecFile)}
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return &command.ExitError{Code: core.ExitCannotOpen, Err: err}
	}
	jobs, err := os.CreateTemp(dir, ".jobs")
	if err != nil {
		return &command.ExitError{Code: core.ExitCannotOpen, Err: err}
	}
	defer os.Remove(jobs.Name())
	bar := view.NewItemProgress(c.App.ErrWriter, 100)
	reader := assess.Reader{
		Assessment: a, Progress: func(read float64) { bar.Update(int(100 * read)) },
		Run: &move.Run{Slurm: slurm, Assesses: true, Dir: dir, Input: slurmimport.Input{Port: 6817}, Report: func(move.Item) {}},
	}
	files, err := reader.Read(c.Context, jobs)
	bar.Finish()
	if err := cmp.Or(err, jobs.Close()); err != nil {
		return err
	}
	saved, err := json.MarshalIndent(a, "", "  ")
	if err != nil {
		return err
	}
	files = append(slices.Clip(files), slurmimport.File{Name: "report.txt", Contents: []byte(importcmd.FormatNotes(a.Settings))},
		slurmimport.File{Name: sitedir.AssessmentFile, Contents: saved})
	if err := removeOutdated(dir, files); err != nil {
		return err
	}
	if err := importcmd.WriteFiles(c, dir, files, sitedir.FileMode); err != nil {
		return err
	}
	if err := os.Rename(jobs.Name(), filepath.Join(dir, sitedir.JobsFile)); err != nil {
		return command.CannotWrite("the jobs", err)
	}
	return nil
}
