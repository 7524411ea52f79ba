package scontrol

import (
	"slices"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/username"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmcli"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmjob"
	"github.com/rowelhq/rowel/core/api/client"
)

func update(s *session, args []string) error {
	words := slices.DeleteFunc(slices.Clone(args), func(arg string) bool { return strings.Contains(arg, "=") })
	if len(words) == 1 && isReservationWord(words[0]) { // as in "update reservation Reservation=NAME"
		return updateReservation(s, slices.DeleteFunc(slices.Clone(args), isReservationWord))
	}
	list, err := parseAssignments(args)
	if err != nil {
		return err
	}
	if ids, found := take(&list, "jobid", "job"); found {
		return updateJobs(s, ids, list)
	}
	if name, found := take(&list, "jobname", "name"); found {
		return updateByName(s, name, list)
	}
	if name, found := takeReservation(&list); found {
		return s.setReservation(name, list, false)
	}
	if name, found := takePartition(&list); found {
		return s.setPartition(name, list, false)
	}
	if names, found := take(&list, "nodename", "node", "nodes"); found {
		return updateNodes(s, names, list)
	}
	if id, found := take(&list, "stepid", "step"); found {
		return updateSteps(s, id, list)
	}
	if len(list) > 0 && exclusionOf(list[0]) != nil {
		return s.edit(func(e *Editor) error { return e.updateExclusions(s.ctx(), list) })
	}
	return usagef("no valid entity in update command: give JobId, JobName, NodeName, PartitionName, ReservationName or SuspendExcNodes")
}

func updateReservation(s *session, args []string) error {
	list, err := parseAssignments(args)
	if err != nil {
		return err
	}
	name, found := takeReservation(&list)
	if !found {
		return usagef("no reservation to update: give ReservationName=NAME")
	}
	return s.setReservation(name, list, false)
}

// jobKeys lists the keys of "update JobId=...", each with its flag of rowel update. An abbreviation means the first
// key that it fits.
const jobKeys = `TimeLimit:time JobName:job-name Name:job-name Partition:partition Account:account QOS:qos
	Comment:comment Nice:nice Priority:priority ArrayTaskThrottle:array-limit Features:constraint ReqNodeList:nodelist
	ExcNodeList:exclude StartTime:begin EligibleTime:begin Deadline:deadline Dependency:dependency
	ReservationName:reservation NumNodes:nodes ReqNodes:nodes NumTasks:ntasks ReqProcs:ntasks NumCPUs:cpus
	CPUsPerTask:cpus-per-task TasksPerNode:ntasks-per-node NTasksPerNode:ntasks-per-node MinCPUsNode:mincpus
	MinMemoryNode:mem MinMemoryCPU:mem-per-cpu Gres:gres TresPerNode:gres TresPerJob:gres-per-job TresPerTask:gres-per-task
	Licenses:licenses TimeMin:time-min Requeue:requeue StdOut:output StdErr:error MailUser:mail-user
	AdminComment:admin-comment`

// jobOption translates an assignment to an option of rowel update.
func jobOption(a assignment) (string, error) {
	var keys []string
	for entry := range strings.FieldsSeq(jobKeys) {
		key, flag, _ := strings.Cut(entry, ":")
		if keys = append(keys, key); len(a.key) < 3 || !strings.HasPrefix(strings.ToLower(key), a.key) {
			continue
		}
		if flag == "dependency" && a.value == "0" || a.value == null {
			a.value = ""
		}
		if least, most, _ := strings.Cut(a.value, "-"); flag == "cpus" && least == most {
			a.value = least
		}
		if a.sign != "" && flag != "time" {
			return "", usagef("%s takes no += or -=: give the new value", key)
		}
		return "--" + flag + "=" + a.value, nil
	}
	return "", usagef("Update of this parameter is not supported: %.80q: submit the job again, or update %s",
		a.key, strings.Join(keys, ", "))
}

func updateJobs(s *session, ids string, list []assignment) error {
	options, hold := []string{"update"}, false
	for _, a := range list {
		option, err := jobOption(a)
		switch {
		case err != nil:
			return err
		case option == "--priority=0": // Slurm's way to hold a job
			hold = true
		default:
			options = append(options, option)
		}
	}
	if hold {
		if err := s.changeJobs(onlyPending, []string{ids}, []string{"hold"}); err != nil || len(options) == 1 {
			return err
		}
	}
	return s.changeJobs(unfinished, []string{ids}, options)
}

// updateByName updates the unfinished jobs that have a name and, with UserID=, that owner.
func updateByName(s *session, name string, list []assignment) error {
	owner, _ := take(&list, "userid")
	var ids []string
	err := s.connect(func(from *client.Client, _ string) error {
		owners, err := username.Widen(s.ctx(), from, command.SplitList(owner))
		if err != nil {
			return err
		}
		jobs, err := from.Jobs(s.ctx(), client.JobFilter{})
		for _, j := range jobs {
			switch {
			case j.Spec.Name != name || !slurmjob.Owners(owners).Own(j):
			case j.HetLeader() != 0: // the other components may have other names
				ids = append(ids, j.DisplayID())
			default:
				ids = append(ids, j.PayloadID().String())
			}
		}
		return err
	})
	if err != nil {
		return err
	}
	if len(ids) == 0 {
		return slurmcli.Failf(s.Context, "No job named %.80q: %s", name, slurmjob.InvalidID)
	}
	slices.Sort(ids)
	return updateJobs(s, join(slices.Compact(ids)), list)
}
