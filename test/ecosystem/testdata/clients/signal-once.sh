# The warning of --signal reaches each task once. A second one would interrupt the checkpoint that submitit is writing.
cat >count.c <<'E'
#include <signal.h>
#include <stdio.h>
int main(void) {
    sigset_t set;
    struct timespec timeout = {60, 0};
    int n = 0;
    sigemptyset(&set);
    sigaddset(&set, SIGUSR1);
    sigprocmask(SIG_BLOCK, &set, 0);
    for (; sigtimedwait(&set, 0, &timeout) > 0; n++) timeout.tv_sec = 2;
    printf("signals %d\n", n);
}
E
cc count.c -o count
# Four jobs, because two signals can merge into one.
for i in 1 2 3 4; do ids+=$(sbatch --parsable -N2 -t2 --signal=USR1@105 -o out$i --wrap 'srun ./count; true'),; done
over "${ids%,}"
sort out? | uniq -c | xargs
