package cgroupfs

import (
	"os"
	"strconv"
	"time"
)

// SampleInterval lets a sample fall into every peak of two seconds.
const SampleInterval = 1500 * time.Millisecond

// NextSample returns a channel for the next multiple of SampleInterval on the clock. All samplers of a cluster then
// interrupt its MPI ranks at the same moment.
func NextSample() <-chan time.Time {
	now := time.Now()
	return time.After(now.Truncate(SampleInterval).Add(SampleInterval).Sub(now))
}

// Memory is what the processes of a cgroup hold, in bytes. A page that they share counts once.
type Memory struct {
	Held  uint64 // anonymous and shared memory, which includes the files of a tmpfs
	Cache uint64 // of other files; the kernel can reclaim it
}

// Memory returns that of d and the cgroups below it. It is zero without the memory controller.
func (d Dir) Memory() Memory {
	if d.Unified {
		return d.readMemory("anon ", "shmem ", "file ")
	}
	return d.readMemory("total_rss ", "total_shmem ", "total_cache ")
}

// DirectMemory leaves out the cgroups below d, which version 2 does not allow beside processes.
func (d Dir) DirectMemory() Memory {
	if d.Unified {
		return d.Memory()
	}
	return d.readMemory("rss ", "shmem ", "cache ")
}

func (d Dir) readMemory(anonymousKey, sharedKey, filesKey string) Memory {
	text := read(d.Path, "memory.stat")
	shared, files := keyed(text, sharedKey), keyed(text, filesKey)
	return Memory{Held: keyed(text, anonymousKey) + shared, Cache: files - min(files, shared)}
}

// Peak follows the highest memory of a cgroup, without the page cache. The zero value has no sample.
type Peak struct{ highest Memory }

// Add takes a sample.
func (p *Peak) Add(sample Memory) {
	p.highest.Held = max(p.highest.Held, sample.Held)
	p.highest.Cache = max(p.highest.Cache, sample.Cache)
}

// Held returns the highest sample.
func (p *Peak) Held() uint64 { return p.highest.Held }

// Final returns the peak of a cgroup whose processes have exited. A spike between two samples shows in the peak RSS of
// its largest process, and in the kernel's own peak. The first includes mapped files and the second the page cache, so
// the lower one counts, after the cache that was seen.
func (p *Peak) Final(d Dir, largestProcess uint64) uint64 {
	p.Add(d.Memory())
	if largestProcess <= p.Held() {
		return p.Held()
	}
	spike := largestProcess
	if charged := Figure(d.Path, d.name("memory.peak", "memory.max_usage_in_bytes"), ""); charged > 0 {
		spike = min(spike, charged-min(charged, p.highest.Cache))
	} else { // before Linux 5.19
		spike -= min(spike, p.highest.Cache)
	}
	return max(p.Held(), spike)
}

func (d Dir) name(unified, legacy string) string {
	if d.Unified {
		return unified
	}
	return legacy
}

// HasMemory reports whether the memory controller counts for d.
func (d Dir) HasMemory() bool {
	return read(d.Path, d.name("memory.max", "memory.limit_in_bytes")) != nil
}

// MinMemoryMiB is the least limit that is set: below it not even a shell starts.
const MinMemoryMiB = 32

// LimitMemory sets the limit of a new cgroup, which swap does not extend.
func (d Dir) LimitMemory(mib uint64) error {
	bytes := strconv.FormatUint(max(mib, MinMemoryMiB)<<20, 10)
	if err := Write(d.Path, d.name("memory.max", "memory.limit_in_bytes"), bytes); err != nil {
		return err
	}
	swap := d.name("memory.swap.max", "memory.memsw.limit_in_bytes")
	if _, err := os.Stat(d.Child(swap).Path); err != nil {
		return nil // the kernel counts no swap
	}
	return Write(d.Path, swap, d.name("0", bytes)) // version 1 limits the sum
}

// ownEvent returns a counter of version 2 without those of the children, which older kernels do not add anyway.
func (d Dir) ownEvent(key string) uint64 {
	text := read(d.Path, "memory.events.local")
	if text == nil {
		text = read(d.Path, "memory.events")
	}
	return keyed(text, key)
}

func (d Dir) directOOMKills() uint64 {
	if d.Unified {
		return d.ownEvent("oom_kill ")
	}
	return Figure(d.Path, "memory.oom_control", "oom_kill ")
}

// OOMKills counts the processes in d and below it that the kernel has killed for lack of memory, whatever limit was reached.
func (d Dir) OOMKills() (kills uint64) {
	for _, dir := range d.tree() {
		kills += dir.directOOMKills()
	}
	return kills
}

// ReachedLimit reports whether d's own limit can be the cause of a kill. Version 1 cannot tell whether the kernel then
// found enough page cache to reclaim.
func (d Dir) ReachedLimit() bool {
	if d.Unified {
		return d.ownEvent("oom ") > 0
	}
	const margin = 4 << 20 // a huge page may be what did not fit
	for _, counter := range []string{"memory.memsw.", "memory."} {
		limit, peak := Figure(d.Path, counter+"limit_in_bytes", ""), Figure(d.Path, counter+"max_usage_in_bytes", "")
		if limit > 0 && peak+margin >= limit {
			return true
		}
	}
	return false
}
