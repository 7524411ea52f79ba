// Package shim supervises each job in a separate process, so that the agent can be restarted, upgraded or
// killed without affecting jobs. `rowel agent` starts shims by executing its own binary, and talks to them
// through Client. Serve is the shim's main loop.
//
// A shim owns one job at a time, from writing its record in the spool to writing its exit there. It is reused
// for the next job, because starting a binary of this size takes longer than many jobs run. A shim whose
// agent is gone exits with its job.
//
// The job is its cgroup: the shim signals and measures the processes in that, and kills any that outlive the job. Without
// cgroups it walks its descendants, and adopts orphans for that, even after setsid or a double fork.
//
// Each call on a user's path goes through package userfs, and holds no lock. A shim that has abandoned one reports its job,
// and gets no other.
package shim
