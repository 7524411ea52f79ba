//go:build kubelet

package kubelet

import (
	"context"
	"fmt"
	"net"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/util/cert"

	"github.com/rowelhq/rowel/kubernetes/test/plane"
)

// timeout bounds each wait. On a busy machine, the emulated node needs minutes to start a pod.
const timeout = 10 * time.Minute

// cluster is a Kubernetes cluster whose only node is the guest.
type cluster struct {
	t     *testing.T
	dir   string
	plane *plane.Plane
}

func newCluster(t *testing.T) *cluster {
	c := &cluster{t: t, dir: t.TempDir()}
	c.createNetwork()
	c.boot()
	kubeconfig := c.startControlPlane()
	corefile := fmt.Sprintf(".:53 {\nerrors\nkubernetes cluster.local {\nkubeconfig %s\n}\n}\n", c.plane.Kubeconfig)
	c.start("coredns", exec.Command(filepath.Join(os.Getenv("KUBEBUILDER_ASSETS"), "coredns"), "-conf", c.write("Corefile", corefile)))
	t.Cleanup(c.logFailure)
	c.startNode(kubeconfig)
	return c
}

// startControlPlane returns the kubeconfig for the guest. The API server presents a second certificate on the address
// that the guest and its pods reach.
func (c *cluster) startControlPlane() []byte {
	chain, key, err := cert.GenerateSelfSignedCertKey(hostAddress, []net.IP{net.ParseIP(apiService)}, nil)
	c.check(err)
	chainFile, keyFile := c.write("api.pem", string(chain)), c.write("api.key", string(key))
	c.plane, err = plane.Start(c.dir, plane.Options{
		APIServer: map[string]string{
			"bind-address": "0.0.0.0", "advertise-address": hostAddress, "service-cluster-ip-range": serviceRange,
			"tls-sni-cert-key": chainFile + "," + keyFile + ":" + hostAddress, "kubelet-preferred-address-types": "InternalIP",
		},
		ControllerManager: []string{"--root-ca-file=" + chainFile, "--node-monitor-grace-period=10m"},
	})
	c.check(err)
	c.t.Cleanup(c.plane.Stop)

	config, err := clientcmd.LoadFromFile(c.plane.Kubeconfig)
	c.check(err)
	for _, server := range config.Clusters {
		address, err := url.Parse(server.Server)
		c.check(err)
		server.Server, server.CertificateAuthorityData = "https://"+net.JoinHostPort(hostAddress, address.Port()), chain
	}
	kubeconfig, err := clientcmd.Write(*config)
	c.check(err)
	return kubeconfig
}

// in returns the cluster for use in a subtest.
func (c *cluster) in(t *testing.T) *cluster { return &cluster{t: t, dir: c.dir, plane: c.plane} }

func (c *cluster) check(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

// write creates a file in the test's directory, and returns its path.
func (c *cluster) write(name, text string) string {
	c.t.Helper()
	path := filepath.Join(c.dir, name)
	c.check(os.WriteFile(path, []byte(text), 0o600))
	return path
}

// run runs a program outside the guest, in the test's directory, and returns its output.
func (c *cluster) run(program string, args ...string) string {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), timeout)
	defer cancel()
	command := exec.CommandContext(ctx, program, args...)
	command.Dir, command.Env = c.dir, append(os.Environ(), "ROWEL_ADDR=", "ROWEL_LOGIN="+filepath.Join(c.dir, "login.json"))
	out, err := command.CombinedOutput()
	if err != nil {
		c.t.Fatalf("%s: %v\n%s", command, err, out)
	}
	return string(out)
}

// start runs a daemon outside the guest until the test ends.
func (c *cluster) start(name string, command *exec.Cmd) {
	c.t.Helper()
	log := filepath.Join(c.dir, name+".log")
	process, err := plane.StartProcess(log, command)
	c.check(err)
	c.t.Cleanup(func() {
		process.Kill()
		if c.t.Failed() {
			text, _ := os.ReadFile(log) // StartProcess has created it
			c.t.Logf("%s:\n%s", name, text[max(0, len(text)-4000):])
		}
	})
}

// kubectl runs kubectl in the namespace rowel.
func (c *cluster) kubectl(args ...string) string {
	c.t.Helper()
	out, err := c.plane.Kubectl("", append([]string{"-n", "rowel"}, args...)...)
	c.check(err)
	return out
}

// get returns a JSONPath of the objects, or "" if they do not exist.
func (c *cluster) get(objects, path string) string {
	c.t.Helper()
	return c.kubectl(append(append([]string{"get"}, strings.Fields(objects)...), "--ignore-not-found", "-o", "jsonpath="+path)...)
}

func (c *cluster) until(condition string, holds func() bool) {
	c.t.Helper()
	began := time.Now()
	for !holds() {
		if time.Since(began) > timeout {
			c.t.Fatalf("timeout while waiting until %s", condition)
		}
		time.Sleep(2 * time.Second)
	}
	c.t.Logf("after %v: %s", time.Since(began).Round(time.Second), condition)
}

func (c *cluster) logFailure() {
	if !c.t.Failed() {
		return
	}
	objects, err := c.plane.Kubectl("", "get", "nodes,pods,roweljobs,events", "--all-namespaces")
	c.t.Log(objects, err)
	c.t.Log(tryShell("tail -n 30 /var/log/*.log; tail -n 200 /var/log/pods/*/*/*.log"))
}
