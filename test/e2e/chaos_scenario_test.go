package e2e

import (
	"fmt"
	"os"
	"slices"
	"syscall"

	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
)

// A scenario is a fault that brings jobs of its own. It begins its round, while the cluster is complete, and the round's
// other faults overlap it.
var (
	oldBackup   = chaosKind{"restore an old backup", false, harmless, (*chaos).restoreOldBackup}
	frozenAgent = chaosKind{"freeze until the node is down", true, whileItLasts, (*chaos).freezeAgent}
	nameOutage  = chaosKind{"fail the name service", true, untilRecovery, (*chaos).failNameService}
)

// scenariosOf returns a seed's scenarios, and their round. Seeds 1 to 4 have all of them. Each eight seeds shift the
// pattern, so that every scenario meets every configuration.
func scenariosOf(seed uint64) (kinds []chaosKind, round int) {
	sets := [][]chaosKind{{nameOutage, oldBackup}, {oldBackup}, {nameOutage}, {frozenAgent}}
	return sets[(seed+seed/8)%4], int(seed / 4 % chaosRounds)
}

func hasKind(kinds []chaosKind, kind chaosKind) bool {
	return slices.ContainsFunc(kinds, func(k chaosKind) bool { return k.name == kind.name })
}

// stagedJobs are the jobs of a scenario. Their scripts wait for a lock of the test's, and then exit 0.
type stagedJobs struct {
	*chaos
	lock *os.File
}

func (c *chaos) stageJobs() stagedJobs {
	lock, err := os.CreateTemp(c.dir, "lock")
	if err == nil {
		err = syscall.Flock(int(lock.Fd()), syscall.LOCK_EX)
	}
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() { _ = lock.Close() })
	return stagedJobs{c, lock}
}

// job returns a job that may be requeued. An empty node means any.
func (s stagedJobs) job(name, node string) core.Submission {
	job := s.script(name, fmt.Sprintf("flock --shared %s true", s.lock.Name()))
	job.Spec.MemoryMiB, job.Spec.Requeue, job.Spec.Terms = 64, true, &core.Terms{NodeList: node}
	job.Spec.Account = chaosAccounts[len(chaosAccounts)-1]
	return job
}

// submitKinds submits an ordinary job and an array for one node, and a heterogeneous job with its second component
// there. It returns when all are running.
func (s stagedJobs) submitKinds(prefix, node, leaderNode string) (ordinary, array, het core.JobID) {
	elements := s.job(prefix+"-array", node)
	elements.Spec.Array = chaosArray()
	components := []core.Submission{s.job(prefix+"-het", leaderNode), s.job(prefix+"-het", node)}
	core.JoinComponents(components)
	ordinary, array, het = s.submit(s.job(prefix, node))[0], s.submit(elements)[0], s.submit(components...)[0]
	eventually(s.t, chaosRecovery, "the scenario's jobs are running", func() bool {
		jobs, err := s.client.Jobs(s.t.Context(), api.JobFilter{})
		running := slices.DeleteFunc(jobs, func(job *core.Job) bool {
			return job.State != core.JobRunning || job.ID != ordinary && job.ArrayID != array && job.HetLeader() != het
		})
		return err == nil && len(running) == 1+chaosArraySize+len(components)
	})
	return ordinary, array, het
}

// letExit ends the scripts, also those that start later.
func (s stagedJobs) letExit() {
	if err := syscall.Flock(int(s.lock.Fd()), syscall.LOCK_UN); err != nil {
		s.t.Fatal(err)
	}
}
