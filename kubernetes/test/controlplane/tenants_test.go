package controlplane

import (
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/kubernetes/api/v1alpha1"
)

// useSpec extends the cluster specification until the test ends.
func (s *scene) useSpec(more string) {
	s.t.Helper()
	s.check(s.applySpec(more))
	s.t.Cleanup(func() {
		_, err := s.Kubectl("", "delete", "roweljobs", "--all", "--all-namespaces", "--timeout", waitLimit.String())
		s.check(err)
		s.eventually(func() error { return s.applySpec("") }) // refused while a job uses one of its accounts
	})
}

func TestLimitsAndFairShareApplyToTenants(t *testing.T) {
	ann, bob := newScene(t, 1), newScene(t, 1)
	ann.useSpec(`
account "physics" {}
account "biology" {}
account "guests" {}
user "ann" {
  account "guests" {}
  account "physics" {
    limits {
      group { cpus = 2 }
    }
  }
}
user "bob" {
  account "biology" {}
}
`)
	ann.kubectl("annotate", "namespace", ann.namespace, "rowel.dev/user=ann", "rowel.dev/accounts=physics")
	bob.kubectl("annotate", "namespace", bob.namespace, "rowel.dev/user=bob")

	ann.submit("first", "cpus: 2", "args: [sleep]")
	ann.awaitState("first", "RUNNING")
	ann.submit("second", "args: [sleep]")
	bob.submit("first", "cpus: 4", "args: [sleep]")
	ann.await("second", "a limit as its reason", func(status *v1alpha1.RowelJobStatus) bool {
		return status.State == "PENDING" && strings.Contains(status.Message, "limit of 2 CPUs of user ann")
	})
	bob.awaitState("first", "RUNNING")
	for s, want := range map[*scene]string{ann: "ann physics", bob: "bob biology"} {
		if spec := s.record("first").Spec; spec.User+" "+spec.Account != want {
			t.Errorf("the job has user %s and account %s, want %s", spec.User, spec.Account, want)
		}
	}

	ann.submit("other-account", "account: guests")
	ann.awaitRejection("other-account", "Refused", "permission denied")
	bob.submit("other-account", "account: physics")
	bob.awaitRejection("other-account", "Refused", "physics")

	ann.kubectl("delete", "roweljob", "first")
	ann.awaitState("second", "RUNNING")
	ann.eventually(func() error {
		out, err := ann.run("sshare", "-a", "-n", "-P", "-o", "User,RawUsage")
		if err != nil || !strings.Contains(out, "ann|") || strings.Count(out, "ann|0\n") != 1 { // only guests is unused
			return fmt.Errorf("ann's usage is not counted: %v\n%s", err, out)
		}
		return nil
	})
}

func TestRequireTenantHoldsBackUnmappedNamespaces(t *testing.T) {
	s := newScene(t, 1)
	s.submit("legacy")
	if user := s.record("legacy").Spec.User; user != "rowel-operator" {
		t.Errorf("without an annotation the job belongs to %s", user)
	}
	s.withoutOperator(t, func() {}, "--require-tenant")
	defer s.withoutOperator(t, func() {})
	s.submit("job")
	s.awaitWarning("job", "NoTenant", "rowel.dev/user")
	s.kubectl("annotate", "namespace", s.namespace, "rowel.dev/user=carol")
	s.awaitState("job", "COMPLETED")
	if user := s.record("job").Spec.User; user != "carol" {
		t.Errorf("the job belongs to %s, want carol", user)
	}
}

func TestBuiltInRolesCoverRowelJobs(t *testing.T) {
	t.Parallel()
	s := newScene(t, 0)
	for _, role := range []string{"view", "edit", "admin"} {
		s.kubectl("create", "rolebinding", role, "--clusterrole", role, "--user", role)
	}
	s.eventually(func() error { return s.apply(s.manifest("job"), "--as", "edit") })
	for question, want := range map[string]string{
		"--as view list roweljobs":                        "yes",
		"--as view create roweljobs":                      "no",
		"--as admin create roweljobs":                     "yes",
		"--as admin patch roweljobs --subresource status": "no",
		"--as admin patch namespace/" + s.namespace:       "no",
	} {
		s.eventually(func() error {
			got, err := s.Kubectl("", append([]string{"-n", s.namespace, "auth", "can-i"}, strings.Fields(question)...)...)
			if strings.TrimSpace(got) != want {
				return fmt.Errorf("can-i %s: %q, want %s (%v)", question, got, want, err)
			}
			return nil
		})
	}
	s.kubectl("delete", "roweljob", "job", "--as", "edit", "--timeout", waitLimit.String())
}

func TestLabelledPodCannotEndAnotherTenantsJob(t *testing.T) {
	other, owner := newScene(t, 0), newScene(t, 1)
	owner.submit("job", "array: 0-1", "args: [sleep]")
	var pods corev1.PodList
	owner.eventually(func() error {
		err := owner.objects.List(t.Context(), &pods, client.InNamespace(owner.namespace), client.MatchingFields{"status.phase": "Running"})
		if len(pods.Items) != 2 {
			return fmt.Errorf("%d pods run (%v)", len(pods.Items), err)
		}
		return nil
	})
	owner.withoutOperator(t, func() {
		for _, pod := range pods.Items {
			for i := range 8 { // the operator sees pods in any order
				other.check(other.objects.Create(t.Context(), &corev1.Pod{
					ObjectMeta: metav1.ObjectMeta{Namespace: other.namespace, Name: fmt.Sprint(pod.Name, i), Labels: pod.Labels},
					Spec:       corev1.PodSpec{NodeName: "none", Containers: []corev1.Container{{Name: "job", Image: "i"}}},
				}))
			}
		}
	})
	owner.submit("later")
	owner.awaitState("later", "COMPLETED")
	records, _, err := owner.rowel.Job(t.Context(), core.JobRef{ID: owner.record("job").PayloadID()}, false)
	owner.check(err)
	for _, record := range records {
		if record.State != core.JobRunning {
			t.Errorf("job %s is %s: %s", record.DisplayID(), record.State, record.Message)
		}
	}
	owner.kubectl("delete", "roweljobs", "--all", "--timeout", waitLimit.String())
}
