// Package kubelet tests deploy/kubernetes and the container image with a real kubelet, containerd and kube-proxy, which
// run in a QEMU guest. The control plane and CoreDNS run outside it, in the test's own network namespace.
// Run it with `make test-kubelet`; run.sh builds the guest.
package kubelet
