package node

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"google.golang.org/protobuf/encoding/protojson"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/kubernetes/api/v1alpha1"
)

// ownerPatience is how long a launch waits for the RowelJob that says what to run: it
// learns the job's number a moment after the cluster has given it.
const ownerPatience = 30 * time.Second

// JobIndex is the name under which RowelJobs are indexed by their job's number: see ByJob.
const JobIndex = "status.jobID"

// ByJob returns the value of JobIndex for an object.
func ByJob(object client.Object) []string {
	if job, ok := object.(*v1alpha1.RowelJob); ok && job.Status.JobID != 0 {
		return []string{core.JobID(job.Status.JobID).String()}
	}
	return nil
}

// node speaks for one Kubernetes node. Its jobs are those whose first pod is there.
type node struct {
	*Fleet
	name   string
	logger hclog.Logger

	cluster atomic.Pointer[wire.ClusterBinding] // see binding

	mu        sync.Mutex                 // guards what follows
	launching map[attempt]bool           // whose pods are being made: fewer than all is no news
	verdicts  map[attempt]core.JobReport // of attempts that were told to end, in case all their pods vanish
}

// run speaks for the node until ctx is done.
func (n *node) run(ctx context.Context) {
	link := agent.Link{Controllers: n.Controllers, Converse: n.converse, Logger: n.logger}
	link.Keep(ctx)
}

// attempts returns the pods of each attempt whose end the cluster has not acknowledged.
func (n *node) attempts(ctx context.Context) (map[attempt][]*corev1.Pod, error) {
	var list corev1.PodList
	if err := n.Kubernetes.List(ctx, &list, client.MatchingLabels{labelNode: n.name, labelReported: "false"}); err != nil {
		return nil, fmt.Errorf("list the pods of node %s: %w", n.name, err)
	}
	attempts := map[attempt][]*corev1.Pod{}
	for i := range list.Items {
		this := attemptOf(&list.Items[i])
		attempts[this] = append(attempts[this], &list.Items[i])
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	for this := range n.launching {
		attempts[this] = nil
	}
	for this := range n.verdicts {
		attempts[this] = append(attempts[this], nil...) // it is there, if only as a verdict
	}
	return attempts, nil
}

// ends returns how attempts have ended, and sees to it that what is decided comes to pass.
func (n *node) ends(ctx context.Context, now time.Time) ([]core.JobReport, error) {
	attempts, err := n.attempts(ctx)
	if err != nil {
		return nil, err
	}
	var ends []core.JobReport
	for this, pods := range attempts {
		report, decided := n.verdict(this)
		if !decided && len(pods) > 0 {
			report, decided = n.judge(pods, now)
		}
		if !decided {
			continue
		}
		if err := n.end(ctx, this, pods, report); err != nil {
			return nil, err
		}
		if n.allOver(this, pods) {
			report.Job, report.Attempt = this.job, this.number
			report.EndedAt = finishedAt(pods)
			ends = append(ends, report)
		}
	}
	return ends, nil
}

func (n *node) verdict(this attempt) (core.JobReport, bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	report, decided := n.verdicts[this]
	return report, decided
}

func (n *node) allOver(this attempt, pods []*corev1.Pod) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.launching[this] {
		return false
	}
	for _, pod := range pods {
		if !isOver(pod) {
			return false
		}
	}
	return true
}

// end makes the pods that still run end, and notes why. A deadline in the past ends a pod
// and leaves it and its output there, which deleting it would not; one that no kubelet has
// yet can only be deleted.
func (n *node) end(ctx context.Context, this attempt, pods []*corev1.Pod, report core.JobReport) error {
	text, err := json.Marshal(report)
	if err != nil {
		return err
	}
	n.mu.Lock()
	n.verdicts[this] = report
	n.mu.Unlock()
	for _, pod := range pods {
		if isOver(pod) || pod.Annotations[annotationVerdict] != "" {
			continue
		}
		if pod.Spec.NodeName == "" {
			err = n.Kubernetes.Delete(ctx, pod)
		} else {
			change := pod.DeepCopy()
			change.Annotations[annotationVerdict] = string(text)
			change.Spec.ActiveDeadlineSeconds = new(int64(1))
			err = n.Kubernetes.Patch(ctx, change, client.MergeFrom(pod))
		}
		if client.IgnoreNotFound(err) != nil {
			return fmt.Errorf("end pod %s: %w", pod.Name, err)
		}
	}
	return nil
}

// terminate ends an attempt at the cluster's word. One that is not there is none of ours.
func (n *node) terminate(ctx context.Context, order *wire.Terminate) error {
	this := attempt{core.JobID(order.GetJob()), order.GetAttempt()}
	attempts, err := n.attempts(ctx)
	pods, known := attempts[this]
	if err != nil || !known {
		return err
	}
	return n.end(ctx, this, pods, core.JobReport{State: core.JobCancelled, Message: order.GetWhy()})
}

// acknowledge forgets an end that is durable with the controllers.
func (n *node) acknowledge(ctx context.Context, this attempt) error {
	var list corev1.PodList
	if err := n.Kubernetes.List(ctx, &list, client.MatchingLabels(this.labels())); err != nil {
		return fmt.Errorf("list the pods of job %s: %w", this.job, err)
	}
	for i := range list.Items {
		pod := &list.Items[i]
		change := pod.DeepCopy()
		change.Labels[labelReported] = "true"
		if err := n.Kubernetes.Patch(ctx, change, client.MergeFrom(pod)); client.IgnoreNotFound(err) != nil {
			return fmt.Errorf("mark pod %s as reported: %w", pod.Name, err)
		}
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	delete(n.verdicts, this)
	return nil
}

// launch makes the pods of an attempt. Pods that are there already are those of a launch
// that was told twice.
func (n *node) launch(ctx context.Context, order *wire.Launch) {
	job, err := wire.ToJob(order.GetJob())
	if err != nil {
		n.logger.Error("launch that cannot be understood", "error", err)
		return
	}
	this := attempt{job.ID, job.Attempt}
	n.mu.Lock()
	again := n.launching[this]
	n.launching[this] = true
	n.mu.Unlock()
	if again {
		return
	}
	err = n.start(ctx, job)
	n.mu.Lock()
	defer n.mu.Unlock()
	delete(n.launching, this)
	if _, told := n.verdicts[this]; err != nil && ctx.Err() == nil && !told {
		n.logger.Warn("job not started", "job", job.DisplayID(), "error", err)
		n.verdicts[this] = core.JobReport{
			State: core.JobFailed, Reason: core.ReasonJobLaunchFailure, Message: err.Error(), Unstarted: !errors.Is(err, errNoPods),
		}
	}
}

var errNoPods = errors.New("its nodes run pods: submit a RowelJob, or keep it to a partition without them")

func (n *node) start(ctx context.Context, job *core.Job) error {
	owner, err := n.owner(ctx, job)
	if err != nil {
		return err
	}
	this := planned(owner, job, n.GPU)
	if this.service != nil {
		if err := n.Kubernetes.Create(ctx, this.service); err != nil && !apierrors.IsAlreadyExists(err) {
			return fmt.Errorf("make service %s: %w", this.service.Name, err)
		}
	}
	cluster, err := protojson.Marshal(n.cluster.Load())
	if err != nil {
		return err
	}
	for _, pod := range this.pods {
		pod.Annotations[annotationCluster] = string(cluster)
		if err := n.Kubernetes.Create(ctx, pod); err != nil && !apierrors.IsAlreadyExists(err) {
			return fmt.Errorf("make pod %s: %w", pod.Name, err)
		}
	}
	return n.seen(ctx, attempt{job.ID, job.Attempt}, len(this.pods))
}

// seen waits until a list has all pods of an attempt: it comes from a cache, which trails,
// and fewer pods than there should be mean that some were deleted.
func (n *node) seen(ctx context.Context, this attempt, pods int) error {
	for {
		var list corev1.PodList
		if err := n.Kubernetes.List(ctx, &list, client.MatchingLabels(this.labels())); err != nil {
			return fmt.Errorf("list the pods of job %s: %w", this.job, err)
		}
		if len(list.Items) >= pods {
			return nil
		}
		if err := pause(ctx, n.pace()); err != nil {
			return err
		}
	}
}

// owner returns the RowelJob that a job was submitted for.
func (n *node) owner(ctx context.Context, job *core.Job) (*v1alpha1.RowelJob, error) {
	if !strings.HasPrefix(job.Spec.Comment, v1alpha1.Comment) {
		return nil, errNoPods
	}
	late := time.Now().Add(ownerPatience)
	for {
		var list v1alpha1.RowelJobList
		if err := n.Kubernetes.List(ctx, &list, client.MatchingFields{JobIndex: job.PayloadID().String()}); err != nil {
			return nil, fmt.Errorf("look for the RowelJob: %w", err)
		}
		if len(list.Items) > 0 {
			return &list.Items[0], nil
		}
		if time.Now().After(late) {
			return nil, fmt.Errorf("no RowelJob has job %s: it was deleted", job.DisplayID())
		}
		if err := pause(ctx, n.pace()); err != nil {
			return nil, err
		}
	}
}
