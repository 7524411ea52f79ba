package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
)

// record saves a command's output in the output directory. A failed command is a recording too, and no error.
func (c *cluster) record(ctx context.Context, file, name string, args ...string) error {
	text, err := c.command(ctx, name, args...).CombinedOutput()
	if err != nil {
		text = fmt.Appendf(text, "\n%s: %v\n", name, err)
	}
	return os.WriteFile(filepath.Join(c.output, file), text, 0o644)
}

// recordMachine runs before the first job.
func (c *cluster) recordMachine(ctx context.Context) error {
	capture := filepath.Join(c.output, "capture")
	return errors.Join(
		c.record(ctx, "version.txt", "rowel", "version"),
		c.record(ctx, "kernel.txt", "uname", "-srm"),
		c.record(ctx, "cgroups.txt", "grep", "cgroup", "/proc/self/mounts"),
		c.record(ctx, "nvidia-smi-list.txt", "nvidia-smi", "-L"),
		c.record(ctx, "nvidia-smi-topo.txt", "nvidia-smi", "topo", "-m"),
		c.record(ctx, "nvidia-smi-nvlink.txt", "nvidia-smi", "nvlink", "-s"),
		c.recordGPUs(ctx, "idle"),
		c.record(ctx, "inspect.txt", "rowel", "node", "inspect", "--config", c.path("config.hcl"), "--save", capture),
	)
}

// recordGPUs saves the outputs from which an agent can measure usage.
func (c *cluster) recordGPUs(ctx context.Context, state string) error {
	return errors.Join(
		c.record(ctx, "nvidia-smi-"+state+".xml", "nvidia-smi", "-q", "-x"),
		c.record(ctx, "nvidia-smi-"+state+"-pmon.txt", "nvidia-smi", "pmon", "-c", "1", "-s", "um"),
	)
}

// recordCluster runs after the last job. Of the kernel's log it keeps only the driver's lines.
func (c *cluster) recordCluster(ctx context.Context) error {
	const columns = "JobID,JobName%20,User,State,ExitCode,Elapsed,AllocTRES,MaxRSS,TRESUsageInMax,ConsumedEnergyRaw"
	return errors.Join(
		c.record(ctx, "config.hcl", "cat", c.path("config.hcl")),
		c.record(ctx, "status.txt", "rowel", "status"),
		c.record(ctx, "node.txt", "rowel", "node", "show"),
		c.record(ctx, "sacct.txt", "sacct", "--allusers", "--duplicates", "--parsable2", "--format="+columns),
		c.record(ctx, "dmesg.txt", "sh", "-c", "dmesg | grep -iE 'nvrm|nvidia'"),
		c.record(ctx, "jobs.txt", "sh", "-c", "tail -v -n 200 -- *.out"),
	)
}
