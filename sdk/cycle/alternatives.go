package cycle

// AlternativesOf returns all rows of a job that may start in several partitions, or nil for another job. Each row has
// its partition's nodes, limits, priority and tier. It requires abi.InputAlternatives.
func (c *Cycle) AlternativesOf(job uint32) []uint32 {
	if c.alternatives == nil {
		return nil
	}
	return c.alternatives[job]
}

// useStart subtracts one start from all rows of a job.
func (c *Cycle) useStart(job uint32) {
	c.left[job]--
	for _, other := range c.AlternativesOf(job) {
		if other != job && c.left[other] > 0 {
			c.left[other]--
		}
	}
}

// byRow returns for each of so many job rows the group that has it, or nil if there is no group.
func byRow(groups [][]uint32, rows int) [][]uint32 {
	if groups == nil {
		return nil
	}
	byJob := make([][]uint32, rows)
	for _, group := range groups {
		for _, job := range group {
			byJob[job] = group
		}
	}
	return byJob
}
