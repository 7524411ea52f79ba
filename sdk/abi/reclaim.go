package abi

// ReclaimColumns has two lists, which are empty unless a pending job lacks licenses and may preempt for them. A start or a
// preemption of such a job also preempts as few holders as it needs. Since ABI 1.5.
type ReclaimColumns struct {
	Job    []uint32 // the rows of those jobs, ascending
	Holder []uint32 // rows of RunningColumns: one for each job that holds a license
}

// VictimOrder is the order in which a job preempts the holders of the licenses that it lacks. Holders that it does not
// list come last: lowest priority first, then the youngest.
type VictimOrder struct {
	Job     uint32   // row
	Holders []uint32 // rows of RunningColumns
}
