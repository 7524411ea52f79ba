package fair

// shape is what a job requests, apart from its time limit.
type shape struct{ set, nodes, cpus, memory, demand, hints, level, peers uint32 }

func (t *tree) shapeOf(job uint32) shape {
	j := &t.c.Jobs
	return shape{
		j.Set[job], j.Nodes[job], j.CPUs[job], j.Memory[job], j.Demand[job], j.Hints[job], j.Level[job], j.Peers[job],
	}
}

func (t *tree) nodeSize(n uint32) amounts {
	size := amounts{cpus: int64(t.c.Nodes.CPUs[n]), memory: int64(t.c.Nodes.Memory[n])}
	if t.gpu >= 0 {
		size[gpus] = wholeGPU * int64(t.c.Gres.Total[int(n)*t.c.Gres.Len()+t.gpu])
	}
	return size
}

// addHeld adds the resources of a running row to a sum.
func (t *tree) addHeld(sum *amounts, row uint32) {
	running := &t.c.Running
	sum[cpus] += int64(running.CPUs[row])
	sum[memory] += int64(running.Memory[row])
	switch demand := running.Demand[row]; {
	case demand == 0 || t.gpu < 0:
	case t.c.Whole(demand):
		sum[gpus] += t.nodeSize(running.Node[row])[gpus]
	case t.shards != nil && t.shards.held[row] > 0:
		sum[gpus] += t.shards.held[row]
	default:
		sum[gpus] += wholeGPU * int64(t.c.Needs(demand, running.Node[row], t.gpu))
	}
}

// requested returns the resources of one start of a pending job.
func (t *tree) requested(job uint32) (total amounts) {
	jobs := &t.c.Jobs
	each := amounts{cpus: int64(jobs.CPUs[job]), memory: int64(jobs.Memory[job])}
	if t.gpu >= 0 {
		each[gpus] = t.requestedShards(job) + wholeGPU*int64(t.c.Demands.Gres[int(jobs.Demand[job])*t.c.Gres.Len()+t.gpu])
	}
	if t.c.Whole(jobs.Demand[job]) {
		smallest := t.smallestNode(jobs.Set[job])
		for r := range resources {
			each[r] = max(each[r], smallest[r])
		}
	}
	total.add(&each, int64(jobs.Nodes[job]))
	return total
}

// smallestNode returns the least of each resource that an exclusive job gets on a node of the set.
func (t *tree) smallestNode(set uint32) amounts {
	smallest, known := t.whole[set]
	if known {
		return smallest
	}
	nodes := t.c.Set(set)
	for n := range uint32(t.c.Nodes.Len()) {
		if nodes[n/64]>>(n%64)&1 == 0 {
			continue
		}
		for r, size := range t.nodeSize(n) {
			if !known || size < smallest[r] {
				smallest[r] = size
			}
		}
		known = true
	}
	t.whole[set] = smallest
	return smallest
}
