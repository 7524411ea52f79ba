package scontrol

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmerr"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmfmt"
	"github.com/rowelhq/rowel/core"
)

// laterKeys are the keys of a new node that its record has, and not the specification.
const laterKeys = "nodeaddr nodehostname comment extra topology"

// newNodes is a parsed "create NodeName=".
type newNodes struct {
	block core.NodeSpec
	later []assignment // for an update once the nodes exist
}

// nodeShape has the counts of a NodeName line. Those that it lacks are 0.
type nodeShape struct {
	cpus, boards, sockets, socketsPerBoard, cores, threads uint32
	memory, reservedMemory                                 uint64
}

func parseNewNodes(names string, list []assignment) (n newNodes, _ error) {
	list = slices.Clone(list)
	switch state, _ := take(&list, "state"); strings.ToLower(state) {
	case "cloud":
	case "future":
		n.later = append(n.later, Assign("State", "", state))
	default:
		return n, refusal(slurmerr.InvalidNodeState, "a new node requires State=CLOUD or State=FUTURE; others register when their agent starts")
	}
	var own []assignment
	for _, a := range list {
		if isOneOf(a.key, laterKeys) {
			n.later = append(n.later, a)
		} else {
			own = append(own, a)
		}
	}
	var shape nodeShape
	var gres core.Gres
	err := assign([]setter{
		{"CPUs", parsed(&shape.cpus, parseCount)},
		{"Procs", parsed(&shape.cpus, parseCount)},
		{"Boards", parsed(&shape.boards, parseCount)},
		{"Sockets", parsed(&shape.sockets, parseCount)},
		{"SocketsPerBoard", parsed(&shape.socketsPerBoard, parseCount)},
		{"CoresPerSocket", parsed(&shape.cores, parseCount)},
		{"ThreadsPerCore", parsed(&shape.threads, parseCount)},
		{"RealMemory", parsed(&shape.memory, parseMemory)},
		{"MemSpecLimit", parsed(&shape.reservedMemory, parseMemory)},
		{"Gres", parsed(&gres, core.ParseGres)},
		{"Features", nameList(&n.block.Features, nil)},
		{"Weight", parsed(&n.block.Weight, parseCount)},
	}, own)
	if err != nil {
		return n, err
	}
	n.block.Nodes = names
	if n.block.Cloud, err = shape.cloudNode(); err != nil {
		return n, usagef("%w", err)
	}
	n.block.Cloud.Gres = string(gres)
	return n, nil
}

// cloudNode applies Slurm's defaults: one of everything, and 1 MiB.
func (s nodeShape) cloudNode() (core.CloudNode, error) {
	cores := uint64(1)
	for _, factor := range []uint32{cmp.Or(s.socketsPerBoard, s.sockets), s.cores} {
		cores = min(cores*uint64(max(factor, 1)), core.MaxTasksPerJob+1)
	}
	if s.socketsPerBoard > 0 {
		cores = min(cores*uint64(max(s.boards, 1)), core.MaxTasksPerJob+1)
	}
	threads := uint32(min(cores*uint64(max(s.threads, 1)), core.MaxTasksPerJob+1)) // the specification refuses the excess
	cloud := core.CloudNode{CPUs: cmp.Or(s.cpus, threads), MemoryMiB: max(s.memory, 1), Dynamic: true}
	if s.reservedMemory >= cloud.MemoryMiB {
		return cloud, errors.New("MemSpecLimit must be less than RealMemory")
	}
	cloud.MemoryMiB -= s.reservedMemory
	countsCores := s.cores > 0 && uint64(cloud.CPUs) == cores
	if s.threads > 1 && !countsCores {
		cloud.Threads = s.threads
	}
	return cloud, nil
}

// CreateNodes declares cloud nodes from a NodeName line of slurm.conf.
func (e *Editor) CreateNodes(ctx context.Context, line string) error {
	list, err := parseAssignments(strings.Fields(strings.ReplaceAll(line, `"`, "")))
	if err != nil {
		return err
	}
	names, _ := take(&list, "nodename")
	return e.createNodes(ctx, names, list)
}

func (e *Editor) createNodes(ctx context.Context, names string, list []assignment) error {
	n, err := parseNewNodes(names, list)
	if err != nil {
		return err
	}
	if err := e.editSpec(ctx, func(v *inventory) error { return v.declare(n.block) }); err != nil {
		return err
	}
	if len(n.later) == 0 {
		return nil
	}
	if err := e.UpdateNodes(ctx, names, n.later); err != nil {
		return fmt.Errorf(`%w; the nodes were created: set the rest with "scontrol update"`, err)
	}
	return nil
}

// declare adds a block of nodes, none of which may exist.
func (v *inventory) declare(block core.NodeSpec) error {
	names, err := core.ExpandHosts(block.Nodes)
	if err != nil {
		return usagef("NodeName: %w", err)
	}
	if len(names) == 0 || strings.EqualFold(block.Nodes, core.AllNodes) {
		return usagef("NodeName must list the new nodes")
	}
	known := map[string]bool{}
	for _, other := range v.spec.Nodes {
		declared, _ := core.ExpandHosts(other.Nodes) // the controller has validated it
		for _, name := range declared {
			known[name] = true
		}
	}
	for _, n := range v.nodes {
		known[n.Name] = true
	}
	if at := slices.IndexFunc(names, func(name string) bool { return known[name] }); at >= 0 {
		return refusal(slurmerr.InvalidNode, "node %s already exists: delete it first, or choose another name", names[at])
	}
	block.Nodes = foldHosts(names)
	v.spec.Nodes = append(v.spec.Nodes, block)
	return nil
}

// RemoveNodes is DeleteNodes, and also takes the nodes of CreateNodes out of the specification.
func (e *Editor) RemoveNodes(ctx context.Context, list string) error {
	v, err := e.inventory(ctx)
	if err != nil {
		return err
	}
	names, err := core.ExpandHosts(list)
	if err != nil {
		return usagef("NodeName: %w", err)
	}
	created, removed, err := v.sortForRemoval(names)
	if err != nil {
		return err
	}
	if len(removed) > 0 || len(created) == 0 {
		if err := e.DeleteNodes(ctx, foldHosts(removed)); err != nil {
			return err
		}
	}
	if len(created) == 0 {
		return nil
	}
	return e.editSpec(ctx, func(v *inventory) error {
		v.detach(created)
		return nil
	})
}

// sortForRemoval returns the nodes that CreateNodes has declared, and those whose record does not go with its declaration.
func (v *inventory) sortForRemoval(names []string) (created, removed []string, _ error) {
	dynamic, records := slurmfmt.DynamicNodes(v.spec), map[string]*core.Node{}
	for _, n := range v.nodes {
		records[n.Name] = n
	}
	reserved := map[string]string{}
	for _, r := range v.spec.Reservations {
		held, _ := core.ExpandHosts(r.Nodes) // the controller has validated it
		for _, name := range held {
			reserved[name] = r.Name
		}
	}
	for _, name := range names {
		if dynamic[name] && reserved[name] != "" {
			return nil, nil, refusal(slurmerr.NodesBusy, "node %s is in the reservation %s: take it out first", name, reserved[name])
		}
		if dynamic[name] {
			created = append(created, name)
		}
		if n := records[name]; !dynamic[name] || (n != nil && !n.RegisteredAt.IsZero()) {
			removed = append(removed, name)
		}
	}
	return created, removed, nil
}
