package clustercmd

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/wire"
)

// Top returns the command "rowel top".
func Top(now command.Clock) *cli.Command {
	return &cli.Command{
		Name:     "top",
		Category: command.CategoryCluster,
		Usage:    "show a live view of the cluster",
		Description: command.Manual(`Shows controllers, nodes, partitions, the largest running jobs and the reasons of
pending jobs, until interrupted.`,
			`rowel top
			rowel top --every 10s --count 6 > minute.txt`, command.ExitDone, command.ExitUsage, command.ExitUnavailable),
		Flags: remote.Flags(
			&cli.DurationFlag{
				Name: "every", Aliases: []string{"d"}, Value: 2 * time.Second,
				Usage: "`TIME` refresh interval (default: 2s)",
			},
			&cli.UintFlag{
				Name: "count", Aliases: []string{"n"},
				Usage: "`N` exit after N refreshes (default: unlimited on a terminal, otherwise 1)",
			},
		),
		Before: command.Args(0, 0),
		Action: func(c *cli.Context) error { return top(c, now) },
	}
}

// clearScreen moves the cursor to the top left and clears the screen.
const clearScreen = "\x1b[H\x1b[J"

func top(c *cli.Context, now command.Clock) error {
	return remote.Do(c, func(client *api.Client) error {
		live, rows := view.IsTerminal(c.App.Writer), view.TerminalRows(c.App.Writer)
		count := int(c.Uint("count"))
		if count == 0 && !live {
			count = 1
		}
		for frame := 1; ; frame++ {
			s, err := fetchOverview(c.Context, client)
			if err != nil {
				return err
			}
			screen := s.text(now(), rows)
			if live {
				screen = clearScreen + screen
			}
			if _, err := io.WriteString(c.App.Writer, screen); err != nil || frame == count {
				return err
			}
			select {
			case <-time.After(c.Duration("every")):
			case <-c.Context.Done():
				return nil
			}
		}
	})
}

// overview holds the data for one frame of top.
type overview struct {
	status *wire.StatusResponse
	nodes  []*core.Node
	jobs   []*core.Job
}

func fetchOverview(ctx context.Context, client *api.Client) (s overview, err error) {
	if s.status, err = client.Status(ctx); err != nil {
		return s, err
	}
	if s.nodes, err = client.Nodes(ctx, true); err != nil {
		return s, err
	}
	s.jobs, err = client.Jobs(ctx, api.JobFilter{Stale: true})
	return s, err
}

// text formats one frame, shortening the job list to fit the given number of rows.
func (s overview) text(now time.Time, rows int) string {
	var page strings.Builder
	fmt.Fprintf(&page, "%s  cluster %s  leader %s\n", now.Local().Format("2006-01-02 15:04:05"), s.status.GetCluster(),
		cmp.Or(s.status.GetLeader(), "none"))
	fmt.Fprintf(&page, "nodes: %s\njobs:  %s\n", view.StateCounts(s.status.GetNodes(), nodeStateNames()),
		view.StateCounts(s.status.GetJobs(), view.JobStateNames()))
	var all, used core.Resources
	for _, node := range s.nodes {
		if !node.Down {
			all, used = all.Plus(node.Capacity), used.Plus(node.Capacity.Minus(node.Free()))
		}
	}
	fmt.Fprintf(&page, "cpus   %s\nmemory %s\n", bar(uint64(used.CPUs), uint64(all.CPUs), ""),
		bar(used.MemoryMiB>>10, all.MemoryMiB>>10, " GiB"))
	for _, warning := range s.status.GetWarnings() {
		fmt.Fprintf(&page, "! %s\n", view.Printable(warning))
	}
	page.WriteByte('\n')
	page.WriteString(s.partitions().Text(true))
	page.WriteByte('\n')
	left := rows - strings.Count(page.String(), "\n") - 2
	page.WriteString(s.largest(now, max(left, 5)).Text(true))
	return page.String()
}

const barWidth = 40

func bar(used, all uint64, unit string) string {
	filled := 0
	if all > 0 {
		filled = int(min(used, all) * barWidth / all)
	}
	return fmt.Sprintf("[%s%s] %d of %d%s", strings.Repeat("|", filled), strings.Repeat(" ", barWidth-filled), used, all, unit)
}

// partitions lists each partition's running and pending job counts and most common pending reasons.
func (s overview) partitions() *view.Table {
	type queue struct {
		running, waiting, cpus uint32
		reasons                map[string]uint32
	}
	queues := map[string]*queue{}
	for _, job := range s.jobs {
		if job.State.Terminal() {
			continue
		}
		q := queues[job.Spec.Partition]
		if q == nil {
			q = &queue{reasons: map[string]uint32{}}
			queues[job.Spec.Partition] = q
		}
		if job.State == core.JobPending {
			n := max(1, job.ArrayPending.Len())
			q.waiting += n
			q.reasons[job.Reason.String()] += n
			continue
		}
		q.running++
		q.cpus += view.CPUCount(job)
	}
	t := view.NewTable(
		view.Left("PARTITION"), view.Right("RUNNING"), view.Right("CPUS"), view.Right("PENDING"), view.Left("REASONS"),
	)
	for _, name := range slices.Sorted(maps.Keys(queues)) {
		q := queues[name]
		reasons := slices.Sorted(maps.Keys(q.reasons))
		slices.SortStableFunc(reasons, func(a, b string) int { return cmp.Compare(q.reasons[b], q.reasons[a]) })
		var texts []string
		for _, reason := range reasons[:min(len(reasons), 3)] {
			texts = append(texts, fmt.Sprintf("%s %d", reason, q.reasons[reason]))
		}
		t.Add(name, view.Decimal(q.running), view.Decimal(q.cpus), view.Decimal(q.waiting), strings.Join(texts, ", "))
	}
	return t
}

// largest lists the running jobs with the most CPUs.
func (s overview) largest(now time.Time, rows int) *view.Table {
	running := slices.DeleteFunc(slices.Clone(s.jobs), func(j *core.Job) bool { return !j.State.Allocated() })
	slices.SortStableFunc(running, func(a, b *core.Job) int { return cmp.Compare(view.CPUCount(b), view.CPUCount(a)) })
	t := view.NewTable(
		view.Left("JOBID"), view.Left("NAME"), view.Left("USER"), view.Left("PARTITION"), view.Left("ST"),
		view.Right("TIME"), view.Right("CPUS"), view.Left("NODELIST"),
	)
	for _, j := range running[:min(len(running), rows)] {
		t.Add(j.DisplayID(), j.Spec.Name, j.Spec.User, j.Spec.Partition, j.State.Code(), notation.Elapsed(j.Ran(now)),
			view.Decimal(view.CPUCount(j)), core.FoldHosts(j.NodeNames()))
	}
	return t
}
