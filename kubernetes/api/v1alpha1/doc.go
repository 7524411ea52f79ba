// Package v1alpha1 defines RowelJob, the custom resource for a Rowel job that runs as pods.
// `make proto` generates the CRD from this package.
//
// +kubebuilder:object:generate=true
// +groupName=rowel.dev
package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// GroupVersion is the API group and version of this package.
var GroupVersion = schema.GroupVersion{Group: "rowel.dev", Version: "v1alpha1"}

// AddToScheme registers the types of this package.
func AddToScheme(scheme *runtime.Scheme) error {
	scheme.AddKnownTypes(GroupVersion, &RowelJob{}, &RowelJobList{})
	metav1.AddToGroupVersion(scheme, GroupVersion)
	return nil
}
