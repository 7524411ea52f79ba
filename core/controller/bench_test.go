package controller

import (
	"context"
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/config"
)

// BenchmarkSubmit measures durable submissions a second on one replica with everything
// that it runs, one job each: proposed beside the core, and over its Unix socket by
// clients in the same process. xR is the multiple of the disk's own rate of 4 KiB writes
// with fdatasync, one after the other, measured right after. cpu-µs/op is the processor
// time of everything, clients included: it holds on a busy machine, too.
func BenchmarkSubmit(b *testing.B) {
	for _, way := range []string{"propose", "api"} {
		for _, clients := range []int{1, 16, 256} {
			b.Run(fmt.Sprintf("way=%s/clients=%d", way, clients), func(b *testing.B) {
				replica, client := run(b, func(c *config.Config) {
					c.Raft.HeartbeatTimeout, c.Raft.ElectionTimeout = time.Second, time.Second
				})
				job := submission()
				submit := func(ctx context.Context) error {
					_, err := client.Submit(ctx, api.NewRequestKey(), []core.Submission{job})
					return err
				}
				if way == "propose" {
					submit = func(ctx context.Context) error {
						_, err := replica.member.Propose(ctx, core.SubmitJobs{RequestKey: api.NewRequestKey(), Jobs: []core.Submission{job}})
						return err
					}
				}
				var left atomic.Int64
				left.Store(int64(b.N))
				var group sync.WaitGroup
				b.ResetTimer()
				busy := processorTime(b)
				for range clients {
					group.Go(func() {
						for left.Add(-1) >= 0 {
							if err := submit(b.Context()); err != nil {
								b.Error(err)
								return
							}
						}
					})
				}
				group.Wait()
				b.StopTimer()
				b.ReportMetric(float64((processorTime(b)-busy).Microseconds())/float64(b.N), "cpu-µs/op")
				rate := float64(b.N) / b.Elapsed().Seconds()
				b.ReportMetric(rate, "submits/s")
				b.ReportMetric(rate/syncRate(b, replica.config.DataDir), "xR")
			})
		}
	}
}

// BenchmarkSubmitArray measures how long a client waits until an array of 100,000 elements is on disk.
func BenchmarkSubmitArray(b *testing.B) {
	_, client := run(b, func(*config.Config) {})
	job := submission()
	elements, err := core.ParseArray("0-99999%100")
	if err != nil {
		b.Fatal(err)
	}
	job.Spec.Array = elements
	for b.Loop() {
		if _, err := client.Submit(b.Context(), api.NewRequestKey(), []core.Submission{job}); err != nil {
			b.Fatal(err)
		}
	}
}

// processorTime returns how long this process has kept processors busy.
func processorTime(b *testing.B) time.Duration {
	b.Helper()
	var usage unix.Rusage
	if err := unix.Getrusage(unix.RUSAGE_SELF, &usage); err != nil {
		b.Fatal(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// syncRate returns the rate of 4 KiB writes with fdatasync, in 1/s, in the directory.
func syncRate(b *testing.B, dir string) float64 {
	b.Helper()
	file, err := os.CreateTemp(dir, "sync")
	if err != nil {
		b.Fatal(err)
	}
	defer file.Close()
	page := make([]byte, 4096)
	count, began := 0, time.Now()
	for ; time.Since(began) < time.Second; count++ {
		if _, err := file.Write(page); err != nil {
			b.Fatal(err)
		}
		if err := unix.Fdatasync(int(file.Fd())); err != nil {
			b.Fatal(err)
		}
	}
	return float64(count) / time.Since(began).Seconds()
}
