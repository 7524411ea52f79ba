package node

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/kubernetes/api/v1alpha1"
)

// plan is one attempt as Kubernetes is to run it: a pod on each node, and a service by
// which they find each other if there are several.
type plan struct {
	service *corev1.Service // nil: one pod needs none
	pods    []*corev1.Pod   // in rank order
}

// planned returns what runs an attempt of a job that a RowelJob asked for. gpu is what
// Kubernetes calls one.
func planned(owner *v1alpha1.RowelJob, job *core.Job, gpu corev1.ResourceName) plan {
	this := attempt{job.ID, job.Attempt}
	labels := this.labels()
	labels[labelNode], labels[labelReported] = job.Placements[0].Node, "false"
	meta := metav1.ObjectMeta{
		Name: this.name(), Namespace: owner.Namespace, Labels: labels,
		OwnerReferences: []metav1.OwnerReference{*metav1.NewControllerRef(owner, v1alpha1.GroupVersion.WithKind("RowelJob"))},
	}
	var p plan
	if len(job.Placements) > 1 {
		p.service = &corev1.Service{ObjectMeta: *meta.DeepCopy(), Spec: corev1.ServiceSpec{
			ClusterIP: corev1.ClusterIPNone, Selector: this.labels(),
			PublishNotReadyAddresses: true, // they look for each other while they start
		}}
	}
	peers := make([]string, len(job.Placements))
	for rank := range peers {
		peers[rank] = fmt.Sprintf("%s-%d.%s.%s.svc", this.name(), rank, this.name(), owner.Namespace)
	}
	for rank, placement := range job.Placements {
		pod := &corev1.Pod{ObjectMeta: *meta.DeepCopy(), Spec: podSpec(owner.Spec.DeepCopy(), placement, gpu)}
		if jobs := int64(job.PlacedBy().JobsPerCPU); jobs > 0 { // the limit stays
			pod.Spec.Containers[0].Resources.Requests[corev1.ResourceCPU] = *resource.NewMilliQuantity(
				int64(placement.CPUs)*1000/jobs, resource.DecimalSI)
		}
		pod.Finalizers = []string{finalizer}
		pod.Name = fmt.Sprintf("%s-%d", this.name(), rank)
		pod.Labels[labelRank] = strconv.Itoa(rank)
		pod.Annotations = map[string]string{annotationNodes: strconv.Itoa(len(peers))}
		if p.service != nil {
			pod.Spec.Hostname, pod.Spec.Subdomain = pod.Name, this.name()
		}
		pod.Spec.Containers[0].Env = environment(owner.Spec.Env, described(job, rank, peers))
		p.pods = append(p.pods, pod)
	}
	return p
}

// restrict makes the pods pass the restricted Pod Security Standard, unless the job asks for more.
func (p plan) restrict() {
	for _, pod := range p.pods {
		restrict(&pod.Spec)
	}
}

// podSpec returns what runs on one node. The pod passes Kubernetes' scheduler, as those of
// a DaemonSet do, so that its volumes are bound and its share is counted.
func podSpec(asked *v1alpha1.RowelJobSpec, on core.Placement, gpu corev1.ResourceName) corev1.PodSpec {
	share := corev1.ResourceList{corev1.ResourceCPU: *resource.NewQuantity(int64(on.CPUs), resource.DecimalSI)}
	if on.MemoryMiB > 0 {
		share[corev1.ResourceMemory] = *resource.NewQuantity(int64(on.MemoryMiB)<<20, resource.BinarySI)
	}
	if gpus := on.Gres.Count("gpu"); gpus > 0 {
		share[gpu] = *resource.NewQuantity(int64(gpus), resource.DecimalSI)
	}
	return corev1.PodSpec{
		RestartPolicy: corev1.RestartPolicyNever, // Rowel queues it again, if that is wanted
		Affinity: &corev1.Affinity{NodeAffinity: &corev1.NodeAffinity{
			RequiredDuringSchedulingIgnoredDuringExecution: &corev1.NodeSelector{NodeSelectorTerms: []corev1.NodeSelectorTerm{{
				MatchFields: []corev1.NodeSelectorRequirement{{
					Key: metav1.ObjectNameField, Operator: corev1.NodeSelectorOpIn, Values: []string{on.Node},
				}},
			}}},
		}},
		Containers: []corev1.Container{{
			Name: Container, Image: asked.Image, Command: asked.Command, Args: asked.Args, WorkingDir: asked.WorkingDir,
			VolumeMounts: asked.VolumeMounts, SecurityContext: asked.SecurityContext,
			Resources: corev1.ResourceRequirements{Requests: share, Limits: maps.Clone(share)},
		}},
		Volumes:            asked.Volumes,
		Tolerations:        tolerations(asked, gpu),
		SecurityContext:    asked.PodSecurityContext,
		RuntimeClassName:   asked.RuntimeClassName,
		ServiceAccountName: asked.ServiceAccountName,
		ImagePullSecrets:   asked.ImagePullSecrets,
	}
}

// environment puts what describes the job first, so that the rest can refer to it, and
// lets nothing contradict it.
func environment(asked, described []corev1.EnvVar) []corev1.EnvVar {
	all := slices.Clone(described)
	for _, variable := range asked {
		if !slices.ContainsFunc(described, func(d corev1.EnvVar) bool { return d.Name == variable.Name }) {
			all = append(all, variable)
		}
	}
	return all
}

// described returns Slurm's variables about a job, and Rowel's twin of each. Every pod has
// one process of the job, whose rank is the node's.
func described(job *core.Job, rank int, peers []string) []corev1.EnvVar {
	var variables []corev1.EnvVar
	set := func(name, value string) {
		variables = append(variables, corev1.EnvVar{Name: "ROWEL_" + name, Value: value}, corev1.EnvVar{Name: "SLURM_" + name, Value: value})
	}
	set("JOB_ID", job.ID.String())
	set("JOB_NAME", job.Spec.Name)
	set("JOB_PARTITION", job.Spec.Partition)
	set("JOB_NUM_NODES", strconv.Itoa(len(peers)))
	set("JOB_NODELIST", strings.Join(peers, ","))
	set("NODEID", strconv.Itoa(rank))
	set("PROCID", strconv.Itoa(rank))
	set("NTASKS", strconv.FormatUint(uint64(job.Spec.Tasks), 10))
	set("CPUS_PER_TASK", strconv.FormatUint(uint64(job.Spec.CPUsPerTask), 10))
	set("CPUS_ON_NODE", strconv.FormatUint(uint64(job.Placements[rank].CPUs), 10))
	set("RESTART_COUNT", strconv.FormatUint(uint64(job.Restarts()), 10))
	if job.ArrayID != 0 {
		set("ARRAY_JOB_ID", job.ArrayID.String())
		set("ARRAY_TASK_ID", strconv.FormatUint(uint64(job.ArrayIndex), 10))
	}
	return append(variables, corev1.EnvVar{Name: "ROWEL_PEERS", Value: strings.Join(peers, ",")})
}
