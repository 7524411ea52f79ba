package operator_test

import (
	"context"
	"fmt"
	"io"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/rowelhq/rowel/core/api"
	apiclient "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/config"
	"github.com/rowelhq/rowel/core/controller"
	"github.com/rowelhq/rowel/kubernetes/api/v1alpha1"
	"github.com/rowelhq/rowel/kubernetes/node"
)

// world is a real controller, the operator, and a Kubernetes cluster without kubelets.
type world struct {
	t       *testing.T
	cluster *apiclient.Client
	address string        // of the controller
	objects client.Client // of Kubernetes, as its administrator
	away    *sync.Mutex   // held while the operator must not look
}

// nodes of Kubernetes, each with 4 CPUs, 8 GiB and 2 GPUs.
var nodes = []string{"a1", "b1", "b2"}

// newWorld runs a controller, and kubelets for all pods. The operator is yet to start.
func newWorld(t *testing.T, objects client.Client) *world {
	t.Helper()
	w := &world{t: t, objects: objects, away: new(sync.Mutex)}
	w.address = w.startController()
	var err error
	if w.cluster, err = apiclient.New([]string{w.address}, apiclient.WithRetryTimeout(10*time.Second)); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(w.cluster.Close)
	w.during(w.kubelets)
	return w
}

// of returns the world with its failures going to a subtest.
func (w *world) of(t *testing.T) *world {
	same := *w
	same.t = t
	return &same
}

// fleet returns what speaks for the nodes, with the operator's own view of Kubernetes.
func (w *world) fleet(objects client.Client) *node.Fleet {
	return &node.Fleet{
		Kubernetes: objects, Controllers: []string{w.address}, Dial: api.AgentDialer(), GPU: "nvidia.com/gpu",
		Version: "test", Logger: hclog.New(&hclog.LoggerOptions{Output: w.t.Output()}), Interval: 10 * time.Millisecond,
		Logs: func(_ context.Context, namespace, pod string, _ bool) (io.ReadCloser, error) {
			return io.NopCloser(strings.NewReader("hello from " + namespace + "/" + pod + "\n")), nil
		},
	}
}

func (w *world) untilNodesAreThere() {
	w.t.Helper()
	w.until("every node has registered", func() bool {
		registered, err := w.cluster.Nodes(w.t.Context(), false)
		return err == nil && len(registered) == len(nodes)
	})
}

// newNode returns a node as it is created, and its status.
func newNode(name string) (*corev1.Node, corev1.NodeStatus) {
	return &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{node.Selector: "true", "zone": name[:1]}}}, corev1.NodeStatus{
		Allocatable: corev1.ResourceList{
			corev1.ResourceCPU: resource.MustParse("4"), corev1.ResourceMemory: resource.MustParse("8Gi"), "nvidia.com/gpu": resource.MustParse("2"),
		},
		Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}},
	}
}

// startController runs one on free ports of the loopback interface and returns its address.
func (w *world) startController() string {
	w.t.Helper()
	c := config.Default()
	c.Name, c.DataDir = "ctl-1", w.t.TempDir()
	c.API.Listen, c.Raft.Listen, c.Metrics.Listen, c.Probes.Listen = "127.0.0.1:0", "127.0.0.1:0", "127.0.0.1:0", "127.0.0.1:0"
	replica, err := controller.New(w.t.Context(), c, "test", hclog.NewNullLogger())
	if err != nil {
		w.t.Fatal(err)
	}
	w.t.Cleanup(replica.Close)
	w.during(func(ctx context.Context) { _ = replica.Run(ctx) })
	return "unix:" + replica.SocketPath()
}

// during runs f until the test ends, and waits for it.
func (w *world) during(f func(context.Context)) {
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() { defer close(done); f(ctx) }()
	w.t.Cleanup(func() { cancel(); <-done })
}

// kubelets gives every pod to the node that it names, and runs its containers.
func (w *world) kubelets(ctx context.Context) {
	w.every(ctx, func() {
		var pods corev1.PodList
		_ = w.objects.List(ctx, &pods)
		for i := range pods.Items {
			pod := &pods.Items[i]
			if pod.Spec.NodeName == "" {
				on := pod.Spec.Affinity.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution.NodeSelectorTerms[0].MatchFields[0].Values[0]
				_ = w.objects.SubResource("binding").Create(ctx, pod, &corev1.Binding{Target: corev1.ObjectReference{Kind: "Node", Name: on}})
				continue
			}
			if pod.Status.Phase == corev1.PodSucceeded || pod.Status.Phase == corev1.PodFailed {
				continue
			}
			pod.Status.Phase = corev1.PodRunning
			exitCode, over := container(pod)
			switch {
			case pod.Spec.ActiveDeadlineSeconds != nil:
				pod.Status.Phase, pod.Status.Reason = corev1.PodFailed, "DeadlineExceeded"
			case over:
				pod.Status.Phase = corev1.PodSucceeded
				if exitCode != 0 {
					pod.Status.Phase = corev1.PodFailed
				}
				pod.Status.ContainerStatuses = []corev1.ContainerStatus{{State: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ExitCode: exitCode}}}}
			}
			_ = w.objects.Status().Update(ctx, pod)
		}
	})
}

func (w *world) every(ctx context.Context, do func()) {
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
			do()
		case <-ctx.Done():
			return
		}
	}
}

func (w *world) until(what string, holds func() bool) {
	w.t.Helper()
	late := time.Now().Add(20 * time.Second)
	for !holds() {
		if time.Now().After(late) {
			w.t.Fatalf("never: %s%s", what, w.statuses())
		}
		time.Sleep(5 * time.Millisecond)
	}
}

// statuses describes every RowelJob, because one may wait for another that was rejected.
func (w *world) statuses() string {
	var jobs v1alpha1.RowelJobList
	if err := w.objects.List(w.t.Context(), &jobs); err != nil {
		return "\nlist the RowelJobs: " + err.Error()
	}
	var text strings.Builder
	for _, job := range jobs.Items {
		fmt.Fprintf(&text, "\nRowelJob %s: job %d, state %q, message %q", job.Name, job.Status.JobID, job.Status.State, job.Status.Message)
		for _, c := range job.Status.Conditions {
			fmt.Fprintf(&text, "\n  %s=%s, %s: %s", c.Type, c.Status, c.Reason, c.Message)
		}
	}
	return text.String()
}
