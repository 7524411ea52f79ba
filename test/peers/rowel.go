package main

import (
	"bufio"
	"cmp"
	"crypto/rand"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"path/filepath"

	"github.com/prometheus/procfs"
	"golang.org/x/sync/errgroup"

	"github.com/rowelhq/rowel/core/pki"
	"github.com/rowelhq/rowel/test/internal/bench"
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

// rowelCluster is a system of Rowel daemons.
type rowelCluster struct {
	*system
	bench.Rowel
	groups []int // the controllers' process groups
}

// startRowel starts a system whose directory, size and cgroup are set.
func startRowel(s *system, chosen contender, port int) error {
	c := &rowelCluster{system: s}
	c.Rowel = bench.Rowel{Site: &s.Site, Binary: chosen.binary, Port: port, Controllers: chosen.controllers, TLS: chosen.tls}
	c.submit, c.controllers = c.submitJSON, c.processes
	c.fill, c.tune = c.fillQueue, func(string) error { return nil }
	c.Env = []string{"ROWEL_ADDR=unix:" + filepath.Join(c.Dir, "c0", "rowel.sock")}
	if err := cmp.Or(c.Install(), c.Script(`
		rowel tls issue agent "$1"
		rowel tls issue user nobody`, c.nodeList())); err != nil {
		return err
	}
	for i := range chosen.controllers {
		daemon, err := c.StartController(i, "", "")
		if err != nil {
			return err
		}
		c.groups = append(c.groups, daemon.Process.Pid)
	}
	if err := c.Await("", "squeue", "-h"); err != nil { // hundreds of starting agents would delay the election
		return err
	}
	c.favourControllers()
	for i := range c.nodes {
		if _, err := c.Start("agent", fmt.Sprint("n", i), c.agentConfig(i, chosen.cgroups)); err != nil {
			return err
		}
	}
	if err := c.awaitIdle(); err != nil || !chosen.tls {
		return err
	}
	err := c.Script(`
		printf 'rights {\n admins = ["nobody"]\n admin_nodes = "%s"\n}\n' "$1" >spec.hcl
		rowel apply --yes spec.hcl`, c.nodeList())
	c.Env = []string{"ROWEL_ADDR=unix:" + filepath.Join(c.Dir, "n0.sock")}
	return err
}

// agentConfig leaves the default ports open only for a single agent.
func (c *rowelCluster) agentConfig(i int, cgroups bool) string {
	mode := "off"
	if cgroups {
		mode = "auto"
	}
	return fmt.Sprintf(`metrics { enabled = %t }
probes { enabled = %[1]t }
agent {
  controllers    = %s
  cpus           = 16
  memory         = "64000MiB"
  control_groups = %q
  socket         = "%s/n%d.sock"
}`, c.nodes == 1, c.List(bench.API), mode, c.Dir, i)
}

// processes includes each controller's guard process.
func (c *rowelCluster) processes() (all []procfs.Procs) {
	for _, group := range c.groups {
		all = append(all, bench.Group(group))
	}
	return all
}

// submitJSON sends one job per HTTP/1.1 request. The connections are spread over the controllers.
func (c *rowelCluster) submitJSON(jobs, connections int) error {
	var secure *tls.Config
	if c.TLS {
		in := func(name string) string { return filepath.Join(c.Dir, "tls", name) }
		credentials, err := pki.Open(pki.Files{CA: in("ca.pem"), Cert: in("nobody.pem"), Key: in("nobody.key")}, "rowel", "nobody", pki.User)
		if err != nil {
			return err
		}
		secure = credentials.Client()
	}
	var clients errgroup.Group
	for i := range connections {
		clients.Go(func() error { return post(c.Addresses(bench.API)[i%c.Controllers], secure, (jobs+i)/connections) })
	}
	return clients.Wait()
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
