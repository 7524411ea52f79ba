// Package cluster evaluates a cluster's specification for jobs and nodes: a job's partition, account and QOS,
// its access to them, the limits that apply and how much of them a start uses, and the nodes available to it
// at a given time.
//
// Rules is built once from a core.ClusterSpec and is then read-only. core/state enforces it in Apply,
// core/scheduler uses it to filter out jobs that cannot start, and core/api uses it to fill in the defaults
// of submissions. Rules does not track current usage; the state passes that in.
package cluster
