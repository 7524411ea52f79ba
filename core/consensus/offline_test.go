package consensus

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/rowelhq/rowel/core/consensus/internal/datadir"
	"github.com/rowelhq/rowel/core/consensus/internal/offline"
	"github.com/rowelhq/rowel/core/consensus/internal/storetest"
)

// plainly is what the journal's commands mean.
var plainly = Meaning{
	Machine: func() Machine { return &journal{} },
	Command: func(data []byte) (string, error) { return strings.Fields(string(data))[0], nil },
}

// stopped returns the configuration of a server that proposed three commands, took a
// snapshot, proposed two more and stopped.
func stopped(t *testing.T) Config {
	t.Helper()
	n := open(t, config(t, "solo"))
	n.awaitReady(ReadyOK)
	for i := range 3 {
		n.propose(fmt.Sprintf("early %d", i))
	}
	if err := n.server.Raft.Load().Snapshot().Error(); err != nil {
		t.Fatal(err)
	}
	for i := range 2 {
		n.propose(fmt.Sprintf("late %d %s", i, strings.Repeat("x", 2000))) // a log with pages of its own
	}
	n.close()
	n.Member = nil
	storetest.TrimBolt(t, filepath.Join(n.cfg.DataDir, datadir.StoreFile))
	return n.cfg
}

// offline opens a directory that nobody uses until the test ends.
func openOffline(t *testing.T, dir string) *Offline {
	t.Helper()
	o, err := offline.Open(dir, plainly, dialPipe)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(o.Close)
	return o
}

func inspect(t *testing.T, dir string, show Selection) Inspection {
	t.Helper()
	o := openOffline(t, dir)
	defer o.Close()
	i, err := o.Inspect(show)
	if err != nil {
		t.Fatal(err)
	}
	return i
}

func verify(t *testing.T, dir string) Verification {
	t.Helper()
	o := openOffline(t, dir)
	defer o.Close()
	v, err := o.Verify()
	if err != nil {
		t.Fatal(err)
	}
	return v
}

func TestOfflineRefusesADirectoryInUseOrOfNobody(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := open(t, config(t, "solo"))
		if _, err := OpenOffline(n.cfg.DataDir, plainly); !errors.Is(err, ErrLocked) {
			t.Errorf("a directory in use: %v", err)
		}
		mistyped := filepath.Join(t.TempDir(), "nowhere")
		if _, err := OpenOffline(mistyped, plainly); !errors.Is(err, ErrNoStore) {
			t.Errorf("a directory that does not exist: %v", err)
		}
		if _, err := os.Stat(mistyped); !errors.Is(err, fs.ErrNotExist) {
			t.Error("made the directory that does not exist")
		}
		if _, err := OpenOffline(t.TempDir(), plainly); !errors.Is(err, ErrNoStore) {
			t.Errorf("an empty directory: %v", err)
		}
	})
}

func TestAServerCannotStartWhileItIsInspected(t *testing.T) {
	t.Parallel()
	cfg := stopped(t)
	openOffline(t, cfg.DataDir)
	cfg.Listener = listen(t)
	if _, err := Open(cfg, &journal{}); !errors.Is(err, ErrLocked) {
		t.Errorf("start: %v", err)
	}
	_ = cfg.Listener.Close()
}
