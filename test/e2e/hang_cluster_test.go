package e2e

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/test/network"
	"github.com/rowelhq/rowel/test/testenv"
)

// The hosts of a hangCluster that follow its controllers.
const (
	hangNode = lanControllers + iota
	hangClient
	firstNameServer
	secondNameServer
)

// The Unix group of the name service's users, and how many it has besides directoryUser.
const (
	directoryGroup = "lab"
	labMembers     = 100
)

// hangCluster is three controllers with TLS, an agent and a client. Each host has its own network and mounts, so that a
// dependency can hang on one of them alone.
type hangCluster struct {
	*wired
	mounts  []*mountNamespace // by host
	hostOf  []int             // by controller
	blocks  []string          // more of each controller's configuration
	tlsDirs []string          // where each controller reads its certificates

	nameServers []*os.Process // with any, the controllers are addressed by name
}

// newHangCluster lays out a cluster, which startAll starts.
func newHangCluster(t *testing.T) *hangCluster {
	t.Helper()
	h := &hangCluster{wired: newWiredOn(t, network.New(t, secondNameServer+1), lanControllers)}
	h.secure = newAuthority(t)
	h.secure.signs = true
	h.hostOf, h.blocks = h.all(), make([]string, lanControllers)
	for range lanControllers {
		h.tlsDirs = append(h.tlsDirs, h.secure.dir)
	}
	if err := os.Chmod(h.dir, 0o755); err != nil { // the user's script is in a spool below it
		t.Fatal(err)
	}
	users, members := localAccounts+fmt.Sprintf("%s:x:%d:%[2]d::/:/bin/sh\n", directoryUser, directoryUID), directoryUser
	for i := 1; i <= labMembers; i++ {
		users += fmt.Sprintf("user%d:x:%d:%[2]d::/:/bin/sh\n", i, directoryUID+i)
		members += fmt.Sprint(",user", i)
	}
	files := map[string]string{
		"passwd":        users,
		"group":         fmt.Sprintf("root:x:0:\n%s:x:%d:%s\n", directoryGroup, directoryUID-1, members),
		"nsswitch.conf": "passwd: files\ngroup: files\nhosts: files dns\n",
	}
	for name, text := range files {
		writeFile(t, h.dir, name, text, 0o644)
	}
	for _, host := range h.net.Hosts[:firstNameServer] {
		mounts := newMountNamespace(t, host)
		for name := range files {
			mounts.bind(filepath.Join(h.dir, name), "/etc/"+name)
		}
		h.mounts = append(h.mounts, mounts)
	}
	h.prepare = func(host int) error { return h.mounts[host].enter() }
	return h
}

// useNames starts two name servers for all hosts, and has the controllers addressed by name.
func (h *hangCluster) useNames() {
	h.t.Helper()
	program := testenv.Program(h.t, "dnsmasq", "dnsmasq-base")
	records, resolver := h.publishAddresses(), ""
	for _, host := range h.net.Hosts[firstNameServer:] {
		server := exec.Command(program, "--no-daemon", "--conf-file=/dev/null", "--no-resolv", "--no-hosts",
			"--local=/#/", "--addn-hosts="+records)
		if err := host.Run(server.Start); err != nil {
			h.t.Fatal(err)
		}
		h.t.Cleanup(func() {
			_ = server.Process.Kill()
			_ = server.Wait() // reports the signal
		})
		h.nameServers = append(h.nameServers, server.Process)
		resolver += fmt.Sprintf("nameserver %s\n", host.Address)
	}
	file := writeFile(h.t, h.dir, "resolv.conf", resolver, 0o644)
	for _, mounts := range h.mounts {
		mounts.bind(file, "/etc/resolv.conf")
	}
}

// publishAddresses points each controller's name to its present host, and returns the file with those records.
func (h *hangCluster) publishAddresses() string {
	h.t.Helper()
	var records string
	for i, r := range h.replicas {
		records += fmt.Sprintf("%s %s.rowel.test\n", h.net.Hosts[h.hostOf[i]].Address, r.name)
	}
	file := writeFile(h.t, h.dir, "records", records, 0o644)
	for _, server := range h.nameServers {
		if err := server.Signal(syscall.SIGHUP); err != nil {
			h.t.Fatal(err)
		}
	}
	return file
}

// endpoints returns the address of one port of each controller.
func (h *hangCluster) endpoints(port int) (all []string) {
	for i, r := range h.replicas {
		if h.nameServers == nil {
			all = append(all, h.net.Hosts[i].At(port))
		} else {
			all = append(all, fmt.Sprintf("%s.rowel.test:%d", r.name, port))
		}
	}
	return all
}

// startAll starts the daemons, and returns a stream of the directory user's jobs, of which one has completed.
func (h *hangCluster) startAll() *jobStream {
	h.t.Helper()
	apis, peers := h.endpoints(apiPort), h.endpoints(raftPort)
	for i, r := range h.replicas {
		tls := strings.ReplaceAll(h.secure.settings("controller", r.name), h.secure.dir, h.tlsDirs[i])
		text := fmt.Sprintf("name = %q\ndata_dir = %q\n%s\napi { advertise = %q }\n", r.name, r.data, tls, apis[i])
		text += fmt.Sprintf("raft {\nadvertise = %q\npeers = %s\n", peers[i], hclList(peers))
		text += "stabilization_time = \"300ms\"\n}\n"
		r.config = writeFile(h.t, h.dir, r.name+".hcl", text+h.blocks[i], 0o644)
		lendMachineCode(h.t, r.data)
		h.launch(i, func() { r.process = start(h.t, r.name, "controller", "-config", r.config) })
	}
	h.awaitReady(h.all()...)
	for _, r := range h.replicas {
		r.awaitLogged("policy loaded")
	}
	text := fmt.Sprintf("name = \"n1\"\ndata_dir = %q\n%s\n", filepath.Join(h.dir, "n1"), h.secure.settings("agent", "n1"))
	text += fmt.Sprintf("agent {\ncontrollers = %s\ncpus = 64\nmemory = \"64GiB\"\n", hclList(apis))
	text += "control_groups = \"off\"\nsocket = \"none\"\n}\n"
	config := writeFile(h.t, h.dir, "n1.hcl", text, 0o644)
	h.launch(hangNode, func() { h.agents = append(h.agents, start(h.t, "n1", "agent", "-config", config)) })
	h.agents[0].awaitLogged("node registered")
	jobs := h.newJobStream(h.jobOf(directoryUser, directoryUID))
	jobs.wantJob(hangTimeout, "at the start")
	return jobs
}

func (h *hangCluster) jobOf(user string, uid uint32) core.Submission {
	job := h.script("probe", "true")
	job.Spec.User, job.Spec.UID, job.Spec.GID = user, uid, uid
	job.Spec.WorkDir, job.Spec.MemoryMiB, job.Spec.Terms = "/", 64, &core.Terms{}
	return job
}

// restartController starts a stopped controller on its present host.
func (h *hangCluster) restartController(i int) {
	h.t.Helper()
	h.launch(h.hostOf[i], h.replicas[i].start)
}

// restartNode kills the agent and starts it again.
func (h *hangCluster) restartNode() {
	h.t.Helper()
	h.agents[0].kill()
	h.launch(hangNode, h.agents[0].start)
}

// onClient runs rowel on the client's host, with the controllers' network addresses.
func (h *hangCluster) onClient(ctx context.Context, stdin string, args ...string) (output string, err error) {
	h.t.Helper()
	cmd := exec.CommandContext(ctx, rowel, args...)
	cmd.Env = []string{
		"PATH=" + os.Getenv("PATH"), "ROWEL_ADDR=" + strings.Join(h.endpoints(apiPort), ","),
		"ROWEL_LOGIN=" + filepath.Join(h.dir, "login.json"),
	}
	var printed logBuffer
	cmd.Dir, cmd.Stdin, cmd.Stdout, cmd.Stderr = h.dir, strings.NewReader(stdin), &printed, &printed
	h.launch(hangClient, func() { err = cmd.Start() })
	if err == nil {
		err = cmd.Wait()
	}
	return printed.String(), err
}

// wantOnClient is onClient for a command that must succeed.
func (h *hangCluster) wantOnClient(stdin string, args ...string) string {
	h.t.Helper()
	ctx, cancel := timeout(h.t, hangTimeout)
	defer cancel()
	output, err := h.onClient(ctx, stdin, args...)
	if err != nil {
		h.t.Fatalf("rowel %s: %v: %s", strings.Join(args, " "), err, output)
	}
	return output
}

// retryOnClient repeats a command until it succeeds.
func (h *hangCluster) retryOnClient(args ...string) {
	h.t.Helper()
	ctx, cancel := timeout(h.t, hangTimeout)
	defer cancel()
	for {
		output, err := h.onClient(ctx, "", args...)
		if err == nil {
			return
		}
		if !waitFor(ctx, time.Second) {
			h.t.Fatalf("rowel %s did not succeed within %v: %v: %s", strings.Join(args, " "), hangTimeout, err, output)
		}
	}
}

// logIn makes root the user of the client's host.
func (h *hangCluster) logIn() {
	h.t.Helper()
	h.wantOnClient("", "login", strings.Join(h.endpoints(apiPort), ","),
		"--ca", h.secure.file("ca.pem"), "--cert", h.secure.file("root.pem"), "--key", h.secure.file("root.key"))
}

// requireGroup admits only the jobs of directoryGroup, so that submissions need the name service.
func (h *hangCluster) requireGroup() {
	h.t.Helper()
	spec := fmt.Sprintf("partition \"main\" {\ndefault = true\nallow { groups = [%q] }\n}\n", directoryGroup)
	h.rowel("apply", "--yes", writeFile(h.t, h.dir, "spec.hcl", spec, 0o644))
}

// transferTo asks for a change of leader. A controller may refuse one that is worse off, but it must answer.
func (h *hangCluster) transferTo(i int) {
	h.t.Helper()
	ctx, cancel := timeout(h.t, hangTimeout)
	defer cancel()
	_, err := h.client.TransferLeadership(ctx, h.replicas[i].name)
	if ctx.Err() != nil {
		h.t.Fatalf("no answer to a transfer to %s: %v", h.replicas[i].name, err)
	}
	h.t.Logf("transfer to %s: error %v", h.replicas[i].name, err)
}
