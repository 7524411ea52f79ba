package consensus

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/test/testenv"
)

// slowLog takes a moment to read each entry, as a disk that others use as well.
type slowLog struct{ raft.LogStore }

func (l slowLog) GetLog(index uint64, entry *raft.Log) error {
	time.Sleep(time.Millisecond)
	return l.LogStore.GetLog(index, entry)
}

// Raft's main loop reads the log itself and answers nobody meanwhile. A member that took that for a stall
// would die of it at every start.
func TestALongLogIsReplayedHoweverLongItTakes(t *testing.T) {
	testenv.Slow(t)
	const entries = 30_000 // half a minute, with raft.stall_timeout at 5 s
	synctest.Test(t, func(t *testing.T) {
		nodes := virtualClusterOf(t, 1, func(_ int, cfg *Config) {
			open := cfg.inject.parts
			cfg.inject.parts = func() (*parts, error) {
				p, err := open()
				if err != nil {
					return nil, err
				}
				var log []*raft.Log
				for i := range uint64(entries) {
					data, err := proto.Marshal(&wire.Entry{Commands: [][]byte{fmt.Append(nil, i)}})
					if err != nil {
						return nil, err
					}
					log = append(log, &raft.Log{Index: 2 + i, Term: 1, Type: raft.LogCommand, Data: data})
				}
				err = p.log.StoreLogs(log)
				p.log = slowLog{p.log}
				return p, err
			}
		})
		said := []string{""}
		for deadline := time.Now().Add(time.Minute); said[len(said)-1] != ReadyOK && time.Now().Before(deadline); {
			time.Sleep(10 * time.Millisecond)
			if word, _ := nodes[0].Ready(); word != said[len(said)-1] {
				said = append(said, word)
			}
		}
		if diff := cmp.Diff([]string{"", ReadyJoining, ReadyNoLeader, ReadyCatchingUp, ReadyOK}, said); diff != "" {
			t.Errorf("readiness: %s", diff)
		}
		if d, dead := nodes[0].Death(); dead {
			t.Errorf("died of %s: %v", d.Kind, d.Cause)
		}
		if got := len(nodes[0].journal.commands()); got != entries {
			t.Errorf("%d entries applied, want %d", got, entries)
		}
		closeVirtual(t, nodes)
	})
}
