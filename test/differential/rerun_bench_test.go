package differential

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/test/testenv"
	"github.com/rowelhq/rowel/test/testguest"
)

// BenchmarkCrashToRerun measures from the crash of a rank on a faulty node until all four ranks run again, on the other
// nodes and a spare. Both systems have the same job and health check. Rowel has heal, and Slurm an epilog that runs the
// check, drains the node and requeues the job. Each iteration starts a cluster.
func BenchmarkCrashToRerun(b *testing.B) {
	scripts, err := filepath.Abs("testdata/rerun")
	must(b, err)
	epilog := "Epilog=" + scripts + "/epilog.sh"
	for _, variant := range []struct {
		name, system        string
		settings, variables []string
	}{
		{name: "rowel", system: "rowel", variables: []string{"FAIL_AFTER=1"}},
		{name: "rowel-fail-after=3", system: "rowel", variables: []string{"FAIL_AFTER=3"}},
		{name: "slurm", system: "slurm", settings: []string{epilog}},
		{name: "slurm-cred_expire=5", system: "slurm", settings: []string{epilog, "AuthInfo=cred_expire=5"}},
	} {
		b.Run(variant.name, func(b *testing.B) {
			site := &scenario{
				Nodes: []string{"NodeName=n0 CPUs=1", "NodeName=n1 CPUs=1", "NodeName=n2 CPUs=1", "NodeName=n3 CPUs=1", "NodeName=n4 CPUs=1"},
				Settings: append(variant.settings,
					"PartitionName=main Nodes=ALL Default=YES", "HealthCheckProgram="+scripts+"/check.sh", "HealthCheckInterval=300"),
			}
			var delays []time.Duration
			for b.Loop() {
				delays = append(delays, crashToRerun(b, variant.system, site, append(variant.variables, "PLAYER="+scripts+"/play.sh")))
			}
			slices.Sort(delays)
			b.ReportMetric(delays[len(delays)/2].Seconds(), "p50-s")
			b.ReportMetric(slices.Max(delays).Seconds(), "longest-s")
			b.ReportMetric(0, "ns/op")
		})
	}
}

func crashToRerun(b *testing.B, system string, site *scenario, variables []string) time.Duration {
	dir := prepare(b, site)
	defer os.RemoveAll(dir)
	if system == "slurm" {
		variables = append(variables, slurmRoot(b))
	} else {
		variables = append(variables, "ROWEL="+testenv.Binary(b))
		testguest.LinkCodeCache(b, dir+"/ctl/cache")
		writeFile(b, dir+"/accounts.cfg", "Cluster - 'site'\nParent - 'root'\nUser - 'root':DefaultAccount='root'\n")
		writeFile(b, dir+"/qos.txt", "Name\nnormal\n")
	}
	runScript(b, dir, system, site, variables...)
	delay, err := time.ParseDuration(strings.TrimSpace(readFile(b, dir+"/delay")))
	must(b, err)
	return delay
}
