/*
 * A stand-in for the driver's libcuda, with two GPUs. The workload is linked against it, and runs on it in CI.
 *
 * Its directory has the device files nvidia0 and nvidia1, which are never opened: access(2) obeys the devices cgroup too.
 * A process that uses a GPU has the locked file processes/PID there, with "GPU MIB BUSY_UNTIL" for nvidia-smi.sh.
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <time.h>
#include <unistd.h>

#include "cuda.h"

enum { GPUS = 2, TOTAL_MIB = 4096, LONG_KERNEL = 1000 };

static int visible[GPUS], count, gpu, record = -1;
static size_t held_mib;
static CUresult failure;

/* beside returns the path of a numbered file in this library's directory, which differs in a container. */
static const char *beside(const char *name, int number)
{
	static char path[4096];
	Dl_info library;
	if (!dladdr(path, &library))
		abort();
	int length = strrchr(library.dli_fname, '/') - library.dli_fname;
	snprintf(path, sizeof path, "%.*s/%s%d", length, library.dli_fname, name, number);
	return path;
}

static void publish(time_t busy_until)
{
	char line[64];
	int length = snprintf(line, sizeof line, "%d %8zu %12lld\n", gpu, held_mib, (long long)busy_until);
	if (pwrite(record, line, length, 0) != length)
		abort();
}

/* As in the driver, numbers count the accessible GPUs, and the first invalid one ends the list. */
CUresult cuInit(unsigned flags)
{
	int accessible[GPUS], found = 0;
	const char *wanted = getenv("CUDA_VISIBLE_DEVICES");
	for (int i = 0; i < GPUS; i++) {
		if (access(beside("nvidia", i), R_OK | W_OK) == 0)
			accessible[found++] = i;
	}
	count = 0;
	for (const char *at = wanted ? wanted : "0,1"; count < found && *at >= '0' && *at < '0' + found; at += at[1] ? 2 : 1)
		visible[count++] = accessible[*at - '0'];
	return count > 0 ? CUDA_SUCCESS : CUDA_ERROR_NO_DEVICE;
}

CUresult cuDeviceGetCount(int *result)
{
	*result = count;
	return CUDA_SUCCESS;
}

CUresult cuDeviceGet(CUdevice *device, int ordinal)
{
	*device = visible[ordinal];
	return CUDA_SUCCESS;
}

CUresult cuDeviceGetUuid_v2(CUuuid *uuid, CUdevice device)
{
	*uuid = (CUuuid){.bytes[15] = device};
	return CUDA_SUCCESS;
}

CUresult cuDevicePrimaryCtxRetain(void **context, CUdevice device)
{
	const char *path = beside("processes/", getpid());
	unlink(path); /* of another user's earlier process with this ID */
	record = open(path, O_WRONLY | O_CREAT, 0644);
	if (record < 0 || flock(record, LOCK_EX) != 0)
		abort();
	gpu = device;
	publish(0);
	return CUDA_SUCCESS;
}

CUresult cuCtxSetCurrent(void *context) { return CUDA_SUCCESS; }

CUresult cuCtxSynchronize(void) { return failure; }

CUresult cuMemGetInfo_v2(size_t *available, size_t *total)
{
	*total = (size_t)TOTAL_MIB << 20;
	*available = *total - (held_mib << 20);
	return CUDA_SUCCESS;
}

/* Only one process at a time can have over half of a GPU's memory. */
CUresult cuMemAlloc_v2(CUdeviceptr *address, size_t bytes)
{
	if ((bytes >> 20) > TOTAL_MIB / 2) {
		int lock = open(beside("memory", gpu), O_RDONLY);
		if (flock(lock, LOCK_EX | LOCK_NB) != 0)
			return CUDA_ERROR_OUT_OF_MEMORY;
	}
	*address = (CUdeviceptr)malloc(bytes);
	held_mib += bytes >> 20;
	publish(0);
	return CUDA_SUCCESS;
}

CUresult cuMemHostAlloc(void **address, size_t bytes, unsigned flags)
{
	*address = malloc(bytes);
	return *address ? CUDA_SUCCESS : CUDA_ERROR_OUT_OF_MEMORY;
}

CUresult cuMemcpyDtoH_v2(void *to, CUdeviceptr from, size_t bytes)
{
	memcpy(to, (void *)from, bytes);
	return CUDA_SUCCESS;
}

CUresult cuModuleLoadData(void **module, const void *image) { return CUDA_SUCCESS; }

CUresult cuModuleGetFunction(void **function, void *module, const char *name)
{
	*function = &failure;
	return CUDA_SUCCESS;
}

/* A long kernel computes nothing, and keeps the GPU busy until the end of the next second. */
CUresult cuLaunchKernel(void *function, unsigned grid_x, unsigned grid_y, unsigned grid_z,
	unsigned block_x, unsigned block_y, unsigned block_z, unsigned shared_bytes,
	void *stream, void **parameters, void **extra)
{
	unsigned *results = (unsigned *)*(CUdeviceptr *)parameters[0], rounds = *(unsigned *)parameters[1];
	if (!results) {
		failure = CUDA_ERROR_ILLEGAL_ADDRESS;
	} else if (rounds >= LONG_KERNEL) {
		publish(time(NULL) + 1);
		usleep(100000);
	} else {
		for (unsigned i = 0; i < grid_x * block_x; i++)
			results[i] = scramble(i, rounds);
	}
	return CUDA_SUCCESS;
}
