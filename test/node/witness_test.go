//go:build node

package node

import (
	"bufio"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
)

// witnessFunctions are for the jobs' scripts. "tell WORDS" leaves a message, and "pause" also waits until the test resumes the job.
const witnessFunctions = `
tell() { echo "$SLURM_JOB_ID ${SLURM_RESTART_COUNT:-0} $*" >/dev/tcp/ctl/$WITNESS_PORT; }
pause() { { echo "$SLURM_JOB_ID ${SLURM_RESTART_COUNT:-0} paused" >&9; read -r -u 9; } 9<>/dev/tcp/ctl/$WITNESS_PORT; }
export -f tell pause
`

// witness hears from the jobs what they really did, without Rowel and without the guest's disks.
type witness struct {
	port int

	mu       sync.Mutex // guards all below
	messages map[string][]message
	paused   map[string][]net.Conn
	resumed  map[string]bool
}

type message struct {
	attempt int // from 0
	text    string
}

// listen serves until the tests' process exits.
func (w *witness) listen() error {
	listener, err := net.Listen("tcp", "ctl:0")
	if err != nil {
		return err
	}
	w.port = listener.Addr().(*net.TCPAddr).Port
	w.messages = map[string][]message{}
	w.paused = map[string][]net.Conn{}
	w.resumed = map[string]bool{}
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			go w.receive(conn)
		}
	}()
	return nil
}

func (w *witness) receive(conn net.Conn) {
	var (
		id string
		m  message
	)
	reader := bufio.NewReader(conn)
	_, _ = fmt.Fscan(reader, &id, &m.attempt) // a test misses the message of a job that died while it wrote
	text, _ := reader.ReadString('\n')
	m.text = strings.TrimSpace(text)

	w.mu.Lock()
	defer w.mu.Unlock()
	w.messages[id] = append(w.messages[id], m)
	if m.text == "paused" && !w.resumed[id] {
		w.paused[id] = append(w.paused[id], conn)
		return
	}
	release(conn)
}

// resume ends the job's pause, and every later one.
func (w *witness) resume(id string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.resumed[id] = true
	for _, conn := range w.paused[id] {
		release(conn)
	}
	delete(w.paused, id)
}

func release(conn net.Conn) {
	_, _ = fmt.Fprintln(conn) // the job may be gone
	_ = conn.Close()
}

// heard returns the messages of a job.
func (w *witness) heard(id string) []message {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.messages[id])
}
