package jobcmd

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/jobflag"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	api "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/wire"
)

// reportOutput is the JSON output of report.
type reportOutput struct {
	Since       *time.Time        `json:"since"`       // start of the period
	Until       *time.Time        `json:"until"`       // end of the period
	CPUs        uint64            `json:"cpus"`        // current total CPUs of the cluster
	Utilisation *float64          `json:"utilisation"` // allocated fraction of cpus, from 0 to 1; null without CPUs
	All         reportSumOutput   `json:"all"`         // totals of all jobs
	Users       []reportSumOutput `json:"users"`       // totals by user
	Accounts    []reportSumOutput `json:"accounts"`    // totals by account
	Partitions  []reportSumOutput `json:"partitions"`  // totals by partition
	Waits       []view.Job        `json:"waits"`       // jobs that waited longest

	NodeFailures []failureSumOutput `json:"node_failures"` // attempts that ended as NODE_FAIL, by node and cause
}

type failureSumOutput struct {
	Node       string  `json:"node"`        // faulty node; empty: not recorded
	Cause      string  `json:"cause"`       // its health check, or "down", "drained", "launch" or "unconfirmed_shutdown"
	Attempts   uint64  `json:"attempts"`    // number of attempts
	CPUSeconds float64 `json:"cpu_seconds"` // CPU time that they had held, on all their nodes
	GPUSeconds float64 `json:"gpu_seconds"` // GPU time, likewise
}

func toFailureSum(s *wire.FailureSum) failureSumOutput {
	return failureSumOutput{
		Node: s.GetNode(), Cause: s.GetCause(), Attempts: s.GetAttempts(), CPUSeconds: s.GetCpuSeconds(), GPUSeconds: s.GetGpuSeconds(),
	}
}

type reportSumOutput struct {
	Name               string  `json:"name"`                 // user, account or partition
	Jobs               uint64  `json:"jobs"`                 // jobs that started in the period
	Failed             uint64  `json:"failed"`               // attempts that failed in the period
	CPUSeconds         float64 `json:"cpu_seconds"`          // allocated CPU time
	GPUSeconds         float64 `json:"gpu_seconds"`          // allocated GPU time
	UsedCPUSeconds     float64 `json:"used_cpu_seconds"`     // consumed CPU time
	WaitMeanSeconds    float64 `json:"wait_mean_seconds"`    // mean time from submission to start
	WaitLongestSeconds float64 `json:"wait_longest_seconds"` // longest time from submission to start
}

// Report returns the command "rowel report".
func Report(now command.Clock) *cli.Command {
	return &cli.Command{
		Name:     "report",
		Category: command.CategoryJobs,
		Usage:    "report usage by user, account and partition",
		Description: command.Manual(`Summarizes the usage and wait times of a period, and lists the jobs that waited
longest, and the failures of nodes with the hours that they have cost.
Utilisation is relative to the cluster's current CPUs. Users who cannot see others' jobs get only their
own totals.`,
			`rowel report -S now-30days
			rowel report -S 2026-01-01 -E 2026-02-01 -A physics --plot january.svg`,
			command.ExitDone, command.ExitUsage, command.ExitUnavailable, "73 the plot cannot be written"),
		Flags: remote.Flags(
			&cli.StringFlag{
				Name: "starttime", Aliases: []string{"S"},
				Usage: "`TIME` start of the period (default: a week ago)",
			},
			&cli.StringFlag{Name: "endtime", Aliases: []string{"E"}, Usage: "`TIME` end of the period (default: now)"},
			jobflag.Filter(jobflag.ByUser, "user", "u"),
			jobflag.Filter(jobflag.ByAccount, "accounts", "A", "account"),
			jobflag.Filter(jobflag.ByPartition, "partition", "r"),
			&cli.StringFlag{Name: "plot", Usage: "`FILE` write an SVG plot of allocated CPUs and pending jobs (default: none)"},
			&cli.BoolFlag{
				Name:  "archive",
				Usage: "read from the PostgreSQL archive instead of the controller's history",
			},
			remote.StaleFlag(), command.JSONFlag(),
		),
		Before: command.Args(0, 0),
		Action: func(c *cli.Context) error { return runReport(c, now()) },
	}
}

func runReport(c *cli.Context, now time.Time) error {
	since, until, err := jobflag.TimeRange(c, "now-7days", now)
	if err != nil {
		return err
	}
	return remote.Do(c, func(client *api.Client) error {
		r, err := client.Report(c.Context, &wire.ReportRequest{
			Since: wire.FromTime(since), Until: wire.FromTime(until), Users: c.StringSlice("user"),
			Accounts:   c.StringSlice("accounts"),
			Partitions: c.StringSlice("partition"), Stale: c.Bool("stale"), Archive: c.Bool("archive"),
		})
		if err != nil {
			return err
		}
		if path := c.String("plot"); path != "" {
			if err := os.WriteFile(path, plotReport(r), 0o644); err != nil {
				return command.CannotWrite("the plot", err)
			}
		}
		out, err := toReportOutput(r, now)
		if err != nil {
			return err
		}
		return command.Printf(c, out, "%s", reportText(out))
	})
}

func toReportOutput(r *wire.ReportResponse, now time.Time) (reportOutput, error) {
	out := reportOutput{
		Since: view.ProtoTime(r.GetSince()), Until: view.ProtoTime(r.GetUntil()), CPUs: r.GetCpus(),
		All:   toReportSum(r.GetAll()),
		Users: view.List(r.GetUsers(), toReportSum), Accounts: view.List(r.GetAccounts(), toReportSum),
		Partitions: view.List(r.GetPartitions(), toReportSum), Waits: []view.Job{},
		NodeFailures: view.List(r.GetNodeFailures(), toFailureSum),
	}
	if whole := float64(r.GetCpus()) * r.GetUntil().AsTime().Sub(r.GetSince().AsTime()).Seconds(); whole > 0 {
		part := r.GetAll().GetCpuSeconds() / whole
		out.Utilisation = &part
	}
	for _, m := range r.GetWaits() {
		job, err := wire.ToJob(m)
		if err != nil {
			return out, err
		}
		out.Waits = append(out.Waits, view.ToJob(job, now))
	}
	return out, nil
}

func toReportSum(s *wire.ReportSum) reportSumOutput {
	return reportSumOutput{
		Name: s.GetName(), Jobs: s.GetJobs(), Failed: s.GetFailed(), CPUSeconds: s.GetCpuSeconds(),
		GPUSeconds:     s.GetGpuSeconds(),
		UsedCPUSeconds: s.GetUsedCpuSeconds(), WaitMeanSeconds: s.GetWaitSeconds() / float64(max(s.GetJobs(), 1)),
		WaitLongestSeconds: s.GetLongestWaitSeconds(),
	}
}

// reportRows limits the rows of the user, account and partition tables.
const reportRows = 20

func reportText(r reportOutput) string {
	var b strings.Builder
	part := "no nodes"
	if r.Utilisation != nil {
		part = fmt.Sprintf("%.1f%% of %d CPUs", 100**r.Utilisation, r.CPUs)
	}
	fmt.Fprintf(&b, "%s to %s: %s\n\n", notation.Time(*r.Since), notation.Time(*r.Until), part)
	for _, group := range []struct {
		title string
		sums  []reportSumOutput
	}{{"ACCOUNT", r.Accounts}, {"USER", r.Users}, {"PARTITION", r.Partitions}} {
		t := view.NewTable(
			view.Left(group.title), view.Right("JOBS"), view.Right("FAILED"), view.Right("CPU-HOURS"),
			view.Right("USED"), view.Right("GPU-HOURS"), view.Right("WAIT"), view.Right("LONGEST"),
		)
		all := r.All
		all.Name = "all"
		for _, s := range append(slices.Clone(group.sums[:min(len(group.sums), reportRows)]), all) {
			t.Add(cmp.Or(s.Name, "none"), strconv.FormatUint(s.Jobs, 10), strconv.FormatUint(s.Failed, 10), hours(s.CPUSeconds),
				hours(s.UsedCPUSeconds), hours(s.GPUSeconds),
				view.Duration(seconds(s.WaitMeanSeconds)), view.Duration(seconds(s.WaitLongestSeconds)))
		}
		b.WriteString(t.Text(true))
		fmt.Fprintln(&b)
	}
	t := view.NewTable(
		view.Right("WAITED"), view.Left("JOBID"), view.Left("NAME"), view.Left("USER"), view.Left("PARTITION"),
		view.Right("CPUS"),
	)
	for _, j := range r.Waits {
		t.Add(view.Duration(j.StartedAt.Sub(*j.SubmittedAt)), j.ID, j.Name, j.User, j.Partition,
			strconv.FormatUint(uint64(j.Tasks*j.CPUsPerTask), 10))
	}
	return b.String() + t.Text(true) + failuresText(r.NodeFailures)
}

func failuresText(sums []failureSumOutput) string {
	if len(sums) == 0 {
		return ""
	}
	t := view.NewTable(
		view.Left("FAILED-NODE"), view.Left("CAUSE"), view.Right("ATTEMPTS"), view.Right("LOST-CPU-HOURS"), view.Right("LOST-GPU-HOURS"),
	)
	all := failureSumOutput{Node: "all", Cause: "-"}
	for _, s := range sums {
		all.Attempts, all.CPUSeconds, all.GPUSeconds = all.Attempts+s.Attempts, all.CPUSeconds+s.CPUSeconds, all.GPUSeconds+s.GPUSeconds
	}
	for _, s := range append(slices.Clone(sums[:min(len(sums), reportRows)]), all) {
		t.Add(cmp.Or(s.Node, "unknown"), cmp.Or(s.Cause, "unknown"), strconv.FormatUint(s.Attempts, 10), hours(s.CPUSeconds), hours(s.GPUSeconds))
	}
	return "\n" + t.Text(true)
}

func hours(seconds float64) string { return strconv.FormatFloat(seconds/3600, 'f', 1, 64) }

func seconds(n float64) time.Duration { return time.Duration(n * float64(time.Second)) }

// plotReport plots allocated CPUs and pending jobs over time.
func plotReport(r *wire.ReportResponse) []byte {
	since, step := r.GetSince().AsTime(), r.GetStep().AsDuration()
	maximum := func(values []float64, minimum float64) float64 { return max(minimum, slices.Max(append(values, 0))) }
	p := &view.Plot{
		Names: []string{"Rowel"}, Duration: r.GetUntil().AsTime().Sub(since),
		TimeLabel: func(d time.Duration) string { return since.Add(d).Local().Format("2006-01-02 15:04") },
		Panels: []view.Panel{
			{
				Title: "CPUs in use", Max: maximum(r.GetBusy(), float64(r.GetCpus())),
				Curves: []view.Curve{{Step: step, Values: r.GetBusy()}},
			},
			{
				Title: "pending jobs", Max: maximum(r.GetWaiting(), 1),
				Curves: []view.Curve{{Step: step, Values: r.GetWaiting()}},
			},
		},
	}
	return p.SVG()
}
