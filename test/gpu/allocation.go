package main

import (
	"context"
	"fmt"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
)

// offeredGPUs matches the count of one type in the node's generic resources, such as "gpu:nvidia_h200:8".
var offeredGPUs = regexp.MustCompile(`\bgpu:[a-z][^:,]*:(\d+)`)

func (c *cluster) gres(ctx context.Context) (string, error) {
	return c.run(ctx, "sinfo", "--noheader", "--format=%G")
}

func (c *cluster) allGPUs() string { return "--gpus=" + strconv.Itoa(len(c.gpus)) }

func (c *cluster) testDetection(ctx context.Context) error {
	gres, err := c.gres(ctx)
	if err != nil {
		return err
	}
	offered := 0
	for _, match := range offeredGPUs.FindAllStringSubmatch(gres, -1) {
		count, _ := strconv.Atoi(match[1]) // it is digits
		offered += count
	}
	if offered != len(c.gpus) {
		return fmt.Errorf("the node offers %q, want %d GPUs with a type: see inspect.txt", gres, len(c.gpus))
	}
	return nil
}

// testAllocation runs a job on each GPU at the same time, as far as there are CPUs.
func (c *cluster) testAllocation(ctx context.Context) error {
	given := map[int]bool{}
	for range min(len(c.gpus), runtime.NumCPU()) {
		j, err := c.begin(ctx, "wait", `echo "number $SLURM_JOB_GPUS"; srun workload list compute wait "$STOP"`, "--gpus=1")
		if err != nil {
			return err
		}
		number, err := strconv.Atoi(strings.Join(j.values("number"), ","))
		if err != nil || number >= len(c.gpus) || given[number] {
			return j.errorf("has no GPU of its own in SLURM_JOB_GPUS")
		}
		given[number] = true
		if want := c.gpus[number].uuid; !slices.Equal(j.values("gpu"), []string{want}) {
			return j.errorf("must find only GPU %d of nvidia-smi, %s", number, want)
		}
	}
	return nil
}

func (c *cluster) testHidden(ctx context.Context) error {
	j, err := c.complete(ctx, `echo "variable ${CUDA_VISIBLE_DEVICES-unset}"; workload list; srun workload list`)
	if err != nil {
		return err
	}
	if len(j.values("gpu")) > 0 || !slices.Equal(j.values("variable"), []string{"NoDevFiles"}) {
		return j.errorf("must have CUDA_VISIBLE_DEVICES=NoDevFiles, and find no GPU")
	}
	return nil
}

func (c *cluster) testIsolation(ctx context.Context) error {
	if err := requireCgroup("devices"); err != nil {
		return err
	}
	const list = "env -u CUDA_VISIBLE_DEVICES workload list"
	for gpus, options := range [][]string{nil, {"--gpus=1"}} {
		j, err := c.complete(ctx, list+"; srun "+list, options...)
		if err != nil {
			return err
		}
		if len(j.values("gpu")) != 2*gpus {
			return j.errorf("must find %d GPUs in its script and in its step", gpus)
		}
	}
	return nil
}

// testCancellation gives both jobs all GPUs, so that the second waits for the first, and then uses the same one.
func (c *cluster) testCancellation(ctx context.Context) error {
	first, err := c.begin(ctx, "busy", `srun workload fill busy "$STOP"`, c.allGPUs())
	if err != nil {
		return err
	}
	second, err := c.submit(ctx, "srun workload fill compute", c.allGPUs())
	if err != nil {
		return err
	}
	if _, err := c.run(ctx, "scancel", first.id); err != nil {
		return err
	}
	if err := first.awaitEnd(ctx, "CANCELLED"); err != nil {
		return err
	}
	return second.awaitEnd(ctx, "COMPLETED")
}

// testPinnedMemory first shows that the limit has room for CUDA itself.
func (c *cluster) testPinnedMemory(ctx context.Context) error {
	if err := requireCgroup("memory"); err != nil {
		return err
	}
	j, err := c.submit(ctx, "workload pin 64 pin 1536", "--gpus=1", "--mem=1G")
	if err != nil {
		return err
	}
	if err := j.awaitEnd(ctx, "OUT_OF_MEMORY"); err != nil {
		return err
	}
	if !slices.Equal(j.values("end"), []string{"pin"}) {
		return j.errorf("must get the first allocation, and not the second")
	}
	return nil
}

const allReduce = `
import os, torch, torch.distributed as d
rank, tasks = int(os.environ["SLURM_PROCID"]), int(os.environ["SLURM_NTASKS"])
torch.cuda.set_device(rank)
d.init_process_group("nccl", init_method="file://" + os.environ["TMPDIR"] + "/nccl", rank=rank, world_size=tasks)
t = torch.ones(1, device="cuda")
d.all_reduce(t)
print("sum", int(t.item()))
d.destroy_process_group()
`

func (c *cluster) testNCCL(ctx context.Context) error {
	if err := c.requireWholeGPUs(); err != nil {
		return err
	}
	probe := c.command(ctx, "python3", "-c", "import torch.distributed as d; assert d.is_nccl_available()")
	if _, err := output(c.users[0].own(probe)); err != nil {
		return skipped("requires a python3 with PyTorch and NCCL, which the user " + c.users[0].name + " can run")
	}
	tasks := min(len(c.gpus), runtime.NumCPU())
	count := strconv.Itoa(tasks)
	j, err := c.complete(ctx, "srun python3 -c '"+allReduce+"'", "--ntasks="+count, "--gpus="+count)
	if err != nil {
		return err
	}
	if !slices.Equal(j.values("sum"), slices.Repeat([]string{count}, tasks)) {
		return j.errorf("must print the sum %d in each task", tasks)
	}
	return nil
}
