package jobcmd

import (
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/jobflag"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
)

// jobShowOutput is the JSON output of job show.
type jobShowOutput struct {
	Jobs    []view.Job     `json:"jobs"`    // the job, or each record of an array or heterogeneous job
	Payload *payloadOutput `json:"payload"` // its script or command; null for a finished job
}

// payloadOutput is a job's script or command. The environment is omitted because it may hold secrets.
type payloadOutput struct {
	Script *string  `json:"script"` // batch script; null: argv is the command
	Argv   []string `json:"argv"`   // arguments of the script, or the command
}

// Job returns the command "rowel job".
func Job(now command.Clock) *cli.Command {
	return &cli.Command{
		Name:     "job",
		Category: command.CategoryJobs,
		Usage:    "show a job's details or script",
		Subcommands: []*cli.Command{jobScriptCommand(), {
			Name:      "show",
			Usage:     "show the details of a job",
			ArgsUsage: "[JOB]",
			Description: command.Manual(`Prints a job's record like scontrol show job, or all records of an array or heterogeneous job.
Without a job, prints all unfinished jobs. For one job that has failed or runs, it first writes what
rowel explain says of it to standard error.`,
				`rowel job show 7
				rowel job show 12_3 --json`, command.ExitDone, command.ExitRefused, command.ExitUsage, command.ExitUnavailable),
			Flags:  remote.Flags(remote.StaleFlag(), command.JSONFlag()),
			Before: command.Args(0, 1),
			Action: remote.Action(func(c *cli.Context, client *api.Client) error { return jobShow(c, client, now()) }),
		}},
	}
}

func jobShow(c *cli.Context, client *api.Client, now time.Time) error {
	jobs, payload, err := fetchJobs(c, client)
	if err != nil {
		return err
	}
	if c.Bool("json") {
		return view.WriteJSON(c.App.Writer, jobShowOutput{view.ToJobs(jobs, now), toPayloadOutput(payload)})
	}
	if c.NArg() > 0 && len(jobs) == 1 && !c.Bool("stale") {
		showDiagnosis(c, client, jobs[0])
	}
	for i, j := range jobs {
		if i > 0 {
			fmt.Fprintln(c.App.Writer)
		}
		if err := writeJob(c.App.Writer, j, payload, now); err != nil {
			return err
		}
	}
	return nil
}

// showDiagnosis writes to standard error, because scripts read the record's keys from standard output.
func showDiagnosis(c *cli.Context, client *api.Client, job *core.Job) {
	_, failed := job.FirstFailure()
	if !failed && job.Failed() == (core.Failure{}) && job.State != core.JobRunning {
		return
	}
	e, err := client.Diagnose(c.Context, core.SelectionOf(job).Refs[0])
	if err != nil || e.Diagnosis == nil { // the record is still worth showing
		return
	}
	if text := view.DiagnosisText(e.Job, e.Diagnosis); text != "" {
		fmt.Fprintln(c.App.ErrWriter, text)
	}
}

// fetchJobs returns the records and payload of the named job, or all unfinished jobs without an argument.
func fetchJobs(c *cli.Context, client *api.Client) ([]*core.Job, *core.Payload, error) {
	if c.NArg() == 0 {
		jobs, err := client.Jobs(c.Context, api.JobFilter{Stale: c.Bool("stale")})
		return jobs, nil, err
	}
	ref, err := jobflag.ParseRef(c.Args().First())
	if err != nil {
		return nil, nil, err
	}
	return client.Job(c.Context, ref, c.Bool("stale"))
}

func toPayloadOutput(p *core.Payload) *payloadOutput {
	if p == nil {
		return nil
	}
	return &payloadOutput{Script: view.OrNull(string(p.Script)), Argv: append([]string{}, p.Argv...)}
}

// writeJob prints one record in scontrol's format: key=value, related ones on one line.
func writeJob(w io.Writer, j *core.Job, payload *core.Payload, now time.Time) error {
	s := j.Spec
	lines := view.Details{
		fmt.Sprintf("JobId=%d JobName=%s", j.ID, s.Name),
	}
	if j.ArrayID != 0 {
		lines = append(lines, fmt.Sprintf("ArrayJobId=%d ArrayTaskId=%s", j.ArrayID, view.ArrayTask(j)))
	}
	if leader := j.HetLeader(); leader != 0 {
		lines = append(lines, fmt.Sprintf("HetJobId=%d HetJobOffset=%d HetJobIdSet=%s", leader, s.On().HetOffset, view.HetIDSet(j)))
	}
	lines = append(lines,
		fmt.Sprintf("UserId=%s(%d) GroupId=%d", s.User, s.UID, s.GID),
		fmt.Sprintf("Priority=%d Nice=%d Partition=%s", j.Priority, s.Nice, s.Partition),
		fmt.Sprintf("JobState=%s Reason=%s Attempt=%d", j.State, j.Reason, j.Attempt),
	)
	lines = append(lines, view.ConstraintLines(s)...)
	lines.Optional("Message", j.Message)
	lines.Optional("CancelledBy", j.CancelledBy)
	if other := j.Paused().PreemptedBy; other != 0 {
		lines = append(lines, fmt.Sprintf("PreemptedBy=%d", other))
	}
	lines.Optional("RequeuedBy", j.RequeuedBy)
	if first := j.Failed().First; first.Node != "" {
		lines = append(lines, fmt.Sprintf("FirstFailure=%s at %s", first.Describe(), notation.Time(first.At)))
	}
	lines.Optional("FailedNode", j.Failed().Node)
	lines = append(lines,
		fmt.Sprintf("ExitCode=%d:%d", j.ExitCode, j.Signal),
		fmt.Sprintf("RunTime=%s TimeLimit=%s", notation.Duration(j.Accounted(now)), notation.TimeLimit(s.TimeLimit)),
		fmt.Sprintf("SubmitTime=%s StartTime=%s EndTime=%s", notation.Time(j.SubmittedAt), notation.Time(j.StartedAt),
			notation.Time(view.EndTime(j))),
		fmt.Sprintf("NumNodes=%d NumTasks=%d CPUs/Task=%d %s", s.Nodes, s.Tasks, s.CPUsPerTask, requestedMemory(s)),
		fmt.Sprintf("NodeList=%s", core.FoldHosts(j.NodeNames())),
		fmt.Sprintf("Policy=%s Cycle=%d", j.PlacedBy().Policy, j.PlacedBy().Cycle),
	)
	lines.Optional("Comment", s.Comment)
	if payload != nil && len(payload.Script) == 0 {
		lines = append(lines, "Command="+strings.Join(payload.Argv, " "))
	}
	lines = append(lines, "WorkDir="+s.WorkDir, "StdOut="+s.Output, "StdErr="+view.ErrorFile(s))
	return lines.Write(w)
}

func requestedMemory(s *core.JobSpec) string {
	if s.MemPerCPU > 0 {
		return "MinMemoryCPU=" + notation.Memory(s.MemPerCPU)
	}
	return "MinMemoryNode=" + notation.Memory(s.MemoryMiB)
}
