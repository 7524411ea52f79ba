// Package failstop detects and records the fatal errors of a Raft member.
package failstop
