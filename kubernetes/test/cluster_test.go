package test

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/rowelhq/rowel/test/network"
)

// cluster is a Kubernetes cluster as far as Rowel's manifests can tell. Host 0 is where DNS,
// kube-proxy and kubelets are; each pod has one of its own.
type cluster struct {
	t        *testing.T
	net      *network.Network
	dir      string // volumes
	services map[string]*corev1.Service

	mu   sync.Mutex
	pods []*pod // guarded by mu
}

func newCluster(t *testing.T) *cluster {
	t.Helper()
	dir, err := os.MkdirTemp("", "rowel-") // short: a socket's path has a limit
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	c := &cluster{t: t, net: network.New(t, 7), dir: dir, services: map[string]*corev1.Service{}}
	var names net.PacketConn
	c.onNode(func() (err error) {
		names, err = net.ListenPacket("udp", c.net.Hosts[0].At(53))
		return err
	})
	t.Cleanup(func() { names.Close() })
	go c.answerNames(names)
	c.certificates()
	t.Cleanup(func() {
		for _, p := range c.pods {
			p.remove()
			if t.Failed() {
				t.Logf("log of %s:\n%s", p.name, tail(p.log.String(), 40))
			}
		}
	})
	return c
}

func tail(text string, lines int) string {
	all := strings.Split(strings.TrimSpace(text), "\n")
	return strings.Join(all[max(0, len(all)-lines):], "\n")
}

func (c *cluster) onNode(f func() error) {
	c.t.Helper()
	if err := c.net.Hosts[0].Run(f); err != nil {
		c.t.Fatal(err)
	}
}

// certificates creates the Secrets of docs/kubernetes.md, and a certificate for the user ann.
func (c *cluster) certificates() {
	c.t.Helper()
	dir := filepath.Join(c.dir, "rowel-tls")
	c.local("tls", "init", "rowel", "--dir", dir)
	c.local("tls", "issue", "controller", "rowel-[0-2]", "--dir", dir)
	c.local("tls", "issue", "user", "rowel-operator", "--dir", dir)
	c.local("tls", "issue", "user", "ann", "--dir", dir)
	key, err := os.ReadFile(filepath.Join(dir, "ca.key"))
	if err != nil {
		c.t.Fatal(err)
	}
	put(c.t, filepath.Join(c.dir, "rowel-ca-key", "ca.key"), key)
	readable(c.t, dir) // in place of fsGroup and defaultMode
}

// local runs rowel outside any pod, and returns its standard output.
func (c *cluster) local(args ...string) []byte {
	c.t.Helper()
	var stderr strings.Builder
	command := exec.Command(program, args...)
	command.Stderr = &stderr
	out, err := command.Output()
	if err != nil {
		c.t.Fatalf("rowel %v: %v\n%s", args, err, &stderr)
	}
	return out
}

// readable lets every user read what is below a directory.
func readable(t testing.TB, dir string) {
	t.Helper()
	if out, err := exec.Command("chmod", "-R", "a+rX", dir).CombinedOutput(); err != nil {
		t.Fatalf("chmod: %v\n%s", err, out)
	}
}

// apply does what `kubectl apply -k` would: services change, and the controllers are replaced
// or made, in parallel.
func (c *cluster) apply(overlay string) {
	c.t.Helper()
	objects := build(c.t, overlay)
	for _, service := range of[*corev1.Service](objects) {
		if c.services[service.Name] == nil && service.Spec.ClusterIP != corev1.ClusterIPNone {
			var listener net.Listener
			c.onNode(func() (err error) {
				listener, err = net.Listen("tcp", c.net.Hosts[0].At(int(service.Spec.Ports[0].Port)))
				return err
			})
			c.t.Cleanup(func() { listener.Close() })
			go c.forward(service, listener)
		}
		c.services[service.Name] = service
	}
	c.volumes(objects)
	for _, set := range of[*appsv1.StatefulSet](objects) {
		c.mu.Lock()
		old := c.pods
		c.pods = nil
		c.mu.Unlock()
		for _, p := range old {
			p.remove()
		}
		for i := range int(*set.Spec.Replicas) {
			c.add(fmt.Sprintf("%s-%d", set.Name, i), i+1, set.Spec.Template)
		}
	}
}

// volumes writes down what secrets and config maps have.
func (c *cluster) volumes(objects []runtime.Object) {
	c.t.Helper()
	for _, secret := range of[*corev1.Secret](objects) {
		for name, text := range secret.Data {
			put(c.t, filepath.Join(c.dir, secret.Name, name), text)
		}
	}
	for _, config := range of[*corev1.ConfigMap](objects) {
		for name, text := range config.Data {
			put(c.t, filepath.Join(c.dir, config.Name, name), []byte(text))
		}
	}
	readable(c.t, c.dir)
}

// add starts a pod of a StatefulSet on the machine of its own. Its claim is there already if
// it had one.
func (c *cluster) add(name string, host int, template corev1.PodTemplateSpec) {
	c.t.Helper()
	spec := template.Spec.DeepCopy()
	data := filepath.Join(c.dir, "data-"+name)
	if _, err := os.Stat(data); err != nil {
		if err := os.CopyFS(filepath.Join(data, "cache"), os.DirFS(machineCode)); err != nil { // compiling takes most of a first start
			c.t.Fatal(err)
		}
		owner := fmt.Sprintf("%d:%d", *spec.SecurityContext.RunAsUser, *spec.SecurityContext.FSGroup)
		if out, err := exec.Command("chown", "-R", owner, data).CombinedOutput(); err != nil {
			c.t.Fatalf("chown: %v\n%s", err, out)
		}
	}
	p := &pod{
		container: newContainer(c.t, c.dir, c.net.Hosts[host], name, spec, c.sources(spec, data), resolver),
		labels:    template.Labels, spec: spec, node: c.net.Hosts[0],
		codes: make(chan int, 16), stop: make(chan struct{}), gone: make(chan struct{}),
	}
	c.mu.Lock()
	c.pods = append(c.pods, p)
	c.mu.Unlock()
	go p.run()
}

// sources returns the directories of a pod's volumes by their names.
func (c *cluster) sources(spec *corev1.PodSpec, data string) map[string]string {
	sources := map[string]string{"data": data}
	for _, volume := range spec.Volumes {
		switch {
		case volume.Secret != nil:
			sources[volume.Name] = filepath.Join(c.dir, volume.Secret.SecretName)
		case volume.ConfigMap != nil:
			sources[volume.Name] = filepath.Join(c.dir, volume.ConfigMap.Name)
		case volume.PersistentVolumeClaim != nil:
			sources[volume.Name] = filepath.Join(c.dir, volume.PersistentVolumeClaim.ClaimName)
		}
	}
	return sources
}

func (c *cluster) until(what string, holds func() bool) {
	c.t.Helper()
	late := time.Now().Add(time.Minute)
	for !holds() {
		if time.Now().After(late) {
			c.t.Fatalf("never: %s", what)
		}
		time.Sleep(20 * time.Millisecond)
	}
}

// ready returns how many pods are behind rowel-client.
func (c *cluster) ready() int { return len(c.endpoints(c.services["rowel-client"])) }

func (c *cluster) untilReady(n int) {
	c.t.Helper()
	c.until(fmt.Sprintf("%d controllers are ready", n), func() bool { return c.ready() == n })
}

// rowel runs a command of rowel in a pod of a user's, logged in to rowel-client.
func (c *cluster) rowel(args ...string) string {
	c.t.Helper()
	spec := &corev1.PodSpec{Containers: []corev1.Container{{
		Args:         args,
		Env:          []corev1.EnvVar{{Name: "ROWEL_LOGIN", Value: "/home/login.json"}},
		VolumeMounts: []corev1.VolumeMount{{Name: "tls", MountPath: "/tls"}, {Name: "home", MountPath: "/home"}},
	}}}
	home := filepath.Join(c.dir, "home")
	if err := os.MkdirAll(home, 0o755); err != nil {
		c.t.Fatal(err)
	}
	shell := newContainer(c.t, c.dir, c.net.Hosts[5], "client", spec, map[string]string{"tls": filepath.Join(c.dir, "rowel-tls"), "home": home}, resolver)
	if err := shell.start(); err != nil {
		c.t.Fatal(err)
	}
	<-shell.finished
	if code := shell.process.ProcessState.ExitCode(); code != 0 {
		c.t.Fatalf("rowel %s: exit code %d\n%s", strings.Join(args, " "), code, shell.log)
	}
	return shell.log.String()
}

func (c *cluster) login(user string) {
	c.t.Helper()
	c.rowel("login", "rowel-client:6817", "--ca", "/tls/ca.pem", "--cert", "/tls/"+user+".pem", "--key", "/tls/"+user+".key")
}

// addAgents creates a join token for n1 and n2, and starts the site's DaemonSet on them.
func (c *cluster) addAgents() {
	c.t.Helper()
	socket := "unix:" + filepath.Join(c.dir, "data-rowel-0", "rowel.sock")
	put(c.t, filepath.Join(c.dir, "rowel-join-token", "token"), c.local("join-token", "agent", "n[1-2]", "--address", socket))
	spec := &of[*appsv1.DaemonSet](build(c.t, site))[0].Spec.Template.Spec
	c.addAgent("n1", c.net.Hosts[4], spec)
	c.addAgent("n2", c.net.Hosts[6], spec)
}

func (c *cluster) addAgent(node string, host *network.Host, spec *corev1.PodSpec) {
	c.t.Helper()
	sources := c.sources(spec, filepath.Join(c.dir, "data-"+node))
	if err := os.MkdirAll(sources["data"], 0o755); err != nil {
		c.t.Fatal(err)
	}
	agent := newContainer(c.t, c.dir, host, node, spec, sources, resolver)
	if err := agent.start(); err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() {
		_ = agent.process.Process.Kill()
		<-agent.finished
		if c.t.Failed() {
			c.t.Logf("log of agent %s:\n%s", node, tail(agent.log.String(), 40))
		}
	})
	c.until("node "+node+" has registered", func() bool { return strings.Contains(c.rowel("nodes"), node) })
}
