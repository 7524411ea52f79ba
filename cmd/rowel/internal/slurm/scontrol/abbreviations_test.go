package scontrol

import (
	"testing"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/abbrevtest"
)

func TestReleasedAbbreviationsKeepTheirMeaning(t *testing.T) {
	in := func(keywords []keyword) func(string) string {
		return func(word string) string {
			if found := find(keywords, word); found != nil {
				return found.names
			}
			return ""
		}
	}
	abbrevtest.Keeps(t, `show update ping help hold uhold holdu release requeue requeuehold suspend resume top write wait_job
		completing listpids listjobs liststeps pidinfo delete version create reconfigure reboot reboot_nodes
		cancel_reboot power token notify`,
		1, in(requests()))
	abbrevtest.Keeps(t, `jobs jobid nodes nodename partitions partitionname reservations reservationname steps stepid config
		configuration hostnames hostlist hostlistsorted licenses topology assoc_mgr cache burstbuffer federations frontendname`,
		1, in(entities()))
	abbrevtest.Keeps(t, `TimeLimit JobName Name Partition Account QOS Comment Nice Priority ArrayTaskThrottle Features ReqNodeList
		ExcNodeList StartTime EligibleTime Deadline Dependency ReservationName NumNodes ReqNodes NumTasks ReqProcs NumCPUs
		CPUsPerTask TasksPerNode NTasksPerNode MinCPUsNode MinMemoryNode MinMemoryCPU Gres TresPerNode TresPerJob TresPerTask
		Licenses TimeMin Requeue StdOut StdErr MailUser AdminComment`, 3, func(word string) string {
		option, _ := jobOption(assignment{key: word})
		return option
	})
}
