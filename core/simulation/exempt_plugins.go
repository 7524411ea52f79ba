package simulation

import (
	"context"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/sdk/abi"
)

// Rules and policies see an exempt job in its recorded partition, not in the twin. Otherwise a rule under
// comparison would miss it.

// originals maps the names of twins to those of their originals. A job of allNodesPartition has its own.
type originals map[string]string

func (o originals) of(name string) string {
	if original, isTwin := o[name]; isTwin {
		return original
	}
	return name
}

// recordedPartition returns the partition of a request's job, or its original if it is a twin.
func (s *simulation) recordedPartition(a *arrival, partition string) string {
	if partition == allNodesPartition {
		return assigned(s.store.View().Rules(), a.request.recordedKey(0)).Partition
	}
	return s.twins.originals.of(partition)
}

// withoutTwins returns a scheduling rule's request with the recorded names.
func (s *simulation) withoutTwins(request *abi.GateRequest) *abi.GateRequest {
	if len(s.twins.all) == 0 {
		return request
	}
	shown := *request
	shown.Jobs, shown.Running = s.gateJobsWithoutTwins(request.Jobs), s.gateJobsWithoutTwins(request.Running)
	isTwin := func(partition string) bool {
		_, found := s.twins.all[partition]
		return found
	}
	shown.Nodes = slices.Clone(request.Nodes)
	for i := range shown.Nodes {
		shown.Nodes[i].Partitions = slices.DeleteFunc(slices.Clone(shown.Nodes[i].Partitions), isTwin)
	}
	return &shown
}

func (s *simulation) gateJobsWithoutTwins(jobs []abi.GateJob) []abi.GateJob {
	jobs = slices.Clone(jobs)
	for i := range jobs {
		job := &jobs[i]
		if a := s.arrivalOf(core.JobID(job.ID)); a != nil && a.exemption != 0 {
			job.Partition, job.Partitions = s.recordedPartition(a, job.Partition), slices.Clone(job.Partitions)
			for i, name := range job.Partitions {
				job.Partitions[i] = s.recordedPartition(a, name)
			}
		}
	}
	return jobs
}

// inPicture returns a policy's input with the recorded names, if the policy reads names.
func (o originals) inPicture(picture *abi.Picture, inputs []string) *abi.Picture {
	readsNames := slices.Contains(inputs, abi.InputJobs) || slices.Contains(inputs, abi.InputRunning)
	if len(o) == 0 || !readsNames {
		return picture
	}
	shown := *picture
	shown.StringBytes, shown.StringEnds = nil, nil
	for i := range picture.StringEnds {
		shown.StringBytes = append(shown.StringBytes, o.of(picture.String(uint32(i)))...)
		shown.StringEnds = append(shown.StringEnds, uint32(len(shown.StringBytes)))
	}
	return &shown
}

// releaseExempt removes from the answer of one of the baseline's rules the jobs that are exempt from it.
func (s *simulation) releaseExempt(rule string, answer *abi.GateAnswer) {
	if x := s.workload.exemptions; x == nil || !slices.Contains(x.rules, rule) {
		return
	}
	isExempt := func(id uint64) bool {
		a := s.arrivalOf(core.JobID(id))
		return a != nil && a.exemption&fromRules != 0
	}
	for i := range answer.Deferred {
		answer.Deferred[i].Jobs = slices.DeleteFunc(answer.Deferred[i].Jobs, isExempt)
	}
	for i := range answer.Excluded {
		answer.Excluded[i].Jobs = slices.DeleteFunc(answer.Excluded[i].Jobs, isExempt)
	}
}

// objection is what admission rules have done against a recorded request.
type objection struct {
	refused bool
	amended []core.JobSpec // the parts whose recorded values they have changed
}

// identify returns values that are equal for equal plugins with equal configurations.
func identify(ctx context.Context, plugins []*plugin.Plugin) (identities []string, _ error) {
	for _, p := range plugins {
		settings, err := p.Settings(ctx)
		if err != nil {
			return nil, err
		}
		identities = append(identities, p.SHA256()+string(core.CanonicalJSON(settings.Config)))
	}
	return identities, nil
}

// applyAdmissionRules has the admission rules review one part of a request. A request that is exempt from the
// baseline's rules is still bound by whatever else the rules of another side do to it.
func (s *simulation) applyAdmissionRules(ctx context.Context, a *arrival, job *core.Submission) ([]string, error) {
	if len(s.config.Admissions) == 0 || s.isPast(a.request) {
		return nil, nil
	}
	var excused objection
	if a.exemption&fromAdmission != 0 {
		binds, err := s.workload.exemptions.admissionBinds(ctx, a, s.config.Admissions)
		if err != nil || !binds {
			return nil, err
		}
		excused = s.workload.exemptions.objections[a.position]
	}
	reviewed := *job
	renamePartitions(a, &reviewed.Spec, func(name string) string { return s.recordedPartition(a, name) })
	before := reviewed.Spec
	notes, err := s.registry.Admit(ctx, job.Spec.User, &reviewed)
	if err != nil {
		a.objection.refused = true
		return nil, err
	}
	if contradicts(&reviewed.Spec, &before) {
		if slices.ContainsFunc(excused.amended, func(today core.JobSpec) bool { return !contradicts(&reviewed.Spec, &today) }) {
			return nil, nil
		}
		a.objection.amended = append(a.objection.amended, reviewed.Spec)
	}
	offset := int(job.Spec.On().HetOffset)
	renamePartitions(a, &reviewed.Spec, func(name string) string { return s.partitionFor(a, offset, name) })
	*job = reviewed
	return notes, nil
}

// renamePartitions is replacePartitions for a job of a request that has twins. Its terms may be shared.
func renamePartitions(a *arrival, spec *core.JobSpec, replace func(string) string) {
	if a.exemption&needsTwins == 0 {
		return
	}
	terms := *spec.On()
	replacePartitions(spec, &terms, replace)
	if spec.Terms != nil {
		spec.Terms = &terms
	}
}

// admissionBinds reports whether admission rules review a request that is exempt from those of the baseline.
func (x *exemptions) admissionBinds(ctx context.Context, a *arrival, rules []*plugin.Plugin) (bool, error) {
	if x == nil || x.objections[a.position].refused {
		return false, nil
	}
	own, err := identify(ctx, rules)
	return !slices.Equal(own, x.admissions), err
}
