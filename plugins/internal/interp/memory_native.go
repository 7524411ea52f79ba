//go:build !wasip1

package interp

import (
	"errors"
	"runtime"
	"runtime/metrics"
	"time"

	lua "github.com/yuin/gopher-lua"
)

// maxMemory is the default limit of a guest. It applies where a command runs a script without the sandbox.
const maxMemory = 256 << 20

var errMemory = errors.New("memory limit exceeded (256 MiB): look for a string or table that grows without end")

// heapMeter follows the growth of the heap. It looks after each millisecond, which any large allocation takes.
type heapMeter struct {
	checked time.Time
	start   uint64
	over    bool
}

func (m *heapMeter) exceeded() bool {
	if m.checked.IsZero() {
		m.checked, m.start = time.Now(), heapSize()
	}
	if m.over || time.Since(m.checked) < time.Millisecond {
		return m.over
	}
	if heapSize() > m.start+maxMemory {
		runtime.GC()
		m.over = heapSize() > m.start+maxMemory
	}
	m.checked = time.Now()
	return m.over
}

func heapSize() uint64 {
	sample := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}}
	metrics.Read(sample)
	return sample[0].Value.Uint64()
}

// limitResults makes the functions that multiply a string refuse a result above the limit, before they allocate it.
func limitResults(l *lua.LState) {
	limit := func(library, name string, size func(*lua.LState) float64) {
		function := l.GetField(l.GetGlobal(library), name).(*lua.LFunction)
		unlimited := function.GFunction
		function.GFunction = func(l *lua.LState) int {
			if size(l) > maxMemory {
				l.RaiseError("%s", errMemory)
			}
			return unlimited(l)
		}
	}
	limit("string", "rep", func(l *lua.LState) float64 { return float64(len(l.CheckString(1))) * float64(l.CheckNumber(2)) })
	limit("table", "concat", func(l *lua.LState) (size float64) {
		list, separator := l.CheckTable(1), len(l.OptString(2, ""))
		for i := max(l.OptInt(3, 1), 1); i <= min(l.OptInt(4, list.Len()), list.Len()); i++ {
			size += float64(len(lua.LVAsString(list.RawGetInt(i))) + separator)
		}
		return size
	})
}
