// Package memory keeps a controller within its memory. It paces Go's garbage collector, returns memory to the system
// when the process is idle, and says when there is too little for more jobs. The collector's settings are those of
// the whole process.
package memory

import (
	"context"
	"os"
	"runtime"
	"runtime/debug"
	"sync/atomic"
	"time"

	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/core/internal/retry"
)

const (
	tick        = 100 * time.Millisecond
	idleTick    = 250 * time.Millisecond
	systemTicks = 10 // between readings of /proc and the cgroup; four times as many while idle

	// Go collects when the heap has doubled. That wastes gigabytes with a long queue, and a busy controller with few
	// jobs would collect ten times a second. The garbage may instead reach the largest of these.
	garbagePercent = 30 // of the live heap
	leastGarbage   = 32 << 20
	leastHeap      = 80 << 20 // with the live heap

	replayPercent = 80        // collections would take a third of a replay, during which the controller holds no caches
	replayGarbage = 640 << 20 // at most, or the end of a long replay would need more memory than leading does
	takeOverTime  = 10 * time.Second

	idleTicks     = 5                     // without work, before memory is returned
	idleBytes     = 256 << 10             // a tick that allocates less is idle
	leastReturned = 8 << 20               // of garbage
	restPerMiB    = 50 * time.Millisecond // of live heap, between forced collections: they take a few percent of a CPU
)

// Usage compares a process's memory with its limit, in bytes.
type Usage struct {
	Used   int64 // live heap and other anonymous memory; without garbage and page cache
	Limit  int64 // the cgroup's limit, or what the machine can give to this process
	Cgroup bool  // the cgroup sets Limit
}

// Most returns the usage at which the queue must stop growing. The other half of the memory is for garbage, for
// requests, and for the second state that a follower holds while it installs a snapshot.
func (u Usage) Most() int64 { return u.Limit / 2 }

// Full reports whether the queue must not grow.
func (u Usage) Full() bool { return u.Used >= u.Most() }

// Governor watches the process's memory. Usage and TakeOver may be called from any goroutine.
type Governor struct {
	// CatchingUp reports whether the log is being replayed. It may be nil.
	CatchingUp func() bool

	usage   atomic.Pointer[Usage]
	elected atomic.Bool // lately

	// Only New and Run use the rest.
	system    system
	percent   int // the last GOGC and GOMEMLIMIT that were set
	softLimit int64
	idle      int       // ticks
	allocated int64     // total at the last tick
	collected int64     // total at the last forced collection
	restUntil time.Time // of the next forced collection
}

// New takes the first reading and sets Go's soft memory limit.
func New() *Governor {
	g := &Governor{system: readSystem()}
	g.adjust(readHeap())
	return g
}

// Usage returns the last reading.
func (g *Governor) Usage() Usage { return *g.usage.Load() }

// TakeOver is a task of the leader. At first it has garbage collected as rarely as in a replay: the heap grows by the
// agents' sessions and the scheduler's caches, so collections would free little and take a third of the failover.
func (g *Governor) TakeOver(ctx context.Context) error {
	g.elected.Store(true)
	retry.Sleep(ctx, takeOverTime)
	g.elected.Store(false)
	<-ctx.Done()
	return nil
}

// Run follows the process's memory until ctx is done. It calls changed when the memory becomes full, and when it is
// clearly below that again.
func (g *Governor) Run(ctx context.Context, changed func(Usage)) {
	for n, full := 1, false; retry.Tick(ctx, g.interval()); n++ {
		h := readHeap()
		collect := g.due(h, g.Usage().Full(), time.Now())
		if collect {
			h = g.collect(ctx)
		}
		if collect || n%systemTicks == 0 && g.idle <= systemTicks || n%(4*systemTicks) == 0 {
			g.system = readSystem()
		}
		g.pace(h)
		if usage := g.adjust(h); !full && usage.Full() || full && usage.Used < usage.Most()/10*9 {
			full = !full
			changed(usage)
		}
	}
}

func (g *Governor) interval() time.Duration {
	if g.idle > idleTicks {
		return idleTick
	}
	return tick
}

// pace sets GOGC, unless the environment does. It suits only the present heap, so it must be called often.
func (g *Governor) pace(h heap) {
	percent := gcPercent(h.live)
	if g.elected.Load() {
		percent = max(percent, replayPercent)
	} else if g.CatchingUp != nil && g.CatchingUp() {
		percent = max(percent, int(min(replayPercent, 100*replayGarbage/max(1, h.live))))
	}
	if os.Getenv("GOGC") == "" && differs(percent, g.percent, 10) {
		g.percent = percent
		debug.SetGCPercent(percent)
	}
}

func gcPercent(live int64) int {
	live = max(live, leastHeap/5) // a small heap can multiply before the next tick
	return max(garbagePercent, int(100*max(leastGarbage, leastHeap-live)/live))
}

// adjust publishes the usage, and sets GOMEMLIMIT unless the environment does.
func (g *Governor) adjust(h heap) Usage {
	usage := g.system.usage(h)
	g.usage.Store(&usage)
	if limit := g.system.softLimit(); os.Getenv("GOMEMLIMIT") == "" && differs(limit, g.softLimit, 50) {
		g.softLimit = limit
		debug.SetMemoryLimit(limit)
	}
	return usage
}

// differs reports whether a setting is off by more than one part. Changing one stops the world.
func differs[N int | int64](wanted, set, parts N) bool {
	return max(wanted-set, set-wanted) > set/parts
}

// due reports whether to force a collection: to return garbage when work has ended, or to learn whether a full
// process has room again.
func (g *Governor) due(h heap, full bool, now time.Time) bool {
	if g.idle++; h.allocated-g.allocated > idleBytes {
		g.idle = 0
	} else if g.idle > idleTicks { // the runtime's periodic collection is enough for this garbage
		g.collected += h.allocated - g.allocated
	}
	g.allocated = h.allocated
	if now.Before(g.restUntil) {
		return false
	}
	return full || g.idle >= idleTicks && h.allocated-g.collected > max(leastReturned, h.live/8)
}

// collect stops waiting when ctx is done. A collection cannot be interrupted, and in a busy process it can outlast the
// timeout of a shutdown.
func (g *Governor) collect(ctx context.Context) heap {
	done := make(chan struct{})
	go func() {
		defer close(done)
		runtime.GC() // sync.Pool keeps its buffers for one cycle
		debug.FreeOSMemory()
	}()
	chans.Await(ctx, done)
	h := readHeap()
	g.allocated, g.collected = h.allocated, h.allocated
	g.restUntil = time.Now().Add(max(time.Second, time.Duration(h.live>>20)*restPerMiB))
	return h
}
