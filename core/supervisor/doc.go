// Package supervisor manages the life cycle of a Rowel process. It starts components in order and stops them
// in reverse, runs the leader-only tasks, and exits when the Raft core fails. As a small parent process, it
// also turns a crash of the Go runtime into the same log line and exit code.
//
// Its callers (core/controller, core/agent and cmd/rowel) supply the components, the failure signal and the
// exit codes.
package supervisor
