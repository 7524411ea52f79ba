package e2e

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/test/network"
)

// The hosts of a lan are numbered controllers first, then agents, then the client.
const (
	lanControllers = 3
	lanAgents      = 2
	lanClient      = lanControllers + lanAgents

	lanDownAfter = 12 * time.Second
	apiPort      = 6817
	raftPort     = 6821
	probesPort   = 6823

	// serviceBound is how soon a client's job runs while a majority of the controllers reach each other and the nodes.
	serviceBound = 30 * time.Second
)

// lan is a cluster in which each controller, each agent and a client have a host of their own. Only the test's own
// goroutine starts and stops its daemons.
type lan struct {
	*wired
	machines []*machine // the controllers and agents
	checks   int        // calls of awaitService
	blocks   string     // more blocks of the controllers' configuration
}

// machine is one host and its daemon.
type machine struct {
	*process
	name, data string
}

func newLAN(t *testing.T, withTLS bool) *lan {
	l := &lan{wired: newWiredOn(t, network.New(t, lanClient+1), lanControllers)}
	if withTLS {
		l.secure = newAuthority(t)
		l.secure.signs = true
	}
	for _, r := range l.replicas {
		l.machines = append(l.machines, &machine{name: r.name, data: r.data})
	}
	for i := range lanAgents {
		name := fmt.Sprint("n", i+1)
		l.machines = append(l.machines, &machine{name: name, data: filepath.Join(l.dir, name)})
	}
	t.Cleanup(l.cleanUp)
	return l
}

// startAll starts the daemons, each controller with the peers that are returned for it.
func (l *lan) startAll(peers func(controller int) []int) {
	var controllers []string
	for i, r := range l.replicas {
		l.configure(i, peers(i)...)
		edit(l.t, r.config, "raft {", fmt.Sprintf("health { down_after = %q }\n%sraft {", lanDownAfter, l.blocks))
		l.start(i)
		l.machines[i].process = r.process
		controllers = append(controllers, l.net.Hosts[i].At(apiPort))
	}
	for i, m := range l.machines[lanControllers:] {
		file := writeFile(l.t, l.dir, m.name+".hcl", fmt.Sprintf("name = %q\ndata_dir = %q\n%s\n"+
			"agent {\ncontrollers = %s\ncpus = 16\nmemory = \"64GiB\"\nkill_wait = \"1s\"\ncontrol_groups = \"off\"\nsocket = \"none\"\n}\n",
			m.name, m.data, l.secure.settings("agent", m.name), hclList(controllers)), 0o644)
		l.launch(lanControllers+i, func() { m.process = start(l.t, m.name, "agent", "-config", file) })
	}
	if l.secure != nil {
		eventually(l.t, hangTimeout, "the client has logged in", func() bool {
			_, err := l.runOnClient(l.t.Context(), "", "login", strings.Join(controllers, ","),
				"--ca", l.secure.file("ca.pem"), "--cert", l.secure.file("root.pem"), "--key", l.secure.file("root.key"))
			return err == nil
		})
	}
}

// logf logs with the time, for comparison with the daemons' logs.
func (l *lan) logf(format string, args ...any) {
	l.t.Helper()
	l.t.Log(time.Now().Format("15:04:05.000"), fmt.Sprintf(format, args...))
}

// cleanUp ends leftover jobs and saves the logs of a failed run, which go test -artifacts keeps.
func (l *lan) cleanUp() {
	for _, m := range l.machines {
		l.killJobs(m)
		if l.t.Failed() && m.process != nil {
			writeFile(l.t, l.t.ArtifactDir(), m.name+".log", m.log.String(), 0o644)
		}
	}
}

// killJobs ends the shims and jobs that a machine's agent has started.
func (l *lan) killJobs(m *machine) {
	for _, process := range processesOf(l.t.(*testing.T), m.data) {
		var pid int
		if _, err := fmt.Sscanf(process, "/proc/%d", &pid); err == nil {
			_ = syscall.Kill(pid, syscall.SIGKILL)
		}
	}
}

func (l *lan) onHost(host int, run func()) {
	if err := l.net.Hosts[host].Run(func() error { run(); return nil }); err != nil {
		l.t.Error(err)
	}
}

// startOnClient starts a command on the client's host. Without an address it may use every controller.
func (l *lan) startOnClient(ctx context.Context, address string, args ...string) (cmd *exec.Cmd, stdout, stderr *bytes.Buffer) {
	if address == "" {
		for _, h := range l.net.Hosts[:lanControllers] {
			address += "," + h.At(apiPort)
		}
	}
	cmd, stdout, stderr = exec.CommandContext(ctx, rowel, args...), new(bytes.Buffer), new(bytes.Buffer)
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "ROWEL_ADDR=" + strings.TrimPrefix(address, ",")}
	if l.secure != nil {
		cmd.Env = append(cmd.Env, "ROWEL_LOGIN="+filepath.Join(l.dir, "login.json"))
	}
	cmd.Dir, cmd.Stdout, cmd.Stderr, cmd.WaitDelay = l.dir, stdout, stderr, time.Second
	l.onHost(lanClient, func() { _ = cmd.Start() }) // Wait fails too
	return cmd, stdout, stderr
}

func (l *lan) runOnClient(ctx context.Context, address string, args ...string) (stdout string, err error) {
	cmd, out, stderr := l.startOnClient(ctx, address, args...)
	if err := cmd.Wait(); err != nil {
		return out.String(), fmt.Errorf("%w: %s", err, bytes.TrimSpace(stderr.Bytes()))
	}
	return out.String(), nil
}

// endpoint returns the API address of a random controller that the client's host finds ready, or "".
func (l *lan) endpoint() string {
	client := http.Client{
		Timeout:   500 * time.Millisecond,
		Transport: &http.Transport{DialContext: l.net.Hosts[lanClient].Dial, DisableKeepAlives: true},
	}
	for _, i := range rand.Perm(lanControllers) {
		if response, err := client.Get("http://" + l.replicas[i].probes + "/readyz"); err == nil {
			if response.Body.Close(); response.StatusCode == http.StatusOK {
				return l.net.Hosts[i].At(apiPort)
			}
		}
	}
	return ""
}

// stepLines is how many lines each task of stepCommand prints: several full packets.
const stepLines = 500

// stepCommand is the arguments of "rowel run" for a step whose output checkStepOutput knows.
var stepCommand = []string{"--label", "seq", fmt.Sprint(stepLines)}

// checkStepOutput returns an error unless the output has every line of every task, once and in order.
func checkStepOutput(output string, tasks int) error {
	next := make([]int, tasks)
	for line := range strings.Lines(output) {
		var task, n int
		if _, err := fmt.Sscanf(line, "%d: %d\n", &task, &n); err != nil || task >= tasks || n != next[task]+1 {
			return fmt.Errorf("unexpected line %q after %v lines of the tasks", line, next)
		}
		next[task] = n
	}
	if slices.Min(next) != stepLines {
		return fmt.Errorf("%v lines of the tasks, want %d each", next, stepLines)
	}
	return nil
}

// awaitService is a client that follows /readyz. It submits a job with a step on the nodes, and fails the test unless the
// step's whole output is there within serviceBound. It calls idle while it waits.
func (l *lan) awaitService(nodes []string, idle func()) {
	l.t.Helper()
	l.checks++
	began, output := time.Now(), filepath.Join(l.dir, fmt.Sprint("service-", l.checks))
	var job string
	var overtook bool
	problem := fmt.Errorf("no controller is ready")
	for ; time.Since(began) < serviceBound; waitFor(l.t.Context(), 100*time.Millisecond) {
		if idle(); job != "" {
			text, _ := os.ReadFile(output + "-" + job) // missing until the job starts
			if problem = checkStepOutput(string(text), len(nodes)); problem == nil {
				l.logf("job %s ran on %v after %s", job, nodes, time.Since(began).Round(time.Millisecond))
				return
			}
			if time.Since(began) > serviceBound/3 && !overtook {
				overtook = l.overtakePowerWaits(job, nodes)
			}
		} else if address := l.endpoint(); address != "" {
			ctx, cancel := timeout(l.t, 4*time.Second)
			var id string
			id, problem = l.runOnClient(ctx, address, "submit", "--parsable", "--mem=64", "-N", fmt.Sprint(len(nodes)), "-w", strings.Join(nodes, ","),
				"-o", output+"-%j", "--wrap", rowel+" run "+strings.Join(stepCommand, " "))
			if cancel(); problem == nil {
				job, _, _ = strings.Cut(strings.TrimSpace(id), ";")
			}
		}
	}
	if job != "" {
		ctx, cancel := timeout(l.t, 3*time.Second)
		defer cancel()
		id, _ := strconv.ParseUint(job, 10, 64)
		if jobs, _, err := l.client.Job(ctx, core.JobRef{ID: core.JobID(id)}, false); err == nil {
			problem = fmt.Errorf("job %s is %s (%s: %s): %w", job, jobs[0].State, jobs[0].Reason, jobs[0].Message, problem)
		}
	}
	l.t.Fatalf("no job ran on %v within %s from %s: %v", nodes, serviceBound, began.Format(time.TimeOnly), problem)
}

// overtakePowerWaits puts a job first in the queue if a faulty node is powering up, and reports whether it did. The jobs that
// wait for that node rightly keep their share of the healthy ones until power's resume_seconds are over.
func (l *lan) overtakePowerWaits(job string, healthy []string) bool {
	ctx, cancel := timeout(l.t, time.Second)
	defer cancel()
	nodes, _ := l.client.Nodes(ctx, false) // none after an error
	if !slices.ContainsFunc(nodes, func(n *core.Node) bool { return n.Power.State == core.PoweringUp && !slices.Contains(healthy, n.Name) }) {
		return false
	}
	id, _ := strconv.ParseUint(job, 10, 64)
	_, err := l.client.Update(ctx, core.JobSelection{Refs: []core.JobRef{{ID: core.JobID(id)}}}, core.JobChanges{Priority: new(uint32(1 << 31))})
	l.logf("job %s overtakes the jobs that wait for a faulty node to power up: error %v", job, err)
	return err == nil
}

// linkFault damages the paths between one controller and other hosts.
type linkFault struct {
	others    []int  // hosts
	port      uint16 // 0: all traffic
	outgoing  bool   // the port is the others', not the controller's
	replies   bool   // the packets from the port are affected, not those to it
	maxPacket int    // 0: all packets are lost
}

func (f linkFault) String() string {
	return fmt.Sprintf("hosts %v, port %d, outgoing %v, replies %v, largest packet %d", f.others, f.port, f.outgoing, f.replies, f.maxPacket)
}

// The hosts at the other end of a linkFault.
var (
	toControllers = []int{0, 1, 2}
	toAgents      = []int{3, 4}
	toAll         = []int{0, 1, 2, 3, 4, lanClient}
)

// impair injects link faults around a controller.
func (l *lan) impair(controller int, faults ...linkFault) (repair func()) {
	var repairs []func()
	for _, f := range faults {
		for _, other := range f.others {
			from, to := other, controller
			if f.outgoing != f.replies {
				from, to = to, from
			}
			repairs = append(repairs, l.net.Impair(from, to, network.Quality{Cut: f.maxPacket == 0, MaxPacket: f.maxPacket, Port: f.port, Replies: f.replies}))
		}
	}
	return func() {
		for _, repair := range repairs {
			repair()
		}
	}
}
