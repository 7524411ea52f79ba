// Package core defines Rowel's domain types: jobs, nodes, resources, plans, the commands that change them,
// and the kinds of error.
//
// It has only plain values and pure functions, and uses no storage, network or clock: callers pass the time
// as an argument. Any other package may import it.
package core
