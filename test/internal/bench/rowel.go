package bench

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// A controller's ports, as offsets from its first.
const (
	API = iota
	Raft
	Metrics
	probes
)

// Rowel starts the daemons of a cluster on loopback. Controller i is named ci, and its first port is Port+10*i.
type Rowel struct {
	Site              *Site
	Binary            string
	Port, Controllers int
	TLS               bool
}

// Install creates the site's commands in bin, and the CA and the controllers' certificates in tls.
func (r Rowel) Install() error {
	r.Site.Bin = filepath.Join(r.Site.Dir, "bin")
	return r.Site.Script(`
		"$1" slurm-links bin
		ln -s "$1" bin/rowel
		rowel tls init rowel
		rowel tls issue controller 'c[0-2]'`, r.Binary)
}

// Addresses returns one port of every controller.
func (r Rowel) Addresses(offset int) (all []string) {
	for i := range r.Controllers {
		all = append(all, fmt.Sprint("127.0.0.1:", r.Port+10*i+offset))
	}
	return all
}

// List returns Addresses as an HCL list.
func (r Rowel) List(offset int) string {
	return `["` + strings.Join(r.Addresses(offset), `", "`) + `"]`
}

// StartController starts a controller with further settings inside its raft block and at the end of its file.
func (r Rowel) StartController(i int, raft, more string) (*exec.Cmd, error) {
	return r.Start("controller", fmt.Sprint("c", i), fmt.Sprintf(`api { listen = %q }
probes { listen = %q }
metrics {
  listen = %q
  pprof  = true
}
raft {
  listen = %q
  peers  = %s
  %s
}
%s`, r.Addresses(API)[i], r.Addresses(probes)[i], r.Addresses(Metrics)[i], r.Addresses(Raft)[i], r.List(Raft), raft, more))
}

// Start starts a daemon in its own process group. It appends to NAME.log, and runs until the PID namespace ends.
func (r Rowel) Start(role, name, config string) (*exec.Cmd, error) {
	security := "insecure = true"
	if r.TLS {
		security = fmt.Sprintf("tls {\n ca = \"tls/ca.pem\"\n cert = \"tls/%s.pem\"\n key = \"tls/%[1]s.key\"\n}", name)
	}
	dir := filepath.Join(r.Site.Dir, name)
	config = fmt.Sprintf("name = %q\ndata_dir = %q\n%s\n%s\n", name, dir, security, config)
	if err := os.WriteFile(dir+".hcl", []byte(config), 0o644); err != nil {
		return nil, err
	}
	log, err := os.OpenFile(dir+".log", os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
	if err != nil {
		return nil, err
	}
	defer log.Close()
	daemon := r.Site.Command(r.Binary, role, "--config", name+".hcl")
	daemon.Stdout, daemon.Stderr, daemon.SysProcAttr.Setpgid = log, log, true
	return daemon, daemon.Start()
}
