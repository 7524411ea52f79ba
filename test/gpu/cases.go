package main

import "context"

// testCase begins on an idle node. It may leave jobs behind.
type testCase struct {
	name  string
	claim string
	run   func(*cluster, context.Context) error // the error can be a skipped
}

// allCases returns the cases in their order. The last ones change the cluster: they divide the GPUs into shards, and
// let a failed health check drain the node.
func allCases() []testCase {
	return []testCase{
		{"detection", "the node offers the GPUs that nvidia-smi lists", (*cluster).testDetection},
		{"allocation", "each job computes on the GPU that it was given", (*cluster).testAllocation},
		{"hidden", "CUDA finds no GPU in a job without GPUs", (*cluster).testHidden},
		{"isolation", "a job that ignores CUDA_VISIBLE_DEVICES finds only its own GPUs", (*cluster).testIsolation},
		{"cancellation", "after a cancellation, the next job finds the GPU's memory free", (*cluster).testCancellation},
		{"pinned-memory", "page-locked memory counts against --mem", (*cluster).testPinnedMemory},
		{"container", "a container gets its GPU and the driver through CDI", (*cluster).testContainer},
		{"nccl", "the tasks of a step sum a tensor with NCCL", (*cluster).testNCCL},
		{"gpu-check", "the health check gpu passes", (*cluster).testGPUCheck},
		{"kernel-log", "the health check kernel passes", (*cluster).testKernelLog},
		{"user-fault", "an illegal memory access fails the job, and not the node", (*cluster).testUserFault},
		{"usage", "sstat, sacct and seff have a job's GPU usage", (*cluster).testUsage},
		{"idle", "the automation idle cancels a job whose GPU is idle, and keeps a busy one", (*cluster).testIdle},
		{"shards", "two jobs with shards compute on one GPU", (*cluster).testShards},
		{"shard-usage", "each job on a shared GPU is charged its own memory", (*cluster).testShardUsage},
		{"full-load", "the health check gpu passes under load", (*cluster).testFullLoad},
	}
}
