// Package plane runs a real Kubernetes control plane on loopback for tests: etcd, kube-apiserver, kube-scheduler and
// kube-controller-manager. It runs no kubelet. The programs and kubectl come from the directory in KUBEBUILDER_ASSETS.
package plane

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/controller-runtime/pkg/envtest"

	"github.com/rowelhq/rowel/test/testenv"
)

// Requirement describes what Start needs, for the message of a skipped test.
const Requirement = "etcd, kube-apiserver, kube-scheduler, kube-controller-manager and kubectl " +
	"in the directory that KUBEBUILDER_ASSETS names"

// Installed reports whether the Requirement is met.
func Installed() bool {
	for _, name := range []string{"etcd", "kube-apiserver", "kube-scheduler", "kube-controller-manager", "kubectl"} {
		if _, err := exec.LookPath(program(name)); err != nil || os.Getenv("KUBEBUILDER_ASSETS") == "" {
			return false
		}
	}
	return true
}

func program(name string) string { return filepath.Join(os.Getenv("KUBEBUILDER_ASSETS"), name) }

// Options adds to the programs' command lines.
type Options struct {
	APIServer         map[string]string // flag names without dashes
	ControllerManager []string
}

// Plane is a running control plane.
type Plane struct {
	Config     *rest.Config // of an administrator
	Kubeconfig string       // the same as a file

	dir       string
	server    *envtest.Environment
	processes []*Process
}

// Start starts a control plane that keeps its files and logs in dir.
func Start(dir string, options Options) (_ *Plane, err error) {
	p := &Plane{dir: dir, Kubeconfig: filepath.Join(dir, "kubeconfig")}
	p.server = &envtest.Environment{
		UseExistingCluster: new(false), ControlPlaneStartTimeout: 5 * time.Minute, ControlPlaneStopTimeout: 10 * time.Second,
	}
	defer func() {
		if err != nil {
			p.Stop()
		}
	}()
	addresses, err := testenv.FreeAddresses(3) // envtest's own choice can be taken before the programs listen
	if err != nil {
		return nil, err
	}
	p.server.ControlPlane.Etcd = &envtest.Etcd{URL: &url.URL{Scheme: "http", Host: addresses[0]}}
	p.server.ControlPlane.Etcd.Configure().Set("listen-peer-urls", "http://"+addresses[1])
	api := p.server.ControlPlane.GetAPIServer()
	api.Address, api.Port, _ = net.SplitHostPort(addresses[2])
	arguments := api.Configure()
	arguments.Disable("disable-admission-plugins") // envtest turns off the ServiceAccount plugin
	arguments.Set("enable-admission-plugins", "OwnerReferencesPermissionEnforcement")
	for name, value := range options.APIServer {
		arguments.Set(name, value)
	}
	if p.Config, err = p.server.Start(); err != nil {
		return nil, fmt.Errorf("start etcd and kube-apiserver: %w", err)
	}
	if err := os.WriteFile(p.Kubeconfig, p.server.KubeConfig, 0o600); err != nil {
		return nil, err
	}
	for name, own := range map[string][]string{
		"kube-scheduler": nil,
		"kube-controller-manager": append([]string{
			"--service-account-private-key-file=" + filepath.Join(api.CertDir, "sa-signer.key"), "--kube-api-qps=200", "--kube-api-burst=400",
		}, options.ControllerManager...),
	} {
		common := []string{"--kubeconfig=" + p.Kubeconfig, "--leader-elect=false", "--secure-port=0"}
		process, err := StartProcess(filepath.Join(dir, name+".log"), exec.Command(program(name), append(common, own...)...))
		if err != nil {
			return nil, err
		}
		p.processes = append(p.processes, process)
	}
	return p, nil
}

// Stop ends all programs.
func (p *Plane) Stop() {
	for _, process := range p.processes {
		process.Kill()
	}
	_ = p.server.Stop() // after its timeout it kills them
}

// Kubectl runs kubectl as the administrator and returns its standard output. An error includes its standard error.
func (p *Plane) Kubectl(input string, args ...string) (string, error) {
	kubectl := exec.Command(program("kubectl"), append([]string{"--cache-dir", filepath.Join(p.dir, "cache")}, args...)...)
	kubectl.Env = append(os.Environ(), "KUBECONFIG="+p.Kubeconfig)
	var complaints bytes.Buffer
	kubectl.Stdin, kubectl.Stderr = strings.NewReader(input), &complaints
	out, err := kubectl.Output()
	if err != nil {
		err = fmt.Errorf("kubectl %s: %w: %s", strings.Join(args, " "), err, &complaints)
	}
	return string(out), err
}

// KubeconfigOf writes a kubeconfig file with a token of a service account and returns its path.
func (p *Plane) KubeconfigOf(namespace, serviceAccount string) (string, error) {
	token, err := p.Kubectl("", "-n", namespace, "create", "token", serviceAccount, "--duration", "24h")
	config, loadErr := clientcmd.LoadFromFile(p.Kubeconfig)
	if err := errors.Join(err, loadErr); err != nil {
		return "", err
	}
	for _, user := range config.AuthInfos {
		user.ClientCertificateData, user.ClientKeyData, user.Token = nil, nil, strings.TrimSpace(token)
	}
	path := filepath.Join(p.dir, "kubeconfig-"+namespace+"-"+serviceAccount)
	return path, clientcmd.WriteToFile(*config, path)
}
