// Package node tests the Debian package on a compute node as sites have it: Debian 13's kernel, systemd with cgroup v2, and
// homes on a hard NFS mount with root_squash and quotas. That node, n1, is a QEMU guest. The controller, the users' commands
// and the tests run outside it, on the machine ctl, which consists of namespaces. Run it with `make test-node`.
//
// The tests share one guest, so they run one at a time. Each ends with the same check: the node is idle, and no job has left
// a process, a cgroup, a mount or a temporary directory.
package node
