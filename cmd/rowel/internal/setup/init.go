package setup

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmimport"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/config"
	"github.com/rowelhq/rowel/core/inputfile"
	"github.com/rowelhq/rowel/core/pki"
)

// CADays is the default lifetime of a CA.
const CADays = 3650

// Plan is what "rowel init" was asked for. Empty values come from the import, or else from the configuration.
type Plan struct {
	Cluster, Port string
	From          string              // the directory of an import
	Hosts         map[string][]string // by role
	TokenLife     time.Duration
}

// Invitation is the command for some machines.
type Invitation struct {
	Hosts   []string `json:"hosts"`   // names of the machines
	As      string   `json:"as"`      // their comma-separated roles
	Address string   `json:"address"` // of this controller
	Token   string   `json:"token"`   // the secret join token
	Command string   `json:"command"` // to run on each of them as root
}

// readImport completes the plan.
func (p *Plan) readImport() (settings, error) {
	s, err := readSettings(p.From)
	path := filepath.Join(p.From, slurmimport.SpecFile)
	text, unreadable := inputfile.Read(path, 1<<30)
	spec, invalid := config.ParseSpec(path, text)
	_, missing := os.Stat(filepath.Join(p.From, slurmimport.ControllerFile))
	files, ambiguous := s.byNode()
	if err := cmp.Or(err, unreadable, invalid, missing, ambiguous); err != nil {
		return nil, core.Errorf(core.Invalid, "--from expects the output of \"rowel import slurm\":\n%w", err)
	}
	c, _ := config.Parse("", s[slurmimport.ControllerFile]) // readSettings has checked it
	p.Cluster, p.Port = cmp.Or(p.Cluster, c.Cluster), cmp.Or(p.Port, portOf(c.ListenAPI()))
	delete(files, "")
	p.Hosts[Node] = slices.AppendSeq(p.Hosts[Node], maps.Keys(files))
	login, _ := core.ExpandHosts(spec.Rights.LoginNodes) // it may be empty
	p.Hosts[Login] = append(p.Hosts[Login], login...)
	return s, nil
}

// roles returns those of each machine.
func (p *Plan) roles() map[string][]string {
	roles := map[string][]string{}
	for _, role := range []string{Controller, Node, Login} {
		for _, host := range p.Hosts[role] {
			roles[host] = slices.Compact(append(roles[host], role))
		}
	}
	return roles
}

// Init makes the machine the first controller of a cluster, unless it is a controller already, and invites the other machines.
func (m *Machine) Init(ctx context.Context, p Plan) (_ []Invitation, err error) {
	if err := m.open(); err != nil {
		return nil, err
	}
	var s settings
	if dir := cmp.Or(m.config.JoinDir, joinDir); p.From != "" {
		s, err = p.readImport()
	} else if exists(dir) {
		s, err = readSettings(dir)
	}
	if err != nil {
		return nil, err
	}
	roles := p.roles()
	if roles[m.config.Name] != nil { // the lists have its domain
		slices.Reverse(m.names)
	}
	m.Roles = append(roles[m.names[0]], Controller)
	if err := m.certify(p.Cluster); err != nil {
		return nil, err
	}
	delete(roles, m.Holder.Name)
	if err := m.found(ctx, p, s); err != nil {
		return nil, err
	}
	return m.invite(ctx, p, roles)
}

// certify creates the CA and the controller's certificate, on a machine that has no TLS yet.
func (m *Machine) certify(cluster string) error {
	if m.hasData && cmp.Or(cluster, m.config.Cluster) != m.config.Cluster {
		return core.Errorf(core.Conflict, "this machine has the data of cluster %s in %s: give that name", m.config.Cluster, m.config.DataDir)
	}
	if !m.config.TLS.Enabled() {
		m.draft.set("tls", "ca_key", tlsDir+"ca.key", true)
		if err := m.issue(pki.Holder{Cluster: cmp.Or(cluster, m.config.Cluster), Role: pki.Controller, Name: m.names[0]}); err != nil {
			return err
		}
	}
	if _, err := m.credentials(); err != nil {
		return core.Errorf(core.Conflict, `%v; run "rowel init" on a controller, or on a new machine`, err)
	}
	if cmp.Or(cluster, m.Holder.Cluster) != m.Holder.Cluster {
		return core.Errorf(core.Conflict, "%s is the certificate of %s: give that cluster's name", m.Files.Cert, m.Holder)
	}
	return nil
}

func (m *Machine) issue(holder pki.Holder) error {
	if err := holder.Validate(); err != nil || exists(m.Files.Cert) {
		return err
	}
	if !exists(m.Files.CA) {
		cert, key, err := pki.NewAuthority(holder.Cluster, time.Now(), CADays*24*time.Hour)
		if err == nil {
			err = m.writeKeyPair(m.Files.CA, tlsDir+"ca.key", cert, key)
		}
		if err != nil {
			return err
		}
	}
	ca, err := pki.OpenAuthority(m.Files.CA, tlsDir+"ca.key")
	signer, key, noKey := pki.NewKey()
	if err := cmp.Or(err, noKey); err != nil {
		return err
	}
	cert, err := ca.Issue(pki.Terms{Holder: holder, Life: pki.DefaultLifetime}, signer.Public(), time.Now())
	if err != nil {
		return err
	}
	return m.writeKeyPair(m.Files.Cert, m.Files.Key, cert, key)
}

// found starts the controller. Only once it has its cluster does it get peers, so that it never founds a second one.
func (m *Machine) found(ctx context.Context, p Plan, s settings) error {
	start := func() error {
		if err := m.start(ctx); err != nil {
			return err
		}
		return m.awaitController(ctx, "If all controllers have lost their data, see docs/backup.md.")
	}
	host, _ := os.Hostname()
	port := cmp.Or(p.Port, portOf(m.config.ListenAPI()))
	if m.hasData && m.config.TLS.Enabled() && port != portOf(m.config.ListenAPI()) {
		return core.Errorf(core.Conflict, "the cluster's machines use port %s: give --port %[1]s, or edit api.listen", portOf(m.config.ListenAPI()))
	}
	own := cmp.Or(m.config.API.Advertise, net.JoinHostPort(cmp.Or(m.Advertise, host), port))
	if err := cmp.Or(m.store(s), m.configure(s, []string{own}, port)); err != nil {
		return err
	}
	if err := start(); err != nil {
		return err
	}
	peers := []string{m.config.AdvertiseRaft()}
	for _, name := range p.Hosts[Controller] {
		if name != m.Holder.Name {
			peers = append(peers, net.JoinHostPort(name, portOf(peers[0])))
		}
	}
	if len(peers) > 1 && len(m.config.Raft.Peers) == 0 {
		m.draft.set("raft", "peers", peers, true)
		m.draft.set("raft", "join_only", true, true)
		if err := start(); err != nil {
			return err
		}
	}
	m.cluster.Addresses = []string{m.config.AdvertiseAPI()}
	return m.awaitAgent(ctx)
}

// invite trusts the login nodes, and creates a token for each controller and for each set of other roles.
func (m *Machine) invite(ctx context.Context, p Plan, roles map[string][]string) ([]Invitation, error) {
	local, err := m.local()
	if err != nil {
		return nil, err
	}
	defer local.Close()
	_, err = local.EditSpec(ctx, client.SpecFilter{}, func(spec *core.ClusterSpec) error {
		known, _ := core.ExpandHosts(spec.Rights.LoginNodes) // it may be empty
		if added := slices.DeleteFunc(slices.Clone(p.Hosts[Login]), func(name string) bool { return slices.Contains(known, name) }); len(added) > 0 {
			spec.Rights.LoginNodes = core.FoldHosts(append(known, added...))
			m.Changed = true
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	all := []Invitation{}
	for _, host := range slices.Sorted(maps.Keys(roles)) {
		as := strings.Join(roles[host], ",")
		if i := slices.IndexFunc(all, func(v Invitation) bool { return v.As == as }); i >= 0 && roles[host][0] != Controller {
			all[i].Hosts = append(all[i].Hosts, host)
		} else {
			all = append(all, Invitation{Hosts: []string{host}, As: as, Address: m.config.AdvertiseAPI()})
		}
	}
	slices.SortStableFunc(all, func(a, b Invitation) int { return cmp.Compare(a.As, b.As) })
	for i := range all {
		v := &all[i]
		token := client.TokenRequest{Role: string(pki.Agent), Name: core.FoldHosts(v.Hosts), Life: p.TokenLife, Comment: "rowel init"}
		if strings.HasPrefix(v.As, Controller) {
			token.Role = string(pki.Controller)
		}
		if _, v.Token, err = local.CreateToken(ctx, token); err != nil {
			return nil, err
		}
		v.Command = fmt.Sprintf("echo %s | rowel join %s --as %s", v.Token, v.Address, v.As)
	}
	return all, nil
}
