/* Every rank publishes 256 bytes, joins a fence that collects all data, and checks the values of up to 16 ranks spread
   over the job. It then prints its rank. */
#include <pmix.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static void check(pmix_status_t status, const char *call) {
	if (status != PMIX_SUCCESS) {
		fprintf(stderr, "%s: %s\n", call, PMIx_Error_string(status));
		exit(1);
	}
}

static char *text_of(pmix_rank_t rank) {
	static char text[257];
	snprintf(text, sizeof text, "%0256u", rank);
	return text;
}

int main(void) {
	pmix_proc_t self, other;
	pmix_value_t own = {.type = PMIX_STRING}, *value;
	pmix_info_t collect, local;
	bool yes = true;

	check(PMIx_Init(&self, NULL, 0), "init");
	PMIX_LOAD_PROCID(&other, self.nspace, PMIX_RANK_WILDCARD);
	check(PMIx_Get(&other, PMIX_JOB_SIZE, NULL, 0, &value), "get the size");
	uint32_t size = value->data.uint32;

	own.data.string = text_of(self.rank);
	check(PMIx_Put(PMIX_GLOBAL, "address", &own), "put");
	check(PMIx_Commit(), "commit");
	PMIX_INFO_LOAD(&collect, PMIX_COLLECT_DATA, &yes, PMIX_BOOL);
	check(PMIx_Fence(&other, 1, &collect, 1), "fence");

	PMIX_INFO_LOAD(&local, PMIX_IMMEDIATE, &yes, PMIX_BOOL); /* the fence must have brought the data */
	for (uint32_t i = 0; i < 16; i++) {
		other.rank = (self.rank + 1 + i * size / 16) % size;
		check(PMIx_Get(&other, "address", &local, 1, &value), "get");
		check(strcmp(value->data.string, text_of(other.rank)) ? PMIX_ERROR : PMIX_SUCCESS, "compare");
	}
	check(PMIx_Finalize(NULL, 0), "finalize");
	printf("%u of %u\n", self.rank, size);
	return 0;
}
