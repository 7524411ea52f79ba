// Package raftcmd implements "rowel raft": the offline tools for the data directory of a stopped controller.
package raftcmd
