package node

import (
	"cmp"
	"context"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

const (
	labelPodSecurity = "pod-security.kubernetes.io/enforce"
	nobody           = 65534 // the UID of a restricted job that names none
)

// enforcesRestricted reports whether a namespace's label enforces the restricted Pod Security Standard. If the
// namespace cannot be read, the refusal of the pod tells. The read is unstructured, which bypasses the cache.
func (f *Fleet) enforcesRestricted(ctx context.Context, name string) bool {
	var namespace unstructured.Unstructured
	namespace.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("Namespace"))
	err := f.Kubernetes.Get(ctx, client.ObjectKey{Name: name}, &namespace)
	return err == nil && namespace.GetLabels()[labelPodSecurity] == "restricted"
}

// violatesRestricted reports whether admission has refused a pod under the restricted Pod Security Standard.
func violatesRestricted(err error) bool {
	return apierrors.IsForbidden(err) && strings.Contains(err.Error(), `violates PodSecurity "restricted`)
}

// restrict sets the unset fields of a job's pod as the restricted Pod Security Standard requires.
func restrict(spec *corev1.PodSpec) {
	pod := cmp.Or(spec.SecurityContext, &corev1.PodSecurityContext{})
	container := cmp.Or(spec.Containers[0].SecurityContext, &corev1.SecurityContext{})
	spec.SecurityContext, spec.Containers[0].SecurityContext = pod, container

	// The container's own settings override those of the pod.
	pod.RunAsNonRoot = cmp.Or(pod.RunAsNonRoot, new(true))
	pod.SeccompProfile = cmp.Or(pod.SeccompProfile, &corev1.SeccompProfile{Type: corev1.SeccompProfileTypeRuntimeDefault})
	if pod.RunAsUser == nil && container.RunAsUser == nil {
		container.RunAsUser = new(int64(nobody))
	}
	if container.Privileged == nil || !*container.Privileged { // or validation would hide the real reason for the refusal
		container.AllowPrivilegeEscalation = cmp.Or(container.AllowPrivilegeEscalation, new(false))
	}
	container.Capabilities = cmp.Or(container.Capabilities, &corev1.Capabilities{})
	if len(container.Capabilities.Drop) == 0 {
		container.Capabilities.Drop = []corev1.Capability{"ALL"}
	}
}
