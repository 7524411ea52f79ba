/* Available is a health check in C: a node is unhealthy while too little memory is available. */
#include "rowel.h"

#include <stdio.h>

ROWEL_PLUGIN("{\"abi\":1,\"kind\":\"check\",\"name\":\"available-c\",\"version\":\"1.0.0\",\"on_failure\":\"keep\","
             "\"description\":\"Keeps jobs off nodes with too little memory available.\","
             "\"config_schema\":\"{\\\"type\\\":\\\"object\\\",\\\"additionalProperties\\\":false,\\\"properties\\\":"
             "{\\\"min_mib\\\":{\\\"type\\\":\\\"integer\\\",\\\"minimum\\\":0,\\\"maximum\\\":1000000000}}}\"}")

static uint64_t least;
static char answer[200];

ROWEL_EXPORT(rowel_configure) uint64_t configure(uint32_t size) {
	if (!rowel_json_uint(size, "min_mib", &least))
		least = 128;
	return 0;
}

ROWEL_EXPORT(rowel_check) uint64_t check(uint32_t size) {
	uint64_t available;
	if (!rowel_json_uint(size, "available_mib", &available) || available >= least)
		return rowel_text("{\"verdict\":\"fit\"}");
	snprintf(answer, sizeof answer, "{\"verdict\":\"unfit\",\"reason\":\"%llu MiB of memory are available, the minimum is %llu\"}",
	         (unsigned long long)available, (unsigned long long)least);
	return rowel_text(answer);
}
