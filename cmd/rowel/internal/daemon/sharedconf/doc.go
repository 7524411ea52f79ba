// Package sharedconf has what the daemons and the commands do with the shared settings: a daemon's stored copy, the
// follower that keeps it current, and the edits of the document. core/config defines its syntax, and the cluster
// stores it without reading it.
package sharedconf
