package main

import (
	"context"
	"fmt"
	"strings"
)

// awaitPasses returns how often a health check has passed in a row, once that is at least least. A failure is an error.
func (c *cluster) awaitPasses(ctx context.Context, name string, least int) (passes int, _ error) {
	err := c.await(ctx, fmt.Sprintf("%d passes of the check %s", least, name), func() (string, bool, error) {
		report, err := c.node(ctx)
		for _, check := range report.Checks {
			if check.Name != name {
				continue
			}
			if check.Verdict == "unfit" {
				return "", false, fmt.Errorf("the check %s fails: %s", name, check.Reason)
			}
			if check.Verdict == "fit" {
				passes = check.InARow
			}
		}
		return fmt.Sprintf("%+v", report.Checks), passes >= least, err
	})
	return passes, err
}

func (c *cluster) testGPUCheck(ctx context.Context) error {
	_, err := c.awaitPasses(ctx, "gpu", 1)
	return err
}

func (c *cluster) testKernelLog(ctx context.Context) error {
	if c.unreadableLog != nil {
		return skipped("requires the kernel log, without which no case sees an Xid: " + c.unreadableLog.Error())
	}
	_, err := c.awaitPasses(ctx, "kernel", 1)
	return err
}

// testUserFault makes the driver log Xid 31. heal then runs the checks, which must not blame the node.
func (c *cluster) testUserFault(ctx context.Context) error {
	before, err := c.awaitPasses(ctx, "gpu", 1)
	if err != nil {
		return err
	}
	j, err := c.submit(ctx, "srun workload compute fault", "--gpus=1")
	if err != nil {
		return err
	}
	if err := j.awaitEnd(ctx, "FAILED"); err != nil {
		return err
	}
	if !strings.Contains(j.output(), "begin fault\nCUDA error 700 ") {
		return j.errorf("must fail with CUDA_ERROR_ILLEGAL_ADDRESS (700)")
	}
	if _, err := c.awaitPasses(ctx, "gpu", before+1); err != nil {
		return err
	}
	if _, err := c.complete(ctx, "srun workload compute", c.allGPUs()); err != nil {
		return err
	}
	attempts, err := c.run(ctx, "sacct", "--allocations", "--duplicates", "--noheader", "--parsable2", "--format=State", "--jobs="+j.id)
	if err == nil && attempts != "FAILED" {
		return j.errorf("has the attempts %q, want one that has failed", attempts)
	}
	return err
}

func (c *cluster) testFullLoad(ctx context.Context) error {
	j, err := c.begin(ctx, "busy", `srun workload fill busy "$STOP"`, "--gpus=1")
	if err != nil {
		return err
	}
	if _, err := c.run(ctx, "rowel", "plugin", "activate", "gpu", "--interval=1s"); err != nil {
		return err
	}
	before, err := c.awaitPasses(ctx, "gpu", 1)
	if err != nil {
		return err
	}
	if _, err := c.awaitPasses(ctx, "gpu", before+2); err != nil {
		return err
	}
	if err := c.recordGPUs(ctx, "busy"); err != nil {
		return err
	}
	if err := j.release(); err != nil {
		return err
	}
	return j.awaitEnd(ctx, "COMPLETED")
}
