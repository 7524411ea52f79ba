package importcmd

import (
	"context"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/move"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/move/config"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/move/history"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/move/nodes"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/move/queue"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/move/reservations"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/move/usage"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/move/verify"
)

// part is one step of a pass.
type part struct {
	name string
	run  func(context.Context, *move.Run) error
}

// parts lists the steps in their order: files, config, usage, nodes, reservations, history, dependencies, queue.
func parts() []part {
	return []part{
		{"files", importFiles},
		{"config", config.Import},
		{"usage", usage.Import},
		{"nodes", nodes.Import},
		{"reservations", reservations.Import},
		{"history", history.Import},
		{"dependencies", queue.ImportDependencies},
		{"queue", verify.RememberOrder},
		{"queue", queue.Import},
	}
}

// selectParts returns the parts that the command line asks for. The queue moves only on request.
func selectParts(c *cli.Context, all []part) ([]part, error) {
	if c.Bool("queue-back") {
		return []part{{"queue", queue.Back}}, nil
	}
	if c.Bool("back") {
		return []part{{"config", config.SwitchPartitions}, {"queue", queue.Back}, {"nodes", nodes.HandOver}}, nil
	}
	for _, name := range command.SplitList(c.String("queue-assume")) {
		if !slices.Contains(queue.Assumptions(), name) {
			return nil, command.UsageErrorf("%s: unknown assumption %q: expected %s", command.Name(c), name, strings.Join(queue.Assumptions(), ", "))
		}
	}
	names := view.List(all, func(p part) string { return p.name })
	only, except := command.SplitList(c.String("only")), command.SplitList(c.String("except"))
	for _, name := range slices.Concat(only, except) {
		if !slices.Contains(names, name) {
			return nil, command.UsageErrorf("%s: unknown part %q: expected %s", command.Name(c), name, strings.Join(slices.Compact(names), ", "))
		}
	}
	if !c.IsSet("only") {
		only = slices.DeleteFunc(names, func(name string) bool { return name == "queue" && !c.Bool("verify") })
	}
	if c.Bool("queue") || c.Bool("cut-over") {
		only = append(only, "queue")
	}
	if c.IsSet("queue-assume") && !slices.Contains(only, "queue") {
		return nil, command.UsageErrorf("%s: --queue-assume requires --queue", command.Name(c))
	}
	selected := slices.DeleteFunc(slices.Clone(all), func(p part) bool {
		return !slices.Contains(only, p.name) || slices.Contains(except, p.name)
	})
	if len(selected) == 0 {
		return nil, command.UsageErrorf("%s: --only and --except leave no part to import", command.Name(c))
	}
	if c.Bool("cut-over") {
		selected = append(selected, part{"nodes", nodes.HandOver})
	}
	return selected, nil
}
