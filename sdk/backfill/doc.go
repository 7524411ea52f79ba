// Package backfill provides reusable scheduling algorithms: queue ordering, best fit and other placements,
// all-or-nothing allocation of multi-node jobs, and backfill. [Options] selects EASY backfill (Lifka, "The ANL/IBM SP
// scheduling system", 1995), conservative backfill (Mu'alem and Feitelson, 2001) or none, and takes a policy's own
// order, filter and score. If the policy declares abi.InputShares, a job whose equal shares do not fit gets unequal ones.
// If it declares abi.InputComponents, the components of a heterogeneous job start, preempt and are reserved for together.
// With abi.InputAlternatives, a job with a partition list has a turn in each partition until it starts.
//
// The code works on a cycle.Cycle, and behaves the same in WebAssembly and under go test. For speed it keeps nodes
// sorted by free resources, stops at the first fit, and skips any request at least as large as one that did not fit.
package backfill
