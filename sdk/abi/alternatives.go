package abi

// AlternativeColumns lists the pending jobs that have one row for each partition in which they may start. The rows of a
// job have the same ID and are listed next to each other. A start in one of them counts against the starts of all.
// Since ABI 1.5.
type AlternativeColumns struct {
	Job     []uint32 // row
	Default []uint32 // the job's row that a policy without InputAlternatives would get
}

// Len returns the number of rows that are listed.
func (c *AlternativeColumns) Len() int { return len(c.Job) }

// Jobs returns the rows of each job. They share the column's memory.
func (c *AlternativeColumns) Jobs() [][]uint32 { return groups(c.Job, c.Default) }

// groups cuts a column of rows wherever the key changes.
func groups(rows, keys []uint32) (all [][]uint32) {
	first := 0
	for i := range rows {
		if i+1 == len(rows) || keys[i+1] != keys[i] {
			all, first = append(all, rows[first:i+1:i+1]), i+1
		}
	}
	return all
}
