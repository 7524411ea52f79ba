// Package sdiag implements Slurm's sdiag on the leader's counters.
package sdiag

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmcli"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmfmt"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/wire"
)

// Command returns the command "rowel sdiag".
func Command(now command.Clock) *cli.Command {
	return &cli.Command{
		Name:     "sdiag",
		Category: command.CategorySlurm,
		Usage:    "show the leader's job, scheduler and API counters, as Slurm does",
		Description: command.Manual(`Prints the leader's counters since its process started, or since --reset.
Rowel has one scheduling cycle, shown as the main one, so the figures of backfilling and of Slurm's agent threads are 0.`,
			"rowel sdiag --sort-by-time", command.ExitDone, command.ExitSlurmFailed, command.ExitUnavailable),
		Flags: remote.Flags(slices.Concat([]cli.Flag{
			&cli.BoolFlag{Name: "all", Aliases: []string{"a"}, Usage: "print all counters (the default)"},
			&cli.BoolFlag{Name: "no-trunc", Usage: "do not truncate output (the default)"},
			&cli.BoolFlag{Name: "sort-by-id", Aliases: []string{"i"}, Usage: "sort API calls by name instead of count"},
			&cli.BoolFlag{Name: "sort-by-time", Aliases: []string{"t"}, Usage: "sort API calls by total time"},
			&cli.BoolFlag{Name: "sort-by-time2", Aliases: []string{"T"}, Usage: "sort API calls by mean time"},
			&cli.BoolFlag{Name: "reset", Aliases: []string{"r"}, Usage: "restart the counters from zero; requires the operator role"},
		}, slurmcli.DocumentFlags(), slurmcli.ClusterFlags())...),
		Before: command.Args(0, 0),
		Action: func(c *cli.Context) error {
			return slurmcli.Connect(c, true, func(from *client.Client, name string) error { return run(c, from, name, now()) })
		},
	}
}

func run(c *cli.Context, from *client.Client, name string, now time.Time) error {
	if c.Bool("reset") {
		err := from.ResetStatistics(c.Context)
		if err == nil {
			_, err = fmt.Fprintln(c.App.Writer, "Reset scheduling statistics")
		}
		return err
	}
	status, err := fetch(c.Context, from)
	if err != nil {
		return err
	}
	lines, calls := report(status, now), sortedCalls(c, status.GetStatistics().GetCalls())
	if slurmcli.WantsDocument(c) {
		return slurmcli.WriteDocument(c, name, "openapi_diag_resp",
			slurmfmt.Object{"statistics": statisticsJSON(status.GetStatistics(), lines, calls)})
	}
	return writeText(c.App.Writer, lines, calls)
}

// Statistics returns the member "statistics" of sdiag --json --sort-by-id.
func Statistics(ctx context.Context, from *client.Client, now time.Time) (slurmfmt.Object, error) {
	status, err := fetch(ctx, from)
	if err != nil {
		return nil, err
	}
	return statisticsJSON(status.GetStatistics(), report(status, now), status.GetStatistics().GetCalls()), nil
}

func fetch(ctx context.Context, from *client.Client) (*wire.StatusResponse, error) {
	status, err := from.Statistics(ctx)
	if err == nil && status.GetStatistics() == nil {
		err = core.Errorf(core.Conflict, "statistics are not supported by controller %s: upgrade it", status.GetName())
	}
	return status, err
}

type call = *wire.CallStatistics

func meanTime(c call) uint64 { return c.GetTotalMicroseconds() / max(c.GetCount(), 1) }

// callName returns the method without its slash, because tools expect an identifier.
func callName(c call) string { return strings.ReplaceAll(c.GetMethod(), "/", "_") }

// sortedCalls sorts calls, which arrive sorted by name.
func sortedCalls(c *cli.Context, calls []call) []call {
	key := call.GetCount
	switch {
	case c.Bool("sort-by-id"):
		return calls
	case c.Bool("sort-by-time"):
		key = call.GetTotalMicroseconds
	case c.Bool("sort-by-time2"):
		key = meanTime
	}
	slices.SortStableFunc(calls, func(a, b call) int { return cmp.Compare(key(b), key(a)) })
	return calls
}

func writeText(w io.Writer, lines []line, calls []call) error {
	var b strings.Builder
	for _, l := range lines {
		b.WriteString(l.label)
		switch value := l.value.(type) {
		case nil:
		case time.Time:
			if value.IsZero() {
				b.WriteString("N/A")
			} else {
				fmt.Fprintf(&b, "%s (%d)", value.Local().Format("Mon Jan 02 15:04:05 2006"), value.Unix())
			}
		default:
			fmt.Fprint(&b, value)
		}
		b.WriteByte('\n')
	}
	b.WriteString("\nRemote Procedure Call statistics by message type\n")
	for _, c := range calls {
		fmt.Fprintf(&b, "\t%-40s(%5d) count:%-6d ave_time:%-6d total_time:%d\n",
			callName(c), 0, c.GetCount(), meanTime(c), c.GetTotalMicroseconds())
	}
	b.WriteString("\nRemote Procedure Call statistics by user\n\nPending RPC statistics\n\tNo pending RPCs\n")
	_, err := io.WriteString(w, b.String())
	return err
}

func statisticsJSON(s *wire.ControllerStatistics, lines []line, calls []call) slurmfmt.Object {
	byType := []slurmfmt.Object{}
	for _, c := range calls {
		byType = append(byType, slurmfmt.Object{
			"message_type": callName(c), "count": c.GetCount(),
			"total_time": c.GetTotalMicroseconds(), "average_time": slurmfmt.Number(meanTime(c)),
		})
	}
	statistics := slurmfmt.Object{
		"parts_packed": 1, "rpcs_by_message_type": byType,
		"schedule_cycle_sum": s.GetTotalCycleMicroseconds(), "schedule_cycle_depth": s.GetTotalCycleJobs(),
	}
	for _, l := range lines {
		if t, isTime := l.value.(time.Time); isTime {
			l.value = slurmfmt.Timestamp(t)
		}
		if l.key != "" {
			statistics[l.key] = l.value
		}
	}
	return statistics
}

// zeros returns counters that Slurm's schema requires and Rowel does not have.
