package plugincmd

import (
	"fmt"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/core/trial"
)

// pluginBenchOutput is the JSON output of plugin bench.
type pluginBenchOutput struct {
	Nodes    int                      `json:"nodes"`    // nodes in each synthetic cluster
	Jobs     int                      `json:"jobs"`     // pending jobs in each synthetic cluster
	Clusters []pluginComparisonOutput `json:"clusters"` // one comparison for each synthetic cluster
}

type pluginComparisonOutput struct {
	Cluster  string            `json:"cluster"`  // description of the cluster
	Plugin   benchResultOutput `json:"plugin"`   // result of the given policy
	Embedded benchResultOutput `json:"embedded"` // result of the embedded policy
}

type benchResultOutput struct {
	Policy         string  `json:"policy"`          // plugin name and version
	Rounds         int     `json:"rounds"`          // number of calls
	MedianSeconds  float64 `json:"median_seconds"`  // median time of a call
	SlowestSeconds float64 `json:"slowest_seconds"` // longest time of a call
	Fuel           int64   `json:"fuel"`            // highest fuel of a call
	Starts         int     `json:"starts"`          // jobs started; each array element counts
	CPUs           uint64  `json:"cpus"`            // CPUs of the started jobs
}

func pluginBenchCommand() *cli.Command {
	return &cli.Command{
		Name:      "bench",
		Usage:     "benchmark a policy against the embedded one",
		ArgsUsage: "FILE.wasm|NAME",
		Description: command.Manual(`Runs both policies in turn on the same synthetic clusters: full, 70 % allocated and
idle. Prints each cycle's time, its fuel in millions of units, and the jobs and CPUs that it started. To compare
wait times, use rowel simulate.
NAME is a shipped plugin: see rowel plugin install --help.`,
			"rowel plugin bench patience.wasm --nodes 5000 --jobs 10000",
			command.ExitDone, command.ExitUsage, exitViolation, exitNoModule),
		Flags:  append(trialFlags(), command.JSONFlag()),
		Action: pluginBench,
	}
}

func pluginBench(c *cli.Context) error {
	module, setup, err := openTrial(c)
	if err != nil {
		return err
	}
	compared, err := trial.Bench(c.Context, c.Args().First(), module, setup)
	if err != nil {
		return err
	}
	rows := view.NewTable(
		view.Left("CLUSTER"), view.Left("POLICY"), view.Right("MEDIAN"), view.Right("SLOWEST"), view.Right("MFUEL"),
		view.Right("STARTS"), view.Right("CPUS"),
	)
	for _, at := range compared {
		addBenchResult(rows, at.Cluster, at.Mine)
		addBenchResult(rows, at.Cluster, at.Embedded)
	}
	return command.PrintTable(c, toPluginBenchOutput(setup, compared), rows)
}

func addBenchResult(rows *view.Table, cluster string, f trial.Figures) {
	rows.Add(cluster, f.Policy.String(), fmt.Sprint(RoundTime(f.Median)), fmt.Sprint(RoundTime(f.Slowest)), megafuel(f.Fuel),
		fmt.Sprint(f.Starts), fmt.Sprint(f.CPUs))
}

func toPluginBenchOutput(setup trial.Config, compared []trial.Comparison) pluginBenchOutput {
	figures := func(f trial.Figures) benchResultOutput {
		return benchResultOutput{f.Policy.String(), f.Rounds, f.Median.Seconds(), f.Slowest.Seconds(), f.Fuel, f.Starts, f.CPUs}
	}
	out := pluginBenchOutput{Nodes: setup.Nodes, Jobs: setup.Jobs, Clusters: []pluginComparisonOutput{}}
	for _, at := range compared {
		out.Clusters = append(out.Clusters, pluginComparisonOutput{at.Cluster, figures(at.Mine), figures(at.Embedded)})
	}
	return out
}
