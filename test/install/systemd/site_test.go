//go:build install

package systemd

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
)

// site is the machines of deployment.md. The administrator works on login1, which also holds the network's bridge.
type site struct {
	dir      string
	login    *machine
	machines map[string]*machine
}

var (
	controllers = []string{"ctl-1", "ctl-2", "ctl-3"}
	nodes       = []string{"n001", "n002"}
	siteHosts   = slices.Concat([]string{"login1"}, controllers, nodes)
	hosts       = slices.Concat(siteHosts, []string{"ctl-4"}) // all that have an address
)

// addressOf returns an address of TEST-NET-1, which exists only between the machines.
func addressOf(name string) string { return fmt.Sprintf("192.0.2.%d", slices.Index(hosts, name)+1) }

func hostsFile() string {
	names := "127.0.0.1 localhost\n"
	for _, name := range hosts {
		names += fmt.Sprintf("%s %s %[2]s.example.org\n", addressOf(name), name)
	}
	return names
}

// newSite boots the siteHosts.
func newSite(t *testing.T, dir string) site {
	login := newMachine(t, dir, hosts[0])
	login.sh(t, "ip link add switch up address 02:00:00:00:00:01 type bridge; ip address add "+addressOf(hosts[0])+"/24 dev switch")
	login.sh(t, asUser("mkdir .ssh; ssh-keygen -q -t ed25519 -N '' -f .ssh/id_ed25519; echo StrictHostKeyChecking accept-new >.ssh/config"))
	s := site{dir, login, map[string]*machine{}}
	s.register(t, login)
	for _, name := range siteHosts[1:] {
		s.add(t, name)
	}
	return s
}

func (s site) add(t *testing.T, name string) *machine {
	m := newMachine(t, s.dir, name)
	m.plug(t, s.login, addressOf(name))
	s.register(t, m)
	return m
}

func (s site) register(t *testing.T, m *machine) {
	key := s.login.output(t, "cat /home/ada/.ssh/id_ed25519.pub")
	m.write(t, "/etc/hosts", hostsFile())
	m.write(t, "/root/.ssh/authorized_keys", key)
	m.write(t, "/home/ada/.ssh/authorized_keys", key)
	m.until(t, "systemctl is-active ssh")
	s.machines[m.name] = m
}

// giveSSHKey lets a machine's root log in to all machines.
func (s site) giveSSHKey(t *testing.T, m *machine) {
	m.write(t, ".ssh/id_ed25519", s.login.output(t, "cat /home/ada/.ssh/id_ed25519"))
	m.sh(t, "chmod 600 .ssh/id_ed25519; echo StrictHostKeyChecking accept-new >.ssh/config")
}

// each runs a script on several machines at once.
func (s site) each(t *testing.T, names []string, script string, wanted ...string) {
	t.Helper()
	errs := make([]error, len(names))
	var running sync.WaitGroup
	for i, name := range names {
		running.Go(func() { errs[i] = s.machines[name].check(script, wanted...) })
	}
	running.Wait()
	must(t, errors.Join(errs...))
}

func (s site) logOnFailure(t *testing.T) {
	for _, name := range siteHosts {
		s.machines[name].logOnFailure(t)
	}
}

// awaitHealthy waits until the cluster has three voters, and no controller has a warning.
func (s site) awaitHealthy(t *testing.T) {
	t.Helper()
	for _, name := range controllers {
		s.machines[name].until(t, `rowel status; rowel status --json |
			jq -e '.controller.ready == "ok" and (.warnings | all(
				contains("root_tokens_act_for_others") or # the import sets that key
				contains("(reconfigure.slurm_conf); a rebuild needs") or # the playbook writes that file
				contains("dmesg: read kernel buffer failed")))' # a namespace may not read it
			rowel member list --json | jq -e '[.members[] | select(.voter)] | length == 3'`)
	}
}

// runJobs runs a batch job and a step on two nodes, as an ordinary user of the login node.
func (s site) runJobs(t *testing.T) {
	t.Helper()
	s.login.sh(t, asUser(`/usr/bin/sbatch --wait --wrap 'squeue -j $SLURM_JOB_ID'
		/usr/bin/srun -N 2 -w n001,n002 sh -c 'echo $(id -un) on $(hostname)'`), "ada on n001\n", "ada on n002\n")
}
