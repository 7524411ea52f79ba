package operator

import (
	"context"
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/kubernetes/api/v1alpha1"
	"github.com/rowelhq/rowel/kubernetes/node"
)

const reasonDependency = "Dependency"

// maxMemory is far beyond any node, and converts to bytes without overflow.
var maxMemory = resource.MustParse("1Ei")

// submit queues the job. The idempotency key is the object's UID, so retries never create a second job.
func (r *Jobs) submit(ctx context.Context, job *v1alpha1.RowelJob) (time.Duration, error) {
	if job.Spec.DecodeError != "" {
		reject(job, "InvalidSpec", job.Spec.DecodeError)
		return 0, nil
	}
	owner, err := r.tenantOf(ctx, job.Namespace)
	if err != nil {
		return 0, err
	}
	if r.RequireTenant && owner.user == "" {
		postpone(job, "NoTenant", fmt.Sprintf("namespace %s is not mapped to a Rowel user: ask a cluster administrator to run "+
			"kubectl annotate namespace %[1]s %s=USER", job.Namespace, v1alpha1.UserAnnotation))
		return slowPoll, nil
	}
	dependencies, obstacle, err := dependenciesOf(ctx, r, job)
	if err != nil {
		return 0, err
	}
	if obstacle != "" {
		postpone(job, reasonDependency, obstacle)
		return fastPoll, nil
	}
	submission, err := submissionOf(job, owner, dependencies)
	if err != nil {
		reject(job, "Refused", err.Error())
		return 0, nil
	}
	if err := r.patchFinalizer(ctx, job, controllerutil.AddFinalizer); err != nil { // before there is a job to cancel
		return 0, client.IgnoreNotFound(err)
	}
	return r.enqueue(ctx, job, submission), nil
}

func (r *Jobs) enqueue(ctx context.Context, job *v1alpha1.RowelJob, submission core.Submission) time.Duration {
	submitted, early, err := r.submitAmongNodes(ctx, job, submission)
	switch {
	case err == nil:
		job.Status.JobID, job.Status.State, job.Status.Message = int64(submitted.Jobs[0]), core.JobPending.String(), ""
		set(job, v1alpha1.Submitted, metav1.ConditionTrue, "Accepted", fmt.Sprintf("submitted as job %d", submitted.Jobs[0]))
		return fastPoll
	case core.KindOf(err) == core.Exhausted:
		postpone(job, "LimitExceeded", err.Error())
		return slowPoll
	case temporary(err):
		postpone(job, "Unreachable", err.Error())
		return slowPoll
	case early:
		postpone(job, "Retrying", err.Error())
		return fastPoll
	case core.KindOf(err) == core.Internal: // it may even have been accepted
		postpone(job, "Retrying", err.Error())
		return slowPoll
	case core.KindOf(err) == core.Denied && r.operatorIsDenied(ctx):
		postpone(job, "OperatorDenied", "the operator needs a valid credential and the admin role: "+err.Error())
		return slowPoll
	}
	reject(job, "Refused", err.Error())
	return 0
}

// submissionOf returns the request for resources. The command, environment and secrets stay in Kubernetes.
func submissionOf(job *v1alpha1.RowelJob, owner tenant, dependencies []core.Dependency) (_ core.Submission, err error) {
	asked := &job.Spec
	nodes, cpus := max(1, asked.Nodes), max(1, asked.CPUs)
	uid, gid := ownIDs()
	spec := core.JobSpec{
		Name: job.Name[:min(len(job.Name), core.MaxNameBytes)], User: "nobody", UID: uid, GID: gid,
		Comment:   v1alpha1.Comment + job.Namespace + "/" + job.Name,
		Partition: asked.Partition, Account: asked.Account, QOS: asked.QOS,
		Nodes: uint32(nodes), Tasks: uint32(max(asked.Tasks, nodes)), CPUsPerTask: uint32(cpus),
		WorkDir: "/",
	}
	if err := owner.claim(&spec, job.Namespace); err != nil {
		return core.Submission{}, err
	}
	if asked.Requeue != nil {
		spec.Requeue, spec.NoRequeue = *asked.Requeue, !*asked.Requeue
	}
	if memory := asked.Memory; memory != nil {
		if memory.Sign() < 0 || memory.Cmp(maxMemory) > 0 {
			return core.Submission{}, fmt.Errorf("invalid spec.memory %s: use a value from 0 to %s", memory, &maxMemory)
		}
		spec.MemoryMiB = uint64((memory.Value() + 1<<20 - 1) >> 20)
	}
	if asked.TimeLimit != nil {
		spec.TimeLimit = (asked.TimeLimit.Duration + time.Second - 1).Truncate(time.Second)
	}
	if asked.GPUs > 0 {
		if spec.Gres, err = core.ParseGres(fmt.Sprintf("gpu:%d", asked.GPUs)); err != nil {
			return core.Submission{}, fmt.Errorf("spec.gpus: %w", err)
		}
	}
	if asked.Array != "" {
		if spec.Array, err = core.ParseArray(asked.Array); err != nil {
			return core.Submission{}, fmt.Errorf("spec.array: %w", err)
		}
	}
	constraint, err := node.Constraint(asked)
	if err != nil {
		return core.Submission{}, err
	}
	spec.Terms = &core.Terms{Dependencies: dependencies, Constraint: constraint}
	return core.Submission{Spec: spec, Payload: core.Payload{Argv: []string{asked.Image}}}, nil
}

// dependenciesOf resolves a job's dependencies to job IDs, or describes why one has no ID yet.
func dependenciesOf(ctx context.Context, from client.Reader, job *v1alpha1.RowelJob) (known []core.Dependency, obstacle string, err error) {
	for _, on := range job.Spec.Dependencies {
		id := on.JobID
		if on.Name != "" {
			var other v1alpha1.RowelJob
			if err := from.Get(ctx, client.ObjectKey{Namespace: job.Namespace, Name: on.Name}, &other); client.IgnoreNotFound(err) != nil {
				return nil, "", fmt.Errorf("read RowelJob %s: %w", on.Name, err)
			}
			switch id = other.Status.JobID; {
			case other.Name == "":
				return nil, fmt.Sprintf("waiting for RowelJob %s, which does not exist yet", on.Name), nil
			case id == 0 && isFinished(&other):
				return nil, fmt.Sprintf("waiting for RowelJob %s, which was rejected: delete it and create it again", on.Name), nil
			case id == 0:
				return nil, fmt.Sprintf("waiting for RowelJob %s, which is not submitted yet", on.Name), nil
			}
		}
		known = append(known, core.Dependency{Kind: on.Type, On: core.JobRef{ID: core.JobID(id)}})
	}
	return known, "", nil
}
