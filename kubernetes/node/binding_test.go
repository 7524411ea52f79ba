package node

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/rowelhq/rowel/core/wire"
)

func TestRestartedOperatorReadsClusterAndEndTimeFromPods(t *testing.T) {
	ended := &corev1.ContainerStateTerminated{}
	ended.FinishedAt.Time = time.Unix(1_800_000_000, 0)
	pod := &corev1.Pod{}
	pod.Annotations = map[string]string{annotationCluster: `{"id":"own","featureLevel":4}`}
	pod.Status.ContainerStatuses = []corev1.ContainerStatus{{State: corev1.ContainerState{Terminated: ended}}}
	n := &node{}
	if got := n.binding(map[attempt][]*corev1.Pod{{1, 1}: {pod}, {2, 1}: {{}}}); got.GetId() != "own" {
		t.Errorf("the node belongs to %v", got)
	}
	if n.bind(&wire.Welcome{}) == nil {
		t.Error("a controller too old for the node's cluster was accepted")
	}
	if got := finishedAt([]*corev1.Pod{pod}); !got.Equal(ended.FinishedAt.Time) {
		t.Errorf("the pod finished at %v", got)
	}
}
