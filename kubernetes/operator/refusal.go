package operator

import (
	"context"
	"os"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/rowelhq/rowel/core"
	rowel "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/kubernetes/api/v1alpha1"
	"github.com/rowelhq/rowel/kubernetes/node"
)

// A rejection is final, so a refusal rejects a RowelJob only if the job itself is its cause.

// A cluster refuses a job as impossible until the nodes for it have registered. These bound the wait,
// from the job's creation or the operator's first submission, whichever is later.
const (
	tolerationDelay   = 15 * time.Second // for tainted nodes to register for its tolerations: see node.Constraint
	registrationDelay = time.Minute      // for labelled nodes to register at all
)

// inspector is the part of *api.Client that tells the cause of a refusal. A Cluster need not implement it.
type inspector interface {
	Identity(ctx context.Context) (rowel.Identity, error)
	Nodes(ctx context.Context, stale bool) ([]*core.Node, error)
}

// operatorIsDenied reports whether the operator lacks its own credential or role, whatever job it submits.
func (r *Jobs) operatorIsDenied(ctx context.Context) bool {
	cluster, can := r.Cluster.(inspector)
	if !can {
		return false
	}
	id, err := cluster.Identity(ctx)
	return err != nil || id.Role < core.RoleAdmin
}

// nodesAreRegistered reports whether the cluster knows every labelled node that is Ready.
func (r *Jobs) nodesAreRegistered(ctx context.Context) bool {
	cluster, can := r.Cluster.(inspector)
	if !can {
		return true
	}
	var labelled corev1.NodeList
	if err := r.List(ctx, &labelled, client.MatchingLabels{node.Selector: "true"}, client.UnsafeDisableDeepCopy); err != nil {
		return false
	}
	nodes, err := cluster.Nodes(ctx, false)
	registered := make(map[string]bool, len(nodes))
	for _, n := range nodes {
		registered[n.Name] = true
	}
	return err == nil && !slices.ContainsFunc(labelled.Items, func(n corev1.Node) bool { return !registered[n.Name] && isReady(&n) })
}

func isReady(n *corev1.Node) bool {
	return slices.ContainsFunc(n.Status.Conditions, func(c corev1.NodeCondition) bool {
		return c.Type == corev1.NodeReady && c.Status == corev1.ConditionTrue
	})
}

// isYoung reports whether less than a delay has passed since a job could first be submitted.
func (r *Jobs) isYoung(job *v1alpha1.RowelJob, delay time.Duration) bool {
	r.beginOnce.Do(func() { r.began = time.Now() })
	return min(time.Since(job.CreationTimestamp.Time), time.Since(r.began)) < delay
}

// submitAmongNodes submits a job, and reports whether a refusal as invalid may be for nodes that are still to register.
func (r *Jobs) submitAmongNodes(ctx context.Context, job *v1alpha1.RowelJob, s core.Submission) (_ rowel.Submitted, early bool, _ error) {
	submit := func() (rowel.Submitted, error) { return r.Cluster.Submit(ctx, string(job.UID), []core.Submission{s}) }
	young := r.isYoung(job, registrationDelay)
	submitted, err := submit()
	if core.KindOf(err) != core.Invalid || !young {
		return submitted, false, err
	}
	tolerates := len(job.Spec.Tolerations) > 0 || job.Spec.GPUs > 0
	if tolerates && r.isYoung(job, tolerationDelay) || !r.nodesAreRegistered(ctx) {
		return submitted, true, err
	}
	submitted, err = submit() // the last node may have registered since the refusal
	return submitted, false, err
}

// ownIDs returns the UID and GID of a job without a tenant. On a Unix socket, only root may name other IDs than its
// own. Pods do not run with them.
func ownIDs() (uid, gid uint32) {
	const nobody = 65534
	if os.Geteuid() <= 0 {
		return nobody, nobody
	}
	return uint32(os.Geteuid()), uint32(os.Getegid())
}
