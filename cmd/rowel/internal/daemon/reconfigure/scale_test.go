package reconfigure

import (
	"fmt"
	"strings"
	"testing"
)

// A generator writes a line for each node, in each file. The time for a node must not grow with their number.
func BenchmarkReconfigure(b *testing.B) {
	for _, count := range []int{1000, 10_000} {
		b.Run(fmt.Sprint(count), func(b *testing.B) {
			var nodes, gres strings.Builder
			for i := range count {
				fmt.Fprintf(&nodes, "NodeName=g%d CPUs=8 RealMemory=%d Gres=gpu:4 Features=rack%d Topology=default:top:rack%[3]d\n",
					i, 8000+i%100, i/16)
				fmt.Fprintf(&gres, "NodeName=g%d Name=gpu Type=a File=/dev/nvidia[0-3]\n", i)
			}
			s := newSite(b)
			s.write("gres.conf", gres.String())
			s.write("topology.conf", "SwitchName=first Nodes=n[1-2]\nSwitchName=top Switches=first\n")
			for b.Loop() {
				s.reconfigure(powerSaving, "TopologyPlugin=topology/tree", nodes.String())
			}
			b.ReportMetric(float64(b.Elapsed().Microseconds())/float64(b.N*count), "µs/node")
		})
	}
}
