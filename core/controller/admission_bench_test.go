package controller

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"
	"google.golang.org/protobuf/encoding/protojson"

	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/config"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/test/testguest"
)

// BenchmarkAdmission compares durable submissions to two controllers in alternating rounds: one without an admission
// rule, and one with the shipped rule limits, which sets a default for every second job. The 16 clients have a JSON
// connection each, or share the Go client, which batches. rate-ratio is the rate with the rule as a part of the rate
// without it. cpu-ratio is the same by CPU time, clients included, and holds on a busy machine too.
func BenchmarkAdmission(b *testing.B) {
	const clients, round = 16, 1024
	for _, way := range []string{"json", "client"} {
		b.Run("way="+way, func(b *testing.B) {
			var submitters [2][clients]func(n int) error
			for side := range submitters {
				replica, client := siteController(b, side == 1)
				for i := range clients {
					submitters[side][i] = submitter(b, way, replica, client)
				}
			}
			var wall, cpu [2]time.Duration
			jobs := 0
			for b.Loop() {
				for side := range submitters {
					began, busy := time.Now(), processorTime(b)
					var group errgroup.Group
					for _, submit := range submitters[side] {
						group.Go(func() error { return submit(round / clients) })
					}
					if err := group.Wait(); err != nil {
						b.Fatal(err)
					}
					wall[side], cpu[side] = wall[side]+time.Since(began), cpu[side]+processorTime(b)-busy
				}
				jobs += round
			}
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(float64(jobs)/wall[0].Seconds(), "plain-submits/s")
			b.ReportMetric(float64(cpu[0].Microseconds())/float64(jobs), "plain-cpu-µs/job")
			b.ReportMetric(float64(wall[0])/float64(wall[1]), "rate-ratio")
			b.ReportMetric(float64(cpu[0])/float64(cpu[1]), "cpu-ratio")
		})
	}
}

// siteController starts a controller with four partitions.
func siteController(b *testing.B, limited bool) (*Controller, *api.Client) {
	replica, client := run(b, func(c *config.Config) { c.Raft.HeartbeatTimeout, c.Raft.ElectionTimeout = time.Second, time.Second })
	spec, seen, err := client.Spec(b.Context())
	if err != nil {
		b.Fatal(err)
	}
	for _, name := range []string{"gpu", "highmem", "long"} {
		spec.Partitions = append(spec.Partitions, core.Partition{Name: name, Nodes: name + "[001-100]", MaxTime: core.Duration(48 * time.Hour)})
	}
	if _, err := client.ReplaceSpec(b.Context(), spec, seen, false); err != nil {
		b.Fatal(err)
	}
	if limited {
		rule, _, err := client.InstallPlugin(b.Context(), testguest.Module(b, "plugins/admission/limits"), "", "", func(int) {})
		if err != nil {
			b.Fatal(err)
		}
		if _, _, err := client.ActivatePlugin(b.Context(), core.ActivatePlugin{
			Plugin: rule.Ref(),
			Config: `{"max": {"nodes": 64, "cpus": 4096, "time_seconds": 172800}, "default": {"time_seconds": 3600},
				"partitions": {"gpu": {"max": {"nodes": 4}}}}`,
		}); err != nil {
			b.Fatal(err)
		}
	}
	return replica, client
}

// siteJob returns a held job with a script of 1 KiB and 40 environment variables. Even ones have a time limit.
func siteJob(number int) core.Submission {
	job := submission()
	job.Spec.Name, job.Spec.WorkDir, job.Spec.Output = "align-sample", "/home/alice/projects/genome", "logs/%x-%j.out"
	job.Spec.CPUsPerTask, job.Spec.MemoryMiB, job.Spec.Hold = 8, 16384, true
	if number%2 == 0 {
		job.Spec.TimeLimit = 2 * time.Hour
	}
	job.Payload = core.Payload{Script: []byte("#!/bin/bash\n#SBATCH --cpus-per-task=8\n#SBATCH --mem=16G\nmodule load bwa samtools\n" +
		strings.Repeat(`bwa mem -t "$SLURM_CPUS_PER_TASK" ref/genome.fa reads/sample_1.fq.gz | samtools sort >out/sample.bam`+"\n", 9))}
	for i := range 40 {
		job.Payload.Environment = append(job.Payload.Environment, fmt.Sprintf("VARIABLE_%d=/opt/software/package-%[1]d/1.2.3/lib", i))
	}
	return job
}

// submitter returns a function that submits n jobs, one after another. The JSON client is bare, so that it takes
// little of the CPU time.
func submitter(b *testing.B, way string, replica *Controller, client *api.Client) func(n int) error {
	jobs := [2]core.Submission{siteJob(0), siteJob(1)}
	if way == "client" {
		return func(n int) (err error) {
			for i := 0; i < n && err == nil; i++ {
				_, err = client.Submit(b.Context(), api.NewRequestKey(), []core.Submission{jobs[i%2]})
			}
			return err
		}
	}
	var requests [2][]byte
	for i := range jobs {
		body, err := protojson.Marshal(&wire.SubmitRequest{Jobs: []*wire.Submission{wire.FromSubmission(&jobs[i])}})
		if err != nil {
			b.Fatal(err)
		}
		requests[i] = fmt.Appendf(nil, "POST /rowel.v1.JobService/Submit HTTP/1.1\r\nHost: rowel\r\n"+
			"Content-Type: application/json\r\nContent-Length: %d\r\n\r\n%s", len(body), body)
	}
	return func(n int) error {
		conn, err := net.Dial("unix", replica.SocketPath())
		if err != nil {
			return err
		}
		defer conn.Close()
		responses := bufio.NewReader(conn)
		for i := range n {
			if _, err := conn.Write(requests[i%2]); err != nil {
				return err
			}
			response, err := http.ReadResponse(responses, nil)
			if err != nil {
				return err
			}
			if answer, err := io.ReadAll(response.Body); err != nil || response.StatusCode != http.StatusOK {
				return fmt.Errorf("submit: %s: %s (%v)", response.Status, answer, err)
			}
		}
		return nil
	}
}
