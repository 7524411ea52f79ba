// Package bind decides which CPUs, NUMA nodes and GPUs each task of a step gets on a node, following srun's
// --cpu-bind, --mem-bind, --gpu-bind and --distribution. It computes a plan; the process that starts the tasks
// applies it. The shim passes the job's share of the node in the environment (JobVariables).
package bind
