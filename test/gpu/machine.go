package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"
)

const (
	cgroupMount = "/sys/fs/cgroup"

	// cgroupControllers exists only with version 2.
	cgroupControllers = cgroupMount + "/cgroup.controllers"

	// jobsCgroup is the parent of the jobs' cgroups on version 2, which an agent leaves for its successor.
	jobsCgroup = cgroupMount + "/rowel"
)

// gpu is a card, or a MIG instance in its place.
type gpu struct {
	uuid string // as CUDA has it, without "GPU-" or "MIG-"
	mig  bool
}

// output runs a command, and returns its standard output. The error has both outputs.
func output(command *exec.Cmd) (string, error) {
	var stdout, stderr strings.Builder
	command.Stdout, command.Stderr = &stdout, &stderr
	command.WaitDelay = time.Second
	if err := command.Run(); err != nil {
		said := strings.TrimSpace(stdout.String() + stderr.String())
		return stdout.String(), fmt.Errorf("%.200s: %w\n%s", strings.Join(command.Args, " "), err, said)
	}
	return strings.TrimSpace(stdout.String()), nil
}

// findGPUs asks the driver and not Rowel, whose answer is under test.
func findGPUs(ctx context.Context) ([]gpu, error) {
	list, err := output(exec.CommandContext(ctx, "nvidia-smi", "-L"))
	if err != nil {
		return nil, fmt.Errorf("no NVIDIA GPU found: run the test on a machine with one, and with its driver: %w", err)
	}
	gpus := parseList(list)
	if len(gpus) == 0 {
		return nil, fmt.Errorf("no NVIDIA GPU found: nvidia-smi -L printed %q", list)
	}
	return gpus, nil
}

var listedUUID = regexp.MustCompile(`\(UUID: (GPU|MIG)-([^)]+)\)`)

// parseList reads the output of "nvidia-smi -L", in which a card's MIG instances follow it.
func parseList(list string) (gpus []gpu) {
	for _, match := range listedUUID.FindAllStringSubmatch(list, -1) {
		next := gpu{uuid: match[2], mig: match[1] == "MIG"}
		if last := len(gpus) - 1; next.mig && last >= 0 && !gpus[last].mig {
			gpus = gpus[:last]
		}
		gpus = append(gpus, next)
	}
	return gpus
}

// gpuProcesses returns the IDs of the processes that compute on any GPU, as the driver knows them.
func gpuProcesses(ctx context.Context) ([]string, error) {
	pids, err := output(exec.CommandContext(ctx, "nvidia-smi", "--query-compute-apps=pid", "--format=csv,noheader"))
	return strings.Fields(pids), err
}

// requireUnusedGPUs protects other work, whose memory the cases would take.
func requireUnusedGPUs(ctx context.Context) error {
	pids, err := gpuProcesses(ctx)
	if err == nil && len(pids) > 0 {
		return fmt.Errorf("the GPUs are in use by the processes %s: drain the machine first", strings.Join(pids, ", "))
	}
	return err
}

// requireCgroup returns the reason to skip a case, unless root can use a cgroup controller. Version 2 filters devices
// without one.
func requireCgroup(controller string) error {
	const writable = 2 // W_OK
	dir := cgroupMount + "/" + controller
	if listed, err := os.ReadFile(cgroupControllers); err == nil {
		if controller != "devices" && !slices.Contains(strings.Fields(string(listed)), controller) {
			return skipped("requires the cgroup controller " + controller)
		}
		dir = cgroupMount
	}
	if err := syscall.Access(dir, writable); err != nil {
		return skipped(fmt.Sprintf("requires writable cgroups: %s: %v", dir, err))
	}
	return nil
}

// requirePrograms returns the reason to skip a case, unless all the programs are on PATH.
func requirePrograms(names ...string) error {
	for _, name := range names {
		if _, err := exec.LookPath(name); err != nil {
			return skipped("requires " + name)
		}
	}
	return nil
}

// requireWholeGPUs returns the reason to skip a case on a machine with MIG instances, which have no utilization.
func (c *cluster) requireWholeGPUs() error {
	if slices.ContainsFunc(c.gpus, func(g gpu) bool { return g.mig }) {
		return skipped("requires GPUs that are not in MIG mode")
	}
	return nil
}
