//go:build node

package node

import (
	"fmt"
	"testing"
)

func TestUnitsRestartWithoutEndingAJob(t *testing.T) {
	n := useNode(t)
	script := n.start(ann, "trap 'tell terminated' TERM; pause", inHome(ann))
	step := n.start(bob, "srun bash -c pause")
	limited := n.start(eve, "pause; workload fill 100 0")
	for _, command := range []string{
		"systemctl restart rowel-shutdown",
		"systemctl restart rowel-jobs",
		"systemctl daemon-reload",
		"systemctl stop rowel-agent rowel-jobs rowel-shutdown; systemctl start rowel-agent",
		"dpkg --force-confold -i /root/rowel.deb; systemctl restart rowel-agent",
	} {
		n.shell(command)
	}
	n.expectService()
	n.shell("systemctl is-active rowel-shutdown")

	script.finish()
	step.finish()
	limited.resume()
	limited.awaitEnd("OUT_OF_MEMORY")
	if heard := theWitness.heard(script.id); len(heard) != 1 {
		t.Errorf("the job has told %v", heard)
	}
}

// firstAttempt makes a script complete at once when it runs again.
const firstAttempt = "((SLURM_RESTART_COUNT == 0)) || exit 0\n"

func TestShutdownEndsJobsWhileTheirMountsExist(t *testing.T) {
	n := useNode(t)
	const saveAtSIGTERM = `trap 'sleep 1; cat /data/input >~/checkpoint-$SLURM_JOB_ID; exit 0' TERM; pause & wait`
	script := n.start(ann, firstAttempt+saveAtSIGTERM, inHome(ann))
	step := n.start(bob, firstAttempt+"save() { "+saveAtSIGTERM+"; }; export -f save; srun bash -c save", inHome(bob))
	reader := n.start(eve, firstAttempt+"pause & while read -r </data/input; do sleep 0.5; done; tell unmounted; exit 1")
	deaf := n.start(eve, firstAttempt+"trap '' TERM; pause")
	once := n.start(ann, "pause", "--no-requeue")
	n.reboot()

	for _, j := range []*job{script, step, reader, deaf} {
		j.awaitEnd("COMPLETED")
		j.expectAttempts("NODE_FAIL", "COMPLETED")
	}
	once.awaitEnd("NODE_FAIL")
	for _, j := range []*job{script, step} {
		n.shell(fmt.Sprintf("grep input /srv%s/checkpoint-%s", j.owner.home(), j.id))
	}
	if heard := theWitness.heard(reader.id); len(heard) != 1 {
		t.Errorf("the job that reads /data has told %v", heard)
	}
}

// The guest then waits for minutes to unmount /home, which the reset cuts short.
func TestResetAfterAShutdownInAHangEndsTheDrain(t *testing.T) {
	n := useNode(t)
	local := n.start(bob, firstAttempt+"trap 'tell terminated; exit 0' TERM; pause & wait")
	unkillable := n.startUnkillable(ann)
	launch := n.submit(eve, "true", inHome(eve))
	launch.awaitExplanation("waits for /home/eve")

	beginReboot()
	local.awaitMessage("terminated")
	n.awaitSurvivorsDrain()
	unkillable.cancel()
	n.reset()

	for _, j := range []*job{local, launch} {
		j.awaitEnd("COMPLETED")
		j.expectAttempts("NODE_FAIL", "COMPLETED")
	}
	unkillable.awaitEnd("CANCELLED")
}
