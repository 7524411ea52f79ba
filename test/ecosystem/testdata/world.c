/*
 * world [abort | crash | exit | sleep]: each rank prints its place in the world after an all-to-all exchange. With an
 * argument the ranks first write their process IDs to the files pid.RANK. The last rank then calls MPI_Abort with code
 * 42, dies of SIGKILL, exits with 0 without MPI_Finalize, or sleeps, while the others wait for it.
 */
#include <mpi.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

int main(int argc, char **argv) {
    int rank, size, local, found, *app, sum = 0;
    MPI_Comm node;
    MPI_Init(&argc, &argv);
    MPI_Comm_rank(MPI_COMM_WORLD, &rank);
    MPI_Comm_size(MPI_COMM_WORLD, &size);
    if (argc > 1) {
        char name[32];
        sprintf(name, "pid.%d", rank);
        FILE *file = fopen(name, "w");
        fprintf(file, "%d\n", getpid());
        fclose(file);
        MPI_Barrier(MPI_COMM_WORLD);
        if (rank == size - 1 && !strcmp(argv[1], "abort")) MPI_Abort(MPI_COMM_WORLD, 42);
        if (rank == size - 1 && !strcmp(argv[1], "crash")) raise(SIGKILL);
        if (rank == size - 1 && !strcmp(argv[1], "exit")) _exit(0);
        sleep(600);
    }
    int sent[size], received[size], first;
    for (int i = 0; i < size; i++) sent[i] = rank + 1;
    MPI_Alltoall(sent, 1, MPI_INT, received, 1, MPI_INT, MPI_COMM_WORLD);
    for (int i = 0; i < size; i++) sum += received[i];
    MPI_Comm_split_type(MPI_COMM_WORLD, MPI_COMM_TYPE_SHARED, 0, MPI_INFO_NULL, &node);
    MPI_Comm_size(node, &local);
    MPI_Allreduce(&rank, &first, 1, MPI_INT, MPI_MIN, node);
    MPI_Comm_get_attr(MPI_COMM_WORLD, MPI_APPNUM, &app, &found);
    printf("rank %d of %d, sum %d, app %d, node of %d from rank %d\n", rank, size, sum, found ? *app : 0, local, first);
    MPI_Comm_free(&node);
    return MPI_Finalize();
}
