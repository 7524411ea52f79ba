// workload MODE ARGUMENT...: the jobs' programs that a shell cannot imitate. An interpreter would take seconds to start.
//
//   leaderless              ends its main thread, while a second one sleeps
//   fsync FILE              writes and syncs FILE for ever, in a second thread
//   fill MIB SECONDS        fills private memory, and keeps it that long
//   fork MIB SECONDS N      the same, and shares it with N children
//   share MIB SECONDS N     N children each fill that much shared memory
#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

enum { PAGE = 4096, EXIT_USAGE = 64 };

static void fail(const char *call) {
	perror(call);
	exit(1);
}

static void *sleep_for_ever(void *unused) {
	for (;;)
		pause();
	return NULL;
}

static void *sync_for_ever(void *path) {
	int file = open(path, O_WRONLY | O_CREAT, 0600);
	if (file < 0)
		fail("open");
	for (;;) {
		if (write(file, "x", 1) < 0 || fsync(file) < 0)
			fail("write");
		usleep(200 * 1000);
	}
	return NULL;
}

static void start_thread(void *(*function)(void *), void *argument) {
	pthread_t thread;
	if (pthread_create(&thread, NULL, function, argument) != 0)
		fail("pthread_create");
}

static void fill(size_t mib, int sharing) {
	size_t size = mib << 20;
	volatile char *memory = mmap(NULL, size, PROT_READ | PROT_WRITE, sharing | MAP_ANONYMOUS, -1, 0);
	if (memory == MAP_FAILED)
		fail("mmap");
	for (size_t i = 0; i < size; i += PAGE)
		memory[i] = 1;
}

// Each child fills shared_mib, if any, and sleeps. Returns 1 if one of them failed.
static int run_children(int count, size_t shared_mib, int seconds) {
	for (int i = 0; i < count; i++) {
		pid_t child = fork();
		if (child < 0)
			fail("fork");
		if (child > 0)
			continue;
		if (shared_mib > 0)
			fill(shared_mib, MAP_SHARED);
		sleep(seconds);
		_exit(0);
	}
	int failed = 0;
	for (int status; wait(&status) > 0;)
		failed |= status != 0;
	return failed;
}

int main(int argc, char **argv) {
	const char *mode = argc > 1 ? argv[1] : "";
	if (argc == 2 && strcmp(mode, "leaderless") == 0) {
		start_thread(sleep_for_ever, NULL);
		pthread_exit(NULL);
	}
	if (argc == 3 && strcmp(mode, "fsync") == 0) {
		start_thread(sync_for_ever, argv[2]);
		sleep_for_ever(NULL);
	}
	if (argc == 4 && strcmp(mode, "fill") == 0) {
		fill(atoi(argv[2]), MAP_PRIVATE);
		sleep(atoi(argv[3]));
		return 0;
	}
	if (argc == 5 && strcmp(mode, "fork") == 0) {
		fill(atoi(argv[2]), MAP_PRIVATE);
		return run_children(atoi(argv[4]), 0, atoi(argv[3]));
	}
	if (argc == 5 && strcmp(mode, "share") == 0)
		return run_children(atoi(argv[4]), atoi(argv[2]), atoi(argv[3]));
	fputs("usage: see workload.c\n", stderr);
	return EXIT_USAGE;
}
