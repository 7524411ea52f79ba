package node

import (
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent"
	"github.com/rowelhq/rowel/kubernetes/api/v1alpha1"
)

// Fleet speaks for every Kubernetes node that is labelled to run jobs, ready or lately so.
// Its fields are set before Start and not changed afterwards.
type Fleet struct {
	Kubernetes  client.Client // with the indexes that Index adds; its reads may come from a cache
	Logs        Logs
	Controllers []string // API addresses of the Rowel cluster
	Dial        agent.Dialer
	GPU         corev1.ResourceName // what Kubernetes calls one, such as nvidia.com/gpu
	Version     string
	Logger      hclog.Logger
	Interval    time.Duration // between looks at nodes and pods; 0: a second

	// ScheduleTimeout is how long a pod may be refused or unschedulable, or its node NotReady; 0: one minute.
	ScheduleTimeout time.Duration
	// StartTimeout is how long a pod may wait for its image, volumes and Secrets; 0: five minutes.
	StartTimeout time.Duration

	incarnation string // random, told to the cluster: one process, one name
}

// Logs opens what a pod has written, from its start; with follow it goes on until the pod
// is over.
type Logs func(ctx context.Context, namespace, pod string, follow bool) (io.ReadCloser, error)

// NodeIndex is the name under which pods are indexed by the node that they are on: see ByNode.
const NodeIndex = "spec.nodeName"

// ByNode returns the value of NodeIndex for an object.
func ByNode(object client.Object) []string {
	if pod, ok := object.(*corev1.Pod); ok && pod.Spec.NodeName != "" {
		return []string{pod.Spec.NodeName}
	}
	return nil
}

// Index adds the indexes that a Fleet reads by.
func Index(ctx context.Context, indexer client.FieldIndexer, job client.Object) error {
	if err := indexer.IndexField(ctx, job, JobIndex, ByJob); err != nil {
		return err
	}
	return indexer.IndexField(ctx, &corev1.Pod{}, NodeIndex, ByNode)
}

// NeedLeaderElection says that of several operators one may speak for the nodes.
func (f *Fleet) NeedLeaderElection() bool { return true }

// Start speaks for the nodes until ctx is done. Their jobs run on.
func (f *Fleet) Start(ctx context.Context) error {
	f.incarnation = rand.Text()
	speakers := map[string]context.CancelFunc{}
	var running sync.WaitGroup
	defer running.Wait()
	for {
		ready, err := f.ready(ctx)
		if err != nil && ctx.Err() == nil {
			f.Logger.Warn("Kubernetes does not list its nodes", "error", err)
		}
		for name := range ready {
			if speakers[name] == nil {
				node := &node{
					Fleet: f, name: name, logger: f.Logger.With("node", name),
					launching: map[attempt]bool{}, verdicts: map[attempt]core.JobReport{},
				}
				speaking, hush := context.WithCancel(ctx)
				speakers[name] = hush
				running.Go(func() { node.run(speaking) })
			}
		}
		for name, hush := range speakers {
			if err == nil && !ready[name] {
				f.Logger.Info("node is not ready or not labelled any more: nobody speaks for it", "node", name)
				hush()
				delete(speakers, name)
			}
		}
		if pause(ctx, f.pace()) != nil {
			return nil
		}
	}
}

// ready returns the names of the nodes to speak for. One whose kubelet is silent is left
// alone, so that the cluster finds it down as any other.
func (f *Fleet) ready(ctx context.Context) (map[string]bool, error) {
	var list corev1.NodeList
	if err := f.Kubernetes.List(ctx, &list, client.MatchingLabels{Selector: "true"}); err != nil {
		return nil, err
	}
	ready := map[string]bool{}
	for i := range list.Items {
		for _, condition := range list.Items[i].Status.Conditions {
			if condition.Type == corev1.NodeReady && condition.Status == corev1.ConditionTrue {
				ready[list.Items[i].Name] = true
			}
		}
	}
	return ready, nil
}

// registration returns a node as its agent would describe it: what Kubernetes can give away
// there, less what pods that are none of ours have of it.
func (f *Fleet) registration(ctx context.Context, name string) (core.RegisterNode, error) {
	var node corev1.Node
	if err := f.Kubernetes.Get(ctx, client.ObjectKey{Name: name}, &node); err != nil {
		return core.RegisterNode{}, fmt.Errorf("look at node %s: %w", name, err)
	}
	var pods corev1.PodList
	if err := f.Kubernetes.List(ctx, &pods, client.MatchingFields{NodeIndex: name}); err != nil {
		return core.RegisterNode{}, fmt.Errorf("list the pods on node %s: %w", name, err)
	}
	var jobs v1alpha1.RowelJobList
	if err := f.Kubernetes.List(ctx, &jobs); err != nil {
		return core.RegisterNode{}, fmt.Errorf("list RowelJobs: %w", err)
	}
	free := node.Status.Allocatable.DeepCopy()
	for i := range pods.Items {
		if pod := &pods.Items[i]; pod.Labels[labelJob] == "" && !isOver(pod) {
			for _, container := range pod.Spec.Containers {
				for what, amount := range container.Resources.Requests {
					if left, offered := free[what]; offered {
						left.Sub(amount)
						free[what] = left
					}
				}
			}
		}
	}
	capacity := core.Resources{
		CPUs:      uint32(max(0, free.Cpu().MilliValue()/1000)),
		MemoryMiB: uint64(max(0, free.Memory().Value()>>20)),
	}
	if gpus := free[f.GPU]; gpus.Value() > 0 {
		gres, err := core.ParseGres(fmt.Sprintf("gpu:%d", gpus.Value()))
		if err != nil {
			return core.RegisterNode{}, err
		}
		capacity.Gres = gres
	}
	return core.RegisterNode{
		Name: name, Labels: nodeLabels(&node, tolerationSets(jobs.Items, f.GPU)), Capacity: capacity,
		BootID:  string(node.UID), // jobs outlive the operator, and a reboot shows in their pods
		Version: f.Version, OS: node.Status.NodeInfo.OSImage + " (pods)",
	}, nil
}

func (f *Fleet) pace() time.Duration {
	if f.Interval == 0 {
		return time.Second
	}
	return f.Interval
}

// pause waits, or returns the error of ctx if that is done before.
func pause(ctx context.Context, d time.Duration) error {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
