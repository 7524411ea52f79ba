package abi

// ComponentColumns lists the pending components of heterogeneous jobs. Those of one job are next to each other and in
// order, and all of them are in the input. A plan starts or preempts for all or none, each on different nodes.
// Since ABI 1.5.
type ComponentColumns struct {
	Job    []uint32 // row
	Leader []uint32 // the row of the job's first component
}

// Len returns the number of components.
func (c *ComponentColumns) Len() int { return len(c.Job) }

// Jobs returns the rows of each heterogeneous job's components. They share the column's memory.
func (c *ComponentColumns) Jobs() [][]uint32 { return groups(c.Job, c.Leader) }
