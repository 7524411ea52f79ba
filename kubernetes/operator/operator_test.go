package operator_test

import (
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/kubernetes/api/v1alpha1"
)

// takeThrough takes RowelJobs through a cluster, all through the same one.
func takeThrough(t *testing.T, w *world) {
	for name, test := range map[string]func(*testing.T, *world){
		"run as pods that know each other":                 runAsPods,
		"fail with the first of their pods":                failWithOnePod,
		"have elements, and wait for others by their name": waitForOthers,
		"say why the cluster refuses them":                 sayWhyRefused,
		"are cancelled when they are deleted":              areCancelled,
	} {
		t.Run(name, func(t *testing.T) { test(t, w.of(t)) })
	}
}

// container says how a pod of a RowelJob ends: its exit code, or that it runs on.
func container(pod *corev1.Pod) (exitCode int32, over bool) {
	switch name := pod.OwnerReferences[0].Name; {
	case strings.HasPrefix(name, "endless"):
		return 0, false
	case name == "crash":
		return 3, strings.HasSuffix(pod.Name, "-1") // the other one runs on
	}
	return 0, true
}

// create makes a RowelJob.
func (w *world) create(name string, spec v1alpha1.RowelJobSpec) client.ObjectKey {
	w.t.Helper()
	spec.Image = "busybox"
	job := &v1alpha1.RowelJob{ObjectMeta: metav1.ObjectMeta{Name: name, Namespace: "science"}, Spec: spec}
	if err := w.objects.Create(w.t.Context(), job); err != nil {
		w.t.Fatal(err)
	}
	return client.ObjectKeyFromObject(job)
}

// in waits until a RowelJob is in a state and returns it.
func (w *world) in(key client.ObjectKey, state string) *v1alpha1.RowelJob {
	w.t.Helper()
	var job v1alpha1.RowelJob
	w.until(fmt.Sprintf("%s is %s", key.Name, state), func() bool {
		return w.objects.Get(w.t.Context(), key, &job) == nil && job.Status.State == state
	})
	return &job
}

func runAsPods(t *testing.T, w *world) {
	memory := resource.MustParse("1Gi")
	key := w.create("train", v1alpha1.RowelJobSpec{Nodes: 2, CPUs: 3, Memory: &memory, GPUs: 1, NodeSelector: map[string]string{"zone": "b"}})
	job := w.in(key, "COMPLETED")
	if got := strings.Join(job.Status.Nodes, ","); got != "b1,b2" {
		t.Errorf("it ran on %s, want b1,b2", got)
	}
	if len(job.Status.Pods) != 2 || *job.Status.ExitCode != 0 {
		t.Errorf("status is %+v", job.Status)
	}
	var pod corev1.Pod
	if err := w.objects.Get(t.Context(), client.ObjectKey{Namespace: "science", Name: job.Status.Pods[1]}, &pod); err != nil {
		t.Fatal(err)
	}
	environment := map[string]string{}
	for _, variable := range pod.Spec.Containers[0].Env {
		environment[variable.Name] = variable.Value
	}
	base := fmt.Sprintf("rowel-%d-1", job.Status.JobID)
	want := fmt.Sprintf("%[1]s-0.%[1]s.science.svc,%[1]s-1.%[1]s.science.svc", base)
	if environment["ROWEL_PEERS"] != want || environment["SLURM_NODEID"] != "1" {
		t.Errorf("pod 1 finds its peers at %q and is rank %q", environment["ROWEL_PEERS"], environment["SLURM_NODEID"])
	}
	var service corev1.Service
	if err := w.objects.Get(t.Context(), client.ObjectKey{Namespace: "science", Name: base}, &service); err != nil || service.Spec.ClusterIP != "None" {
		t.Errorf("the peers' names need a headless service: %v", err)
	}
	limits := pod.Spec.Containers[0].Resources.Limits
	if gpus := limits["nvidia.com/gpu"]; limits.Cpu().Value() != 3 || limits.Memory().Value() != 1<<30 || gpus.Value() != 1 {
		t.Errorf("pod 1 has %v", limits)
	}
	var output strings.Builder
	err := w.cluster.Logs(t.Context(), core.JobRef{ID: core.JobID(job.Status.JobID)}, 0, false, func(_ wire.OutputStream, data []byte) error {
		output.Write(data)
		return nil
	})
	if want := "hello from science/" + base + "-0\n"; err != nil || output.String() != want {
		t.Errorf("rowel logs has %q, want %q: %v", output.String(), want, err)
	}
}

func failWithOnePod(t *testing.T, w *world) {
	job := w.in(w.create("crash", v1alpha1.RowelJobSpec{Nodes: 2}), "FAILED")
	if *job.Status.ExitCode != 3 {
		t.Errorf("exit code %d, want that of the pod which failed", *job.Status.ExitCode)
	}
}

func waitForOthers(t *testing.T, w *world) {
	after := w.create("after", v1alpha1.RowelJobSpec{Dependencies: []v1alpha1.Dependency{{Type: "afterok", Name: "sweep"}}})
	w.create("sweep", v1alpha1.RowelJobSpec{Array: "0-5%4"})
	job := w.in(after, "COMPLETED")
	sweep := w.in(client.ObjectKey{Namespace: "science", Name: "sweep"}, "COMPLETED")
	if len(sweep.Status.Pods) != 6 || job.Status.JobID < sweep.Status.JobID {
		t.Errorf("6 elements had pods %v; after is job %d, sweep %d", sweep.Status.Pods, job.Status.JobID, sweep.Status.JobID)
	}
}

func sayWhyRefused(t *testing.T, w *world) {
	job := w.create("lost", v1alpha1.RowelJobSpec{Partition: "nowhere"})
	var got v1alpha1.RowelJob
	w.until("lost was refused", func() bool { return w.objects.Get(t.Context(), job, &got) == nil && got.Status.Message != "" })
	if !strings.Contains(got.Status.Message, "nowhere") {
		t.Errorf("the message is %q, and does not say what is wrong", got.Status.Message)
	}
}

// areCancelled also holds where the operator never wrote the number down, or the cluster does
// not know the job.
func areCancelled(t *testing.T, w *world) {
	for name, before := range map[string]func(*v1alpha1.RowelJob){
		"running": func(*v1alpha1.RowelJob) {},
		"number not written down": func(job *v1alpha1.RowelJob) {
			job.Status.JobID = 0
		},
		"unknown to the cluster": func(job *v1alpha1.RowelJob) {
			_, _ = w.cluster.Cancel(t.Context(), core.JobSelection{Refs: []core.JobRef{{ID: core.JobID(job.Status.JobID)}}})
			job.Status.JobID = 4711
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := w.of(t)
			key := w.create("endless-"+strings.ReplaceAll(name, " ", "-"), v1alpha1.RowelJobSpec{})
			id := core.JobID(w.in(key, "RUNNING").Status.JobID)
			w.away.Lock() // the operator
			var job v1alpha1.RowelJob
			err := w.objects.Get(t.Context(), key, &job)
			change := job.DeepCopy()
			if before(change); err == nil {
				err = w.objects.Status().Patch(t.Context(), change, client.MergeFrom(&job))
			}
			if err == nil {
				err = w.objects.Delete(t.Context(), &job)
			}
			w.away.Unlock()
			if err != nil {
				t.Fatal(err)
			}
			w.until("the object is gone", func() bool { return w.objects.Get(t.Context(), key, &job) != nil })
			w.until("its job is cancelled", func() bool {
				records, _, err := w.cluster.Job(t.Context(), core.JobRef{ID: id}, false)
				return err == nil && records[0].State == core.JobCancelled
			})
		})
	}
}
