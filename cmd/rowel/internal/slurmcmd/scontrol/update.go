package scontrol

import (
	"cmp"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/slurmcli"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/slurmjob"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/checkup/localnode"
	"github.com/rowelhq/rowel/core/api/client"
)

// assignment is one KEY=VALUE of update.
type assignment struct {
	key   string // in lower case
	value string
}

// parseAssignments reads KEY=VALUE, KEY+=VALUE and KEY-=VALUE. The first pair may be two words, as in "job 7".
func parseAssignments(args []string) ([]assignment, error) {
	if len(args) > 1 && !strings.Contains(args[0]+args[1], "=") {
		args = append([]string{args[0] + "=" + args[1]}, args[2:]...)
	}
	var list []assignment
	for _, arg := range args {
		key, value, assigned := strings.Cut(arg, "=")
		if name := strings.TrimRight(key, "+-"); assigned && name != "" {
			list = append(list, assignment{strings.ToLower(name), key[len(name):] + value})
			continue
		}
		return nil, usagef("invalid input %.80q: write KEY=VALUE", arg)
	}
	return list, nil
}

// take removes the assignments to one of keys, and returns the last value.
func take(list *[]assignment, keys ...string) (value string, found bool) {
	*list = slices.DeleteFunc(*list, func(a assignment) bool {
		if slices.Contains(keys, a.key) {
			value, found = a.value, true
			return true
		}
		return false
	})
	return value, found
}

func update(s *session, args []string) error {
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
	if _, found := take(&list, "reservationname", "reservation", "res"); found {
		return usagef("reservations cannot be updated here: %s", editSpecification)
	}
	if names, found := take(&list, "nodename", "node", "nodes"); found && !slices.ContainsFunc(list, namesPartition) {
		return updateNodes(s, names, list)
	} else if found {
		list = append(list, assignment{"nodes", names})
	}
	if at := slices.IndexFunc(list, namesPartition); at >= 0 {
		name := list[at].value
		list = slices.Delete(list, at, at+1)
		state, _ := take(&list, "state")
		if state == "" || len(list) > 0 || strings.HasPrefix(state, "-") || strings.HasPrefix(name, "-") {
			return usagef("only a partition's State (UP, DOWN, DRAIN or INACTIVE) can be updated here: for the rest, %s",
				editSpecification)
		}
		return s.native("partition", "state", strings.ToLower(state), name)
	}
	if _, found := take(&list, "stepid", "step"); found {
		return usagef("steps cannot be updated: change the time limit of the job")
	}
	return usagef("no valid entity in update command: give JobId=ID, JobName=NAME, NodeName=NAMES or PartitionName=NAME")
}

func namesPartition(a assignment) bool {
	return len(a.key) >= 4 && strings.HasPrefix("partitionname", a.key)
}

// jobKeys lists the keys of "update JobId=...", each with its flag of rowel update. An abbreviation means the first
// key that it fits.
const jobKeys = `TimeLimit:time JobName:job-name Name:job-name Partition:partition Account:account QOS:qos
	Comment:comment Nice:nice Priority:priority ArrayTaskThrottle:array-limit Features:constraint ReqNodeList:nodelist
	ExcNodeList:exclude StartTime:begin EligibleTime:begin Deadline:deadline Dependency:dependency
	ReservationName:reservation`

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
		jobs, err := from.Jobs(s.ctx(), client.JobFilter{})
		for _, j := range jobs {
			if j.Spec.Name == name && slurmjob.Owners(command.SplitList(owner)).Own(j) {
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

// updateNodes drains or resumes nodes. A health check command changes its own node through the agent.
func updateNodes(s *session, names string, list []assignment) error {
	state, _ := take(&list, "state")
	reason, hasReason := take(&list, "reason")
	_, addressed := take(&list, "nodeaddr", "nodehostname")
	if len(list) > 0 {
		return usagef("Update of this parameter is not supported: %.80q: set it in the agent's configuration, or %s",
			list[0].key, editSpecification)
	}
	if addressed { // a cloud's ResumeProgram sets them, and must not fail
		command.WarnAll(s.App.ErrWriter, []string{"NodeAddr and NodeHostname are not stored: a node's address is learned when its agent connects"})
		if state == "" && !hasReason {
			return nil
		}
	}
	own, err := slurmcli.OwnNode(cmp.Or(names, "-"))
	if err != nil {
		return err
	}
	switch state = strings.ToUpper(state); {
	case slices.Contains([]string{"RESUME", "UNDRAIN", "IDLE"}, state):
		reason = ""
	case !slices.Contains([]string{"DRAIN", "DRAINED", "FAIL"}, state) && (state != "DOWN" || own == nil):
		return usagef(`State=%.40s is not supported: use State=DRAIN or State=RESUME; "scancel -w NODES" ends the jobs on nodes`, state)
	case reason == "":
		return usagef("You must specify a reason when draining a node: add Reason=TEXT")
	}
	if own != nil {
		return localnode.Current().Drain(reason)
	}
	nodes, err := core.ExpandHosts(names)
	if err != nil {
		return usagef("NodeName: %w", err)
	}
	if reason == "" {
		return s.native(append([]string{"node", "resume"}, nodes...)...)
	}
	return s.native(append([]string{"node", "drain", "--reason=" + reason}, nodes...)...)
}

// deleteNodes handles "delete NodeName=NAMES". As in Slurm, it refuses nodes that have jobs.
func deleteNodes(s *session, args []string) error {
	list, err := parseAssignments(args)
	if err != nil {
		return err
	}
	value, found := take(&list, "nodename", "node", "nodes")
	if !found || len(list) > 0 {
		return usagef("only NodeName=NAMES can be deleted here: for the rest, %s", editSpecification)
	}
	names, err := core.ExpandHosts(value)
	if err != nil {
		return usagef("NodeName: %w", err)
	}
	return s.withInventory(func(from *client.Client, v *inventory) error {
		for _, n := range v.nodes {
			if n.Jobs > 0 && slices.Contains(names, n.Name) {
				return core.Errorf(core.Conflict, "node %s has jobs: drain it and wait for them to end", n.Name)
			}
		}
		notes, err := from.RemoveNodes(s.ctx(), names, true)
		command.WarnAll(s.App.ErrWriter, notes)
		return err
	})
}
