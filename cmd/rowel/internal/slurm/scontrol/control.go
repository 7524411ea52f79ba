package scontrol

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/jobflag"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmcli"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmerr"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmfmt"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmjob"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

// A stateCheck returns Slurm's error text if a request does not apply to a job in that state.
type stateCheck func(core.JobState) string

func unfinished(state core.JobState) string {
	if state.Terminal() {
		return slurmjob.AlreadyFinished
	}
	return ""
}

func notPending(state core.JobState) string {
	if state == core.JobPending {
		return "Job is pending execution"
	}
	return ""
}

func onlyPending(state core.JobState) string {
	if state.Allocated() {
		return "Job is no longer pending execution"
	}
	return unfinished(state)
}

func onlySuspended(state core.JobState) string {
	if state == core.JobRunning {
		return "Job is not suspended"
	}
	return onlyStarted(state)
}

func onlyStarted(state core.JobState) string { return cmp.Or(unfinished(state), notPending(state)) }

// control returns a request that passes a job list to a native command.
func control(check stateCheck, words ...string) func(*session, []string) error {
	return func(s *session, args []string) error {
		var ids, options []string
		for _, arg := range args {
			key, value, assigned := strings.Cut(arg, "=")
			switch key = strings.ToLower(key); {
			case key == "incomplete" && words[0] == "requeue":
				options = append(options, "--state=RUNNING,SUSPENDED")
			case key == "state" && isOneOf(value, "specialexit se") && slices.Contains(words, "--hold"):
				command.WarnAll(s.App.ErrWriter, []string{"the job is held until it is released, but shows as PENDING, not as SPECIAL_EXIT"})
			case key == "state":
				return usagef("invalid State=%.80s: only requeuehold takes a state, SpecialExit", value)
			case assigned && (key == "jobname" || key == "name"):
				options = append(options, "--name="+value)
			case assigned && (key == "job" || key == "jobid"):
				ids = append(ids, value)
			default:
				ids = append(ids, arg)
			}
		}
		if len(ids) == 0 && !slices.ContainsFunc(options, func(o string) bool { return strings.HasPrefix(o, "--name") }) {
			return usagef("too few arguments: give job IDs or JobName=NAME")
		}
		return s.changeJobs(check, ids, slices.Concat(words, options))
	}
}

// changeJobs runs a native command on jobs. After a refusal it adds Slurm's error texts.
func (s *session) changeJobs(check stateCheck, ids, words []string) error {
	refs, err := jobflag.ParseRefs(ids)
	if err != nil {
		return usagef("%s: %w", slurmjob.InvalidID, err)
	}
	if len(refs) == 0 && len(ids) > 0 {
		return usagef("%s: the job list is empty", slurmjob.InvalidID)
	}
	for _, ref := range refs {
		words = append(words, ref.String())
	}
	failure := s.native(words...)
	if exit := (*command.ExitError)(nil); !errors.As(failure, &exit) || exit.Code != core.ExitFailure {
		return failure
	}
	_ = remote.Do(s.Context, func(from *client.Client) error { // the refusal itself has been reported
		for _, ref := range refs[:min(len(refs), maxExplained)] {
			jobs, _, err := from.Job(s.ctx(), ref, false)
			text := ""
			if core.KindOf(err) == core.NotFound {
				text = slurmjob.InvalidID
			} else if err != nil {
				return err
			} else if len(jobs) == 1 || len(jobs) > 1 && jobs[0].HetLeader() != 0 {
				text = check(jobs[0].State)
			}
			if text == "" && len(jobs) == 1 && jobs[0].HetLeader() != 0 && isOneOf(words[0], "requeue suspend resume") {
				text = slurmerr.NotAlone.Name
			}
			if text != "" {
				fmt.Fprintf(s.App.ErrWriter, "%s for job %s\n", text, ref)
			}
		}
		return nil
	})
	return failure
}

// maxExplained bounds the jobs that are looked up after a refusal.
const maxExplained = 100

// oneJob parses the argument of a request about a single job.
func oneJob(request string, args []string) (core.JobRef, error) {
	if len(args) != 1 {
		return core.JobRef{}, usagef("%s takes one job ID", request)
	}
	return jobflag.ParseRef(identifiers(args))
}

// write handles "write batch_script JOB [FILE]".
func write(s *session, args []string) error {
	if len(args) < 2 || len(args) > 3 || args[0] == "" || !strings.HasPrefix("batch_script", strings.ToLower(args[0])) {
		return usagef(`use "write batch_script JOB [FILE]", or "rowel export" for the configuration`)
	}
	ref, err := oneJob("write batch_script", args[1:2])
	if err != nil {
		return err
	}
	name := append(args, "slurm-"+ref.String()+".sh")[2]
	return s.connect(func(from *client.Client, _ string) error {
		_, payload, err := from.Job(s.ctx(), ref, false)
		switch {
		case core.KindOf(err) == core.NotFound:
			return slurmcli.Failf(s.Context, "job script retrieval failed: %s", slurmjob.InvalidID)
		case err != nil:
			return err
		case payload == nil || len(payload.Script) == 0:
			return slurmcli.Failf(s.Context,
				"job script retrieval failed: job %s has finished, belongs to another user or has no script", ref)
		case name == "-":
			return s.printf("%s", payload.Script)
		}
		if err := os.WriteFile(name, payload.Script, 0o600); err != nil {
			return command.AsInvalid(err)
		}
		return s.inform("batch script for job %s written to %s", ref, name)
	})
}

// waitJob waits until a job runs. It fails if the job ends first.
func waitJob(s *session, args []string) error {
	ref, err := oneJob("wait_job", args)
	if err != nil {
		return err
	}
	return s.connect(func(from *client.Client, _ string) error {
		for pause := 100 * time.Millisecond; ; pause = min(2*pause, 5*time.Second) {
			jobs, _, err := from.Job(s.ctx(), ref, false)
			switch {
			case core.KindOf(err) == core.NotFound:
				return slurmcli.Failf(s.Context, "scontrol: Problem running job %s: %s", ref, slurmjob.InvalidID)
			case err != nil:
				return err
			case slices.ContainsFunc(jobs, func(j *core.Job) bool { return j.State == core.JobRunning }):
				return nil
			case !slices.ContainsFunc(jobs, func(j *core.Job) bool { return !j.State.Terminal() }):
				return slurmcli.Failf(s.Context, "scontrol: Job %s no longer running", ref)
			}
			time.Sleep(pause)
		}
	})
}

// completing lists the jobs whose processes are being ended.
func completing(s *session, _ []string) error {
	return s.connect(func(from *client.Client, cluster string) error {
		jobs, err := from.Jobs(s.ctx(), client.JobFilter{States: []core.JobState{core.JobCompleting}})
		for _, j := range slurmjob.Wrap(jobs, cluster) {
			err = cmp.Or(err, s.printf("JobId=%d EndTime=%s Nodes(COMPLETING)=%s\n", j.ID, slurmfmt.Time(j.End(), s.now()),
				j.NodeList()))
		}
		return err
	})
}
