package simulatecmd

import (
	"fmt"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/core/simulation"
)

type operationsOutput struct {
	UsefulCPUHours   float64 `json:"useful_cpu_hours"`   // work that finished jobs kept
	LostCPUHours     float64 `json:"lost_cpu_hours"`     // allocated to jobs that hung, restarted, repeated work, failed or were cancelled
	PoweredNodeHours float64 `json:"powered_node_hours"` // time of nodes in any state but powered down
	IdleNodeHours    float64 `json:"idle_node_hours"`    // the part of it without a job
	Faults           int     `json:"faults"`             // node faults
	Boots            int     `json:"boots"`              // power-ups and reboots
	Restarts         int     `json:"restarts"`           // restarts of jobs, including those after a preemption
	Cancelled        int     `json:"cancelled"`          // jobs that an automation cancelled
	Actions          int     `json:"actions"`            // actions that automations proposed
	RefusedActions   int     `json:"refused_actions"`    // those that were refused

	Outages             int     `json:"outages"`               // shared outages
	FailedJobs          int     `json:"failed_jobs"`           // those of --failing-jobs that ended
	HealthyNodesDrained int     `json:"healthy_nodes_drained"` // kept drained for an hour without a fault, an outage or a job
	InterruptedJobs     int     `json:"interrupted_jobs"`      // requeued by an automation while they made progress
	InterruptedCPUHours float64 `json:"interrupted_cpu_hours"` // the part of the lost ones that this cost

	UsefulTime map[string]float64 `json:"useful_time"` // by user: fraction of the time from submission to end spent on useful work
}

func operationsOf(r *simulation.Result) *operationsOutput {
	o := r.Operations
	if o == nil {
		return nil
	}
	return &operationsOutput{
		UsefulCPUHours: r.Busy / 3600, LostCPUHours: max(o.Allocated-r.Busy, 0) / 3600,
		PoweredNodeHours: o.Powered / 3600, IdleNodeHours: o.Idle / 3600, Faults: o.Faults, Boots: o.Boots,
		Restarts: o.Restarts, Cancelled: o.Cancelled, Actions: o.Actions, RefusedActions: o.Refused, UsefulTime: o.UsefulTime,
		Outages: o.Outages, FailedJobs: o.Failed, HealthyNodesDrained: o.HealthyDrained,
		InterruptedJobs: o.Interrupted, InterruptedCPUHours: o.InterruptedWork / 3600,
	}
}

// operationsText formats the figures of a simulation with operationsFlags.
func operationsText(results []*simulation.Result) string {
	if results[0].Operations == nil {
		return ""
	}
	table := view.NewTable(view.Left(""))
	for _, r := range results {
		table.Columns = append(table.Columns, view.Right(r.Policy))
	}
	add := func(name, format string, of func(*operationsOutput) any) {
		cells := []string{name}
		for _, r := range results {
			cells = append(cells, fmt.Sprintf(format, of(operationsOf(r))))
		}
		table.Add(cells...)
	}
	add("useful CPU-hours", "%.1f", func(o *operationsOutput) any { return o.UsefulCPUHours })
	add("lost CPU-hours", "%.1f", func(o *operationsOutput) any { return o.LostCPUHours })
	add("powered node-hours", "%.1f", func(o *operationsOutput) any { return o.PoweredNodeHours })
	add("idle node-hours", "%.1f", func(o *operationsOutput) any { return o.IdleNodeHours })
	add("node faults", "%d", func(o *operationsOutput) any { return o.Faults })
	add("node boots", "%d", func(o *operationsOutput) any { return o.Boots })
	add("job restarts", "%d", func(o *operationsOutput) any { return o.Restarts })
	add("cancelled jobs", "%d", func(o *operationsOutput) any { return o.Cancelled })
	add("actions", "%d", func(o *operationsOutput) any { return o.Actions })
	add("refused actions", "%d", func(o *operationsOutput) any { return o.RefusedActions })
	add("shared outages", "%d", func(o *operationsOutput) any { return o.Outages })
	add("failed jobs", "%d", func(o *operationsOutput) any { return o.FailedJobs })
	add("healthy nodes drained", "%d", func(o *operationsOutput) any { return o.HealthyNodesDrained })
	add("interrupted jobs", "%d", func(o *operationsOutput) any { return o.InterruptedJobs })
	add("interrupted CPU-hours", "%.1f", func(o *operationsOutput) any { return o.InterruptedCPUHours })
	for _, user := range results[0].Users[:min(len(results[0].Users), shownUsers)] {
		add("useful time, "+user.Name, "%.2f%%", func(o *operationsOutput) any { return 100 * o.UsefulTime[user.Name] })
	}
	return "\n" + table.Text(true)
}
