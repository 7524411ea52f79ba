package plugin

import (
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/nameservice"
	"github.com/rowelhq/rowel/sdk/abi"
)

// Submission converts a job to its ABI form, without the environment and the list of given fields.
// See AdmissionRequest for a complete request.
func Submission(s *core.Submission) abi.Submission {
	spec := &s.Spec
	terms := spec.On()
	shown := submissionFields(spec, terms)
	shown.Dependency = terms.DependencyText()
	shown.Signal = uint32(terms.Signal)
	shown.EffectiveGres = string(spec.PerNode(max(spec.Nodes, 1)).Gres)
	shown.Script = string(s.Payload.Script)
	shown.Argv = s.Payload.Argv
	if spec.Array != nil {
		shown.Array = spec.Array.Description
		shown.ArrayElements = spec.Array.Indices.Len()
	}
	return shown
}

// AdmissionRequest builds the request that a rule with the given manifest inputs gets for a new job, as submitted.
// It has no partitions or reservations. A job without a partition gets core.DefaultPartition.
func AdmissionRequest(s *core.Submission, inputs []string, now time.Time) *abi.AdmissionRequest {
	r := AdmissionContext(&s.Spec, inputs, now)
	r.Job = Submission(s)
	r.Job.Given = GivenFields(s)
	if slices.Contains(inputs, abi.InputSubmitted) {
		r.Options = WrittenOptions(s)
	}
	if r.Job.Partition == "" {
		r.Job.Partition = core.DefaultPartition
	}
	if slices.Contains(inputs, abi.InputEnvironment) {
		r.Job.Environment = s.Payload.Environment
	}
	return r
}

// AdmissionContext is [AdmissionRequest] without the job.
func AdmissionContext(spec *core.JobSpec, inputs []string, now time.Time) *abi.AdmissionRequest {
	_, offset := now.Zone()
	r := &abi.AdmissionRequest{
		Now:       now.UnixMilli(),
		UTCOffset: int32(offset),
		User:      spec.User,
		UID:       spec.UID,
		GID:       spec.GID,
	}
	if spec.Origin != nil && slices.Contains(inputs, abi.InputSubmitted) {
		r.Command = spec.Origin.Command
		r.SubmitHost = spec.Origin.Host
	}
	if slices.Contains(inputs, abi.InputGroups) {
		r.Groups = groupNames(spec.UID, spec.GID)
	}
	return r
}

// groupNames returns the job's group and then the user's other groups on this machine. A group without a name is
// listed by its number.
func groupNames(uid, gid uint32) []string {
	names := nameservice.System()
	groups := []string{names.GroupName(gid)}
	others, _ := names.GroupIDs(uid) // on failure, the last known ones
	for _, other := range others {
		if other != gid {
			groups = append(groups, names.GroupName(other))
		}
	}
	return groups
}

func seconds(d time.Duration) uint64 { return uint64(d / time.Second) }

func unixMilli(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return t.UnixMilli()
}
