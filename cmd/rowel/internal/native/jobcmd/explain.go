package jobcmd

import (
	"cmp"
	"fmt"
	"strconv"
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

// Explain returns the command "rowel explain".
func Explain(now command.Clock) *cli.Command {
	return &cli.Command{
		Name:      "explain",
		Category:  command.CategoryJobs,
		Usage:     "explain why a job is pending, has failed, or hangs",
		ArgsUsage: "JOB",
		Description: command.Manual(`Shows a pending job's request, how many nodes each scheduling rule excludes, the
jobs ahead of it, the share of the site's rule or policy in its priority, and its expected start. For a job
that has started, shows the task that failed first and the output around it, the use of each node, the age of the last
output, and a node that differs from the others.`,
			`rowel explain 7`, command.ExitDone, command.ExitRefused, command.ExitUsage, command.ExitUnavailable),
		Flags:  remote.Flags(command.JSONFlag()),
		Before: command.Args(1, 1),
		Action: func(c *cli.Context) error { return explain(c, now()) },
	}
}

func explain(c *cli.Context, now time.Time) error {
	ref, err := jobflag.ParseRef(c.Args().First())
	if err != nil {
		return err
	}
	return remote.Do(c, func(client *api.Client) error {
		e, err := client.Diagnose(c.Context, ref)
		if err != nil {
			return err
		}
		if e.Job.State != core.JobPending {
			return command.Printf(c, view.ToExplanation(&e), "%s", startedText(&e, now))
		}
		text := explanationText(&e, now)
		if e.Diagnosis != nil {
			text += view.DiagnosisText(e.Job, e.Diagnosis)
		}
		return command.Printf(c, view.ToExplanation(&e), "%s", text)
	})
}

// startedText explains a job that is not pending.
func startedText(e *core.Explanation, now time.Time) string {
	j := e.Job
	summary := fmt.Sprintf("Job %s (%s, partition %s) is %s", j.DisplayID(), nameAndOwner(j), j.Spec.Partition, j.State)
	if len(j.Placements) > 0 {
		summary += fmt.Sprintf(" after %s on %s", notation.Duration(j.Accounted(now)), core.FoldHosts(j.NodeNames()))
	}
	switch {
	case j.CancelledBy != "":
		summary += ": cancelled by " + j.CancelledBy
	case j.Message != "" && j.Failed().Node == "":
		summary += ": " + j.Message
	case j.State == core.JobFailed:
		summary += fmt.Sprint(": exit code ", j.ExitCode)
	}
	return view.Printable(summary) + ".\n" + view.DiagnosisText(j, cmp.Or(e.Diagnosis, &core.Diagnosis{}))
}

func nameAndOwner(j *core.Job) string {
	if j.Spec.User == "" { // the controller hides the owner
		return "another user's"
	}
	return j.Spec.Name + ", user " + j.Spec.User
}

func explanationText(e *core.Explanation, now time.Time) string {
	var b strings.Builder
	j := e.Job
	fmt.Fprintf(&b, "Job %s (%s, partition %s) is pending: %s", j.DisplayID(), nameAndOwner(j), strings.Join(j.Spec.Partitions(), ","), e.Reason)
	if e.Message != "" {
		fmt.Fprintf(&b, ", %s", e.Message)
	}
	fmt.Fprintf(&b, ".\nIt requests %s with %v each.\n\nOf %s\n", countNodes(e.Nodes), e.Need, countNodes(e.Total))
	t := view.NewTable(view.Right(""), view.Left(""))
	for _, r := range e.Rules {
		examples := core.FoldHosts(r.Examples)
		if more := int(r.Nodes) - len(r.Examples); more > 0 {
			examples += fmt.Sprintf(" and %d more", more)
		}
		t.Add("  "+strconv.FormatUint(uint64(r.Nodes), 10), r.Rule+": "+examples)
	}
	t.Add("  "+strconv.FormatUint(uint64(e.Free), 10), "can run it now")
	b.WriteString(t.Text(false))
	ahead := "\nNo job is ahead of it"
	if e.Ahead > 0 {
		ahead = fmt.Sprintf("\n%d jobs of its partition are ahead of it", e.Ahead)
	}
	if j.Spec.On().Partitions != "" && e.Ahead > 0 {
		ahead = fmt.Sprintf("\nAt least %d jobs are ahead of it in each of its partitions", e.Ahead)
	} else if j.Spec.On().Partitions != "" {
		ahead += " in one of its partitions"
	}
	if e.UnknownOrder != "" {
		ahead = "\nThe jobs ahead of it are not known, because policy " + e.UnknownOrder + " does not report its order"
	}
	if e.Site != 0 || e.Score != 0 {
		fmt.Fprintf(&b, "\nIts priority is %d, of which the site's share is %+d", e.Priority, e.Site)
		ahead = "." + ahead
	}
	if e.Score != 0 {
		fmt.Fprintf(&b, " for the score %s", view.Score(e.Score))
	}
	expected := "its start time is not known yet"
	if from, known := j.Earliest(); known && j.Held == core.NotHeld && from.After(now) {
		expected = "it can start from " + notation.Time(from)
	}
	if !e.Expected.At.IsZero() {
		expected = fmt.Sprintf("it is expected to start at %s on %s if every job runs to its time limit",
			notation.Time(e.Expected.At), core.FoldHosts(e.Expected.Nodes))
		if e.Expected.At.Before(now) {
			expected = "it is expected to start shortly on " + core.FoldHosts(e.Expected.Nodes)
		}
	}
	return b.String() + fmt.Sprintf("%s; %s.\n", ahead, expected)
}

func countNodes(n uint32) string {
	if n == 1 {
		return "1 node"
	}
	return fmt.Sprintf("%d nodes", n)
}
