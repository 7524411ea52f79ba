package controller

import (
	"cmp"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/activation"
	"github.com/rowelhq/rowel/core/consensus"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/core/scheduler"
)

// raftStates are the words of a member for what it is.
var raftStates = []string{"joining", "follower", "candidate", "leader", "shutdown"}

func raftState(c *Controller) map[string]float64 {
	values := make(map[string]float64)
	for _, state := range raftStates {
		values[state] = 0
	}
	values[strings.ToLower(c.member.Status().State)] = 1
	return values
}

func lastContact(c *Controller) map[string]float64 {
	heard := c.member.Status().LeaderContact
	if heard.IsZero() {
		return one(0)
	}
	return one(time.Since(heard).Seconds())
}

func raftIndexes(c *Controller) map[string]float64 {
	status := c.member.Status()
	return map[string]float64{
		"last":     float64(status.LastIndex),
		"commit":   float64(status.CommitIndex),
		"applied":  float64(status.AppliedIndex),
		"snapshot": float64(status.SnapshotIndex),
	}
}

func checkpointIndexes(c *Controller) map[string]float64 {
	status := c.member.Status()
	return map[string]float64{"noted": float64(status.CheckpointIndex), "agreed": float64(status.AgreedIndex)}
}

func membersByRole(c *Controller) map[string]float64 {
	values := map[string]float64{"leader": 0, "voter": 0, "non-voter": 0, "standby": 0}
	for _, s := range c.member.Status().Servers {
		values[s.Role()]++
	}
	return values
}

// ofMembers gives a figure for each member that has answered this leader, and none where
// this controller does not lead.
func ofMembers(figure func(consensus.Server) float64) func(*Controller) map[string]float64 {
	return func(c *Controller) map[string]float64 {
		values := make(map[string]float64)
		for _, s := range c.member.Status().Servers {
			if !s.LastContact.IsZero() {
				values[s.Name] = figure(s)
			}
		}
		return values
	}
}

func failureTolerance(c *Controller) map[string]float64 {
	if !c.leading() {
		return one(0)
	}
	return one(float64(quorumOf(c.member.Status().Servers).tolerance()))
}

func jobsByState(c *Controller) map[string]float64 {
	counts, values := c.store.View().Counts(), make(map[string]float64)
	for state := core.JobPending; state.Known(); state++ {
		values[state.String()] = float64(counts.Of(state))
	}
	return values
}

func nodesByState(c *Controller) map[string]float64 {
	values := make(map[string]float64)
	for _, state := range []core.NodeState{core.NodeIdle, core.NodeMixed, core.NodeAllocated, core.NodeDraining, core.NodeDrained, core.NodeDown} {
		values[string(state)] = 0
	}
	for node := range c.store.View().Nodes() {
		values[string(node.State())]++
	}
	return values
}

// ofPolicy gives a figure of the policy that decides.
func ofPolicy(figure func(policy) float64) func(*Controller) map[string]float64 {
	return func(c *Controller) map[string]float64 {
		decides := policy{c.registry.Deciding()}
		return map[string]float64{decides.Name(): figure(decides)}
	}
}

func policyStrikes(c *Controller) map[string]float64 {
	decides := policy{c.registry.Deciding()}
	values := make(map[string]float64)
	set := func(kind string, n uint64) { values[decides.Name()+labelSeparator+kind] = float64(n) }
	for _, kind := range plugin.FaultKinds() {
		set(string(kind), 0)
	}
	for _, kind := range scheduler.StrikeKinds() {
		set(kind, 0)
	}
	for kind, n := range decides.Stats().Strikes {
		set(string(kind), n)
	}
	return values
}

func pluginStates(c *Controller) map[string]float64 {
	values := make(map[string]float64)
	for _, state := range activation.StandingStates() {
		values[string(state)] = 0
	}
	for _, s := range c.registry.Standings() {
		if s.Index != 0 {
			values[string(s.State)]++
		}
	}
	return values
}

func checkVerdicts(c *Controller) map[string]float64 {
	values := make(map[string]float64)
	for check, verdicts := range c.health.Verdicts() {
		for verdict, nodes := range verdicts {
			values[check+labelSeparator+cmp.Or(string(verdict), "none")] = float64(nodes)
		}
	}
	return values
}

func admissionRulings(c *Controller) map[string]float64 {
	values := make(map[string]float64)
	for verdict, n := range c.registry.Rulings() {
		values[string(verdict)] = float64(n)
	}
	return values
}

func cyclePhases(c *Controller) map[string]float64 {
	total := c.scheduler.Stats().Total
	return map[string]float64{
		"picture": total.Picture.Seconds(),
		"policy":  total.Policy.Seconds(),
		"apply":   total.Apply.Seconds(),
	}
}

func queueByPartition(c *Controller) map[string]float64 {
	view, values := c.store.View(), make(map[string]float64)
	for _, partition := range view.Rules().Spec().Partitions {
		values[partition.Name+labelSeparator+core.JobPending.String()] = 0
		values[partition.Name+labelSeparator+core.JobRunning.String()] = 0
	}
	for partition, counts := range view.QueuedByPartition() {
		for state, n := range counts {
			if n > 0 {
				values[partition+labelSeparator+core.JobState(state).String()] = float64(n)
			}
		}
	}
	return values
}

func cpus(c *Controller) map[string]float64 {
	values := map[string]float64{"nodes": 0, "jobs": 0}
	for node := range c.store.View().Nodes() {
		if !node.Down {
			values["nodes"] += float64(node.Capacity.CPUs)
			values["jobs"] += float64(node.BusyCPUs())
		}
	}
	return values
}

// ofPlugins gives a figure for each plugin that this controller has ready. One that is in
// several places counts once, as the sum.
func ofPlugins(figure func(activation.Standing) float64) func(*Controller) map[string]float64 {
	return func(c *Controller) map[string]float64 {
		values := make(map[string]float64)
		for _, s := range c.registry.Standings() {
			values[s.PluginRef.String()] += figure(s)
		}
		return values
	}
}

// ofGPUJobs gives a figure for each running job that has it, and none where this controller does not lead.
// Scrapers are not authenticated, so they get no job that is hidden from a viewer.
func ofGPUJobs(figure func(core.GPUUsage) (float64, bool)) func(*Controller) map[string]float64 {
	return func(c *Controller) map[string]float64 {
		values := make(map[string]float64)
		if !c.leading() || c.store.View().Rules().Spec().Rights.OthersJobs == core.OthersHidden {
			return values
		}
		for job, usage := range c.health.GPUUsage() {
			if value, known := figure(usage); known {
				values[job.ID.String()] = value
			}
		}
		return values
	}
}

func busyGPUs(u core.GPUUsage) (float64, bool) { return float64(u.Percent) / 100, u.HasPercent }

func gpuMemory(u core.GPUUsage) (float64, bool) { return float64(u.MemoryMiB) * (1 << 20), u.HasMemory }
