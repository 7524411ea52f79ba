package shim

import (
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/spool"
	"github.com/rowelhq/rowel/core/wire"
)

func TestJobEndsForWhatBecomesOfItsSpool(t *testing.T) {
	tests := []struct {
		name   string
		change func(*spool.Spool, spool.Attempt) error
		state  core.JobState
		want   string
	}{
		{"its record is gone", (*spool.Spool).Forget, core.JobNodeFail, "spool was removed"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			s, err := spool.Open(t.TempDir())
			if err != nil {
				t.Fatal(err)
			}
			j := &job{order: &wire.RunJob{MaxOutput: 1 << 20}, attempt: spool.Attempt{Job: 1, Number: 1}, spool: s, stopping: make(chan struct{})}
			record, err := s.Begin(j.attempt)
			if err != nil {
				t.Fatal(err)
			}
			defer record.Close()
			over, watched := make(chan struct{}), make(chan struct{})
			go func() {
				defer close(watched)
				j.watchSpool(over, time.Millisecond)
			}()
			toldToEnd := func() bool {
				j.mu.Lock()
				defer j.mu.Unlock()
				return j.stopped != nil
			}
			if toldToEnd() {
				t.Error("told to end without a reason")
			}
			if err := test.change(s, j.attempt); err != nil {
				t.Fatal(err)
			}
			for late := time.Now().Add(20 * time.Second); !toldToEnd(); time.Sleep(time.Millisecond) {
				if time.Now().After(late) {
					t.Fatal("not told to end")
				}
			}
			close(over)
			<-watched
			if j.stopped.State != test.state || !strings.Contains(j.stopped.Message, test.want) {
				t.Errorf("it ends with %+v, want %s: %s", j.stopped, test.state, test.want)
			}
		})
	}
}
