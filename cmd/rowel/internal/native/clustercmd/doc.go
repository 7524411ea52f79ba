// Package clustercmd implements the commands for cluster status, nodes, partitions and controller membership.
package clustercmd
