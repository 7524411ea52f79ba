package node

import (
	"context"
	"fmt"
	"maps"
	"reflect"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	podresource "k8s.io/component-helpers/resource"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent"
	"github.com/rowelhq/rowel/kubernetes/api/v1alpha1"
)

// registrar decides which nodes have a stream to the controller, and what they register. Only Start's goroutine uses it.
type registrar struct {
	*Fleet
	tracker *tracker
	drainer *drainer
	tasks   *sync.WaitGroup
	nodes   map[string]*node // that have a stream, or are dialling
}

// presence is the registrar's own state of a node.
type presence struct {
	disconnect context.CancelFunc
	neededAt   time.Time // when the stream was last needed

	capacity   core.Resources
	full       string // why no further pod fits; empty: one does
	measuredAt time.Time

	// hidden withholds the features that every RowelJob requires. It keeps jobs off a node that must be drained but
	// cannot be before it has registered.
	hidden bool
}

// sync connects the labelled nodes that are Ready. Other nodes stay connected until the ends of their jobs are
// acknowledged; then the controller marks them down as it does any silent node.
func (r *registrar) sync(ctx context.Context, s *snapshot) error {
	busy := r.tracker.busyNodes()
	needed := func(name string) bool {
		object := s.nodes[name]
		return busy[name] || object != nil && object.Labels[Selector] == "true" && s.notReady[name].IsZero()
	}
	sets := sync.OnceValues(func() ([]tolerationSet, error) {
		var jobs v1alpha1.RowelJobList
		if err := r.Kubernetes.List(ctx, &jobs, client.UnsafeDisableDeepCopy); err != nil {
			return nil, fmt.Errorf("list RowelJobs: %w", err)
		}
		return tolerationSets(jobs.Items, r.GPU), nil
	})
	drains := map[string]string{}
	for name, object := range s.nodes {
		n := r.nodes[name]
		if n == nil && needed(name) {
			n = r.newNode(name)
		}
		if n == nil {
			if object.Labels[Selector] == "true" {
				drains[name] = unavailable(object)
			}
			continue
		}
		if err := r.describe(ctx, n, object, s.now, sets); err != nil {
			return err
		}
		if r.nodes[name] == nil {
			r.connect(ctx, n)
		}
	}
	for name, n := range r.nodes {
		drains[name] = n.drainReason(s.nodes[name])
		notify(n.changed)
		if needed(name) {
			n.neededAt = s.now
		} else if s.now.Sub(n.neededAt) > r.settleTime() { // a launch may be on its way until the drain is in effect
			n.logger.Info("node disconnected", "reason", drains[name])
			n.disconnect()
			delete(r.nodes, name)
		}
	}
	r.drainer.want(drains)
	return nil
}

func (r *registrar) newNode(name string) *node {
	return &node{
		Fleet: r.Fleet, name: name, logger: r.Logger.With("node", name), tracker: r.tracker, drainer: r.drainer,
		changed: make(chan struct{}, 1), presence: presence{hidden: true},
	}
}

func (r *registrar) connect(ctx context.Context, n *node) {
	n.launch = func(job *core.Job) { // it outlives the stream that asked for it
		if run := r.tracker.begin(job, n.name); run != nil {
			cluster := n.cluster.Load()
			r.tasks.Go(func() { r.tracker.launch(ctx, run, job, cluster) })
		}
	}
	connected, disconnect := context.WithCancel(ctx)
	n.disconnect, r.nodes[n.name] = disconnect, n
	link := agent.Link{Controllers: r.Controllers, Converse: n.runSession, Logger: n.logger}
	r.tasks.Go(func() { link.Keep(connected) })
}

func (p *presence) drainReason(object *corev1.Node) string {
	if why := unavailable(object); why != "" {
		return why
	}
	return p.full
}

// describe updates what a node registers.
func (r *registrar) describe(
	ctx context.Context, n *node, object *corev1.Node, now time.Time, sets func() ([]tolerationSet, error),
) (err error) {
	if now.Sub(n.measuredAt) >= r.settleTime() {
		var pods corev1.PodList
		err = r.Kubernetes.List(ctx, &pods, client.MatchingFields{NodeIndex: n.name}, client.UnsafeDisableDeepCopy)
		if err != nil {
			return fmt.Errorf("list the pods on node %s: %w", n.name, err)
		}
		if n.capacity, n.full, err = capacity(object, pods.Items, r.GPU); err != nil {
			n.full = err.Error()
		}
		n.measuredAt = now
	}
	var tolerated []tolerationSet
	if untolerated(object, nil) != nil {
		if tolerated, err = sets(); err != nil {
			return err
		}
	}
	labels := nodeLabels(object, tolerated)
	n.hidden = n.drainReason(object) != "" && (r.Nodes == nil || n.hidden && !r.drainer.isDrained(n.name))
	if n.hidden {
		maps.DeleteFunc(labels, func(key, _ string) bool { return strings.HasPrefix(key, featurePrefix) })
	}
	next := &core.RegisterNode{
		Name: n.name, Labels: labels, Capacity: n.capacity, Agent: r.incarnation,
		BootID:  string(object.UID), // jobs outlive the operator, and a reboot shows in their pods
		Version: r.Version, OS: object.Status.NodeInfo.OSImage + " (pods)",
	}
	if !reflect.DeepEqual(next, n.registration.Load()) {
		n.registration.Store(next)
	}
	return nil
}

// capacity returns a node's allocatable resources less the requests of the pods that Rowel does not account for, as
// kube-scheduler counts them. full says why no further job fits, if that does not follow from the resources.
func capacity(
	node *corev1.Node, pods []corev1.Pod, gpu corev1.ResourceName,
) (resources core.Resources, full string, err error) {
	free, active := node.Status.Allocatable.DeepCopy(), int64(0)
	for i := range pods {
		pod := &pods[i]
		if isOver(pod) {
			continue
		}
		if active++; isUnreported(pod) {
			continue
		}
		for name, amount := range podresource.PodRequests(pod, podresource.PodResourcesOptions{UseStatusResources: true}) {
			if left, offered := free[name]; offered {
				left.Sub(amount)
				free[name] = left
			}
		}
	}
	if limit, limited := node.Status.Allocatable[corev1.ResourcePods]; limited && active >= limit.Value() {
		full = "at its pod limit"
	}
	cpus := free.Cpu().MilliValue() / 1000
	if cpus < 1 { // a node cannot register without a CPU
		cpus, full = 1, "no whole CPU is free"
	}
	resources = core.Resources{CPUs: uint32(cpus), MemoryMiB: uint64(max(0, free.Memory().Value()>>20))}
	if gpus := free[gpu]; gpus.Value() > 0 {
		resources.Gres, err = core.ParseGres(fmt.Sprintf("gpu:%d", gpus.Value()))
	}
	return resources, full, err
}
