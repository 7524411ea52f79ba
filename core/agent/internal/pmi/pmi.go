// Package pmi lets the tasks of a job step form one MPI world. It serves PMI-1 and PMI-2 on a socket that each task
// inherits, and PMIx through the helper program rowel-pmix.
//
// The process that starts a node's tasks runs one Server, as the job's user. The package starts no tasks and opens no
// connection to another node: its caller supplies Peers.
package pmi

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core/agent/pmix"
)

// The values of Step.Type.
const (
	Auto = "auto" // every protocol; in a step of one task, each MPI program is a world of its own
	None = "none"
	PMI2 = "pmi2" // PMI-1 and PMI-2
	PMIx = "pmix"
)

var types = []string{Auto, None, PMI2, PMIx}

// Step describes a job step to the Server of one node.
type Step struct {
	Type        string // Auto, None, PMI2 or PMIx
	Job         uint64
	Attempt, ID uint32
	Nodes       []string
	Ranks       [][]uint32 // by node; together 0 to N-1, each once
	Node        int        // this node, as an index of Nodes
	Apps        []uint32   // the application number by rank, for --multi-prog; nil means all 0
	Dir         string     // the job's temporary directory on this node
	Environment []string   // the tasks' environment
}

// Peers connects the Servers of a step. Its methods are called concurrently.
type Peers interface {
	// AllGather returns the data of each of the nodes (nil means all), in their order. Calls with the same key are
	// matched in order. It fails when ctx ends, or when one of the nodes has ended without making the call.
	AllGather(ctx context.Context, key string, nodes []uint32, data []byte) ([][]byte, error)
	// Send passes data to Server.Deliver on another node, reliably and in order.
	Send(node uint32, data []byte)
	// Abort ends all tasks of the step; srun prints the message and exits with the code. It must not wait for the
	// tasks to exit.
	Abort(rank uint32, code int, message string)
}

// ParseType returns the Step.Type for a value of --mpi. Slurm's versioned names, such as pmix_v4, mean PMIx.
func ParseType(name string) (string, error) {
	if slices.Contains(types, name) {
		return name, nil
	}
	if regexp.MustCompile(`^pmix_v[1-9]$`).MatchString(name) {
		return PMIx, nil
	}
	return "", fmt.Errorf("unknown MPI type %q: use auto, none, pmi2 or pmix", name)
}

// Types returns the types that work on this machine for tasks with the given environment. It may build the PMIx
// helper.
func Types(environment []string) []string {
	if _, err := pmix.Find(context.Background(), environment, ""); err != nil {
		return []string{Auto, None, PMI2}
	}
	return slices.Clone(types)
}

// WithoutInherited returns the environment without the variables that tie a process to the Server of another step.
// A task that runs srun would otherwise pass them on to the new step. It also drops one that ties it to Slurm.
func WithoutInherited(environment []string) []string {
	return slices.DeleteFunc(slices.Clone(environment), func(variable string) bool {
		name, value, _ := strings.Cut(variable, "=")
		switch name {
		case "PMI_FD", "PMI_RANK", "PMI_SIZE", "PMI_JOBID", "PMI_PORT", "PMI_ID",
			"PMIX_NAMESPACE", "PMIX_RANK", "PMIX_HOSTNAME", "PMIX_SECURITY_MODE", "PMIX_GDS_MODULE",
			"PMIX_BFROP_BUFFER_TYPE":
			return true
		case "I_MPI_PMI_LIBRARY": // without it, Intel MPI uses descriptor 3
			return callsSlurm(value)
		case shmVariable:
			return strings.Contains(value, "/"+shmPrefix)
		}
		return strings.HasPrefix(name, "PMIX_SERVER_URI")
	})
}

// name identifies the step to MPI libraries. It is the same on every node.
func (s Step) name() string { return fmt.Sprintf("rowel.%d.%d.%d", s.Job, s.Attempt, s.ID) }

func (s Step) app(rank uint32) uint32 {
	if s.Apps == nil {
		return 0
	}
	return s.Apps[rank]
}

// nodesByRank validates the layout and returns the node of each rank.
func (s Step) nodesByRank() ([]uint32, error) {
	if len(s.Ranks) != len(s.Nodes) || s.Node < 0 || s.Node >= len(s.Nodes) {
		return nil, fmt.Errorf("invalid step layout: node %d of %d, ranks for %d", s.Node, len(s.Nodes), len(s.Ranks))
	}
	size := len(slices.Concat(s.Ranks...))
	if s.Apps != nil && len(s.Apps) != size {
		return nil, fmt.Errorf("invalid step layout: %d application numbers for %d ranks", len(s.Apps), size)
	}
	nodes, seen := make([]uint32, size), make([]bool, size)
	for node, ranks := range s.Ranks {
		for _, rank := range ranks {
			if int(rank) >= size || seen[rank] {
				return nil, fmt.Errorf("invalid step layout: rank %d is repeated or not below %d", rank, size)
			}
			nodes[rank], seen[rank] = uint32(node), true
		}
	}
	return nodes, nil
}
