/* Choices starts job 1 on the last GPU, and prefers the holders of licenses in the order of the input. */
#include "rowel.h"

ROWEL_PLUGIN("{\"abi\":1,\"kind\":\"policy\",\"name\":\"choices\",\"version\":\"1.0.0\"}")

ROWEL_EXPORT(rowel_policy_cycle) uint64_t cycle(uint32_t size) {
	static rowel_picture p;
	const uint32_t node = 0;
	rowel_open(&p, size);
	rowel_plan_begin();
	rowel_start(0, &node, 1);
	rowel_start(1, p.device_node + p.devices - 1, 1);
	rowel_choose_gpu(0, p.devices - 1);
	rowel_order_license_victims(p.reclaim_job[0], p.reclaim_holder, p.holders);
	return rowel_plan_end(&p);
}
