/*
 * pmix_client MODE prints what PMIx tells about this rank and the next one. MODE is how the next rank's value travels:
 * "collect" in the fence, "direct" on demand. With "abort", "spawn" or "leave", the last rank does that instead.
 * "remote" also checks the attributes of a rank on the next node.
 */
#include <pmix.h>
#include <stdio.h>
#include <string.h>

#define CHECK(call) if ((call) != PMIX_SUCCESS) printf("failed: %s\n", #call), exit(1)

static pmix_proc_t me;

static pmix_value_t get(pmix_rank_t rank, const char *key) {
    pmix_proc_t proc = me;
    pmix_value_t *value;
    proc.rank = rank;
    CHECK(PMIx_Get(&proc, key, NULL, 0, &value));
    return *value;
}

int main(int argc, char **argv) {
    CHECK(PMIx_Init(&me, NULL, 0));
    unsigned size = get(PMIX_RANK_WILDCARD, PMIX_JOB_SIZE).data.uint32, next = (me.rank + 1) % size;
    if (next == 0 && !strcmp(argv[1], "abort")) return PMIx_Abort(42, "out of cheese", NULL, 0), 42;
    if (next == 0 && !strcmp(argv[1], "spawn")) PMIx_Spawn(NULL, 0, &(pmix_app_t){.cmd = "true", .maxprocs = 1}, 1, NULL);
    if (!strcmp(argv[1], "leave")) return 0;
    CHECK(PMIx_Put(PMIX_GLOBAL, "value", &(pmix_value_t){PMIX_UINT32, {.uint32 = 100 + me.rank}}));
    CHECK(PMIx_Commit());
    pmix_info_t collect = {PMIX_COLLECT_DATA, .value = {PMIX_BOOL, {.flag = strcmp(argv[1], "direct") != 0}}};
    CHECK(PMIx_Fence(NULL, 0, &collect, 1));
    printf("%u/%u app %u local %u of %s next %u on %s\n", me.rank, size, get(me.rank, PMIX_APPNUM).data.uint32,
           get(me.rank, PMIX_LOCAL_RANK).data.uint16, get(PMIX_RANK_WILDCARD, PMIX_LOCAL_PEERS).data.string,
           get(next, "value").data.uint32, get(next, PMIX_HOSTNAME).data.string);
    if (!strcmp(argv[1], "remote")) { /* two ranks on each node */
        unsigned far = (me.rank + 2) % size;
        CHECK(get(far, PMIX_APPNUM).data.uint32 != 0);
        CHECK(get(far, PMIX_LOCAL_RANK).data.uint16 != far % 2 || get(far, PMIX_NODE_RANK).data.uint16 != far % 2);
        CHECK(get(far, PMIX_GLOBAL_RANK).data.rank != far || get(far, PMIX_APP_RANK).data.rank != far);
    }
    pmix_proc_t pair[] = {me, me}; /* a fence of some ranks */
    pair[0].rank = 0, pair[1].rank = 1;
    if (me.rank < 2 && size > 2) CHECK(PMIx_Fence(pair, 2, NULL, 0));
    CHECK(PMIx_Fence(NULL, 0, NULL, 0));
    CHECK(PMIx_Finalize(NULL, 0));
}
