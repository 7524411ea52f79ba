package node

import (
	"cmp"
	"context"
	"crypto/rand"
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

// Fleet acts as the agent of every Kubernetes node that has the label Selector.
// Its fields are set before Start and not changed afterwards.
type Fleet struct {
	Kubernetes  client.Client // with the indexes that Index adds; its reads may come from a cache
	Logs        Logs
	Controllers []string // API addresses of the Rowel cluster
	Dial        agent.Dialer
	GPU         corev1.ResourceName // the extended resource, such as nvidia.com/gpu
	Version     string
	Logger      hclog.Logger
	Interval    time.Duration // between checks of nodes and pods; 0: one second

	// Nodes drains and resumes nodes. If it is nil, cordoned nodes get no jobs but are not shown as drained.
	Nodes NodeAdmin
	// Jobs verifies the labels of the pods that exist at the start. If it is nil, they are trusted.
	Jobs JobReader
	// ScheduleTimeout is how long a pod may be refused or unschedulable, or its node NotReady; 0: one minute.
	ScheduleTimeout time.Duration
	// StartTimeout is how long a pod may wait for its image, volumes and Secrets; 0: five minutes.
	StartTimeout time.Duration

	incarnation string // random; identifies this process to the controller
}

// Logs opens the log of a pod's Container from its start. With follow, the stream stays open until the container exits.
type Logs func(ctx context.Context, namespace, pod string, follow bool) (io.ReadCloser, error)

// NodeIndex is the name of the index of pods by their node: see ByNode.
const NodeIndex = "spec.nodeName"

// ByNode returns the value of NodeIndex for an object.
func ByNode(object client.Object) []string {
	if pod, ok := object.(*corev1.Pod); ok && pod.Spec.NodeName != "" {
		return []string{pod.Spec.NodeName}
	}
	return nil
}

// JobIndex is the name of the index of RowelJobs by their job ID: see ByJob.
const JobIndex = "status.jobID"

// ByJob returns the value of JobIndex for an object.
func ByJob(object client.Object) []string {
	if job, ok := object.(*v1alpha1.RowelJob); ok && job.Status.JobID != 0 {
		return []string{core.JobID(job.Status.JobID).String()}
	}
	return nil
}

// Index adds the indexes that a Fleet needs.
func Index(ctx context.Context, indexer client.FieldIndexer, job client.Object) error {
	if err := indexer.IndexField(ctx, job, JobIndex, ByJob); err != nil {
		return err
	}
	return indexer.IndexField(ctx, &corev1.Pod{}, NodeIndex, ByNode)
}

// NeedLeaderElection reports that only the elected operator may run the Fleet.
func (f *Fleet) NeedLeaderElection() bool { return true }

// Start runs the Fleet until ctx is done. Pods keep running afterwards.
func (f *Fleet) Start(ctx context.Context) error {
	f.incarnation = rand.Text()
	var tasks sync.WaitGroup
	defer tasks.Wait()
	tracker, drainer := newTracker(f), &drainer{Fleet: f, changed: make(chan struct{}, 1)}
	nodes := &registrar{Fleet: f, tracker: tracker, drainer: drainer, tasks: &tasks, nodes: map[string]*node{}}
	tasks.Go(func() { drainer.run(ctx) })
	var last *snapshot
	for {
		next, err := f.snapshot(ctx, last)
		if err == nil && last == nil {
			err = f.dropForeign(ctx, next)
		}
		if err == nil {
			last = next
			tracker.sync(ctx, next) // first: a node's hello must list all its attempts
			err = nodes.sync(ctx, next)
		}
		if err != nil && ctx.Err() == nil {
			f.Logger.Warn("cannot read the nodes and jobs, retrying", "error", err)
		}
		if pause(ctx, f.pace()) != nil {
			return nil
		}
	}
}

func (f *Fleet) pace() time.Duration { return cmp.Or(f.Interval, time.Second) }

// settleTime is enough for a change in Kubernetes to reach the Rowel controller.
func (f *Fleet) settleTime() time.Duration { return 5 * f.pace() }

func (f *Fleet) scheduleTimeout() time.Duration { return cmp.Or(f.ScheduleTimeout, time.Minute) }

func (f *Fleet) startTimeout() time.Duration { return cmp.Or(f.StartTimeout, 5*time.Minute) }

// pause waits for d, or returns the error of ctx if that is done first.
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

// notify puts a token into a channel of capacity 1 without blocking.
func notify(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
