/* submit JOBS PROCESSES: submits held jobs through Slurm's C API, from several processes at once.
   submit FILE: submits the jobs in the file; see queue.go. */
#include <slurm/slurm.h>
#include <slurm/slurm_errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

static int read_job(FILE *file, job_desc_msg_t *job) {
	static char name[64], partition[16], state[16];
	if (fscanf(file, "%u %u %63s %15s %hu %u %15s", &job->user_id, &job->group_id, name, partition, &job->cpus_per_task,
		   &job->time_limit, state) != 7)
		return 0;
	job->name = name;
	job->partition = partition;
	job->priority = state[0] == 'h' ? 0 : NO_VAL;
	job->dependency = state[0] == 'd' ? "afterok:1" : NULL;
	job->begin_time = state[0] == 'l' ? time(NULL) + 86400 : 0;
	return 1;
}

static int submit(int jobs, FILE *file) {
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
	for (int i = 0; file ? read_job(file, &job) : i < jobs; i++) {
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
	slurm_init(NULL);
	if (argc == 2)
		return freopen(argv[1], "r", stdin) ? submit(0, stdin) : 2;
	if (argc != 3)
		return 2;
	int jobs = atoi(argv[1]), processes = atoi(argv[2]), status, failed = 0;
	for (int i = 0; i < processes; i++) {
		pid_t child = fork();
		if (child == 0)
			_exit(submit((jobs + i) / processes, NULL));
		failed |= child < 0;
	}
	while (wait(&status) > 0)
		failed |= status != 0;
	return failed;
}
