// Package scancel implements Slurm's scancel on top of rowel cancel.
package scancel

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/native/jobcmd"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmcli"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmjob"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

// Command returns the command "rowel scancel".
func Command() *cli.Command {
	return &cli.Command{
		Name:      "scancel",
		Category:  command.CategorySlurm,
		Usage:     "cancel or signal jobs and steps as Slurm does",
		ArgsUsage: "[JOB[.STEP]...]",
		Description: command.Manual(`Works like "rowel cancel", with the further options, SCANCEL_ variables and error
texts of Slurm's scancel. Cancelling an unknown job is not an error.`,
			`rowel scancel --me --state=PENDING`, "0 every job is cancelled or has finished",
			"1 usage error, or at least one could not be cancelled; the others are", command.ExitUnavailable),
		Flags: remote.Flags(slices.Concat(jobcmd.CancelFlags(), []cli.Flag{
			&cli.StringFlag{Name: "wckey", Usage: "`KEY` only jobs with this workload characterization key (default: no filter)"},
			&cli.BoolFlag{Name: "interactive", Aliases: []string{"i"}, Usage: "ask before each job or step"},
			&cli.BoolFlag{Name: "quiet", Aliases: []string{"Q"}, Usage: "do not report unknown or finished jobs"},
			&cli.BoolFlag{Name: "verbose", Aliases: []string{"v"}, Usage: "print each job or step"},
			&cli.BoolFlag{Name: "ctld", Usage: "send the request through the controller (always the case)"},
			&cli.BoolFlag{Name: "hurry", Aliases: []string{"H"}, Usage: "skip burst buffer stage-out (Rowel has none)"},
			&cli.BoolFlag{Name: "cron", Aliases: []string{"c"}, Usage: "also cancel entries of scrontab, if the site sets explicit_scancel"},
		}, slurmcli.ClusterFlags()[:1])...),
		Action: run,
	}
}

func run(c *cli.Context) error {
	variables := map[string]string{}
	for flag := range strings.FieldsSeq("account batch cron full interactive name partition qos state user verbose wckey") {
		variables[flag] = "SCANCEL_" + strings.ToUpper(flag)
	}
	if c.Bool("me") {
		delete(variables, "user")
	}
	if err := slurmcli.FromEnvironment(c, variables); err != nil {
		return err
	}
	r, err := parseRequest(c)
	if err != nil {
		return err
	}
	return slurmcli.Connect(c, false, func(from *client.Client, _ string) error {
		if err := r.narrow(c, from); err != nil {
			return err
		}
		r.widen(c.Context, from)
		var done core.Controlled
		if !r.nothing {
			if done, err = r.Apply(c.Context, from, r.refs, r.filter); err != nil {
				return err
			}
		}
		if c.Bool("verbose") && len(r.refs) == 0 {
			fmt.Fprintln(c.App.ErrWriter, "scancel: error: No active jobs match ALL job filters")
		}
		if err := r.explain(c, from, done.Errors); err != nil {
			return err
		}
		return cmp.Or(r.spared, jobcmd.WriteControlled(c, r.refs, done))
	})
}

// explain prints Slurm's text for the unknown jobs among the failures. It clears those that Slurm does not report.
func (r *request) explain(c *cli.Context, from *client.Client, failures []error) error {
	for i, ref := range r.refs[:min(len(r.refs), len(failures))] {
		if failures[i] == nil {
			continue
		}
		jobs, _, err := from.Job(c.Context, ref.Job, false)
		if err != nil && core.KindOf(err) != core.NotFound {
			return err
		}
		if slices.ContainsFunc(jobs, func(j *core.Job) bool { return !j.State.Terminal() }) {
			continue
		}
		harmless := c.Bool("quiet") || r.Signal == 0
		if !harmless || c.Bool("verbose") {
			fmt.Fprintf(c.App.ErrWriter, "scancel: error: Kill job error on job id %s: %s\n", ref, slurmjob.InvalidID)
		}
		if harmless {
			failures[i] = nil
		}
	}
	return nil
}
