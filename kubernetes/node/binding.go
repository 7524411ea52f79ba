package node

import (
	"time"

	"google.golang.org/protobuf/encoding/protojson"
	corev1 "k8s.io/api/core/v1"

	"github.com/rowelhq/rowel/core/wire"
)

// binding returns the cluster that the node belongs to, nil for none. After a restart of the operator,
// that is the cluster of the node's newest unreported pod.
func (n *node) binding(attempts map[attempt][]*corev1.Pod) *wire.ClusterBinding {
	if bound := n.cluster.Load(); bound != nil {
		return bound
	}
	var newest time.Time
	for _, pods := range attempts {
		for _, pod := range pods {
			bound := &wire.ClusterBinding{}
			if protojson.Unmarshal([]byte(pod.Annotations[annotationCluster]), bound) == nil && !pod.CreationTimestamp.Time.Before(newest) {
				newest = pod.CreationTimestamp.Time
				n.cluster.Store(bound)
			}
		}
	}
	return n.cluster.Load()
}

// bind records the cluster that welcomed the node.
func (n *node) bind(welcome *wire.Welcome) error {
	bound, err := n.cluster.Load().After(welcome)
	if err == nil {
		n.cluster.Store(bound)
	}
	return err
}
