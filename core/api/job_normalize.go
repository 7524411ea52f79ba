package api

import (
	"github.com/rowelhq/rowel/core"
	apiclient "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/internal/admit"
	"github.com/rowelhq/rowel/core/wire"
)

// normalize returns the command of a request, with its jobs as the admission rules see them: owned by the caller, and in
// one form whatever the client's spelling.
func (d commandBuilder) normalize(q *wire.SubmitRequest) (command core.SubmitJobs, _ error) {
	command.RequestKey = q.GetRequestKey()
	if command.RequestKey == "" {
		command.RequestKey = apiclient.NewRequestKey()
	}
	for i, submission := range q.GetJobs() {
		job, err := wire.ToSubmission(submission)
		if err != nil {
			return command, core.Refuse(core.Invalid, "in_request", i+1, err)
		}
		if i < len(q.GetOptions()) {
			job.Options = append([]string{}, q.GetOptions()[i].GetNames()...)
		}
		if err := d.server.setJobOwner(d.caller, &job.Spec); err != nil {
			return command, err
		}
		if err := d.server.checkGroups(d.view, &job.Spec); err != nil {
			return command, err
		}
		if err := d.normalizeJob(&job); err != nil {
			return command, err
		}
		command.Jobs = append(command.Jobs, job)
	}
	if err := core.ValidateComponents(command.Jobs); err != nil {
		return command, err
	}
	admit.ShareLeadersPayload(command.Jobs)
	return command, nil
}

// normalizeJob is for every new job once it has its owner. It replaces any groups that the client has sent.
func (d commandBuilder) normalizeJob(job *core.Submission) (err error) {
	if job.Payload.Groups, err = d.server.groupsAtSubmission(d.view, &job.Spec); err != nil {
		return err
	}
	d.recordGroups(&job.Spec)
	admit.Normalize(d.view, job)
	return nil
}

// resolveNames gives an update the specification's spelling of its account and QOS, and the alternates of closed partitions.
func resolveNames(rules *cluster.Rules, changes *core.JobChanges) {
	rules.FoldNames(changes.Account, changes.QOS)
	if list := changes.Partition; list != nil {
		changes.Partition = new(rules.Alternates(*list))
	}
}
