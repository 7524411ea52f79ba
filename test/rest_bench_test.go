package test

import (
	"fmt"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

// BenchmarkRESTJobs reports the CPU time of "rowel web" and the controller together for one list of 20,000 jobs.
func BenchmarkRESTJobs(b *testing.B) {
	const jobs, repeats = 20_000, 5
	c := newCluster(b, 1, "")
	for batch := range jobs / 500 {
		list := make([]core.Submission, 500)
		for i := range list {
			list[i] = c.script(fmt.Sprint("job-", batch, "-", i), "true")
		}
		c.submit(list...)
	}
	w := c.startWeb("", "")
	_, token := w.token(client.TokenRequest{Name: "reader"})
	server, leader := w.cmd.Process.Pid, c.leader().cmd.Process.Pid
	measure := func(name, path, text string, changes bool) {
		var used time.Duration
		for range repeats {
			if changes {
				c.submit(c.script("new", "true"))
			}
			before := usedBy(b, server) + usedBy(b, leader)
			w.want(200, text, "GET /slurm/"+path, "X-Slurm-User-Token: "+token)
			used += usedBy(b, server) + usedBy(b, leader) - before
		}
		b.ReportMetric(float64(used.Milliseconds())/repeats, "cpu-ms:"+name)
	}
	for v := 41; v <= 45; v++ {
		measure(fmt.Sprint("v0.0.", v), fmt.Sprintf("v0.0.%d/jobs", v), "job-0-0", true)
	}
	measure("unchanged", "v0.0.45/jobs", "job-0-0", false)
	measure("update_time", fmt.Sprint("v0.0.45/jobs?update_time=", time.Now().Add(time.Hour).Unix()), `"jobs":[]`, false)
	measure("state", "v0.0.45/jobs/state", "PENDING", true)
}
