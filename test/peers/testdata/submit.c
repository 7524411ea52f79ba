/* submit JOBS PROCESSES: submits held jobs through Slurm's C API, from several processes at once. */
#include <slurm/slurm.h>
#include <slurm/slurm_errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

static int submit(int jobs) {
	char *environment[] = {"PATH=/usr/bin:/bin"};
	job_desc_msg_t job;
	slurm_init_job_desc_msg(&job);
	job.name = "held";
	job.script = "#!/bin/sh\ntrue\n";
	job.work_dir = "/";
	job.environment = environment;
	job.env_size = 1;
	job.user_id = getuid();
	job.group_id = getgid();
	job.min_nodes = 1;
	job.priority = 0;
	for (int i = 0; i < jobs; i++) {
		submit_response_msg_t *response;
		if (slurm_submit_batch_job(&job, &response) != SLURM_SUCCESS) {
			slurm_perror("submit");
			return 1;
		}
		slurm_free_submit_response_response_msg(response);
	}
	return 0;
}

int main(int argc, char **argv) {
	if (argc != 3)
		return 2;
	int jobs = atoi(argv[1]), processes = atoi(argv[2]), status, failed = 0;
	slurm_init(NULL);
	for (int i = 0; i < processes; i++) {
		pid_t child = fork();
		if (child == 0)
			_exit(submit((jobs + i) / processes));
		failed |= child < 0;
	}
	while (wait(&status) > 0)
		failed |= status != 0;
	return failed;
}
