package main

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"
	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api"
	"github.com/rowelhq/rowel/core/wire"
)

func topCommand(now clock) *cli.Command {
	return &cli.Command{
		Name:     "top",
		Category: categoryCluster,
		Usage:    "show the cluster as it is, again and again",
		Description: manual(`Shows controllers, nodes, partitions, the largest running jobs and what the others wait for, until it is interrupted.
Without a terminal it prints that once, or --count times.`,
			`rowel top
			rowel top --every 10s --count 6 > minute.txt`, exitDone, exitUsage, exitUnavailable),
		Flags: clientFlags(
			&cli.DurationFlag{Name: "every", Aliases: []string{"d"}, Value: 2 * time.Second, Usage: "`TIME` between two looks"},
			&cli.UintFlag{Name: "count", Aliases: []string{"n"}, Usage: "`N` looks; default: no end on a terminal, else 1"},
		),
		Action: func(c *cli.Context) error { return top(c, now) },
	}
}

// clearScreen puts the cursor to the top left and clears what is below.
const clearScreen = "\x1b[H\x1b[J"

func top(c *cli.Context, now clock) error {
	if err := wantArgs(c, 0, 0); err != nil {
		return err
	}
	client, err := newClient(c)
	if err != nil {
		return err
	}
	defer client.Close()
	live, rows := isTerminal(c.App.Writer), terminalRows(c.App.Writer)
	count := int(c.Uint("count"))
	if count == 0 && !live {
		count = 1
	}
	for look := 1; ; look++ {
		s, err := lookAt(c.Context, client)
		if err != nil {
			return err
		}
		var screen bytes.Buffer
		if live {
			screen.WriteString(clearScreen)
		}
		if err := s.write(&screen, now(), rows); err != nil {
			return err
		}
		if _, err := c.App.Writer.Write(screen.Bytes()); err != nil || look == count {
			return err
		}
		select {
		case <-time.After(c.Duration("every")):
		case <-c.Context.Done():
			return nil
		}
	}
}

// plainRows is the height of a page where there is no terminal to ask.
const plainRows = 50

func terminalRows(w io.Writer) int {
	if file, ok := w.(*os.File); ok {
		if size, err := unix.IoctlGetWinsize(int(file.Fd()), unix.TIOCGWINSZ); err == nil && size.Row > 0 {
			return int(size.Row)
		}
	}
	return plainRows
}

// sight is what top shows.
type sight struct {
	status *wire.StatusResponse
	nodes  []*core.Node
	jobs   []*core.Job
}

func lookAt(ctx context.Context, client *api.Client) (s sight, err error) {
	if s.status, err = client.Status(ctx); err != nil {
		return s, err
	}
	if s.nodes, err = client.Nodes(ctx, true); err != nil {
		return s, err
	}
	s.jobs, err = client.Jobs(ctx, api.JobFilter{Stale: true})
	return s, err
}

// write prints a page of at most so many rows.
func (s sight) write(w io.Writer, now time.Time, rows int) error {
	var page strings.Builder
	fmt.Fprintf(&page, "%s  cluster %s  leader %s\n", now.Local().Format("2006-01-02 15:04:05"), s.status.GetCluster(), cmp.Or(s.status.GetLeader(), "none"))
	fmt.Fprintf(&page, "nodes: %s\njobs:  %s\n", countsText(s.status.GetNodes(), nodeStateNames()), countsText(s.status.GetJobs(), jobStateNames()))
	var all, used core.Resources
	for _, node := range s.nodes {
		if !node.Down {
			all, used = all.Plus(node.Capacity), used.Plus(node.Allocated)
		}
	}
	fmt.Fprintf(&page, "cpus   %s\nmemory %s\n", bar(uint64(used.CPUs), uint64(all.CPUs), ""), bar(used.MemoryMiB>>10, all.MemoryMiB>>10, " GiB"))
	for _, warning := range s.status.GetWarnings() {
		fmt.Fprintf(&page, "! %s\n", printable(warning))
	}
	page.WriteByte('\n')
	if err := s.partitions().write(&page, true); err != nil {
		return err
	}
	page.WriteByte('\n')
	left := rows - strings.Count(page.String(), "\n") - 2
	if err := s.largest(now, max(left, 5)).write(&page, true); err != nil {
		return err
	}
	_, err := io.WriteString(w, page.String())
	return err
}

const barWidth = 40

func bar(used, all uint64, unit string) string {
	filled := 0
	if all > 0 {
		filled = int(min(used, all) * barWidth / all)
	}
	return fmt.Sprintf("[%s%s] %d of %d%s", strings.Repeat("|", filled), strings.Repeat(" ", barWidth-filled), used, all, unit)
}

// partitions says how many jobs run and wait in each, and what most of them wait for.
func (s sight) partitions() *table {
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
		q.cpus += cpusOf(job)
	}
	t := &table{columns: []column{left("PARTITION"), right("RUNNING"), right("CPUS"), right("WAITING"), left("FOR")}}
	for _, name := range slices.Sorted(maps.Keys(queues)) {
		q := queues[name]
		reasons := slices.Sorted(maps.Keys(q.reasons))
		slices.SortStableFunc(reasons, func(a, b string) int { return cmp.Compare(q.reasons[b], q.reasons[a]) })
		var texts []string
		for _, reason := range reasons[:min(len(reasons), 3)] {
			texts = append(texts, fmt.Sprintf("%s %d", reason, q.reasons[reason]))
		}
		t.add(name, decimal(q.running), decimal(q.cpus), decimal(q.waiting), strings.Join(texts, ", "))
	}
	return t
}

// largest lists the running jobs with the most CPUs.
func (s sight) largest(now time.Time, rows int) *table {
	running := slices.DeleteFunc(slices.Clone(s.jobs), func(j *core.Job) bool { return !j.State.Allocated() })
	slices.SortStableFunc(running, func(a, b *core.Job) int { return cmp.Compare(cpusOf(b), cpusOf(a)) })
	t := &table{columns: []column{left("JOBID"), left("NAME"), left("USER"), left("PARTITION"), left("ST"), right("TIME"), right("CPUS"), left("NODELIST")}}
	for _, j := range running[:min(len(running), rows)] {
		t.add(j.DisplayID(), j.Spec.Name, j.Spec.User, j.Spec.Partition, j.State.Code(), notation.Elapsed(j.Ran(now)), decimal(cpusOf(j)), core.FoldHosts(placementNodes(j)))
	}
	return t
}
