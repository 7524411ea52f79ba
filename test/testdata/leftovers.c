// Does what makes a job's processes and memory hard to count.
//
//   leftovers thread FILE   the main thread ends; another ignores SIGTERM, and has written the PID to FILE
//   leftovers fork MIB      fills that much, and forks eight times
//   leftovers shared MIB    eight processes each fill that much shared memory
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

enum { workers = 8, peak_seconds = 4 };

static void *linger(void *path) {
    FILE *file = fopen(path, "w");
    fprintf(file, "%d\n", getpid());
    fclose(file);
    sleep(600);
    return NULL;
}

static void fill(size_t bytes, int sharing) {
    memset(mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_ANONYMOUS | sharing, -1, 0), 1, bytes);
}

int main(int argc, char **argv) {
    if (argc != 3) {
        return 2;
    }
    if (strcmp(argv[1], "thread") == 0) {
        pthread_t thread;
        signal(SIGTERM, SIG_IGN);
        pthread_create(&thread, NULL, linger, argv[2]);
        pthread_exit(NULL);
    }

    size_t bytes = (size_t)atoi(argv[2]) << 20;
    int shared = strcmp(argv[1], "shared") == 0;
    if (!shared) {
        fill(bytes, MAP_PRIVATE);
    }
    int filled[2];
    if (pipe(filled) != 0) {
        return 1;
    }
    for (int i = 0; i < workers; i++) {
        if (fork() == 0) {
            if (shared) {
                fill(bytes, MAP_SHARED);
            }
            char end;
            close(filled[1]);
            if (read(filled[0], &end, 1) != 0) { // it returns once all have filled theirs
                return 1;
            }
            sleep(peak_seconds);
            return 0;
        }
    }
    close(filled[1]);
    while (wait(NULL) > 0) {
    }
    return 0;
}
