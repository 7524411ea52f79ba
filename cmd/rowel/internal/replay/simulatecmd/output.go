package simulatecmd

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/internal/native/plugincmd"
	"github.com/rowelhq/rowel/cmd/rowel/internal/replay/comparison"
	"github.com/rowelhq/rowel/core/simulation"
)

// simulateOutput is the JSON output of simulate and assess.
type simulateOutput struct {
	Workload string            `json:"workload"` // source of the jobs
	Jobs     int               `json:"jobs"`     // number of jobs in the workload
	LeftOut  int               `json:"left_out"` // trace jobs that no figure counts: without a size, or not started and ended in the period
	Nodes    int               `json:"nodes"`    // number of simulated nodes
	CPUs     uint64            `json:"cpus"`     // total CPUs
	Policies []simulatedOutput `json:"policies"` // first runs of the baseline, then of the change; empty with --fill

	GPUs    uint64          `json:"gpus"`              // total GPUs
	Packing []packingOutput `json:"packing,omitempty"` // with --fill: results of --policy, then of --against

	Comparison *comparison.Report `json:"comparison,omitempty"` // recorded, simulated and changed waits; absent with --fill
}

type simulatedOutput struct {
	Policy             string                `json:"policy"`               // the simulated policy
	Jobs               int                   `json:"jobs"`                 // jobs that ran
	NeverStarted       int                   `json:"never_started"`        // jobs that were refused or never started
	MakespanSeconds    float64               `json:"makespan_seconds"`     // time from the first submission to the end of the last job
	Utilisation        float64               `json:"utilisation"`          // fraction of CPU time in use, from 0 to 1
	WaitMeanSeconds    float64               `json:"wait_mean_seconds"`    // mean wait
	WaitMedianSeconds  float64               `json:"wait_median_seconds"`  // median wait
	WaitP95Seconds     float64               `json:"wait_p95_seconds"`     // 95th percentile of the waits
	WaitP99Seconds     float64               `json:"wait_p99_seconds"`     // 99th percentile of the waits
	WaitLongestSeconds float64               `json:"wait_longest_seconds"` // longest wait
	BoundedSlowdown    float64               `json:"bounded_slowdown"`     // mean bounded slowdown
	Backfilled         int                   `json:"backfilled"`           // jobs that started before a job ahead of them
	Preemptions        int                   `json:"preemptions"`          // number of preemptions
	Fairness           float64               `json:"fairness"`             // Jain's index of the users' mean bounded slowdowns, from 0 to 1
	Cycles             uint64                `json:"cycles"`               // number of scheduling cycles
	Fallbacks          uint64                `json:"fallbacks"`            // cycles in which the policy failed
	PolicySeconds      float64               `json:"policy_seconds"`       // total time in the policy
	Fuel               int64                 `json:"fuel"`                 // total fuel
	Users              []simulatedUserOutput `json:"users"`                // results by user, highest usage first

	GPUAllocation    float64 `json:"gpu_allocation"`    // fraction of GPU time allocated, from 0 to 1
	GPUFragmentation float64 `json:"gpu_fragmentation"` // fraction of GPU time free but unusable, from 0 to 1

	Heterogeneous *heterogeneousOutput `json:"heterogeneous,omitempty"` // if heterogeneous jobs ran

	Operations *operationsOutput `json:"operations,omitempty"` // with automations, faults, checkpoints or preempting users
}

type heterogeneousOutput struct {
	Jobs               int     `json:"jobs"`                 // heterogeneous jobs that ran
	WaitMeanSeconds    float64 `json:"wait_mean_seconds"`    // their mean wait
	WaitLongestSeconds float64 `json:"wait_longest_seconds"` // their longest wait
}

type simulatedUserOutput struct {
	User            string  `json:"user"`              // user name
	Jobs            int     `json:"jobs"`              // jobs that ran
	CPUSeconds      float64 `json:"cpu_seconds"`       // allocated CPU time
	WaitMeanSeconds float64 `json:"wait_mean_seconds"` // mean wait
	BoundedSlowdown float64 `json:"bounded_slowdown"`  // mean bounded slowdown
}

// firstResults returns the result of each side's run with the recorded submission times.
func firstResults(replays *comparison.Input) (results []*simulation.Result) {
	if replays == nil {
		return nil
	}
	if results = append(results, &replays.Simulated.Runs[0].Result); replays.Changed != nil {
		results = append(results, &replays.Changed.Runs[0].Result)
	}
	return results
}

// output returns the JSON output. A packing test has neither replays nor a report.
func (s *workload) output(replays *comparison.Input, report *comparison.Report) simulateOutput {
	out := simulateOutput{
		Workload: s.title, Jobs: s.Measured(), LeftOut: s.LeftOut, Nodes: s.baseline.Size(), Policies: []simulatedOutput{}, Comparison: report,
	}
	out.CPUs, out.GPUs = s.baseline.capacity()
	for _, r := range firstResults(replays) {
		item := simulatedOutput{
			Policy: r.Policy, Jobs: r.Jobs, NeverStarted: r.Unfit, MakespanSeconds: r.Makespan.Seconds(),
			Utilisation:     r.Utilisation(),
			WaitMeanSeconds: r.Wait.Mean.Seconds(), WaitMedianSeconds: r.Wait.Median.Seconds(),
			WaitP95Seconds: r.Wait.P95.Seconds(),
			WaitP99Seconds: r.Wait.P99.Seconds(), WaitLongestSeconds: r.Wait.Most.Seconds(),
			BoundedSlowdown: r.Slowdown, Backfilled: r.Backfilled, Preemptions: r.Preemptions,
			Fairness: r.Fairness, Cycles: r.Cycles, Fallbacks: r.Fallbacks, PolicySeconds: r.PolicyTime.Seconds(),
			Fuel: r.Fuel, Users: []simulatedUserOutput{}, Operations: operationsOf(r),
			GPUAllocation: r.GPUs.Allocation, GPUFragmentation: r.GPUs.Fragmentation,
		}
		if r.Heterogeneous > 0 {
			item.Heterogeneous = &heterogeneousOutput{r.Heterogeneous, r.HeterogeneousWait.Mean.Seconds(), r.HeterogeneousWait.Most.Seconds()}
		}
		for _, user := range r.Users {
			item.Users = append(item.Users,
				simulatedUserOutput{user.Name, user.Jobs, user.CPUSeconds, user.Wait.Seconds(), user.Slowdown})
		}
		out.Policies = append(out.Policies, item)
	}
	return out
}

// titles names the results by their policies, unless their specifications differ.
func (s *workload) titles(results []*simulation.Result) []string {
	if s.changed != nil && s.changed.specName != s.baseline.specName {
		return []string{"simulated", "changed"}
	}
	return view.List(results, func(r *simulation.Result) string { return r.Policy })
}

// shownUsers limits the user table to the heaviest users.
const shownUsers = 10

func (s *workload) resultsText(results []*simulation.Result) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%d jobs (%s) on %d nodes with %d CPUs\n\n", s.Measured(), s.title, s.baseline.Size(), results[0].CPUs)
	components := slices.ContainsFunc(s.Requests, func(r simulation.Request) bool { return len(r.Parts) > 1 })
	figures := view.NewTable(view.Left(""))
	for _, title := range s.titles(results) {
		figures.Columns = append(figures.Columns, view.Right(title))
	}
	for _, line := range []struct {
		name string
		of   func(*simulation.Result) string
	}{
		{"jobs that ran", func(r *simulation.Result) string { return fmt.Sprint(r.Jobs) }},
		{"jobs that never started", func(r *simulation.Result) string { return fmt.Sprint(r.Unfit) }},
		{"makespan", func(r *simulation.Result) string { return view.Duration(r.Makespan) }},
		{"utilisation", func(r *simulation.Result) string { return fmt.Sprintf("%.1f%%", 100*r.Utilisation()) }},
		{"GPU allocation", func(r *simulation.Result) string { return gpuPercent(r.GPUs.Allocation) }},
		{"GPU fragmentation", func(r *simulation.Result) string { return gpuPercent(r.GPUs.Fragmentation) }},
		{"wait, mean", func(r *simulation.Result) string { return view.Duration(r.Wait.Mean) }},
		{"wait, median", func(r *simulation.Result) string { return view.Duration(r.Wait.Median) }},
		{"wait, p95", func(r *simulation.Result) string { return view.Duration(r.Wait.P95) }},
		{"wait, p99", func(r *simulation.Result) string { return view.Duration(r.Wait.P99) }},
		{"wait, longest", func(r *simulation.Result) string { return view.Duration(r.Wait.Most) }},
		{"heterogeneous jobs", func(r *simulation.Result) string { return fmt.Sprint(r.Heterogeneous) }},
		{"heterogeneous wait, mean", func(r *simulation.Result) string { return view.Duration(r.HeterogeneousWait.Mean) }},
		{"heterogeneous wait, longest", func(r *simulation.Result) string { return view.Duration(r.HeterogeneousWait.Most) }},
		{"bounded slowdown", func(r *simulation.Result) string { return fmt.Sprintf("%.2f", r.Slowdown) }},
		{"backfilled jobs", func(r *simulation.Result) string { return fmt.Sprint(r.Backfilled) }},
		{"preemptions", func(r *simulation.Result) string { return fmt.Sprint(r.Preemptions) }},
		{"fairness among users", func(r *simulation.Result) string { return fmt.Sprintf("%.3f", r.Fairness) }},
		{"cycles", func(r *simulation.Result) string { return fmt.Sprint(r.Cycles) }},
		{"failed cycles", func(r *simulation.Result) string { return fmt.Sprint(r.Fallbacks) }},
		{"policy time per cycle", func(r *simulation.Result) string {
			return fmt.Sprint(plugincmd.RoundTime(r.PolicyTime / time.Duration(max(r.Cycles, 1))))
		}},
	} {
		if results[0].GPUs.Count == 0 && strings.HasPrefix(line.name, "GPU") || !components && strings.HasPrefix(line.name, "heterogeneous") {
			continue
		}
		figures.Add(append([]string{line.name}, view.List(results, line.of)...)...)
	}
	b.WriteString(figures.Text(true))
	b.WriteString(operationsText(results))
	return b.String() + usersText(results)
}

// usersText formats the wait time and slowdown of the heaviest users under each policy.
func usersText(results []*simulation.Result) string {
	users := view.NewTable(view.Left("USER"), view.Right("JOBS"), view.Right("CPU-HOURS"))
	served := make([]map[string]simulation.User, len(results))
	for i, r := range results {
		users.Columns = append(users.Columns, view.Right("WAIT"), view.Right("SLOWDOWN"))
		served[i] = map[string]simulation.User{}
		for _, user := range r.Users {
			served[i][user.Name] = user
		}
	}
	for _, user := range results[0].Users[:min(len(results[0].Users), shownUsers)] {
		cells := []string{user.Name, fmt.Sprint(user.Jobs), fmt.Sprintf("%.0f", user.CPUSeconds/3600)}
		for i := range results {
			got := served[i][user.Name]
			cells = append(cells, view.Duration(got.Wait), fmt.Sprintf("%.2f", got.Slowdown))
		}
		users.Add(cells...)
	}
	return "\n" + users.Text(true)
}
