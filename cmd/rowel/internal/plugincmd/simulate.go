package plugincmd

import (
	"bufio"
	"compress/gzip"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"sync"

	"github.com/urfave/cli/v2"
	"golang.org/x/sync/errgroup"

	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/podfile"
	"github.com/rowelhq/rowel/cmd/rowel/internal/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/sacctfile"
	"github.com/rowelhq/rowel/cmd/rowel/internal/view"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api"
	"github.com/rowelhq/rowel/core/inputfile"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/core/simulation"
)

// Simulate returns the command "rowel simulate".
func Simulate() *cli.Command {
	return &cli.Command{
		Name:     "simulate",
		Category: command.CategoryCluster,
		Usage:    "simulate a scheduling policy on a workload",
		Description: command.Manual(`Runs a job trace through the controller's scheduler on a simulated clock, and prints wait times,
utilisation and fairness. --trace reads the output of Slurm's "sacct -P", the Standard Workload Format or a pod list, and --from-history
takes the jobs and nodes of a Rowel cluster. Without either, the workload is synthetic. --against runs a second policy on the
same trace. --automation and --faults add automations and node faults, and report useful work and powered node-hours.
--fill runs a GPU packing test instead: jobs arrive in random order, none ends, and those that do not start are dropped.`,
			`rowel simulate --policy strict.wasm --against backfill --trace CTC-SP2-1996-3.1-cln.swf.gz --plot ctc.svg
			rowel simulate --trace sacct.txt --slurm-conf /etc/slurm/slurm.conf
			rowel simulate --policy pack-gpu --trace pods.csv --inventory nodes.csv --fill 1.3 --runs 10
			rowel simulate --policy strict.wasm --from-history --nodes 200x64x256G`,
			command.ExitDone, command.ExitUsage,
			"65 an input file is invalid, or a policy refuses its configuration",
			command.ExitUnavailable, command.ExitCannotCreate),
		Flags: remote.Flags(append([]cli.Flag{
			&cli.StringFlag{
				Name: "policy", Value: plugin.DefaultPolicy,
				Usage: "`POLICY` .wasm or .lua file, installed NAME[@VERSION], or shipped policy; a rule runs with backfill (default: backfill)",
			},
			&cli.StringFlag{
				Name:  "config",
				Usage: "`FILE.json` configuration of --policy (default: its active configuration, if any)",
			},
			&cli.StringFlag{Name: "against", Usage: "`POLICY` second policy or rule to run on the same workload (default: none)"},
			&cli.StringFlag{
				Name:  "against-config",
				Usage: "`FILE.json` configuration of the --against policy (default: its active configuration, if any)",
			},
			ruleFlag(), gateFlag(),
			feedFlag(),
			&cli.StringFlag{
				Name:  "trace",
				Usage: "`FILE` output of sacct -P, an SWF trace, or a pod list in CSV; may be compressed with gzip (default: a synthetic workload)",
			},
			&cli.BoolFlag{Name: "from-history", Usage: "use the cluster's nodes and up to 100000 of its latest jobs"},
			&cli.StringFlag{
				Name:  "nodes",
				Usage: "`NxCPUS[xMEMORY]` comma-separated groups, such as 200x64x256G (default: the trace's, or 100x64)",
			},
			&cli.StringFlag{Name: "slurm-conf", Usage: "`FILE` take the nodes, with their GPUs, from this slurm.conf (default: none)"},
			&cli.StringFlag{
				Name:  "node-labels",
				Usage: "`KEY=N` give each N consecutive nodes one value of a label; comma-separated, such as row=128,rack=32 (default: none)",
			},
			&cli.IntFlag{
				Name: "jobs", Value: 5000,
				Usage: "`N` number of jobs in a synthetic workload (default: 5000)",
			},
			&cli.Float64Flag{
				Name: "load", Value: 0.9,
				Usage: "`PART` offered load of a synthetic workload, as a fraction of capacity (default: 0.9)",
			},
			&cli.Float64Flag{
				Name:  "heterogeneous",
				Usage: "`PART` split this fraction of the multi-node jobs into two components, from 0 to 1 (default: 0)",
			},
			&cli.Uint64Flag{Name: "seed", Value: 1, Usage: "`N` random seed of a synthetic workload, of --heterogeneous, of outages and failing jobs, or of the first packing test (default: 1)"},
			&cli.StringFlag{Name: "inventory", Usage: "`FILE.csv` take the nodes, with their GPUs, from this node list (default: none)"},
			&cli.Float64Flag{Name: "fill", Usage: "`PART` run a packing test with jobs that request this multiple of the GPUs, such as 1.3 (default: none)"},
			&cli.IntFlag{Name: "runs", Value: 1, Usage: "`N` number of packing tests, with consecutive seeds (default: 1)"},
			&cli.StringFlag{Name: "plot", Usage: "`FILE.svg` write a plot of utilisation and queue length over time (default: none)"},
			command.JSONFlag(),
		}, operationsFlags()...)...),
		Before: command.Args(0, 0),
		Action: simulate,
	}
}

func simulate(c *cli.Context) error {
	if err := checkPackingFlags(c); err != nil {
		return err
	}
	split := c.Float64("heterogeneous")
	if !(split >= 0 && split <= 1) {
		return command.UsageErrorf("%s: --heterogeneous must be from 0 to 1", command.Name(c))
	}
	s, err := openSimulation(c)
	if err != nil {
		return err
	}
	s.trace.SplitJobs(s.nodes, split, c.Uint64("seed"))
	if err := s.labelNodes(c.String("node-labels")); err != nil {
		return command.UsageErrorf("%s: --node-labels: %w", command.Name(c), err)
	}
	policies := [][2]string{{c.String("policy"), c.String("config")}}
	if c.IsSet("against") {
		policies = append(policies, [2]string{c.String("against"), c.String("against-config")})
	}
	if c.IsSet("fill") {
		return s.pack(c, policies)
	}
	results, err := s.run(c, policies)
	if err != nil {
		return err
	}
	if path := c.String("plot"); path != "" {
		if err := os.WriteFile(path, plotSimulations(results), 0o644); err != nil {
			return command.CannotWrite("the plot", err)
		}
	}
	return command.Printf(c, s.output(results), "%s", s.resultsText(results))
}

// workload is the input of a simulation.
type workload struct {
	title string // source of the jobs
	trace *simulation.Trace
	nodes []simulation.Nodes

	identities []simulation.Identity
}

// openSimulation builds the workload from a trace file, the cluster's history or the generator.
func openSimulation(c *cli.Context) (*workload, error) {
	s := &workload{}
	var err error
	if text := c.String("nodes"); text != "" {
		if s.nodes, err = parseNodes(text); err != nil {
			return nil, command.UsageErrorf("%s: --nodes: %w", command.Name(c), err)
		}
	}
	if c.IsSet("slurm-conf") {
		if s.nodes != nil {
			return nil, command.UsageErrorf("%s: --nodes and --slurm-conf are mutually exclusive: give one of them", command.Name(c))
		}
		if err := s.readSlurmNodes(c.String("slurm-conf")); err != nil {
			return nil, err
		}
	}
	if c.IsSet("inventory") {
		if s.nodes != nil {
			return nil, command.UsageErrorf("%s: --inventory, --nodes and --slurm-conf are mutually exclusive: give one of them", command.Name(c))
		}
		if err := s.readInventory(c.String("inventory")); err != nil {
			return nil, err
		}
	}
	switch {
	case c.IsSet("trace") && c.Bool("from-history"):
		return nil, command.UsageErrorf("%s: --trace and --from-history are mutually exclusive: give one of them", command.Name(c))
	case c.IsSet("trace"):
		err = s.read(c, c.String("trace"))
	case c.Bool("from-history"):
		err = s.fetch(c)
	default:
		err = s.generate(c)
	}
	return s, err
}

// parseNodes reads "200x64x256G,10x128".
func parseNodes(text string) ([]simulation.Nodes, error) {
	var nodes []simulation.Nodes
	for _, kind := range command.SplitList(text) {
		parts := strings.SplitN(kind, "x", 3)
		count, err := strconv.ParseUint(parts[0], 10, 17)
		cpus := uint64(0)
		if err == nil && len(parts) > 1 {
			cpus, err = strconv.ParseUint(parts[1], 10, 16)
		}
		if err != nil || count == 0 || cpus == 0 {
			return nil, fmt.Errorf("invalid node group %.80q: use NxCPUS[xMEMORY], such as 200x64 or 200x64x256G", kind)
		}
		memory := uint64(core.MaxMemoryMiB) // effectively unlimited
		if len(parts) == 3 {
			if memory, err = notation.ParseMemory(parts[2]); err != nil {
				return nil, err
			}
		}
		nodes = append(nodes,
			simulation.Nodes{Count: int(count), Capacity: core.Resources{CPUs: uint32(cpus), MemoryMiB: memory}})
	}
	return nodes, nil
}

// Limits of a trace file.
const (
	maxTraceBytes = 2 << 30
	maxTraceNodes = 1 << 20
)

// readInput passes a file to read, uncompressed if it is gzip. kind names the file if it cannot be opened.
func readInput(kind, path string, read func(*bufio.Reader) error) error {
	file, err := os.Open(path)
	if err != nil {
		return core.Errorf(core.Invalid, "read the %s: %w", kind, command.TrimPathError(err))
	}
	defer file.Close()
	plain := io.Reader(bufio.NewReader(file))
	if magic, _ := plain.(*bufio.Reader).Peek(2); string(magic) == "\x1f\x8b" {
		plain, err = gzip.NewReader(plain)
	}
	if err == nil {
		err = read(bufio.NewReaderSize(inputfile.Limit(plain, "uncompressed", maxTraceBytes), 64<<10))
	}
	if err != nil {
		return core.Errorf(core.Invalid, "%s: %w", path, err)
	}
	return nil
}

// read loads a trace file. The nodes default to those in its header.
func (s *workload) read(c *cli.Context, path string) error {
	s.title = path
	err := readInput("trace", path, func(text *bufio.Reader) error {
		start, err := text.Peek(text.Size())
		if err != nil && err != io.EOF {
			return err
		}
		if podfile.Recognize(start) {
			return s.readPods(c, text)
		}
		if sacctfile.Recognize(start) {
			return s.readSacct(c, text)
		}
		s.trace, err = simulation.ReadSWF(text)
		return err
	})
	if err != nil || s.nodes != nil {
		return err
	}
	nodes, cpus := s.trace.MaxNodes, s.trace.MaxCPUs
	if cpus == 0 {
		return core.Errorf(core.Invalid, "%s does not give the size of its machine: give --nodes", path)
	}
	if nodes = max(nodes, 1); nodes > cpus {
		nodes = cpus
	}
	if nodes > maxTraceNodes {
		return core.Errorf(core.Invalid, "%s: MaxNodes is %d, the limit is %d: correct it or give --nodes", path,
			nodes, maxTraceNodes)
	}
	s.nodes = []simulation.Nodes{{
		Count:    int(nodes),
		Capacity: core.Resources{CPUs: cpus / nodes, MemoryMiB: core.MaxMemoryMiB},
	}}
	return nil
}

// fetch loads the cluster's job history. The nodes default to the cluster's.
func (s *workload) fetch(c *cli.Context) error {
	return remote.Do(c, func(client *api.Client) error {
		jobs, _, err := client.History(c.Context, api.HistoryFilter{Limit: 100_000})
		if err != nil {
			return err
		}
		s.trace, s.title = simulation.FromHistory(jobs), "the cluster's history"
		if len(s.trace.Jobs) == 0 {
			return core.Errorf(core.NotFound, "the cluster's history has no finished job that ran")
		}
		if s.nodes != nil {
			command.WarnAll(c.App.ErrWriter, s.trace.AdaptGres(s.nodes))
			return nil
		}
		nodes, err := client.Nodes(c.Context, false)
		if err != nil {
			return err
		}
		for _, node := range nodes {
			s.nodes = append(s.nodes, simulation.Nodes{Count: 1, Capacity: node.Capacity})
			s.identities = append(s.identities, simulation.Identity{Name: node.Name, Labels: node.Labels})
		}
		if len(s.nodes) == 0 {
			return core.Errorf(core.NotFound, "the cluster has no nodes: give --nodes")
		}
		return nil
	})
}

// generate creates a synthetic trace.
func (s *workload) generate(c *cli.Context) error {
	jobs, load := c.Int("jobs"), c.Float64("load")
	if jobs < 1 || jobs > 10_000_000 || load <= 0 || load > 10 {
		return command.UsageErrorf("%s: --jobs must be from 1 to 10000000, and --load above 0 and at most 10", command.Name(c))
	}
	if s.nodes == nil {
		s.nodes = []simulation.Nodes{{Count: 100, Capacity: core.Resources{CPUs: 64, MemoryMiB: core.MaxMemoryMiB}}}
	}
	cpus := uint64(0)
	for _, nodes := range s.nodes {
		cpus += uint64(nodes.Count) * uint64(nodes.Capacity.CPUs)
	}
	s.trace = simulation.Synthetic(c.Uint64("seed"), jobs, uint32(min(cpus, 1<<31)), load)
	s.title = fmt.Sprintf("synthetic, seed %d, load %g", c.Uint64("seed"), load)
	return nil
}

// openSimulationHost returns a plugin host with a temporary code cache, so that each module is compiled once.
func openSimulationHost(c *cli.Context) (host *plugin.Host, remove func(), err error) {
	cache, err := os.MkdirTemp("", "rowel-simulate-")
	if err != nil {
		return nil, nil, &command.ExitError{Code: core.ExitCannotOpen, Err: err}
	}
	remove = func() { _ = os.RemoveAll(cache) }
	if host, err = openHost(c.Context, cache, nil); err != nil {
		remove()
	}
	return host, remove, err
}

// run simulates the trace with all policies concurrently.
func (s *workload) run(c *cli.Context, policies [][2]string) ([]*simulation.Result, error) {
	host, remove, err := openSimulationHost(c)
	if err != nil {
		return nil, err
	}
	defer remove()
	loader := newPolicyLoader(c, host)
	defer loader.close()
	configs, err := loader.loadAll(policies)
	if err != nil {
		return nil, err
	}
	results, finished := make([]*simulation.Result, len(policies)), make([]int, len(policies))
	bar := view.NewItemProgress(c.App.ErrWriter, len(policies)*len(s.trace.Jobs))
	defer bar.Finish()
	var drawing sync.Mutex
	group, ctx := errgroup.WithContext(c.Context)
	for i, config := range configs {
		group.Go(func() error {
			config.Nodes, config.Identities = s.nodes, s.identities
			config.Progress = func(jobs int) {
				drawing.Lock()
				defer drawing.Unlock()
				finished[i] = jobs
				done := 0
				for _, jobs := range finished {
					done += jobs
				}
				bar.Update(done)
			}
			var err error
			results[i], err = simulation.Run(ctx, s.trace, config)
			return err
		})
	}
	return results, group.Wait()
}

// gateFlag is an earlier name of --rule.
func gateFlag() cli.Flag {
	return &cli.StringSliceFlag{Name: "gate", Usage: "`FILE[=CONFIG.json]` like --rule (default: none)", Hidden: true}
}

func ruleFlag() cli.Flag {
	return &cli.StringSliceFlag{
		Name:  "rule",
		Usage: "`FILE[=CONFIG.json]` scheduling rule to run in front of each policy, in the order given; repeatable (default: none)",
	}
}
