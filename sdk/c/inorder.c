/* Inorder is a policy in C: jobs start in priority order, and none overtakes a blocked job.
 * A job with the hint wait-for is deferred. */
#include "rowel.h"

ROWEL_PLUGIN("{\"abi\":1,\"kind\":\"policy\",\"name\":\"inorder-c\",\"version\":\"1.0.0\","
             "\"inputs\":[\"jobs\"],\"description\":\"Priority order without backfill.\"}")

static rowel_picture p;
static uint32_t *order, *cpus, *memory, *chosen;

/* Higher priority first, then lower ID, then the first row. */
static int earlier(const void *left, const void *right) {
	uint32_t a = *(const uint32_t *)left, b = *(const uint32_t *)right;
	if (p.job_priority[a] != p.job_priority[b])
		return p.job_priority[a] > p.job_priority[b] ? -1 : 1;
	if (p.job_id[a] != p.job_id[b])
		return p.job_id[a] < p.job_id[b] ? -1 : 1;
	return a < b ? -1 : 1;
}

/* As the host's queue stands in order already, sorting is the exception. */
static void sort_queue(void) {
	for (uint32_t j = 1; j < p.jobs; j++)
		if (earlier(order + j - 1, order + j) > 0) {
			qsort(order, p.jobs, sizeof *order, earlier);
			return;
		}
}

/* The first node from n on that has so many CPUs free. It looks at four at once, the last one first: then a guest's
   memory is checked once for all of them. */
static uint32_t next_free(const uint32_t *free_cpus, uint32_t need, uint32_t n, uint32_t nodes) {
	while (n + 4 <= nodes && free_cpus[n + 3] < need && free_cpus[n + 2] < need && free_cpus[n + 1] < need && free_cpus[n] < need)
		n += 4;
	while (n < nodes && free_cpus[n] < need)
		n++;
	return n;
}

/* Starts the job on the first nodes that have room; 0: there are too few. */
static int start(uint32_t job) {
	/* In locals what does not change: a guest pays for each load. */
	const uint32_t need = p.job_nodes[job], need_cpus = p.job_cpus[job], need_memory = p.job_memory[job], nodes = p.nodes;
	const uint32_t *free_cpus = cpus, *free_memory = memory;
	uint32_t found = 0;
	if (need > nodes)
		return 0;
	for (uint32_t n = 0; found < need && (n = next_free(free_cpus, need_cpus, n, nodes)) < nodes; n++)
		if (free_memory[n] >= need_memory && rowel_may(&p, job, n))
			chosen[found++] = n;
	if (found < need || need == 0)
		return 0;
	for (uint32_t i = 0; i < need; i++) {
		cpus[chosen[i]] -= need_cpus;
		memory[chosen[i]] -= need_memory;
	}
	rowel_start(job, chosen, need);
	return 1;
}

ROWEL_EXPORT(rowel_policy_cycle) uint64_t cycle(uint32_t size) {
	rowel_open(&p, size);
	rowel_plan_begin();
	size_t bytes = p.nodes * sizeof(uint32_t);
	cpus = rowel_grow(cpus, bytes + 1);
	memory = rowel_grow(memory, bytes + 1);
	chosen = rowel_grow(chosen, bytes + 1);
	order = rowel_grow(order, p.jobs * sizeof(uint32_t) + 1);
	memcpy(cpus, p.node_cpus_free, bytes);
	memcpy(memory, p.node_memory_free, bytes);
	for (uint32_t j = 0; j < p.jobs; j++)
		order[j] = j;
	sort_queue();
	int stopped = 0;
	for (uint32_t i = 0; i < p.jobs; i++) {
		uint32_t job = order[i], left = p.job_count[job];
		rowel_str awaited = rowel_lookup(&p, p.job_hints[job], "wait-for");
		if (awaited.at) {
			char reason[320] = "waiting for ";
			rowel_defer(job, strncat(reason, awaited.at, awaited.size < 300 ? awaited.size : 300));
			continue;
		}
		while (!stopped && left > 0 && start(job))
			left--;
		if (left == 0)
			continue;
		rowel_skip(job, stopped ? ROWEL_BECAUSE_PRIORITY : ROWEL_BECAUSE_RESOURCES);
		stopped = 1;
	}
	return rowel_plan_end(&p);
}
