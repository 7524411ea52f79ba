package v1alpha1

import (
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// RowelJob is a job that Rowel schedules and that runs as one pod on each of its nodes. Deleting it cancels the job.
//
// +kubebuilder:object:root=true
// +kubebuilder:subresource:status
// +kubebuilder:resource:shortName=rj,categories=all
// +kubebuilder:printcolumn:name="Job",type=integer,JSONPath=`.status.jobID`
// +kubebuilder:printcolumn:name="State",type=string,JSONPath=`.status.state`
// +kubebuilder:printcolumn:name="Nodes",type=string,JSONPath=`.status.nodes`
// +kubebuilder:printcolumn:name="Age",type=date,JSONPath=`.metadata.creationTimestamp`
// +kubebuilder:printcolumn:name="Message",type=string,JSONPath=`.status.message`
type RowelJob struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	Spec   RowelJobSpec   `json:"spec"`
	Status RowelJobStatus `json:"status,omitempty"`
}

// RowelJobSpec describes the job and its pods. It is immutable.
//
// +kubebuilder:validation:XValidation:rule="self == oldSelf",message="the spec of a RowelJob is immutable: delete the RowelJob and create it again"
type RowelJobSpec struct {
	// Image is the container image of every pod.
	// +kubebuilder:validation:MinLength=1
	Image string `json:"image"`
	// Command replaces the image's entrypoint.
	Command []string `json:"command,omitempty"`
	// Args are the arguments of the command.
	Args []string `json:"args,omitempty"`
	// Env is added to the job's variables, such as ROWEL_JOB_ID, ROWEL_NODEID, ROWEL_PEERS and SLURM_JOB_ID.
	Env []corev1.EnvVar `json:"env,omitempty"`
	// WorkingDir replaces the image's working directory.
	WorkingDir string `json:"workingDir,omitempty"`

	// Nodes is the number of nodes. Each runs one pod, and all are allocated together.
	// +kubebuilder:default=1
	// +kubebuilder:validation:Minimum=1
	Nodes int32 `json:"nodes,omitempty"`
	// Tasks is the number of tasks on all nodes. The default is one per node.
	// +kubebuilder:validation:Minimum=1
	Tasks int32 `json:"tasks,omitempty"`
	// CPUs is the number of CPUs per task.
	// +kubebuilder:default=1
	// +kubebuilder:validation:Minimum=1
	CPUs int32 `json:"cpus,omitempty"`
	// Memory is the memory per node, such as 4Gi.
	Memory *resource.Quantity `json:"memory,omitempty"`
	// GPUs is the number of GPUs per node.
	// +kubebuilder:validation:Minimum=0
	GPUs int32 `json:"gpus,omitempty"`
	// TimeLimit has units (90m, 1h30m, 2d) or one of Slurm's forms (minutes, M:S, H:M:S, D-H, D-H:M, D-H:M:S, UNLIMITED). The default is the partition's.
	// +kubebuilder:validation:Schemaless
	// +kubebuilder:validation:XIntOrString
	// +kubebuilder:validation:XValidation:rule=`type(self) == int ? self >= 0 : self.matches('^(([0-9]+-)?[0-9]+(:[0-9]+){0,2}|[+]?([0-9]+d)?(([0-9]+[.]?[0-9]*|[.][0-9]+)(ns|us|µs|μs|ms|s|m|h))+|[+]?[0-9]+d|(?i:unlimited|infinite))$')`,message="invalid time limit: use units (90m, 1h30m, 2d) or one of Slurm's forms (minutes, M:S, H:M:S, D-H, D-H:M, D-H:M:S, UNLIMITED)"
	// +kubebuilder:validation:MaxLength=64
	TimeLimit *metav1.Duration `json:"timeLimit,omitempty"`
	// Requeue true requeues the job after a node failure or an eviction. False forbids every requeue, also by preemption.
	Requeue *bool `json:"requeue,omitempty"`

	// Partition is the Rowel partition. The default is the cluster's default partition.
	Partition string `json:"partition,omitempty"`
	// Account is charged for the job. The default is the namespace's first account, or else its user's default account.
	Account string `json:"account,omitempty"`
	// QOS sets the job's limits and priority. The default is the account's default QOS.
	QOS string `json:"qos,omitempty"`
	// Array lists the indices of a job array as sbatch --array does, such as "0-15%4". ROWEL_ARRAY_TASK_ID holds an element's index.
	Array string `json:"array,omitempty"`
	// Dependencies must be satisfied before the job starts.
	Dependencies []Dependency `json:"dependencies,omitempty"`

	// Volumes are the volumes of every pod.
	Volumes []corev1.Volume `json:"volumes,omitempty"`
	// VolumeMounts are the mounts of the job's container.
	VolumeMounts []corev1.VolumeMount `json:"volumeMounts,omitempty"`
	// NodeSelector lists labels that the job's nodes must have.
	NodeSelector map[string]string `json:"nodeSelector,omitempty"`
	// Tolerations are the tolerations of every pod.
	Tolerations []corev1.Toleration `json:"tolerations,omitempty"`
	// ServiceAccountName is the service account of every pod.
	ServiceAccountName string `json:"serviceAccountName,omitempty"`
	// ImagePullSecrets are the image pull secrets of every pod.
	ImagePullSecrets []corev1.LocalObjectReference `json:"imagePullSecrets,omitempty"`
	// RuntimeClassName is the runtime class of every pod.
	RuntimeClassName *string `json:"runtimeClassName,omitempty"`
	// SecurityContext is the security context of the job's container.
	SecurityContext *corev1.SecurityContext `json:"securityContext,omitempty"`
	// PodSecurityContext is the security context of every pod.
	PodSecurityContext *corev1.PodSecurityContext `json:"podSecurityContext,omitempty"`

	// DecodeError is set, and no other field is, if the stored spec could not be decoded. It is never stored.
	DecodeError string `json:"-"`
}

// Dependency names a RowelJob in the same namespace, or any Rowel job by its ID.
//
// +kubebuilder:validation:XValidation:rule="has(self.name) != has(self.jobID)",message="set exactly one of name and jobID"
type Dependency struct {
	// Type is the dependency type, as in sbatch --dependency.
	// +kubebuilder:validation:Enum=after;afterany;afterok;afternotok;aftercorr
	Type string `json:"type"`
	// Name is the name of a RowelJob in the same namespace.
	// +kubebuilder:validation:MinLength=1
	Name string `json:"name,omitempty"`
	// JobID is the ID of a Rowel job.
	// +kubebuilder:validation:Minimum=1
	JobID int64 `json:"jobID,omitempty"`
}

// RowelJobStatus is the job's state in the Rowel cluster.
type RowelJobStatus struct {
	// JobID is the job's ID in the Rowel cluster.
	JobID int64 `json:"jobID,omitempty"`
	// State is the job state, such as PENDING, RUNNING or COMPLETED. An array shows a failed element, or else a running one, or else a pending one.
	State string `json:"state,omitempty"`
	// Message is the reason for the state.
	Message string `json:"message,omitempty"`
	// Nodes are the job's nodes, in rank order.
	Nodes []string `json:"nodes,omitempty"`
	// Pods are the names of the job's pods, 1,000 at most.
	Pods []string `json:"pods,omitempty"`
	// ExitCode is set when the job has finished.
	ExitCode *int32 `json:"exitCode,omitempty"`
	// StartedAt is when the job's nodes were allocated.
	StartedAt *metav1.Time `json:"startedAt,omitempty"`
	// EndedAt is when the job finished.
	EndedAt *metav1.Time `json:"endedAt,omitempty"`
	// Conditions are Submitted, and Complete or Failed when the job has finished.
	// +listType=map
	// +listMapKey=type
	Conditions []metav1.Condition `json:"conditions,omitempty"`
}

// Comment is the prefix of the comment of a RowelJob's job. NAMESPACE/NAME follows it.
const Comment = "RowelJob "

// The condition types of a RowelJob.
const (
	Submitted = "Submitted" // Rowel accepted the job; if false, the message gives the reason
	Complete  = "Complete"  // the job succeeded
	Failed    = "Failed"    // the job failed, was cancelled or was rejected
)

// The annotations that map a namespace to a tenant.
const (
	UserAnnotation     = "rowel.dev/user"     // the Rowel user who owns the namespace's jobs
	AccountsAnnotation = "rowel.dev/accounts" // comma-separated accounts that they may use; the first is the default
)

// RowelJobList is a list of RowelJobs.
//
// +kubebuilder:object:root=true
type RowelJobList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []RowelJob `json:"items"`
}
