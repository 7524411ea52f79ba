// Package raftcmd implements backup and disaster recovery: rowel snapshot and the offline tools of rowel raft.
package raftcmd
