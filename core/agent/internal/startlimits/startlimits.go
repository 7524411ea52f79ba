// Package startlimits has the resource limits that this process was started with.
//
// Package syscall raises the limit on open files when it is initialised, and keeps the old value to itself. This
// package is initialised before it, because its path sorts first and it imports nothing. Add no import.
package startlimits

import _ "unsafe" // for go:linkname

// Limit has the layout of syscall.Rlimit.
type Limit struct{ Cur, Max uint64 }

// prlimit is kept in package syscall for golang.org/x/sys/unix, which calls it in the same way.
//
//go:linkname prlimit syscall.prlimit
//go:noescape
func prlimit(pid, resource int, replacement, old *Limit) error

var limits = func() (all [16]Limit) {
	for resource := range all {
		_ = prlimit(0, resource, nil, &all[resource]) // an unknown one stays zero
	}
	return all
}()

// Of returns a limit by its RLIMIT_ number. It is zero if it could not be read.
func Of(resource int) Limit { return limits[resource] }
