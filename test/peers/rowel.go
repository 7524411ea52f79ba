package main

import (
	"bufio"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"github.com/rowelhq/rowel/core/pki"
)

// setup is a way to deploy Rowel. With TLS, commands go through their node's agent, as on a login node; without it,
// they use the controller's socket.
type setup struct {
	title       string
	controllers int
	tls         bool
}

var setups = map[string]setup{
	"plain": {"Rowel, 1 controller, no TLS", 1, false},
	"tls":   {"Rowel, 1 controller", 1, true},
	"ha":    {"Rowel, 3 controllers", 3, true},
}

// rowelCluster is a system of Rowel daemons. Controller i listens on port+10*i and the two ports after it.
type rowelCluster struct {
	system
	setup  setup
	binary string
	port   int
	pids   []int // of the controllers
}

// startRowel starts a system with the directory, size and cgroup of base.
func startRowel(base system, binary, name string, port int) (*system, error) {
	dir := base.dir
	chosen, ok := setups[name]
	if !ok {
		return nil, fmt.Errorf("unknown setup %q: use plain, tls or ha", name)
	}
	c := &rowelCluster{system: base, setup: chosen, binary: binary, port: port}
	c.title, c.bin, c.submit, c.controllers = chosen.title, filepath.Join(dir, "bin"), c.submitJSON, c.processes
	c.fill, c.tune = c.fillQueue, func(string) error { return nil }
	c.env = []string{"ROWEL_ADDR=unix:" + filepath.Join(dir, "c0", "rowel.sock")}
	if err := os.Mkdir(dir, 0o755); err != nil {
		return nil, err
	}
	if _, err := c.output("/bin/sh", "-ec", `
		"$1" slurm-links bin
		ln -s "$1" bin/rowel
		rowel tls init rowel
		rowel tls issue controller 'c[0-2]'
		rowel tls issue agent "$2"
		rowel tls issue user nobody`, "-", binary, c.nodeList()); err != nil {
		return nil, err
	}
	for i := range chosen.controllers {
		pid, err := c.start("controller", fmt.Sprint("c", i), c.controllerConfig(i))
		if err != nil {
			return nil, err
		}
		c.pids = append(c.pids, pid)
	}
	if err := c.await("", "squeue", "-h"); err != nil { // hundreds of starting agents would delay the election
		return nil, err
	}
	if c.nodes > nodes {
		if err := c.favourControllers(); err != nil {
			return nil, err
		}
	}
	for i := range c.nodes {
		if _, err := c.start("agent", fmt.Sprint("n", i), c.agentConfig(i)); err != nil {
			return nil, err
		}
	}
	if err := c.awaitIdle(); err != nil || !chosen.tls {
		return &c.system, err
	}
	_, err := c.output("/bin/sh", "-ec", `
		printf 'rights {\n admins = ["nobody"]\n admin_nodes = "%s"\n}\n' "$1" >spec.hcl
		rowel apply --yes spec.hcl`, "-", c.nodeList())
	c.env = []string{"ROWEL_ADDR=unix:" + filepath.Join(dir, "n0.sock")}
	return &c.system, err
}

func (c *rowelCluster) start(role, name, config string) (int, error) {
	security := "insecure = true"
	if c.setup.tls {
		security = fmt.Sprintf("tls {\n ca = \"tls/ca.pem\"\n cert = \"tls/%s.pem\"\n key = \"tls/%[1]s.key\"\n}", name)
	}
	config = fmt.Sprintf("name = %q\ndata_dir = %q\n%s\nprobes { enabled = false }\n%s\n", name, filepath.Join(c.dir, name), security, config)
	if err := os.WriteFile(filepath.Join(c.dir, name+".hcl"), []byte(config), 0o644); err != nil {
		return 0, err
	}
	return c.startDaemon(name, c.binary, role, "--config", name+".hcl")
}

// addresses returns the controllers' addresses as an HCL list: offset 0 for the API, 1 for Raft.
func (c *rowelCluster) addresses(offset int) string {
	var all []string
	for i := range c.setup.controllers {
		all = append(all, fmt.Sprintf(`"127.0.0.1:%d"`, c.port+10*i+offset))
	}
	return "[" + strings.Join(all, ", ") + "]"
}

func (c *rowelCluster) controllerConfig(i int) string {
	port := c.port + 10*i
	return fmt.Sprintf(`api { listen = "127.0.0.1:%d" }
raft {
  listen = "127.0.0.1:%d"
  peers  = %s
}
metrics {
  listen = "127.0.0.1:%d"
  pprof  = true
}`, port, port+1, c.addresses(1), port+2)
}

func (c *rowelCluster) agentConfig(i int) string {
	return fmt.Sprintf(`metrics { enabled = false }
agent {
  controllers    = %s
  cpus           = 16
  memory         = "64000MiB"
  control_groups = "off"
  socket         = "%s/n%d.sock"
}`, c.addresses(0), c.dir, i)
}

// processes includes each controller's guard process.
func (c *rowelCluster) processes() (all [][]int, _ error) {
	for _, pid := range c.pids {
		family, err := withChildren(pid)
		if err != nil {
			return nil, err
		}
		all = append(all, family)
	}
	return all, nil
}

// submitJSON sends one job per HTTP/1.1 request. The connections are spread over the controllers.
func (c *rowelCluster) submitJSON(jobs, connections int) error {
	var secure *tls.Config
	if c.setup.tls {
		in := func(name string) string { return filepath.Join(c.dir, "tls", name) }
		credentials, err := pki.Open(pki.Files{CA: in("ca.pem"), Cert: in("nobody.pem"), Key: in("nobody.key")}, "rowel", "nobody", pki.User)
		if err != nil {
			return err
		}
		secure = credentials.Client()
	}
	problems := make([]error, connections)
	var clients sync.WaitGroup
	for i := range connections {
		address := fmt.Sprint("127.0.0.1:", c.port+10*(i%c.setup.controllers))
		clients.Go(func() { problems[i] = post(address, secure, (jobs+i)/connections) })
	}
	clients.Wait()
	return errors.Join(problems...)
}

// The same job as in testdata/submit.c. The script is base64 of "#!/bin/sh\ntrue\n".
const submission = `{"requestKey": %q, "jobs": [{
"spec": {"name": "held", "user": "root", "nodes": 1, "tasks": 1, "cpusPerTask": 1, "hold": true, "workDir": "/"},
"payload": {"script": "IyEvYmluL3NoCnRydWUK", "environment": ["PATH=/usr/bin:/bin"]}}]}`

// post writes requests itself, since http.Client would take a large share of the machine's CPU time.
func post(address string, secure *tls.Config, jobs int) error {
	conn, err := net.Dial("tcp", address)
	if err != nil {
		return err
	}
	defer conn.Close()
	if secure != nil {
		conn = tls.Client(conn, secure)
	}
	responses := bufio.NewReader(conn)
	for range jobs {
		body := fmt.Sprintf(submission, rand.Text())
		if _, err := fmt.Fprintf(conn, "POST /rowel.v1.JobService/Submit HTTP/1.1\r\nHost: rowel\r\n"+
			"Content-Type: application/json\r\nContent-Length: %d\r\n\r\n%s", len(body), body); err != nil {
			return err
		}
		response, err := http.ReadResponse(responses, nil)
		if err != nil {
			return err
		}
		answer, err := io.ReadAll(response.Body)
		if err != nil || response.StatusCode != http.StatusOK {
			return fmt.Errorf("submit: %s: %s (%v)", response.Status, answer, err)
		}
	}
	return nil
}
