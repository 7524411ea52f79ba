// Package node registers Kubernetes nodes with a Rowel cluster and runs their jobs as pods. For each node it holds
// the stream that an agent would hold. The operator runs one Fleet, on its elected leader.
//
// The package has no storage of its own. An attempt's state is in its pods, which a finalizer keeps until their end
// is recorded, and in an annotation of its RowelJob. A restarted operator reads both and continues.
package node

import (
	"strconv"

	corev1 "k8s.io/api/core/v1"

	"github.com/rowelhq/rowel/core"
)

// Selector is the label, with the value "true", of Kubernetes nodes that are to run jobs.
const Selector = "rowel.dev/runs-jobs"

// Container is the name of the container that runs the job. Admission webhooks may add others to a pod.
const Container = "job"

// Metadata on each pod of an attempt.
const (
	labelJob      = "rowel.dev/job"
	labelAttempt  = "rowel.dev/attempt"
	labelRank     = "rowel.dev/rank"
	labelNode     = "rowel.dev/node"     // of rank 0, whose stream reports for all pods
	labelReported = "rowel.dev/reported" // true: the controller has acknowledged the attempt's end

	annotationNodes   = "rowel.dev/nodes"   // the number of pods
	annotationCluster = "rowel.dev/cluster" // the wire.ClusterBinding of the cluster that launched it
	annotationVerdict = "rowel.dev/verdict" // why the operator stopped the pod, as a core.JobReport

	finalizer = "rowel.dev/report-end"
)

// attempt names one start of a job.
type attempt struct {
	job    core.JobID
	number uint32
}

// attemptOf returns the attempt that a pod's labels name. No job has the ID 0, which invalid labels give.
func attemptOf(pod *corev1.Pod) attempt {
	job, _ := strconv.ParseUint(pod.Labels[labelJob], 10, 64)
	number, _ := strconv.ParseUint(pod.Labels[labelAttempt], 10, 32)
	return attempt{core.JobID(job), uint32(number)}
}

func (a attempt) labels() map[string]string {
	return map[string]string{labelJob: a.job.String(), labelAttempt: strconv.FormatUint(uint64(a.number), 10)}
}

// name is that of the attempt's service, and begins the names of its pods.
func (a attempt) name() string {
	return "rowel-" + a.job.String() + "-" + strconv.FormatUint(uint64(a.number), 10)
}
