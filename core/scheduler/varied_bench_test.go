package scheduler_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

// BenchmarkVariedQueue compares cycles on the larger cluster of BenchmarkGrowth, divided into four partitions, when
// every job has an option with a value of its own. The target for each ratio to plain jobs is at most 2. Run it with
// -benchtime=1x.
func BenchmarkVariedQueue(b *testing.B) {
	rules := core.ClusterSpec{Priority: core.PriorityRules{Age: 1000, FairShare: 10_000, JobSize: 100}}
	for i := range 4 {
		nodes := fmt.Sprintf("n[%d-%d]", *growthNodes*i/4, *growthNodes*(i+1)/4-1)
		rules.Partitions = append(rules.Partitions, core.Partition{Name: fmt.Sprint("p", i), Nodes: nodes, Default: i == 0})
	}
	plain := map[string]float64{}
	for _, queue := range variedQueues {
		b.Run(queue.name, func(b *testing.B) {
			report := func(unit string, value float64) {
				if b.ReportMetric(value, unit); queue.name == "plain" {
					plain[unit] = value
				} else if plain[unit] > 0 {
					b.ReportMetric(value/plain[unit], unit+"-ratio")
				}
			}
			before := liveMegabytes()
			l := newBusyCluster(b, *growthNodes, func(l *busyCluster) {
				l.must(core.ReplaceSpec{Spec: rules, By: "root", Bills: true})
				l.vary = func(spec *core.JobSpec) {
					spec.Partition = fmt.Sprint("p", l.serial/100%4)
					queue.vary(l, spec)
				}
			})
			b.ReportMetric(0, "ns/op")
			report("state-MB", liveMegabytes()-before)
			report("caches-MB", l.settle(rules))
			for _, step := range growthSteps {
				if slices.Contains([]string{"idle", "submission", "turnover", "drain", "first"}, step.name) {
					ms, _ := l.measure(step)
					report(step.name+"-ms", ms)
				}
			}
		})
	}
}

var variedQueues = []struct {
	name string
	vary func(*busyCluster, *core.JobSpec)
}{
	{"plain", func(*busyCluster, *core.JobSpec) {}},
	{"deadlines", func(l *busyCluster, spec *core.JobSpec) {
		spec.Terms = &core.Terms{End: start.Add(100*time.Hour + time.Duration(l.serial)*time.Second)}
	}},
	{"partitions", func(l *busyCluster, spec *core.JobSpec) {
		second := (l.serial/100 + 1 + l.random.IntN(3)) % 4
		spec.Terms = &core.Terms{Partitions: fmt.Sprint(spec.Partition, ",p", second)}
	}},
	{"lines", func(l *busyCluster, spec *core.JobSpec) {
		spec.Origin = &core.Origin{Line: fmt.Sprint("sbatch --time=1:00:00 run.sh --case ", l.serial)}
	}},
}
