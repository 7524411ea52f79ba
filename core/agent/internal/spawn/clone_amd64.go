package spawn

// clone is vfork(2): the child shares the memory, and the calling thread waits until the child has executed its program
// or exited. That saves copying the page tables and the page faults after it, which take longer than a short task.
func clone() (pid, errno uintptr)
