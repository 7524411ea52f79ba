/*
 * The program of the GPU test's jobs. It needs only the driver's libcuda, from CUDA 11.4 on.
 * It performs the actions in its arguments in order, on the first visible GPU:
 *
 *   list       prints "gpu UUID" for each visible GPU
 *   compute    runs a kernel, and compares its result with the CPU's
 *   hold MIB   allocates GPU memory
 *   fill       allocates 60% of the GPU's memory, so that a second process cannot
 *   pin MIB    allocates page-locked host memory, and writes to it
 *   fault      runs a kernel that writes to an invalid address
 *   busy FILE  runs kernels until the file exists
 *   wait FILE  sleeps until the file exists
 *
 * It prints "begin ACTION" before each and "end ACTION" after it, and exits with 1 at the first error.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cuda.h"

#define CHECK(call) check(#call, call)

enum { BLOCKS = 256, THREADS = 256, RESULTS = BLOCKS * THREADS, SHORT_ROUNDS = 100, LONG_ROUNDS = 1 << 20 };

/* The driver compiles this for its GPU. It computes scramble() for at least one round. */
static const char ptx[] =
	".version 6.3\n"
	".target sm_50\n"
	".address_size 64\n"
	".visible .entry scramble(.param .u64 results, .param .u32 rounds)\n"
	"{\n"
	"  .reg .pred %more;\n"
	"  .reg .u32 %block, %width, %thread, %value, %left;\n"
	"  .reg .u64 %address;\n"
	"  ld.param.u64 %address, [results];\n"
	"  ld.param.u32 %left, [rounds];\n"
	"  mov.u32 %block, %ctaid.x;\n"
	"  mov.u32 %width, %ntid.x;\n"
	"  mov.u32 %thread, %tid.x;\n"
	"  mad.lo.u32 %value, %block, %width, %thread;\n"
	"  cvta.to.global.u64 %address, %address;\n"
	"  mad.wide.u32 %address, %value, 4, %address;\n"
	"again:\n"
	"  mad.lo.u32 %value, %value, 1664525, 1013904223;\n"
	"  sub.u32 %left, %left, 1;\n"
	"  setp.ne.u32 %more, %left, 0;\n"
	"  @%more bra again;\n"
	"  st.global.u32 [%address], %value;\n"
	"  ret;\n"
	"}\n";

static void *kernel;
static CUdeviceptr results;

static void check(const char *call, CUresult result)
{
	if (result != CUDA_SUCCESS) {
		printf("CUDA error %d in %s\n", result, call);
		exit(1);
	}
}

/* A process without GPUs cannot initialise CUDA, so that is no error here. */
static void list(void)
{
	int count = 0;
	CUresult result = cuInit(0);
	if (result != CUDA_SUCCESS) {
		printf("CUDA error %d in cuInit\n", result);
		return;
	}
	CHECK(cuDeviceGetCount(&count));
	for (int i = 0; i < count; i++) {
		CUdevice device;
		CUuuid uuid;
		CHECK(cuDeviceGet(&device, i));
		CHECK(cuDeviceGetUuid_v2(&uuid, device));
		printf("gpu ");
		for (int b = 0; b < 16; b++)
			printf(b == 4 || b == 6 || b == 8 || b == 10 ? "-%02x" : "%02x", uuid.bytes[b]);
		printf("\n");
	}
}

static void open_gpu(void)
{
	CUdevice device;
	void *context, *module;
	if (kernel)
		return;
	CHECK(cuInit(0));
	CHECK(cuDeviceGet(&device, 0));
	CHECK(cuDevicePrimaryCtxRetain(&context, device));
	CHECK(cuCtxSetCurrent(context));
	CHECK(cuModuleLoadData(&module, ptx));
	CHECK(cuModuleGetFunction(&kernel, module, "scramble"));
	CHECK(cuMemAlloc_v2(&results, RESULTS * sizeof(unsigned)));
}

static void launch(CUdeviceptr to, unsigned rounds)
{
	void *parameters[] = {&to, &rounds};
	CHECK(cuLaunchKernel(kernel, BLOCKS, 1, 1, THREADS, 1, 1, 0, NULL, parameters, NULL));
	CHECK(cuCtxSynchronize());
}

static void compute(void)
{
	static unsigned got[RESULTS];
	launch(results, SHORT_ROUNDS);
	CHECK(cuMemcpyDtoH_v2(got, results, sizeof got));
	for (unsigned i = 0; i < RESULTS; i++) {
		if (got[i] != scramble(i, SHORT_ROUNDS)) {
			printf("wrong result of thread %u: got %u, want %u\n", i, got[i], scramble(i, SHORT_ROUNDS));
			exit(1);
		}
	}
}

static void hold(size_t bytes)
{
	CUdeviceptr address;
	CHECK(cuMemAlloc_v2(&address, bytes));
}

static void fill(void)
{
	size_t available, total;
	CHECK(cuMemGetInfo_v2(&available, &total));
	hold(total / 10 * 6);
}

static void pin(size_t bytes)
{
	void *address;
	CHECK(cuMemHostAlloc(&address, bytes, 0));
	memset(address, 1, bytes);
}

static int is(const char *action, const char *name) { return strcmp(action, name) == 0; }

static size_t mebibytes(const char *text) { return strtoull(text, NULL, 10) << 20; }

static void perform(const char *action, const char *value)
{
	if (is(action, "list")) {
		list();
	} else if (is(action, "compute")) {
		compute();
	} else if (is(action, "hold")) {
		hold(mebibytes(value));
	} else if (is(action, "fill")) {
		fill();
	} else if (is(action, "pin")) {
		pin(mebibytes(value));
	} else if (is(action, "fault")) {
		launch(0, 1);
	} else if (is(action, "busy")) {
		while (access(value, F_OK) != 0)
			launch(results, LONG_ROUNDS);
	} else if (is(action, "wait")) {
		while (access(value, F_OK) != 0)
			usleep(100000);
	} else {
		printf("unknown action %s\n", action);
		exit(64);
	}
}

int main(int argc, char **argv)
{
	setvbuf(stdout, NULL, _IOLBF, 0);
	for (int i = 1; i < argc; i++) {
		const char *action = argv[i];
		int has_value = is(action, "hold") || is(action, "pin") || is(action, "busy") || is(action, "wait");
		if (has_value && ++i == argc) {
			printf("missing value of %s\n", action);
			return 64;
		}
		if (!is(action, "list") && !is(action, "wait"))
			open_gpu();
		printf("begin %s\n", action);
		perform(action, argv[i]);
		printf("end %s\n", action);
	}
	return 0;
}
