package e2e

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/test/testguest"
)

// cluster is some controllers and agents on this machine.
type cluster struct {
	t        testing.TB
	dir      string
	replicas []*replica
	agents   []*process
	client   *api.Client
	secure   *authority // nil: insecure = true
	binary   string     // that the daemons run; empty: the one under test
	peers    []string   // the controllers' Raft addresses; nil: free ones

	variables []string // added to the environment of commands; t.Setenv would keep a test from being parallel
}

// replica is one controller process with its data.
type replica struct {
	*process
	name                       string
	api, raft, probes, metrics string
	data, config               string
	options                    []api.Option // of clients
}

// newCluster starts controllers, waits until one leads, and connects a client that
// knows them all. extra is added to each controller's configuration. Data directories
// are on the disks, as far as there are any.
func newCluster(t testing.TB, controllers int, extra string, disks ...*disk) *cluster {
	t.Helper()
	return newClusterWith(t, controllers, "", extra, disks...)
}

// newClusterWith is newCluster with keys for the raft block of each controller.
func newClusterWith(t testing.TB, controllers int, raft, extra string, disks ...*disk) *cluster {
	t.Helper()
	return (&cluster{t: t, dir: t.TempDir()}).form(controllers, raft, extra, disks...)
}

// form starts the controllers.
func (c *cluster) form(controllers int, raft, extra string, disks ...*disk) *cluster {
	t := c.t
	t.Helper()
	ports := freePorts(t, 4*controllers)
	peers := c.peers
	for i := len(peers); i < controllers; i++ {
		peers = append(peers, ports[4*i+1])
	}
	for i := range controllers {
		r := &replica{
			name: fmt.Sprintf("ctl-%d", i+1),
			api:  ports[4*i], raft: peers[i], probes: ports[4*i+2], metrics: ports[4*i+3],
			options: c.secure.options(),
		}
		r.data = filepath.Join(c.dir, r.name)
		if i < len(disks) {
			r.data = filepath.Join(disks[i].path, r.name)
		}
		text := fmt.Sprintf("name = %q\ndata_dir = %q\n%s\napi { listen = %q }\nprobes { listen = %q }\nmetrics { listen = %q }\n",
			r.name, r.data, c.secure.settings("controller", r.name), r.api, r.probes, r.metrics)
		if controllers > 1 {
			text += fmt.Sprintf("raft {\n  listen = %q\n  stabilization_time = \"300ms\"\n  peers = %s\n%s}\n", r.raft, hclList(peers), raft)
		} else {
			text += fmt.Sprintf("raft {\n  listen = %q\n%s}\n", r.raft, raft)
		}
		r.config = writeFile(t, c.dir, r.name+".hcl", text+extra, 0o644)
		lendMachineCode(t, r.data)
		r.process = startVersion(t, cmp.Or(c.binary, rowel), r.name, "controller", "-config", r.config)
		c.replicas = append(c.replicas, r)
	}
	client, err := api.New(c.addresses(), append(slices.Clip(c.secure.options()), api.WithRetryTimeout(30*time.Second))...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	c.client = client
	for _, r := range c.replicas {
		eventually(t, hangTimeout, r.name+" is ready", r.ready)
	}
	for _, r := range c.replicas { // so that no test races with the change from native code
		eventually(t, hangTimeout, r.name+" has loaded a policy", func() bool { return strings.Contains(r.log.String(), "policy loaded") })
	}
	return c
}

// lendMachineCode links a data directory to the shared code cache: compiling plugins is most of a first start.
func lendMachineCode(t testing.TB, data string) {
	t.Helper()
	testguest.LinkCodeCache(t, filepath.Join(data, "cache"))
	compileDefaultPolicy.Do(func() {
		simulate := exec.CommandContext(t.Context(), rowel, "simulate", "--jobs", "1")
		simulate.Env = append(os.Environ(), "ROWEL_ADDR=unix:"+filepath.Join(data, "none.sock"), "ROWEL_CODE_CACHE="+testguest.CodeCache(t))
		if out, err := simulate.CombinedOutput(); err != nil {
			t.Fatalf("compile the default policy: %v\n%s", err, out)
		}
	})
}

// compileDefaultPolicy fills an empty cache before dozens of controllers would do so at once.
var compileDefaultPolicy sync.Once

func (c *cluster) addresses() []string {
	var all []string
	for _, r := range c.replicas {
		all = append(all, r.api)
	}
	return all
}

// addAgent starts an agent that says it has so many CPUs, with more settings of its block.
func (c *cluster) addAgent(name string, cpus int, settings ...string) *process {
	c.t.Helper()
	if !strings.Contains(strings.Join(settings, "\n"), "socket =") {
		settings = append([]string{`socket = "none"`}, settings...) // first, as settings may open other blocks
	}
	if !strings.Contains(strings.Join(settings, "\n"), "kill_wait") {
		settings = append([]string{`kill_wait = "1s"`}, settings...)
	}
	if !strings.Contains(strings.Join(settings, "\n"), "control_groups") {
		settings = append([]string{`control_groups = "auto"`}, settings...) // the tests also run as root in a container
	}
	text := fmt.Sprintf("name = %q\ndata_dir = %q\n%s\nagent {\n  controllers = %s\n  cpus = %d\n  memory = \"8GiB\"\n%s\n}\n",
		name, filepath.Join(c.dir, name), c.secure.settings("agent", name), hclList(c.addresses()), cpus, strings.Join(settings, "\n"))
	config := writeFile(c.t, c.dir, name+".hcl", text, 0o644)
	agent := startVersion(c.t, cmp.Or(c.binary, rowel), name, "agent", "-config", config)
	c.agents = append(c.agents, agent)
	eventually(c.t, hangTimeout, "node "+name+" has registered", func() bool {
		_, err := c.client.Node(c.t.Context(), name, false)
		return err == nil
	})
	return agent
}

// leader returns the replica that leads.
func (c *cluster) leader() *replica {
	c.t.Helper()
	var found *replica
	eventually(c.t, hangTimeout, "one controller leads", func() bool {
		for _, r := range c.replicas {
			if r.leads() {
				found = r
			}
		}
		return found != nil
	})
	return found
}

// leads reports whether the replica says that it leads.
func (r *replica) leads() bool {
	client, err := api.New([]string{r.api}, append(slices.Clip(r.options), api.WithRetryTimeout(time.Second))...)
	if err != nil {
		r.t.Fatal(err)
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(r.t.Context(), time.Second)
	defer cancel()
	status, err := client.Status(ctx)
	return err == nil && status.GetRole() == "leader"
}

// ready reports what a kubelet would see.
func (r *replica) ready() bool { return probe("http://"+r.probes+"/readyz") == http.StatusOK }

// probe returns the status code of a probe, 0 if nobody answers.
func probe(url string) int {
	client := http.Client{Timeout: time.Second}
	response, err := client.Get(url)
	if err != nil {
		return 0
	}
	response.Body.Close()
	return response.StatusCode
}

// restartAgent starts the agent of n1 again with the addresses of other clusters.
func (c *cluster) restartAgent(node *process, clusters ...*cluster) {
	node.kill()
	var addresses []string
	for _, other := range clusters {
		addresses = append(addresses, other.addresses()...)
	}
	writeFile(c.t, c.dir, "n1.hcl", fmt.Sprintf("name = \"n1\"\ndata_dir = %q\ninsecure = true\nagent {\ncontrollers = %s\nsocket = \"none\"\n}\n",
		filepath.Join(c.dir, "n1"), hclList(addresses)), 0o644)
	node.log.reset()
	node.start()
}

// node returns a node as the leader has it.
func (c *cluster) node(name string) *core.Node {
	c.t.Helper()
	detail, err := c.client.Node(c.t.Context(), name, false)
	if err != nil {
		c.t.Fatal(err)
	}
	return detail.Node
}

func (c *cluster) indexOf(r *replica) int {
	for i := range c.replicas {
		if c.replicas[i] == r {
			return i
		}
	}
	c.t.Fatal("no such replica")
	return -1
}

// clockOf returns the time that a job of BenchmarkSubmitToStart saw when it ran.
func (c *cluster) clockOf(id core.JobID) time.Time {
	c.t.Helper()
	text, err := os.ReadFile(filepath.Join(c.dir, fmt.Sprintf("start-%d", id)))
	if err != nil {
		c.t.Fatal(err)
	}
	nanoseconds, err := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64)
	if err != nil {
		c.t.Fatal(err)
	}
	return time.Unix(0, nanoseconds)
}

// signal sends a signal to the controller itself, not to its guard.
func (r *replica) signal(s syscall.Signal) {
	r.t.Helper()
	if err := syscall.Kill(r.daemon(), s); err != nil {
		r.t.Fatal(os.NewSyscallError("kill", err))
	}
}

// metric returns the largest value of those whose name and labels begin so.
func (r *replica) metric(t testing.TB, name string) (largest float64) {
	t.Helper()
	answer, err := http.Get("http://" + r.metrics + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	for lines := bufio.NewScanner(answer.Body); lines.Scan(); {
		if strings.HasPrefix(lines.Text(), name) {
			value, err := strconv.ParseFloat(lines.Text()[strings.LastIndexByte(lines.Text(), ' ')+1:], 64)
			if err != nil {
				t.Fatal(err)
			}
			largest = max(largest, value)
		}
	}
	return largest
}
