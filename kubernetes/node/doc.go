// Package node makes nodes of Kubernetes nodes of a Rowel cluster: it speaks for each as
// an agent does, and runs their jobs as pods.
//
// It keeps nothing: what runs, what ended how and what the cluster has not acknowledged yet
// stands in the pods. An operator that starts anew, or another that takes over, reads it
// there and goes on.
package node

import (
	"strconv"

	corev1 "k8s.io/api/core/v1"

	"github.com/rowelhq/rowel/core"
)

// Selector is the label, with the value "true", of Kubernetes nodes that are to run jobs.
const Selector = "rowel.dev/runs-jobs"

// What is known of an attempt, on each of its pods.
const (
	labelJob      = "rowel.dev/job"
	labelAttempt  = "rowel.dev/attempt"
	labelRank     = "rowel.dev/rank"
	labelNode     = "rowel.dev/node"     // of rank 0, whose agent answers for all of them
	labelReported = "rowel.dev/reported" // true: the cluster has its end on disk

	annotationNodes   = "rowel.dev/nodes"   // how many pods there are
	annotationCluster = "rowel.dev/cluster" // the wire.ClusterBinding of the cluster that launched it
	annotationVerdict = "rowel.dev/verdict" // how it ends, whatever its containers say
)

// attempt names one start of a job.
type attempt struct {
	job    core.JobID
	number uint32
}

// attemptOf returns whose pod it is.
func attemptOf(pod *corev1.Pod) attempt {
	job, _ := strconv.ParseUint(pod.Labels[labelJob], 10, 64) // 0, which no job has, if somebody changed it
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
