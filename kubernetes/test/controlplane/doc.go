// Package controlplane tests the manifests and the rowel-operator binary on a real Kubernetes control plane, with a
// real Rowel controller over TLS. Only the kubelets are simulated.
package controlplane
