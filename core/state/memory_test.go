package state

import (
	"fmt"
	"runtime"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/test/testenv"
)

// TestPendingJobsAreSmall keeps a queue of 100,000 jobs at about 100 MB, whether they were
// submitted together or one by one, each with a name and a script of its own. The key of a submission counts.
func TestPendingJobsAreSmall(t *testing.T) {
	testenv.Slow(t)
	const jobs, most = 20_000, 1050
	for _, batch := range []int{1000, 1} {
		t.Run(fmt.Sprint("submitted by ", batch), func(t *testing.T) {
			r := newReplica(t)
			r.submit(job()) // what is made once
			before := heapInUse()
			for i := 0; i < jobs; i += batch {
				command := submission(fmt.Sprintf("%026d", i), manySpecs(batch)...)
				for j := range command.Jobs {
					command.Jobs[j].Spec.Name = fmt.Sprint("job-", i+j)
					command.Jobs[j].Spec.Terms = &core.Terms{NodeMemory: true, Layout: core.CPULayout{WholeCores: true}}
					command.Jobs[j].Payload.Script = fmt.Appendf(nil, "#!/bin/sh\n%d\n", i+j)
				}
				one[core.Submitted](r, command)
			}
			used := (heapInUse() - before) / jobs
			t.Logf("a pending job takes %d bytes", used)
			if used > most {
				t.Errorf("that is more than %d", most)
			}
			runtime.KeepAlive(r)
		})
	}
}

func heapInUse() uint64 {
	runtime.GC()
	runtime.GC() // finalizers of the first
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return m.HeapAlloc
}
