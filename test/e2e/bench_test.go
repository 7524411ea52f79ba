package e2e

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
)

// BenchmarkSubmit measures durable submissions through the API of real controllers, one
// job a request, from so many clients at once. xR is the rate as a multiple of R, what the same disk
// does of bare fdatasync right before and after, both by their medians: a disk that others use
// too stands still now and then. docs/benchmarks.md has the figures.
func BenchmarkSubmit(b *testing.B) {
	for _, controllers := range []int{1, 3} {
		for _, clients := range []int{1, 16, 256} {
			b.Run(fmt.Sprintf("replicas=%d/clients=%d", controllers, clients), func(b *testing.B) {
				c := newCluster(b, controllers, "")
				job := c.script("bench", "true")
				leader, err := api.New([]string{c.leader().api}, api.WithRetryTimeout(30*time.Second))
				if err != nil {
					b.Fatal(err)
				}
				defer leader.Close()
				latencies := make([]time.Duration, b.N)
				var next atomic.Int64
				var group sync.WaitGroup
				syncs := syncTimes(b, c.dir)
				b.ResetTimer()
				for range clients {
					group.Go(func() {
						for {
							i := next.Add(1) - 1
							if i >= int64(b.N) {
								return
							}
							began := time.Now()
							if _, err := leader.Submit(context.Background(), api.NewRequestKey(), []core.Submission{job}); err != nil {
								b.Error(err)
								return
							}
							latencies[i] = time.Since(began)
						}
					})
				}
				group.Wait()
				b.StopTimer()
				report(b, "submits/s", latencies)
				syncs = append(syncs, syncTimes(b, c.dir)...)
				slices.Sort(syncs)
				b.ReportMetric(float64(clients)*float64(syncs[len(syncs)/2])/float64(latencies[len(latencies)/2]), "xR")
			})
		}
	}
}

// BenchmarkTrueJobs measures jobs of /bin/true from submission to their durable end, with real
// processes and output files on one agent of eight slots, and what of the processors' time each takes: that
// says more where others use them too.
func BenchmarkTrueJobs(b *testing.B) {
	c := newCluster(b, 1, "")
	agent := c.addAgent("n1", 8)
	job := c.script("true", "")
	job.Payload, job.Spec.Output = core.Payload{Argv: []string{"/bin/true"}}, "true-%j.out"
	c.finish(c.submit(slices.Repeat([]core.Submission{job}, 8)...)[7], hangTimeout) // starts what is kept for the next jobs
	controller, node := c.replicas[0].daemon(), func() []int { return append(childrenOf(b, agent.daemon()), agent.daemon()) }
	before, beforeJobs := usedBy(b, controller), usedBy(b, node()...)
	b.ResetTimer()
	var last core.JobID
	for left := b.N; left > 0; {
		batch := min(left, 500)
		last = c.submit(slices.Repeat([]core.Submission{job}, batch)...)[batch-1]
		left -= batch
	}
	c.finish(last, 5*time.Minute)
	eventually(b, hangTimeout, "those before the last are over", func() bool {
		left, err := c.client.Jobs(b.Context(), api.JobFilter{})
		return err == nil && len(left) == 0
	})
	b.StopTimer()
	b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "jobs/s")
	b.ReportMetric(milliseconds(usedBy(b, controller)-before)/float64(b.N), "controller-ms/job")
	b.ReportMetric(milliseconds(usedBy(b, node()...)-beforeJobs)/float64(b.N), "node-ms/job")
	b.ReportMetric(milliseconds(bareProcess(b)), "bare-ms/job")
	b.ReportMetric(0, "ns/op")
	jobs, err := c.client.Jobs(b.Context(), api.JobFilter{States: []core.JobState{core.JobCompleted}, All: true})
	if err != nil || len(jobs) < b.N {
		b.Errorf("%d jobs completed of %d (%v)", len(jobs), b.N, err)
	}
}

// bareProcess returns what of the processors' time /bin/true takes by itself: no node can do with less.
func bareProcess(b *testing.B) (used time.Duration) {
	b.Helper()
	const times = 200
	for range times {
		bare := exec.Command("/bin/true")
		if err := bare.Run(); err != nil {
			b.Fatal(err)
		}
		used += bare.ProcessState.UserTime() + bare.ProcessState.SystemTime()
	}
	return used / times
}

// BenchmarkSubmitToStart measures one job at a time on an idle cluster: from the call that
// submits it until its process runs (start), and until its end is known to who waits (end).
func BenchmarkSubmitToStart(b *testing.B) {
	c := newCluster(b, 1, "")
	c.addAgent("n1", 2)
	job := c.script("clock", "")
	job.Payload = core.Payload{Argv: []string{"/bin/date", "+%s%N"}}
	job.Spec.Output = "start-%j"
	started, ended := make([]time.Duration, b.N), make([]time.Duration, b.N)
	b.ResetTimer()
	for i := range b.N {
		began := time.Now()
		id := c.submit(job)[0]
		c.finish(id, hangTimeout)
		ended[i], started[i] = time.Since(began), c.clockOf(id).Sub(began)
	}
	b.StopTimer()
	slices.Sort(started)
	b.ReportMetric(milliseconds(started[len(started)/2]), "start-p50-ms")
	b.ReportMetric(milliseconds(started[len(started)*99/100]), "start-p99-ms")
	report(b, "jobs/s", ended)
}

func report(b *testing.B, unit string, latencies []time.Duration) {
	slices.Sort(latencies)
	b.ReportMetric(float64(len(latencies))/b.Elapsed().Seconds(), unit)
	b.ReportMetric(milliseconds(latencies[len(latencies)/2]), "p50-ms")
	b.ReportMetric(milliseconds(latencies[len(latencies)*99/100]), "p99-ms")
	b.ReportMetric(0, "ns/op")
}

// syncTimes returns how long it takes to append a page to a file of the directory and sync it, again and again for a
// second: what a log takes that waits for the disk once an entry.
func syncTimes(b *testing.B, dir string) []time.Duration {
	b.Helper()
	file, err := os.CreateTemp(dir, "sync")
	if err != nil {
		b.Fatal(err)
	}
	defer file.Close()
	page := make([]byte, 4096)
	var times []time.Duration
	for began := time.Now(); time.Since(began) < time.Second; {
		start := time.Now()
		if _, err := file.Write(page); err != nil {
			b.Fatal(err)
		}
		if err := unix.Fdatasync(int(file.Fd())); err != nil {
			b.Fatal(err)
		}
		times = append(times, time.Since(start))
	}
	return times
}
