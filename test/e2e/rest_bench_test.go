package e2e

import (
	"fmt"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

// BenchmarkRESTJobs reports the CPU time of "rowel web", and of the controller, for one list of 20,000 jobs.
func BenchmarkRESTJobs(b *testing.B) {
	const jobs, repeats = 20_000, 3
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
	server, leader := w.cmd.Process.Pid, c.leader().daemon()
	measure := func(name, path, text string, changes bool) {
		var web, controller time.Duration
		for range repeats {
			if changes {
				c.submit(c.script("new", "true"))
			}
			web, controller = web-usedBy(b, server), controller-usedBy(b, leader)
			w.want(200, text, "GET /slurm/"+path, "X-Slurm-User-Token: "+token)
			web, controller = web+usedBy(b, server), controller+usedBy(b, leader)
		}
		b.ReportMetric(float64(web.Milliseconds())/repeats, "web-ms:"+name)
		b.ReportMetric(float64(controller.Milliseconds())/repeats, "controller-ms:"+name)
	}
	for v := 41; v <= 45; v++ {
		measure(fmt.Sprint("v0.0.", v), fmt.Sprintf("v0.0.%d/jobs", v), "job-0-0", true)
	}
	measure("unchanged", "v0.0.45/jobs", "job-0-0", false)
	measure("update_time", fmt.Sprint("v0.0.45/jobs?update_time=", time.Now().Add(time.Hour).Unix()), `"jobs":[]`, false)
	measure("state", "v0.0.45/jobs/state", "PENDING", true)
}
