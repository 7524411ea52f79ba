package core

import "encoding/binary"

// Share is a job's part on one node. JobSpec.Needs derives the resources from it.
type Share struct {
	Tasks uint32
	Gres  uint32 // of JobSpec.SharedGres
}

// SharedGres returns the generic resource that the job requests as a total for all its nodes. Its count is 0 if
// there is none, or if there are several: those are always spread evenly.
func (s *JobSpec) SharedGres() GresItem {
	if items := s.On().GresPerJob.Items(); len(items) == 1 {
		return items[0]
	}
	return GresItem{}
}

// TasksPerGres returns how many tasks go with each of SharedGres, or 0 if the tasks are placed independently.
func (s *JobSpec) TasksPerGres() uint32 {
	if each := s.On().TasksPerGPU; each > 0 && uint64(each)*uint64(s.SharedGres().Count) == uint64(s.Tasks) {
		return each
	}
	return 0
}

// evenPart returns the part of a total on node i of n. The first nodes get the remainder.
func evenPart(total, i, n uint32) uint32 {
	if i < total%n {
		return total/n + 1
	}
	return total / n
}

// EvenShare returns the share on node i if the job is spread evenly over its nodes. Every node has a task.
func (s *JobSpec) EvenShare(i, nodes uint32) Share {
	share := Share{Tasks: evenPart(s.Tasks, i, nodes), Gres: evenPart(s.SharedGres().Count, i, nodes)}
	if each := s.TasksPerGres(); each > 0 {
		share.Tasks = each * share.Gres
	}
	share.Tasks = max(share.Tasks, 1)
	return share
}

// Need returns the resources for one share. An exclusive job also takes the rest of the node.
func (s *JobSpec) Need(share Share) Resources {
	var gres Gres
	if item := s.SharedGres(); share.Gres > 0 {
		item.Count = share.Gres
		gres = joinGres([]GresItem{item})
	}
	return s.resourcesFor(share.Tasks, gres)
}

// Needs returns the resources on each of the job's nodes. shares has one for each node, or is nil for even shares.
func (s *JobSpec) Needs(nodes uint32, shares []Share) []Resources {
	needs, total := make([]Resources, nodes), s.On().GresPerJob
	for i := range nodes {
		switch {
		case shares != nil && i > 0 && shares[i] == shares[i-1]:
			needs[i] = needs[i-1]
		case shares != nil:
			needs[i] = s.Need(shares[i])
		case i > 0 && total == "" && i != s.Tasks%nodes:
			needs[i] = needs[i-1]
		default:
			gres := total.scaled(func(count uint32) uint32 { return evenPart(count, i, nodes) })
			needs[i] = s.resourcesFor(s.EvenShare(i, nodes).Tasks, gres)
		}
	}
	return needs
}

// PerNode returns the request on the fullest node if the job is spread evenly over a node count of at least 1. An
// exclusive job also takes the rest of each node.
func (s *JobSpec) PerNode(nodes uint32) Resources {
	tasks, on := (s.Tasks+nodes-1)/nodes, s.On()
	if on.GresPerJob == "" {
		return s.resourcesFor(tasks, "")
	}
	if s.TasksPerGres() > 0 {
		tasks = s.EvenShare(0, nodes).Tasks
	}
	return s.resourcesFor(tasks, on.GresPerJob.Over(nodes))
}

// resourcesFor returns the resources on a node with so many tasks and this part of Terms.GresPerJob.
func (s *JobSpec) resourcesFor(tasks uint32, ofJob Gres) Resources {
	on := s.On()
	sharing := tasks
	if on.Overcommit {
		sharing = 1
	}
	need := Resources{CPUs: max(sharing*s.CPUsPerTask, on.CPUsPerNode), MemoryMiB: s.MemoryMiB, Gres: s.Gres}
	if on.GresPerTask != "" || ofJob != "" {
		need.Gres = need.Gres.Plus(on.GresPerTask.Times(tasks)).Plus(ofJob)
	}
	if on.CPUsPerGPU > 0 {
		need.CPUs = max(need.CPUs, uint32(min(uint64(on.CPUsPerGPU)*uint64(need.Gres.Count("gpu")), MaxTasksPerJob)))
	}
	if s.MemPerCPU > 0 {
		need.MemoryMiB = s.MemPerCPU * uint64(need.CPUs)
	}
	if on.MemPerGPU > 0 {
		need.MemoryMiB = on.MemPerGPU * uint64(need.Gres.Count("gpu"))
	}
	return need
}

// PackedShares is a list of shares as a comparable value. The empty one stands for even shares.
type PackedShares string

// PackShares returns the list as one value.
func PackShares(shares []Share) PackedShares {
	var packed []byte
	for _, share := range shares {
		packed = binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(packed, share.Tasks), share.Gres)
	}
	return PackedShares(packed)
}

// Unpack returns the list.
func (p PackedShares) Unpack() (shares []Share) {
	for rest := []byte(p); len(rest) >= 8; rest = rest[8:] {
		shares = append(shares, Share{binary.BigEndian.Uint32(rest), binary.BigEndian.Uint32(rest[4:])})
	}
	return shares
}
