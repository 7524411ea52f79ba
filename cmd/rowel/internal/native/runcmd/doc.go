// Package runcmd implements the commands that start and follow jobs and steps (submit, run, alloc, attach, logs,
// wait) and the hidden helper commands that run them on a node.
package runcmd
