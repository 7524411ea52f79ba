package simulatecmd

import (
	"fmt"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/core/simulation"
)

type packingOutput struct {
	Policy           string             `json:"policy"`            // the simulated policy
	GPUAllocation    float64            `json:"gpu_allocation"`    // mean of the runs
	GPUFragmentation float64            `json:"gpu_fragmentation"` // mean of the runs
	Runs             []packingRunOutput `json:"runs"`              // results by seed
}

type packingRunOutput struct {
	Seed             uint64  `json:"seed"`              // random seed
	Placed           int     `json:"placed"`            // jobs that started
	Dropped          int     `json:"dropped"`           // jobs that did not start on arrival
	GPUAllocation    float64 `json:"gpu_allocation"`    // fraction of the GPUs allocated at the end, from 0 to 1
	GPUFragmentation float64 `json:"gpu_fragmentation"` // fraction of the GPUs free but unusable at the end, from 0 to 1
	Fallbacks        uint64  `json:"fallbacks"`         // cycles in which the policy failed
}

// pack runs the packing test for each seed and policy, and prints the results.
func (s *workload) pack(c *cli.Context) error {
	host, remove, err := openSimulationHost(c)
	if err != nil {
		return err
	}
	defer remove()
	out, runs := s.output(nil, nil), c.Int("runs")
	out.Packing = make([]packingOutput, len(s.sides()))
	modules := newModules(c, host, false)
	for run := range runs {
		seed := c.Uint64("seed") + uint64(run)
		results, err := s.packOnce(c, modules.newLoader(), seed)
		if err != nil {
			return err
		}
		for i, r := range results {
			p := &out.Packing[i]
			p.Policy = r.Policy
			p.GPUAllocation += r.GPUs.Allocation / float64(runs)
			p.GPUFragmentation += r.GPUs.Fragmentation / float64(runs)
			p.Runs = append(p.Runs, packingRunOutput{seed, r.Placed, r.Dropped, r.GPUs.Allocation, r.GPUs.Fragmentation, r.Fallbacks})
		}
	}
	return command.Printf(c, out, "%s", packingText(out, c.Float64("fill")))
}

// packOnce loads the policies again, so that none remembers the jobs of another run.
func (s *workload) packOnce(c *cli.Context, loader *policyLoader, seed uint64) ([]*simulation.PackingResult, error) {
	trace, err := s.trace.Resample(s.baseline.Nodes, c.Float64("fill"), seed)
	if err != nil {
		return nil, err
	}
	defer loader.close()
	configs := make([]simulation.Config, len(s.sides()))
	for i, side := range s.sides() {
		if configs[i], err = loader.configOf(side); err != nil {
			return nil, err
		}
	}
	if err := loader.checkFeeds(); err != nil {
		return nil, err
	}
	bar := view.NewItemProgress(c.App.ErrWriter, len(configs)*len(trace.Jobs))
	defer bar.Finish()
	results := make([]*simulation.PackingResult, len(configs))
	for i, config := range configs {
		config.Progress = func(jobs int) { bar.Update(i*len(trace.Jobs) + jobs) }
		if results[i], err = simulation.Pack(c.Context, trace, config); err != nil {
			return nil, err
		}
	}
	return results, nil
}

func gpuPercent(fraction float64) string { return fmt.Sprintf("%.2f%%", 100*fraction) }

func packingText(out simulateOutput, fill float64) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%d jobs (%s) resampled to %.4g%% of %d GPUs on %d nodes\n\n",
		out.Jobs, out.Workload, 100*fill, out.GPUs, out.Nodes)
	table := view.NewTable(view.Left("POLICY"), view.Right("SEED"), view.Right("GPU-ALLOCATION"), view.Right("FRAGMENTATION"),
		view.Right("PLACED"), view.Right("DROPPED"), view.Right("FAILED-CYCLES"))
	for _, p := range out.Packing {
		for _, r := range p.Runs {
			table.Add(p.Policy, fmt.Sprint(r.Seed), gpuPercent(r.GPUAllocation), gpuPercent(r.GPUFragmentation),
				fmt.Sprint(r.Placed), fmt.Sprint(r.Dropped), fmt.Sprint(r.Fallbacks))
		}
		if len(p.Runs) > 1 {
			table.Add(p.Policy, "mean", gpuPercent(p.GPUAllocation), gpuPercent(p.GPUFragmentation), "", "", "")
		}
	}
	return b.String() + table.Text(true)
}
