package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
)

func (c *cluster) testUsage(ctx context.Context) error {
	if err := c.requireWholeGPUs(); err != nil {
		return err
	}
	least := usage{percent: 50, mib: 1024}
	j, err := c.begin(ctx, "busy", `srun workload hold 1024 busy "$STOP"`, "--gpus=1")
	if err != nil {
		return err
	}
	if _, err := j.awaitUsage(ctx, least); err != nil {
		return err
	}
	if err := j.release(); err != nil {
		return err
	}
	if err := j.awaitEnd(ctx, "COMPLETED"); err != nil {
		return err
	}

	stored, err := j.usage(ctx, "sacct")
	if err != nil {
		return err
	}
	if !stored.reaches(least) || stored.percent > 100 {
		return j.errorf("has %v in sacct, want at least %v and at most 100%%", stored, least)
	}
	report, err := c.run(ctx, "seff", j.id)
	if err != nil {
		return err
	}
	if !strings.Contains(report, "GPU Efficiency: ") || strings.Contains(report, "GPU Efficiency: 0.00%") {
		return fmt.Errorf("seff shows no use of the GPU:\n%s", report)
	}
	return nil
}

const idleConfig = `{"interval_seconds": 1, "warn_seconds": 1, "grace_seconds": 1}`

// testIdle uses a sleeping job without GPUs as its clock: once that is cancelled, the busy job has been watched for as long.
// With one GPU, the job that leaves its GPU idle runs after the busy one.
func (c *cluster) testIdle(ctx context.Context) (err error) {
	if err := c.requireWholeGPUs(); err != nil {
		return err
	}
	busy, err := c.begin(ctx, "busy", `srun workload busy "$STOP"`, "--gpus=1")
	if err != nil {
		return err
	}
	if _, err := busy.awaitUsage(ctx, usage{percent: 50}); err != nil {
		return err
	}
	clock, err := c.submit(ctx, `workload wait "$STOP"`)
	if err != nil {
		return err
	}
	idle, err := c.submit(ctx, `while :; do ls >/dev/null; sleep 0.01; done`, "--gpus=1") // its CPU is not idle
	if err != nil {
		return err
	}

	if err := os.WriteFile(c.path("idle.json"), []byte(idleConfig), 0o644); err != nil {
		return err
	}
	_, err = c.run(ctx, "rowel", "plugin", "activate", "idle", "--config", c.path("idle.json"), "--grant=action:notify", "--grant=action:cancel")
	if err != nil {
		return err
	}
	defer func() { // also after a timeout: it would cancel the jobs of later cases
		_, failure := c.run(context.WithoutCancel(ctx), "rowel", "plugin", "deactivate", "idle")
		err = errors.Join(err, failure)
	}()

	if err := clock.awaitEnd(ctx, "CANCELLED"); err != nil {
		return err
	}
	if err := busy.release(); err != nil {
		return err
	}
	if err := busy.awaitEnd(ctx, "COMPLETED"); err != nil {
		return err
	}
	return idle.awaitEnd(ctx, "CANCELLED")
}

// sockets matches the end of "gpu:nvidia_h200:8(S:0-1)".
var sockets = regexp.MustCompile(`\([^)]*\)`)

// divideGPUs restarts the agent with two shards on each GPU, unless it has them.
func (c *cluster) divideGPUs(ctx context.Context) error {
	gres, err := c.gres(ctx)
	if err != nil || strings.Contains(gres, "shard:") {
		return err
	}
	if err := c.configure(fmt.Sprintf(`gres = "%s,shard:%d"`, sockets.ReplaceAllString(gres, ""), 2*len(c.gpus))); err != nil {
		return err
	}
	if err := c.agent.stop(); err != nil {
		return err
	}
	if c.agent, err = c.startDaemon("agent"); err != nil {
		return err
	}
	return c.await(ctx, "the node to offer shards", func() (string, bool, error) {
		gres, err := c.gres(ctx)
		return gres, strings.Contains(gres, "shard:"), err
	})
}

// The memory of the two jobs that share a GPU. CUDA adds the same amount to each.
const smallMiB, largeMiB = 128, 1152

// share starts two jobs with a shard each, which then wait.
func (c *cluster) share(ctx context.Context) (small, large *job, err error) {
	const script = `srun sh -c 'echo "pid $$"; exec workload list compute hold %d wait "$STOP"'`
	if err := c.divideGPUs(ctx); err != nil {
		return nil, nil, err
	}
	if small, err = c.begin(ctx, "wait", fmt.Sprintf(script, smallMiB), "--gres=shard:1"); err != nil {
		return nil, nil, err
	}
	large, err = c.begin(ctx, "wait", fmt.Sprintf(script, largeMiB), "--gres=shard:1")
	return small, large, err
}

func (c *cluster) testShards(ctx context.Context) error {
	small, large, err := c.share(ctx)
	if err != nil {
		return err
	}
	if first := small.values("gpu"); len(first) != 1 || !slices.Equal(large.values("gpu"), first) {
		return large.errorf("must find the one GPU of job %s, which found %q", small.id, first)
	}
	return c.recordGPUs(ctx, "shared")
}

func (c *cluster) testShardUsage(ctx context.Context) error {
	small, large, err := c.share(ctx)
	if err != nil {
		return err
	}
	pids, err := gpuProcesses(ctx)
	if err != nil {
		return err
	}
	if !slices.Contains(pids, strings.Join(large.values("pid"), "")) {
		return skipped("requires the host's PID namespace: nvidia-smi does not list the jobs' processes")
	}
	more, err := large.awaitUsage(ctx, usage{mib: largeMiB})
	if err != nil {
		return err
	}
	less, err := small.awaitUsage(ctx, usage{mib: smallMiB})
	if err != nil {
		return err
	}
	const toleranceMiB = 128
	if excess := more.mib - less.mib - (largeMiB - smallMiB); excess < -toleranceMiB || excess > toleranceMiB {
		return fmt.Errorf("the jobs have %g and %g MiB in sstat, but allocated %d and %d", less.mib, more.mib, smallMiB, largeMiB)
	}
	return nil
}
