// Package clustercmd implements the commands for cluster status, nodes, partitions, controller membership and the
// specification.
package clustercmd
