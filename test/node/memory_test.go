//go:build node

package node

import (
	"math"
	"testing"
)

func TestMaxRSSIsWithinATenth(t *testing.T) {
	tests := []struct {
		name    string
		script  string
		step    string
		wantMiB float64
	}{
		{name: "forked workers of a script", script: "workload fork 120 3 8", step: ".batch", wantMiB: 120},
		{name: "forked workers of a step", script: "srun workload fork 120 3 8", step: ".0", wantMiB: 120},
		{name: "shared memory of a script", script: "workload share 25 6 8", step: ".batch", wantMiB: 200},
		{name: "shared memory of a step", script: "srun workload share 25 6 8", step: ".0", wantMiB: 200},
		{
			name:    "page cache",
			script:  "dd if=/dev/zero of=$SLURM_TMPDIR/file bs=1M count=80 && workload fill 100 3",
			step:    ".batch",
			wantMiB: 100,
		},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			j := useNode(t).submit(ann, test.script, "--mem=300")
			j.awaitEnd("COMPLETED")
			if got := j.maxRSSMiB(test.step); math.Abs(got-test.wantMiB) > test.wantMiB/10 {
				t.Errorf("MaxRSS is %.0f MiB, want %.0f", got, test.wantMiB)
			}
		})
	}
}

func TestOOMKillAtTheJobsLimitBlamesTheJob(t *testing.T) {
	j := useNode(t).submit(ann, "workload fill 100 0", "--mem=60")
	j.awaitEnd("OUT_OF_MEMORY")
	j.awaitExplanation("exceeded its 60 MiB")
}

func TestOOMKillOfTheWholeNodeBlamesTheNode(t *testing.T) {
	n := useNode(t)
	bystander := n.start(bob, "pause")
	t.Cleanup(func() { n.shell("sysctl vm.nr_hugepages=0") })
	n.shell("sysctl vm.drop_caches=3 vm.nr_hugepages=700")

	j := n.submit(ann, "workload fill 1400 0", "--mem=1500")
	j.awaitEnd("OUT_OF_MEMORY")
	j.awaitExplanation("n1 ran out")
	bystander.finish()
}

func TestOOMKillSparesALargerJobWithinItsMemory(t *testing.T) {
	n := useNode(t)
	large := n.start(ann, `workload fill 1000 600 &
		until (( $(awk '/^RssAnon/ { print $2 }' /proc/$!/status) > 1000 * 1024 )); do sleep 1; done
		pause; kill $!`, "--mem=1100")
	n.submitWith(bob, "workload fill 500 20 & workload fill 500 20; wait", nil).awaitEnd("OUT_OF_MEMORY")
	large.finish()
}

func TestOOMKillEndsOnlyTheStepAtItsLimit(t *testing.T) {
	for name, command := range map[string]string{
		"private memory": "workload fill 120 5",
		"files in memory": `bash -c 'exec 3>/dev/shm/$SLURM_JOB_ID; rm /dev/shm/$SLURM_JOB_ID
			dd if=/dev/zero bs=1M count=120 >&3'`,
	} {
		t.Run(name, func(t *testing.T) {
			n := useNode(t)
			j := n.submit(ann, `srun -n1 --exact --mem=50 bash -c 'touch $SLURM_TMPDIR/started; pause' &
				until [[ -e $SLURM_TMPDIR/started ]]; do sleep 0.2; done
				srun -n1 --exact --mem=50 `+command+`
				tell status $?
				wait`, "--ntasks=2", "--mem=400")
			if status := j.awaitMessage("status"); status == "0" {
				t.Error("a step with 50 MiB has used 120 MiB")
			}
			j.resume()
			n.awaitOutput(j.id+".0|COMPLETED", "sacct", "-nP", "-j", j.id, "-o", "JobID,State")
			n.awaitOutput(j.id+".1|OUT_OF_MEMORY", "sacct", "-nP", "-j", j.id, "-o", "JobID,State")
		})
	}
}
