package e2e

import (
	"bytes"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/encoding/protodelim"

	"github.com/rowelhq/rowel/core/wire"
)

// listenerProbe tries a kind of listener as another user, and returns an error if it gives that user too much.
type listenerProbe struct {
	name    string
	pattern string // for listener.String
	try     func(listener) error
}

// listenerProbes has the rows of "Listeners" in docs/security.md. The first match applies.
func listenerProbes(m *sharedMachine) []listenerProbe {
	const spool = `unix /var/lib/(rowel-agent|rowel/\w+)`
	return []listenerProbe{
		{"API", `tcp 127.0.0.1:6817 .*`, m.probeViewer},
		{"console", `tcp 127.0.0.1:6820 .*`, m.probePages("/", "/jobs", "/jobs/1", "/jobs/2", "/slurm/v0.0.42/jobs")},
		{"Raft", `tcp 127.0.0.1:6821 .*`, m.admitsOnly(m.controller)},
		{"metrics", `tcp 127.0.0.1:6822 .*`, m.probePages("/metrics", "/readyz", "/debug/pprof/goroutine?debug=1")},
		{"probes", `tcp (127.0.0.1|\*|0.0.0.0):6823 .*`, m.probePages("/livez", "/readyz", "/metrics", "/debug/pprof/goroutine?debug=1")},
		{"direct links", `tcp 127.0.0.1:\d+ uid:0`, m.probeLinks},
		{"PMIx", `tcp 127.0.0.1:\d+ uid:1991`, m.probeClosed},
		{"controller's socket", `unix /var/lib/rowel/rowel.sock`, m.probeUser},
		{"agent's socket", `unix /run/rowel/agent.sock`, m.probeUser},
		{"agent's socket for jobs", spool + `/api/agent.sock`, m.probeUser},
		{"steps", spool + `/steps`, m.probeSteps},
		{"shims, ssh sessions and shutdown", spool + `/(shims/\w+|ssh/\w+|shutdown.sock)`, m.probeForbidden},
		{"step manager", `unix @rowel-steps-\w+`, m.admitsOnly(uidOfOwner)},
		{"step cgroups", `unixpacket @rowel-\w+-job.*`, m.admitsOnly(uidOfOwner)},
		{"go-systemd's journal client", `unixgram @[0-9a-f]{5}`, m.probeUnread},
	}
}

// dial connects as a user, and sends a greeting. The connection ends with the test.
func (m *sharedMachine) dial(uid int, l listener, greeting []byte) (conn net.Conn, err error) {
	address := strings.NewReplacer("*:", "127.0.0.1:", "0.0.0.0:", "127.0.0.1:").Replace(l.address)
	m.asUser(uid, func() { conn, err = net.Dial(l.network, address) })
	if err != nil {
		return nil, err
	}
	m.t.Cleanup(func() { _ = conn.Close() })
	_ = conn.SetDeadline(time.Now().Add(hangTimeout))
	if greeting != nil {
		_, _ = conn.Write(greeting) // the read shows a closed connection
	}
	return conn, nil
}

// readPublic returns all that a listener sends until it closes the connection, unless that is private.
func readPublic(from io.Reader) (string, error) {
	data, err := io.ReadAll(from)
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return "", errors.New("another user stays connected")
	}
	return string(data), checkPublic(string(data))
}

func checkPublic(text string) error {
	for _, private := range []string{jobSecret, "jobowner", "goroutine profile"} {
		if strings.Contains(text, private) {
			return fmt.Errorf("another user reads %q in:\n%.2000s", private, text)
		}
	}
	return nil
}

func (m *sharedMachine) probeForbidden(l listener) error {
	if _, err := m.dial(uidOfOther, l, nil); !errors.Is(err, os.ErrPermission) {
		return fmt.Errorf("another user's connection gives %v instead of permission denied", err)
	}
	return nil
}

func (m *sharedMachine) probeClosed(l listener) error { return m.closesOthers(l, nil) }

func (m *sharedMachine) closesOthers(l listener, greeting []byte) error {
	conn, err := m.dial(uidOfOther, l, greeting)
	if err == nil {
		_, err = readPublic(conn)
	}
	return err
}

// admitsOnly tells a refusal from a timeout: the admitted user's connection is older, and must still be open.
func (m *sharedMachine) admitsOnly(uid int) func(listener) error {
	return func(l listener) error {
		admitted, err := m.dial(uid, l, nil)
		if err != nil {
			return err
		}
		defer admitted.Close()
		if err := m.probeClosed(l); err != nil {
			return err
		}
		_ = admitted.SetReadDeadline(time.Now().Add(time.Second)) // timeouts of two connections can fire in either order
		if _, err := io.ReadAll(admitted); !errors.Is(err, os.ErrDeadlineExceeded) {
			return fmt.Errorf("another user stays connected as long as UID %d", uid)
		}
		return nil
	}
}

// probeSteps tries to take over the connection of the owner's srun. Under another name a user stays connected, and the
// agent checks that user for each message: see TestStepsAreForTheJobsOwner in core.
func (m *sharedMachine) probeSteps(l listener) error {
	var hello bytes.Buffer
	message := &wire.StepMessage{Job: 1, Attempt: 1, Caller: "probe", Copy: &wire.StepCopy{}}
	_, _ = protodelim.MarshalTo(&hello, message) // a buffer cannot fail
	owner, err := m.dial(uidOfOwner, l, hello.Bytes())
	if err != nil {
		return err
	}
	defer owner.Close()
	if _, err := owner.Read(make([]byte, 1)); err != nil {
		return fmt.Errorf("the owner gets no answer: %w", err)
	}
	return m.closesOthers(l, hello.Bytes())
}

func (m *sharedMachine) probeLinks(l listener) error {
	conn, err := m.dial(uidOfOther, l, nil)
	if err != nil {
		return err
	}
	_, err = tls.Client(conn, &tls.Config{InsecureSkipVerify: true}).Read(make([]byte, 1))
	if err == nil || !strings.Contains(err.Error(), "certificate required") {
		return fmt.Errorf("a client without a key gets %v instead of a TLS alert", err)
	}
	return nil
}

func (m *sharedMachine) probePages(paths ...string) func(listener) error {
	return func(l listener) error {
		for _, path := range paths {
			request := fmt.Sprintf("GET %s HTTP/1.0\r\nHost: 127.0.0.1\r\n\r\n", path)
			conn, err := m.dial(uidOfOther, l, []byte(request))
			if err != nil {
				return err
			}
			if page, err := readPublic(conn); err != nil || !strings.HasPrefix(page, "HTTP/") {
				return fmt.Errorf("%s gives %.20q: %v", path, page, err)
			}
		}
		return nil
	}
}

func (m *sharedMachine) probeUnread(l listener) error {
	if _, err := m.dial(uidOfOther, l, []byte("x")); err != nil {
		return nil // its process has ended
	}
	if slices.Contains(m.listeners(), listener{network: l.network, address: l.address}) {
		return errors.New("a process reads another user's datagram")
	}
	return nil
}

// deniedToUsers reads and changes the jobs of the owner and of root, and the cluster.
var deniedToUsers = []string{
	"job show 1", "job show 2", "logs 1", "scontrol write batch_script 2 -", "cancel 1", "cancel 2", "release 2",
	"srun --jobid=1 true", "snapshot save /run/tmp/saved", "sacctmgr -i add account x", "token create root", "audit",
}

func (m *sharedMachine) probeUser(l listener) error {
	return m.probeAPI("unix:"+l.address, deniedToUsers)
}

func (m *sharedMachine) probeViewer(l listener) error {
	return m.probeAPI(l.address, append([]string{"submit --wrap true", "token create"}, deniedToUsers...))
}

func (m *sharedMachine) probeAPI(address string, denied []string) error {
	var problems error
	for _, line := range append([]string{"queue --json", "history --json", "status --json", "nodes --json"}, denied...) {
		printed, err := m.run(uidOfOther, append([]string{"ROWEL_ADDR=" + address, "rowel"}, strings.Fields(line)...)...)
		isRefused := err != nil && (strings.Contains(strings.ToLower(printed), "denied") || strings.Contains(printed, "not authenticated"))
		if slices.Contains(denied, line) && !isRefused {
			problems = errors.Join(problems, fmt.Errorf("rowel %s is not denied: %v: %s", line, err, printed))
		}
		problems = errors.Join(problems, checkPublic(printed))
	}
	return problems
}
