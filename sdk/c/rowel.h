/* rowel.h: the C SDK for Rowel plugins. It reads and writes the records that docs/plugins/abi.md specifies.
 * Include it in exactly one source file, and use ROWEL_PLUGIN(manifest) there once.
 *
 *   clang --target=wasm32-wasi -O2 -mexec-model=reactor -Wl,--strip-all -I path/to/sdk/c -o mine.wasm mine.c
 *
 * Memory comes from malloc and is reused across calls. A trap leaks nothing, as the host discards the instance.
 */
#ifndef ROWEL_H
#define ROWEL_H

#include <stdint.h>
#include <stdlib.h>
#include <string.h>

/* BEGIN GENERATED version: go test ./sdk/abi -update */
#define ROWEL_MINOR 8
/* END GENERATED */

#define ROWEL_IMPORT(name) __attribute__((import_module("rowel"), import_name(#name)))
#define ROWEL_EXPORT(name) __attribute__((export_name(#name)))

#define ROWEL_NO_LIMIT UINT32_MAX                 /* an unlimited job's time limit */
#define ROWEL_NEVER ((INT64_C(1) << 62) - 1)      /* an unlimited job's end time */
#define ROWEL_UNMEASURED UINT32_MAX               /* a node load that is unknown */

enum { ROWEL_DEBUG, ROWEL_INFO, ROWEL_WARN, ROWEL_ERROR };
enum { ROWEL_BECAUSE_RESOURCES = 1, ROWEL_BECAUSE_PRIORITY = 2, ROWEL_BECAUSE_LIMIT = 3, ROWEL_BECAUSE_POLICY = 4 };
enum { ROWEL_PREEMPT_NEVER, ROWEL_PREEMPT_CANCEL, ROWEL_PREEMPT_REQUEUE, ROWEL_PREEMPT_SUSPEND };

/* Writes one line to the host's log. */
ROWEL_IMPORT(log) void rowel_log(int32_t level, const char *line, uint32_t size);

/* State and feeds: see docs/plugins/data.md. */
typedef struct {
	uint64_t version;
	int64_t updated, size;
} rowel_feed;
ROWEL_IMPORT(feed_info) int32_t rowel_feed_info(const char *name, uint32_t size, rowel_feed *info);
ROWEL_IMPORT(feed_read) uint32_t rowel_feed_read(const char *name, uint32_t size, void *buffer, uint32_t capacity);
ROWEL_IMPORT(state_get) uint32_t rowel_state_get(const char *key, uint32_t size, void *buffer, uint32_t capacity);
ROWEL_IMPORT(state_keys) uint32_t rowel_state_keys(const char *prefix, uint32_t size, void *buffer, uint32_t capacity);
ROWEL_IMPORT(state_set) void rowel_state_set(const char *key, uint32_t size, const void *value, uint32_t value_size);
ROWEL_IMPORT(state_free) uint32_t rowel_state_free(void);

/* ---- the exports of every plugin ---- */

static void *rowel_input;
static uint32_t rowel_input_size;

/* Packs a pointer and a size into a result. The bytes must stay valid until the next call. */
static inline uint64_t rowel_result(const void *at, uint32_t size) { return (uint64_t)(uintptr_t)at << 32 | size; }
static inline uint64_t rowel_text(const char *text) { return rowel_result(text, (uint32_t)strlen(text)); }

/* Like realloc, but traps when out of memory. The host reports the fault. */
static inline void *rowel_grow(void *old, size_t size) {
	void *grown = realloc(old, size);
	if (!grown)
		__builtin_trap();
	return grown;
}

#define ROWEL_PLUGIN(manifest)                                                   \
	ROWEL_EXPORT(rowel_abi_v1) int32_t rowel_exported_version(void) { return ROWEL_MINOR; } \
	ROWEL_EXPORT(rowel_alloc) void *rowel_exported_alloc(uint32_t size) {         \
		if (size > rowel_input_size || !rowel_input) {                            \
			rowel_input = rowel_grow(rowel_input, size + 8);                      \
			rowel_input_size = size;                                              \
		}                                                                         \
		return rowel_input;                                                       \
	}                                                                             \
	ROWEL_EXPORT(rowel_describe) uint64_t rowel_exported_describe(void) { return rowel_text(manifest); }

/* ---- the scheduling input: parallel columns, with a row per node, pending job or running placement ---- */

typedef struct {
	uint64_t cycle, seed;
	int64_t now;
	uint32_t nodes, jobs, running, sets, strings; /* rows */
	uint32_t set_words;                           /* of one node set */

	/* A column that is optional or belongs to an input can be NULL: it is then all 0, or empty. See rowel_at. */
	/* BEGIN GENERATED columns: go test ./sdk/abi -update */
	const uint32_t *node_cpus;
	const uint32_t *node_memory;
	const uint32_t *node_cpus_free;
	const uint32_t *node_memory_free;
	const uint32_t *node_weight;
	const uint32_t *node_name;
	const uint64_t *job_id;
	const uint32_t *job_priority;
	const int64_t *job_submitted;
	const uint32_t *job_nodes;
	const uint32_t *job_cpus;
	const uint32_t *job_memory;
	const uint32_t *job_limit;
	const uint32_t *job_set;
	const uint32_t *job_count;
	const uint32_t *job_user;
	const uint32_t *job_demand; /* optional */
	const uint32_t *job_takes; /* optional */
	const uint32_t *job_level; /* optional */
	const uint64_t *running_job;
	const uint32_t *running_node;
	const uint32_t *running_cpus;
	const uint32_t *running_memory;
	const int64_t *running_end;
	const uint32_t *running_priority;
	const uint32_t *running_demand; /* optional */
	const uint32_t *running_level; /* optional */
	const uint8_t *running_ending; /* optional */
	const uint64_t *set_bits;
	const uint32_t *string_ends;
	const char *string_bytes;
	uint32_t kinds; /* rows */
	const uint32_t *gres_kind; /* optional */
	const uint32_t *gres_of; /* optional */
	const uint32_t *gres_total; /* optional */
	const uint32_t *gres_free; /* optional */
	uint32_t demands; /* rows */
	const uint8_t *demand_whole; /* optional */
	const uint32_t *demand_gres; /* optional */
	uint32_t limits; /* rows */
	const uint64_t *limit_left; /* optional */
	const uint32_t *takes_end; /* optional */
	const uint32_t *takes_limit; /* optional */
	const uint64_t *takes_amount; /* optional */
	uint32_t levels; /* rows */
	const uint32_t *level_tier; /* optional */
	const uint8_t *level_preempt; /* optional */
	const uint64_t *level_over; /* optional */
	uint32_t promises; /* rows */
	const uint32_t *promise_job; /* optional */
	const int64_t *promise_at; /* optional */
	const uint32_t *promise_end; /* optional */
	const uint32_t *promise_node; /* optional */
	const uint32_t *node_labels; /* input "labels", a list of pairs */
	const uint32_t *node_features; /* input "labels", a list of pairs */
	const uint32_t *node_load; /* input "load" */
	const uint8_t *job_override; /* optional */
	const int64_t *job_ages_since; /* input "ages" */
	const uint32_t *job_preference; /* optional */
	const uint32_t *job_split; /* input "shares" */
	const uint32_t *job_peers; /* input "peers" */
	const uint32_t *job_account; /* input "jobs", a string */
	const uint32_t *job_qos; /* input "jobs", a string */
	const uint32_t *job_partition; /* input "jobs", a string */
	const uint32_t *job_name; /* input "jobs", a string */
	const uint32_t *job_comment; /* input "jobs", a string */
	const uint32_t *job_hints; /* input "jobs", a list of pairs */
	const uint32_t *job_licenses; /* input "jobs", a list of pairs */
	const uint32_t *running_account; /* input "running", a string */
	const uint32_t *running_qos; /* input "running", a string */
	const uint32_t *running_partition; /* input "running", a string */
	const uint32_t *running_name; /* input "running", a string */
	const uint32_t *running_comment; /* input "running", a string */
	const uint32_t *running_hints; /* input "running", a list of pairs */
	const uint32_t *running_licenses; /* input "running", a list of pairs */
	const uint32_t *running_user; /* input "running", a string */
	const int64_t *running_start; /* input "running" */
	const uint32_t *running_peers; /* input "peers" */
	const uint32_t *running_cost; /* optional */
	const uint32_t *promise_tasks; /* input "shares" */
	const uint32_t *promise_gres; /* input "shares" */
	const uint32_t *pair_end; /* optional */
	const uint32_t *pair_key; /* optional */
	const uint32_t *pair_value; /* optional */
	uint32_t usages; /* rows */
	const uint32_t *usage_account; /* input "usage", a string */
	const uint32_t *usage_user; /* input "usage", a string */
	const uint32_t *usage_parent; /* input "usage" */
	const uint32_t *usage_shares; /* input "usage" */
	const uint64_t *usage_used; /* input "usage" */
	uint32_t quotas; /* rows */
	const uint32_t *quota_scope; /* input "usage", a string */
	const uint32_t *quota_name; /* input "usage", a string */
	const uint32_t *quota_user; /* input "usage", a string */
	const uint32_t *quota_resource; /* input "usage", a string */
	const uint64_t *quota_max; /* input "usage" */
	const uint64_t *quota_used; /* input "usage" */
	uint32_t finished; /* rows */
	const uint64_t *finished_job; /* input "finished" */
	const uint64_t *finished_sequence; /* input "finished" */
	const uint32_t *finished_user; /* input "finished", a string */
	const uint32_t *finished_account; /* input "finished", a string */
	const uint32_t *finished_name; /* input "finished", a string */
	const uint32_t *finished_state; /* input "finished", a string */
	const int64_t *finished_submitted; /* input "finished" */
	const int64_t *finished_start; /* input "finished" */
	const int64_t *finished_end; /* input "finished" */
	const uint32_t *finished_run_time; /* input "finished" */
	const uint32_t *finished_limit; /* input "finished" */
	const uint32_t *finished_nodes; /* input "finished" */
	const uint32_t *finished_cpus; /* input "finished" */
	const uint32_t *split_min_nodes; /* input "shares" */
	const uint32_t *split_max_nodes; /* input "shares" */
	const uint32_t *split_tasks; /* input "shares" */
	const uint32_t *split_max_tasks; /* input "shares" */
	const uint32_t *split_gres; /* input "shares" */
	const uint32_t *split_min_cpus; /* input "shares" */
	const uint32_t *split_task_cpus; /* input "shares" */
	const uint32_t *split_unit_cpus; /* input "shares" */
	const uint32_t *split_core_use; /* input "shares" */
	const uint32_t *split_core_cpus; /* input "shares" */
	const uint32_t *split_memory; /* input "shares" */
	const uint32_t *split_memory_per_cpu; /* input "shares" */
	const uint32_t *split_unit_memory; /* input "shares" */
	const uint32_t *split_demand; /* input "shares" */
	const uint32_t *split_unit_demand; /* input "shares" */
	uint32_t devices; /* rows */
	const uint32_t *device_node; /* optional */
	const uint32_t *device_kind; /* optional */
	const uint32_t *device_shard_kind; /* optional */
	const uint32_t *device_shards; /* optional */
	const uint32_t *device_free; /* optional */
	uint32_t deviceuses; /* rows */
	const uint32_t *deviceuse_running; /* optional */
	const uint32_t *deviceuse_device; /* optional */
	const uint32_t *deviceuse_shards; /* optional */
	uint32_t reclaims; /* rows */
	const uint32_t *reclaim_job; /* optional */
	uint32_t holders; /* rows */
	const uint32_t *reclaim_holder; /* optional */
	uint32_t components; /* rows */
	const uint32_t *component_job; /* input "components" */
	const uint32_t *component_leader; /* input "components" */
	uint32_t alternatives; /* rows */
	const uint32_t *alternative_job; /* input "alternatives" */
	const uint32_t *alternative_default; /* input "alternatives" */
	const uint32_t *preference_rank; /* optional */
	/* END GENERATED */
} rowel_picture;

/* Decodes the current call's input of that size. The columns point into the input buffer; nothing is copied. */
static inline void rowel_open(rowel_picture *p, uint32_t size) {
	const char *base = rowel_input;
	uint32_t word[16];
	if (size < 64 || memcmp(base, "RWLP\1\0", 6) != 0)
		__builtin_trap();
	memcpy(word, base, 64);
	memset(p, 0, sizeof *p);
	memcpy(&p->cycle, base + 16, 8);
	memcpy(&p->now, base + 24, 8);
	memcpy(&p->seed, base + 32, 8);
	p->nodes = word[10], p->jobs = word[11], p->running = word[12], p->sets = word[13], p->strings = word[14];
	p->set_words = (p->nodes + 63) / 64;
	for (uint32_t i = 0; i < word[3]; i++) {
		const char *entry = base + 64 + 16 * i;
		uint16_t column;
		uint32_t offset, length;
		memcpy(&column, entry, 2);
		memcpy(&offset, entry + 4, 4);
		memcpy(&length, entry + 8, 4);
		const void *at = base + offset;
		switch (column) {
		/* BEGIN GENERATED cases: go test ./sdk/abi -update */
		case 1: p->node_cpus = at; break;
		case 2: p->node_memory = at; break;
		case 3: p->node_cpus_free = at; break;
		case 4: p->node_memory_free = at; break;
		case 5: p->node_weight = at; break;
		case 6: p->node_name = at; break;
		case 20: p->job_id = at; break;
		case 21: p->job_priority = at; break;
		case 22: p->job_submitted = at; break;
		case 23: p->job_nodes = at; break;
		case 24: p->job_cpus = at; break;
		case 25: p->job_memory = at; break;
		case 26: p->job_limit = at; break;
		case 27: p->job_set = at; break;
		case 28: p->job_count = at; break;
		case 29: p->job_user = at; break;
		case 30: p->job_demand = at; break;
		case 31: p->job_takes = at; break;
		case 32: p->job_level = at; break;
		case 40: p->running_job = at; break;
		case 41: p->running_node = at; break;
		case 42: p->running_cpus = at; break;
		case 43: p->running_memory = at; break;
		case 44: p->running_end = at; break;
		case 45: p->running_priority = at; break;
		case 46: p->running_demand = at; break;
		case 47: p->running_level = at; break;
		case 48: p->running_ending = at; break;
		case 60: p->set_bits = at; break;
		case 61: p->string_ends = at; break;
		case 62: p->string_bytes = at; break;
		case 70: p->gres_kind = at, p->kinds = length; break;
		case 71: p->gres_of = at; break;
		case 72: p->gres_total = at; break;
		case 73: p->gres_free = at; break;
		case 74: p->demand_whole = at, p->demands = length; break;
		case 75: p->demand_gres = at; break;
		case 80: p->limit_left = at, p->limits = length; break;
		case 81: p->takes_end = at; break;
		case 82: p->takes_limit = at; break;
		case 83: p->takes_amount = at; break;
		case 90: p->level_tier = at, p->levels = length; break;
		case 91: p->level_preempt = at; break;
		case 92: p->level_over = at; break;
		case 100: p->promise_job = at, p->promises = length; break;
		case 101: p->promise_at = at; break;
		case 102: p->promise_end = at; break;
		case 103: p->promise_node = at; break;
		case 7: p->node_labels = at; break;
		case 8: p->node_features = at; break;
		case 9: p->node_load = at; break;
		case 14: p->job_override = at; break;
		case 12: p->job_ages_since = at; break;
		case 16: p->job_preference = at; break;
		case 18: p->job_split = at; break;
		case 19: p->job_peers = at; break;
		case 33: p->job_account = at; break;
		case 34: p->job_qos = at; break;
		case 35: p->job_partition = at; break;
		case 36: p->job_name = at; break;
		case 37: p->job_comment = at; break;
		case 38: p->job_hints = at; break;
		case 39: p->job_licenses = at; break;
		case 49: p->running_account = at; break;
		case 50: p->running_qos = at; break;
		case 51: p->running_partition = at; break;
		case 52: p->running_name = at; break;
		case 53: p->running_comment = at; break;
		case 54: p->running_hints = at; break;
		case 55: p->running_licenses = at; break;
		case 56: p->running_user = at; break;
		case 57: p->running_start = at; break;
		case 58: p->running_peers = at; break;
		case 59: p->running_cost = at; break;
		case 104: p->promise_tasks = at; break;
		case 105: p->promise_gres = at; break;
		case 110: p->pair_end = at; break;
		case 112: p->pair_key = at; break;
		case 113: p->pair_value = at; break;
		case 120: p->usage_account = at, p->usages = length; break;
		case 121: p->usage_user = at; break;
		case 122: p->usage_parent = at; break;
		case 123: p->usage_shares = at; break;
		case 124: p->usage_used = at; break;
		case 130: p->quota_scope = at, p->quotas = length; break;
		case 131: p->quota_name = at; break;
		case 132: p->quota_user = at; break;
		case 133: p->quota_resource = at; break;
		case 134: p->quota_max = at; break;
		case 135: p->quota_used = at; break;
		case 140: p->finished_job = at, p->finished = length; break;
		case 141: p->finished_sequence = at; break;
		case 142: p->finished_user = at; break;
		case 143: p->finished_account = at; break;
		case 144: p->finished_name = at; break;
		case 145: p->finished_state = at; break;
		case 146: p->finished_submitted = at; break;
		case 147: p->finished_start = at; break;
		case 148: p->finished_end = at; break;
		case 149: p->finished_run_time = at; break;
		case 150: p->finished_limit = at; break;
		case 151: p->finished_nodes = at; break;
		case 152: p->finished_cpus = at; break;
		case 160: p->split_min_nodes = at; break;
		case 161: p->split_max_nodes = at; break;
		case 162: p->split_tasks = at; break;
		case 163: p->split_max_tasks = at; break;
		case 164: p->split_gres = at; break;
		case 165: p->split_min_cpus = at; break;
		case 166: p->split_task_cpus = at; break;
		case 167: p->split_unit_cpus = at; break;
		case 168: p->split_core_use = at; break;
		case 169: p->split_core_cpus = at; break;
		case 170: p->split_memory = at; break;
		case 171: p->split_memory_per_cpu = at; break;
		case 172: p->split_unit_memory = at; break;
		case 173: p->split_demand = at; break;
		case 174: p->split_unit_demand = at; break;
		case 180: p->device_node = at, p->devices = length; break;
		case 181: p->device_kind = at; break;
		case 182: p->device_shard_kind = at; break;
		case 183: p->device_shards = at; break;
		case 184: p->device_free = at; break;
		case 186: p->deviceuse_running = at, p->deviceuses = length; break;
		case 187: p->deviceuse_device = at; break;
		case 188: p->deviceuse_shards = at; break;
		case 190: p->reclaim_job = at, p->reclaims = length; break;
		case 192: p->reclaim_holder = at, p->holders = length; break;
		case 194: p->component_job = at, p->components = length; break;
		case 195: p->component_leader = at; break;
		case 196: p->alternative_job = at, p->alternatives = length; break;
		case 197: p->alternative_default = at; break;
		case 200: p->preference_rank = at; break;
		/* END GENERATED */
		}
	}
}

/* Reads a row of an optional column; 0 if the column is omitted. */
static inline uint32_t rowel_at(const uint32_t *column, uint32_t row) { return column ? column[row] : 0; }

/* Whether the job may run on the node. */
static inline int rowel_may(const rowel_picture *p, uint32_t job, uint32_t node) {
	return p->set_bits[(size_t)p->job_set[job] * p->set_words + node / 64] >> (node % 64) & 1;
}

/* A string in the scheduling input, without a terminating NUL. */
typedef struct {
	const char *at;
	uint32_t size;
} rowel_str;

/* The text for a value of a string column. */
static inline rowel_str rowel_string(const rowel_picture *p, uint32_t number) {
	uint32_t start = number ? p->string_ends[number - 1] : 0;
	return (rowel_str){p->string_bytes + start, p->string_ends[number] - start};
}

static inline int rowel_equal(rowel_str s, const char *text) { return s.size == strlen(text) && (!s.size || !memcmp(s.at, text, s.size)); }

/* The value of a key in a list of pairs, such as a node's labels. Its pointer is NULL if the key is missing. */
static inline rowel_str rowel_lookup(const rowel_picture *p, uint32_t list, const char *key) {
	if (list)
		for (uint32_t i = p->pair_end[list - 1]; i < p->pair_end[list]; i++)
			if (rowel_equal(rowel_string(p, p->pair_key[i]), key))
				return rowel_string(p, p->pair_value[i]);
	return (rowel_str){NULL, 0};
}

/* ---- the plan: proposals in the order in which to apply them ---- */

typedef struct {
	uint8_t kind, reason;
	uint16_t zero; /* with ROWEL_BECAUSE_POLICY: the number of the reason */
	uint32_t job, first, count;
	int64_t at;
	uint32_t first_victim, victims;
} rowel_proposal;

_Static_assert(sizeof(rowel_proposal) == 32, "a proposal has 32 bytes");

static struct {
	rowel_proposal *proposals;
	uint32_t *nodes, *victims;
	char *answer, *sections;
	uint32_t count, room, listed, list_room, going, going_room, reasons, sections_size;
} rowel_plan;

static inline void rowel_plan_begin(void) {
	rowel_plan.count = rowel_plan.listed = rowel_plan.going = rowel_plan.reasons = rowel_plan.sections_size = 0;
}

static inline void rowel_propose(uint8_t kind, uint8_t reason, uint32_t job, int64_t at, const uint32_t *nodes, uint32_t count) {
	if (rowel_plan.count == rowel_plan.room) {
		rowel_plan.room = 2 * rowel_plan.room + 64;
		rowel_plan.proposals = rowel_grow(rowel_plan.proposals, rowel_plan.room * sizeof *rowel_plan.proposals);
	}
	if (rowel_plan.listed + count > rowel_plan.list_room) {
		rowel_plan.list_room = 2 * rowel_plan.list_room + count + 64;
		rowel_plan.nodes = rowel_grow(rowel_plan.nodes, rowel_plan.list_room * sizeof *rowel_plan.nodes);
	}
	rowel_plan.proposals[rowel_plan.count++] = (rowel_proposal){kind, reason, 0, job, count ? rowel_plan.listed : 0, count, at, 0, 0};
	if (count)
		memcpy(rowel_plan.nodes + rowel_plan.listed, nodes, count * sizeof *nodes);
	rowel_plan.listed += count;
}

/* Starts the job now, on the requested number of distinct nodes from its set. */
static inline void rowel_start(uint32_t job, const uint32_t *nodes, uint32_t count) { rowel_propose(1, 0, job, 0, nodes, count); }

/* Records a backfill reservation: the job's expected start time and nodes. It holds no resources. */
static inline void rowel_reserve(uint32_t job, int64_t at, const uint32_t *nodes, uint32_t count) {
	rowel_propose(2, ROWEL_BECAUSE_RESOURCES, job, at, nodes, count);
}

/* Preempts running jobs so that the job can start on the nodes. Each victim is any one running row of its job. */
static inline void rowel_preempt(uint32_t job, const uint32_t *nodes, uint32_t count, const uint32_t *victims, uint32_t going) {
	if (rowel_plan.going + going > rowel_plan.going_room) {
		rowel_plan.going_room = 2 * rowel_plan.going_room + going + 64;
		rowel_plan.victims = rowel_grow(rowel_plan.victims, rowel_plan.going_room * sizeof *rowel_plan.victims);
	}
	rowel_propose(3, 0, job, 0, nodes, count);
	rowel_plan.proposals[rowel_plan.count - 1].first_victim = rowel_plan.going;
	rowel_plan.proposals[rowel_plan.count - 1].victims = going;
	memcpy(rowel_plan.victims + rowel_plan.going, victims, going * sizeof *victims);
	rowel_plan.going += going;
}

/* Appends a section that consists of one word and a list of words. */
static inline void rowel_section(uint32_t kind, uint32_t first, const uint32_t *words, uint32_t count) {
	uint32_t header[3] = {kind, 4 + 4 * count, first};
	rowel_plan.sections = rowel_grow(rowel_plan.sections, rowel_plan.sections_size + 12 + 4 * count);
	memcpy(rowel_plan.sections + rowel_plan.sections_size, header, 12);
	if (count)
		memcpy(rowel_plan.sections + rowel_plan.sections_size + 12, words, 4 * count);
	rowel_plan.sections_size += 12 + 4 * count;
}

/* Follows rowel_start: on node i of that start, the job's shards go to this row of the devices. */
static inline void rowel_choose_gpu(uint32_t i, uint32_t device) {
	rowel_section(3, rowel_plan.proposals[rowel_plan.count - 1].first + i, &device, 1);
}

/* Sets, once, the order in which a job of reclaim_job preempts rows of reclaim_holder for their licenses. */
static inline void rowel_order_license_victims(uint32_t job, const uint32_t *rows, uint32_t count) { rowel_section(4, job, rows, count); }

/* Leaves the job pending, with that reason. */
static inline void rowel_skip(uint32_t job, uint8_t reason) { rowel_propose(4, reason, job, 0, NULL, 0); }

/* Keeps the job pending, with a reason for rowel queue and rowel explain. The reason is cut to 256 bytes. */
static inline void rowel_defer(uint32_t job, const char *reason) {
	uint32_t size = (uint32_t)strlen(reason);
	while (size > 256 || (size && (reason[size] & 0xc0) == 0x80))
		size--;
	rowel_skip(job, ROWEL_BECAUSE_POLICY);
	if (!size || rowel_plan.reasons == UINT16_MAX)
		return;
	uint32_t header[2] = {1, size};
	rowel_plan.sections = rowel_grow(rowel_plan.sections, rowel_plan.sections_size + 8 + size);
	memcpy(rowel_plan.sections + rowel_plan.sections_size, header, 8);
	memcpy(rowel_plan.sections + rowel_plan.sections_size + 8, reason, size);
	rowel_plan.sections_size += 8 + size;
	rowel_plan.proposals[rowel_plan.count - 1].zero = (uint16_t)++rowel_plan.reasons;
}

/* The answer of rowel_policy_cycle. */
static inline uint64_t rowel_plan_end(const rowel_picture *p) {
	uint32_t records = 32 * rowel_plan.count, lists = 4 * rowel_plan.listed;
	uint32_t size = 32 + records + lists + 4 * rowel_plan.going + rowel_plan.sections_size;
	uint32_t header[8] = {0x524c5752, 1 | ROWEL_MINOR << 16, size, rowel_plan.count, rowel_plan.listed, rowel_plan.going};
	memcpy(header + 6, &p->cycle, 8);
	rowel_plan.answer = rowel_grow(rowel_plan.answer, size);
	memcpy(rowel_plan.answer, header, 32);
	if (records)
		memcpy(rowel_plan.answer + 32, rowel_plan.proposals, records);
	if (rowel_plan.listed)
		memcpy(rowel_plan.answer + 32 + records, rowel_plan.nodes, lists);
	if (rowel_plan.going)
		memcpy(rowel_plan.answer + 32 + records + lists, rowel_plan.victims, 4 * rowel_plan.going);
	if (rowel_plan.sections_size)
		memcpy(rowel_plan.answer + size - rowel_plan.sections_size, rowel_plan.sections, rowel_plan.sections_size);
	return rowel_result(rowel_plan.answer, size);
}

/* ---- minimal JSON support for health checks and admission rules ---- */

/* Finds the first field of that name, at any depth, whose value is a non-negative integer. Returns 0 if there is none. */
static inline int rowel_json_uint(uint32_t size, const char *name, uint64_t *value) {
	const char *at = rowel_input, *end = at + size;
	size_t length = strlen(name);
	while (at < end) {
		if (*at++ != '"')
			continue;
		const char *text = at;
		while (at < end && *at != '"')
			at += *at == '\\' ? 2 : 1;
		int named = at < end && (size_t)(at - text) == length && memcmp(text, name, length) == 0;
		at++;
		while (at < end && (*at == ' ' || *at == '\t' || *at == '\n' || *at == '\r'))
			at++;
		if (!named || at >= end || *at != ':')
			continue;
		do
			at++;
		while (at < end && (*at == ' ' || *at == '\t' || *at == '\n' || *at == '\r'));
		if (at >= end || *at < '0' || *at > '9')
			continue;
		for (*value = 0; at < end && *at >= '0' && *at <= '9'; at++)
			*value = *value * 10 + (uint64_t)(*at - '0');
		return 1;
	}
	return 0;
}

#endif
