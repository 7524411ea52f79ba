package operator_test

import (
	"context"
	"os"
	"os/exec"
	"syscall"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/rowelhq/rowel/core"
	rowel "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/kubernetes/api/v1alpha1"
	"github.com/rowelhq/rowel/kubernetes/operator"
	"github.com/rowelhq/rowel/test/testenv"
)

// On the controller's socket, root may submit what another user may not.
func TestOperatorWorksAsAnOrdinaryUser(t *testing.T) {
	testenv.Root(t, "run the operator as another user")
	const uid = 4242
	home, err := os.MkdirTemp("", "operator") // that user cannot enter t.TempDir
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(home) })
	if err := os.Chown(home, uid, uid); err != nil {
		t.Fatal(err)
	}
	test := exec.CommandContext(t.Context(), "/proc/self/exe", "-test.run", "^TestRowelJobs$")
	test.Dir, test.Env = home, []string{"HOME=" + home, "TMPDIR=" + home}
	test.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: uid, Gid: uid}}
	if out, err := test.CombinedOutput(); err != nil {
		t.Errorf("%v:\n%s", err, out)
	}
}

// refusing is a cluster that refuses every submission.
type refusing struct {
	operator.Cluster
	kind       core.Kind
	role       core.Role
	credential error
	nodes      []string
}

func (c refusing) Submit(context.Context, string, []core.Submission) (rowel.Submitted, error) {
	return rowel.Submitted{}, core.Errorf(c.kind, "refused")
}

func (c refusing) Identity(context.Context) (rowel.Identity, error) {
	return rowel.Identity{Role: c.role}, c.credential
}

func (c refusing) Nodes(context.Context, bool) (nodes []*core.Node, _ error) {
	for _, name := range c.nodes {
		nodes = append(nodes, &core.Node{Name: name})
	}
	return nodes, nil
}

func TestOnlyAJobsOwnFaultRejectsIt(t *testing.T) {
	for name, test := range map[string]struct {
		cluster refusing
		gpus    int32
		reason  string
	}{
		"invalid":               {refusing{kind: core.Invalid, nodes: nodes}, 0, "Refused"},
		"denied":                {refusing{kind: core.Denied, role: core.RoleAdmin}, 0, "Refused"},
		"a node is to come":     {refusing{kind: core.Invalid, nodes: nodes[1:]}, 0, "Retrying"},
		"tolerations are new":   {refusing{kind: core.Invalid, nodes: nodes}, 1, "Retrying"},
		"the role is missing":   {refusing{kind: core.Denied, role: core.RoleUser}, 0, "OperatorDenied"},
		"the token has expired": {refusing{kind: core.Denied, credential: core.Errorf(core.Denied, "expired")}, 0, "OperatorDenied"},
		"an internal error":     {refusing{kind: core.Internal}, 0, "Retrying"},
	} {
		t.Run(name, func(t *testing.T) {
			objects := newMemory(t)
			job := &v1alpha1.RowelJob{
				ObjectMeta: metav1.ObjectMeta{
					Name: "early", Namespace: "science", CreationTimestamp: metav1.NewTime(time.Now().Add(-time.Hour)), // before the operator
				},
				Spec: v1alpha1.RowelJobSpec{Image: "busybox", GPUs: test.gpus},
			}
			if err := objects.Create(t.Context(), job); err != nil {
				t.Fatal(err)
			}
			jobs, key := &operator.Jobs{Client: objects, Cluster: test.cluster}, client.ObjectKeyFromObject(job)
			result, err := jobs.Reconcile(t.Context(), reconcile.Request{NamespacedName: key})
			if err == nil {
				err = objects.Get(t.Context(), key, job)
			}
			if err != nil {
				t.Fatal(err)
			}
			submitted, final := meta.FindStatusCondition(job.Status.Conditions, v1alpha1.Submitted), test.reason == "Refused"
			if submitted == nil || submitted.Reason != test.reason || (result.RequeueAfter == 0) != final ||
				meta.IsStatusConditionTrue(job.Status.Conditions, v1alpha1.Failed) != final {
				t.Errorf("got %+v and %+v, want the reason %s", job.Status, result, test.reason)
			}
		})
	}
}
