package controlplane

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/go-logr/logr"
	"k8s.io/apimachinery/pkg/runtime"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"

	api "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/kubernetes/api/v1alpha1"
	"github.com/rowelhq/rowel/kubernetes/test/plane"
	"github.com/rowelhq/rowel/test/testenv"
)

const (
	overlays = "../../../deploy/kubernetes/"

	// baseSpec is the cluster specification that the manual asks for.
	baseSpec = `rights { admins = ["rowel-operator"] }` + "\n"

	// waitLimit bounds every wait. It is reached only when a test fails.
	waitLimit = 3 * time.Minute
)

// cluster is Kubernetes, a Rowel controller and the operator. All tests share one. A test that restarts the operator,
// or changes the specification or the CRD, must not be parallel.
type cluster struct {
	*plane.Plane
	objects client.Client // Kubernetes, as its administrator
	rowel   *api.Client   // the controller, as its admin

	dir, address       string
	binary, operatorAt string
	operatorKubeconfig string
	operator           *plane.Process
	cleanups           []func()
}

var (
	shared      cluster
	startShared = sync.OnceValue(shared.start)
)

func TestMain(m *testing.M) {
	log.SetLogger(logr.Discard())
	code := m.Run()
	if code != 0 && shared.dir != "" {
		for _, name := range []string{"controller.log", "operator.log"} {
			text, _ := os.ReadFile(filepath.Join(shared.dir, name))
			fmt.Printf("end of %s:\n%s\n", name, text[max(0, len(text)-8000):])
		}
	}
	for i := len(shared.cleanups) - 1; i >= 0; i-- {
		shared.cleanups[i]()
	}
	os.Exit(code)
}

// sharedCluster returns the cluster, which the first call starts.
func sharedCluster(t *testing.T) *cluster {
	t.Helper()
	if !plane.Installed() {
		testenv.Missing(t, plane.Requirement)
	}
	if err := startShared(); err != nil {
		t.Fatal(err)
	}
	return &shared
}

func (c *cluster) start() (err error) {
	if c.dir, err = os.MkdirTemp("", "k8s"); err != nil {
		return err
	}
	c.cleanups = append(c.cleanups, func() { _ = os.RemoveAll(c.dir) })
	if c.binary, err = testenv.BuildBinary(); err != nil {
		return err
	}
	if c.operatorAt, err = testenv.Build("rowel-operator", nil, "-C", "kubernetes/test", "../cmd/rowel-operator"); err != nil {
		return err
	}
	for _, step := range []func() error{c.startKubernetes, c.startController, c.installOperator} {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

func (c *cluster) startKubernetes() (err error) {
	if c.Plane, err = plane.Start(c.dir, plane.Options{}); err != nil {
		return err
	}
	c.cleanups = append(c.cleanups, c.Stop)
	scheme := runtime.NewScheme()
	if err := errors.Join(clientgoscheme.AddToScheme(scheme), v1alpha1.AddToScheme(scheme)); err != nil {
		return err
	}
	if c.objects, err = client.New(c.Config, client.Options{Scheme: scheme}); err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(context.Background())
	var kubelets sync.WaitGroup
	kubelets.Go(func() { runKubelets(ctx, c.objects) })
	c.cleanups = append(c.cleanups, kubelets.Wait, cancel)
	return nil
}

func (c *cluster) startController() error {
	addresses, err := testenv.FreeAddresses(1)
	if err != nil {
		return err
	}
	c.address = addresses[0]
	config := fmt.Sprintf(`name = "rowel-0"
cluster  = "rowel"
data_dir = "data"
api { listen = %q }
raft {
  listen        = "127.0.0.1:0"
  stall_timeout = "2m"
}
probes { enabled = false }
metrics { enabled = false }
tls {
  ca   = "tls/ca.pem"
  cert = "tls/rowel-0.pem"
  key  = "tls/rowel-0.key"
}
`, c.address)
	err = os.WriteFile(filepath.Join(c.dir, "config.hcl"), []byte(config), 0o600)
	for _, args := range [][]string{{"tls", "init", "rowel"}, {"tls", "issue", "controller", "rowel-0"}, {"tls", "issue", "user", "rowel-operator"}} {
		if err == nil {
			_, err = c.run(args...)
		}
	}
	if err != nil {
		return err
	}
	controller, err := plane.StartProcess(filepath.Join(c.dir, "controller.log"), c.command(c.binary, "controller", "--config", "config.hcl"))
	if err != nil {
		return err
	}
	c.cleanups = append(c.cleanups, controller.Kill)
	if c.rowel, err = api.New([]string{c.socket()}, api.WithRetryTimeout(waitLimit)); err != nil {
		return err
	}
	c.cleanups = append(c.cleanups, c.rowel.Close)
	return poll(func() error { return c.applySpec("") })
}

func (c *cluster) socket() string { return "unix:" + filepath.Join(c.dir, "data", "rowel.sock") }

func (c *cluster) command(program string, args ...string) *exec.Cmd {
	command := exec.Command(program, args...)
	command.Dir, command.Env = c.dir, append(os.Environ(), "ROWEL_ADDR="+c.socket())
	return command
}

// run runs a rowel command as the controller's admin and returns its output.
func (c *cluster) run(args ...string) (string, error) {
	out, err := c.command(c.binary, args...).CombinedOutput()
	if err != nil {
		err = fmt.Errorf("rowel %q: %w: %s", args, err, out)
	}
	return string(out), err
}

// applySpec makes baseSpec and more the cluster specification.
func (c *cluster) applySpec(more string) error {
	if err := os.WriteFile(filepath.Join(c.dir, "spec.hcl"), []byte(baseSpec+more), 0o600); err != nil {
		return err
	}
	_, err := c.run("apply", "--yes", "spec.hcl")
	return err
}

// installOperator applies the overlay. The Deployment's pods find no node; a process with their token replaces them.
func (c *cluster) installOperator() (err error) {
	for _, args := range [][]string{
		{"create", "namespace", "rowel"},
		{"apply", "-k", overlays + "operator"},
		{"-n", "rowel", "scale", "deployment", "rowel-operator", "--replicas", "0"},
		{"wait", "--for", "condition=Established", "--timeout", waitLimit.String(), "crd/roweljobs.rowel.dev"},
	} {
		if _, err := c.Kubectl("", args...); err != nil {
			return err
		}
	}
	if c.operatorKubeconfig, err = c.KubeconfigOf("rowel", "rowel-operator"); err != nil {
		return err
	}
	c.cleanups = append(c.cleanups, func() {
		if c.operator != nil {
			c.operator.Kill()
		}
	})
	return c.startOperator()
}

func (c *cluster) startOperator(flags ...string) (err error) {
	operator := c.command(c.operatorAt, "--address", c.address, "--namespace", "rowel", "--metrics", "0", "--probes", "0",
		"--ca", "tls/ca.pem", "--cert", "tls/rowel-operator.pem", "--key", "tls/rowel-operator.key")
	operator.Args = append(operator.Args, "--schedule-timeout", "1h", "--start-timeout", "1h") // for slow machines
	operator.Args = append(operator.Args, flags...)
	operator.Env = append(operator.Env, "KUBECONFIG="+c.operatorKubeconfig)
	c.operator, err = plane.StartProcess(filepath.Join(c.dir, "operator.log"), operator)
	return err
}

// withoutOperator stops the operator, calls meanwhile, and starts a new operator with additional flags.
func (c *cluster) withoutOperator(t *testing.T, meanwhile func(), flags ...string) {
	t.Helper()
	c.operator.Stop()
	defer func() {
		if err := c.startOperator(flags...); err != nil {
			t.Error(err)
		}
	}()
	meanwhile()
}

// poll calls check until it returns nil, and returns its last error after waitLimit.
func poll(check func() error) error {
	for deadline := time.Now().Add(waitLimit); ; time.Sleep(100 * time.Millisecond) {
		if err := check(); err == nil || time.Now().After(deadline) {
			return err
		}
	}
}
