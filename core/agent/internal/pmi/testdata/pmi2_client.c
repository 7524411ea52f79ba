/* Uses each call of libpmi2 and prints the answers. With an argument, the last rank aborts. */
#include <slurm/pmi2.h>
#include <stdio.h>
#include <stdlib.h>

#define CHECK(call) if ((call) != PMI2_SUCCESS) return printf("failed: %s\n", #call), 1

int main(int argc, char **argv) {
    int spawned, size, rank, app, found, length, ranks[8], position, count;
    char job[64], key[64], value[64], next[64], mapping[PMI2_MAX_VALLEN], shared[64], left[64], right[64], port[64];
    CHECK(PMI2_Init(&spawned, &size, &rank, &app));
    if (argc > 1 && rank == size - 1) PMI2_Abort(1, "out of cheese");
    CHECK(PMI2_Job_GetId(job, sizeof job));
    CHECK(PMI2_Info_GetJobAttr("PMI_process_mapping", mapping, sizeof mapping, &found));
    CHECK(PMI2_Info_GetNodeAttrIntArray("localRanks", ranks, 8, &length, &found));
    sprintf(key, "key%d", rank);
    sprintf(value, "v=%d", rank);
    if (rank == ranks[length - 1]) CHECK(PMI2_Info_PutNodeAttr("shared", value));
    CHECK(PMI2_Info_GetNodeAttr("shared", shared, sizeof shared, &found, 1));
    if (rank == size - 1) CHECK(PMI2_Nameserv_publish("service", NULL, "port7"));
    CHECK(PMI2_KVS_Put(key, value));
    CHECK(PMI2_KVS_Fence());
    sprintf(key, "key%d", (rank + 1) % size);
    CHECK(PMI2_KVS_Get(job, PMI2_ID_NULL, key, next, sizeof next, &length));
    CHECK(PMI2_Nameserv_lookup("service", NULL, port, sizeof port));
    CHECK(PMIX_Ring(value, &position, &count, left, right, sizeof left));
    printf("%d/%d app %d %s %s next %s node %s ring %d %s %s %s\n", rank, size, app, job, mapping, next, shared,
           position, left, right, port);
    CHECK(PMI2_Finalize());
}
