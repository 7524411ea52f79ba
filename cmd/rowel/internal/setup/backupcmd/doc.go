// Package backupcmd implements "rowel backup" and "rowel snapshot", which save, inspect and restore a cluster.
package backupcmd
