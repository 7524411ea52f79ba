package setup

import (
	"cmp"
	"context"
	"crypto/tls"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/slurmimport"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/config"
	"github.com/rowelhq/rowel/core/inputfile"
	"github.com/rowelhq/rowel/core/pki"
)

// CADays is the default lifetime of a CA.
const CADays = 3650

// besideSlurmPort is the API port that the manual gives for a machine that runs slurmctld.
const besideSlurmPort = "7817"

// Plan is what "rowel init" was asked for. Empty values come from the import, or else from the configuration.
type Plan struct {
	Cluster, Port string
	From          string              // the directory of an import
	Hosts         map[string][]string // by role
	TokenLife     time.Duration
	OpenMetrics   bool     // the controllers serve their metrics on all interfaces
	Rebuild       *Rebuild // nil: a new cluster

	// SetUpChecks activates the standard health checks, in a cluster that is neither imported nor rebuilt; nil: it gets none.
	SetUpChecks func(*client.Client) error
}

// readImport completes the plan.
func (p *Plan) readImport(warn func(string)) (settings, error) {
	s, err := readSettings(p.From)
	path := filepath.Join(p.From, slurmimport.SpecFile)
	text, unreadable := inputfile.ReadText(path, 1<<30)
	spec, invalid := config.ParseSpec(path, text)
	_, missing := os.Stat(filepath.Join(p.From, slurmimport.ControllerFile))
	files, ambiguous := s.byNode()
	if err := cmp.Or(err, unreadable, invalid, missing, ambiguous); err != nil {
		return nil, core.Errorf(core.Invalid, "--from expects the output of \"rowel import slurm\":\n%w", err)
	}
	for _, warning := range config.RetiredKeys(path, text) {
		warn(warning)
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
	if err := m.checkNoneRuns(ctx, p.Hosts[Controller], p.Port); err != nil {
		return nil, err
	}
	if p.Rebuild != nil {
		if err := m.unpack(ctx, p); err != nil {
			return nil, err
		}
	}
	var s settings
	if dir := m.joinDir(); p.From != "" {
		s, err = p.readImport(m.Warn)
	} else if exists(dir) {
		s, err = readSettings(dir)
	}
	if err != nil {
		return nil, err
	}
	if p.From != "" { // the import may name another port
		if err := m.checkNoneRuns(ctx, p.Hosts[Controller], p.Port); err != nil {
			return nil, err
		}
	}
	isNew := !m.config.TLS.Enabled() && p.Rebuild == nil
	m.shares = m.config.SharedSettings || (isNew && !m.declinesSharing())
	m.contributes = p.From != ""
	if isNew && !m.hasData {
		if err := m.planChecks(p); err != nil {
			return nil, err
		}
	}
	if s, err = m.shareSettings(p, s); err != nil {
		return nil, err
	}
	roles := p.roles()
	if roles[m.config.Name] != nil { // the lists have its domain
		slices.Reverse(m.names)
	}
	m.Roles = append(roles[m.names[0]], Controller)
	if err := m.certify(p); err != nil {
		return nil, err
	}
	delete(roles, m.Holder.Name)
	if err := m.found(ctx, p, s); err != nil {
		return nil, err
	}
	if err := m.setUpChecks(ctx, p); err != nil {
		return nil, err
	}
	invitations, err := m.invite(ctx, p, roles)
	if err == nil {
		err = m.createRecoveryKey(ctx) // last, so that no error keeps its secret from being printed
	}
	return invitations, err
}

// certify creates the CA and the controller's certificate, on a machine that has no TLS yet.
func (m *Machine) certify(p Plan) error {
	cluster := p.Cluster
	if m.hasData && cmp.Or(cluster, m.config.Cluster) != m.config.Cluster {
		return core.Errorf(core.Conflict, "this machine has the data of cluster %s in %s: give that name", m.config.Cluster, m.config.DataDir)
	}
	if !m.config.TLS.Enabled() || (p.Rebuild != nil && !exists(m.Files.Cert)) {
		m.draft.set("tls", "ca_key", m.caKeyFile(), true)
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
			err = m.writeKeyPair(m.Files.CA, m.caKeyFile(), cert, key)
		}
		if err != nil {
			return err
		}
	}
	ca, err := pki.OpenAuthority(m.Files.CA, m.caKeyFile())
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
		return m.awaitController(ctx, `If all controllers have lost their data, run "rowel reset" and "rowel init --restore BACKUP".`)
	}
	m.founded = !m.hasData
	host, _ := os.Hostname()
	port := cmp.Or(p.Port, portOf(m.config.ListenAPI()))
	if m.hasData && m.config.TLS.Enabled() && port != portOf(m.config.ListenAPI()) {
		return core.Errorf(core.Conflict, "the cluster's machines use port %s: give --port %[1]s, or edit api.listen", portOf(m.config.ListenAPI()))
	}
	own := cmp.Or(m.config.API.Advertise, net.JoinHostPort(cmp.Or(m.Advertise, host), port))
	if err := m.planName(p); err != nil {
		return err
	}
	if err := m.store(s); err != nil {
		return err
	}
	if err := m.configure(s, []string{own}, port); err != nil {
		return err
	}
	m.holdsAgent = m.shares && m.Services.Control(ctx, "is-active", agentUnit) != nil
	if err := start(); err != nil {
		return err
	}
	version, err := m.share(ctx, p, s)
	if err != nil {
		return err
	}
	if m.shares { // before a restore, which reads the database
		m.holdsAgent = false
		if err := m.start(ctx); err != nil {
			return err
		}
		if err := m.awaitSettings(ctx, config.ControllerDaemon, version); err != nil {
			return err
		}
		if err := start(); err != nil {
			return err
		}
	}
	if p.Rebuild != nil {
		if err := m.restore(ctx, p.Rebuild); err != nil {
			return err
		}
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
	return m.awaitAgent(ctx, version)
}

// share gives the cluster's shared settings a new import and this controller's keys, and returns their version. A cluster
// that has none gets them only from a controller that follows them.
func (m *Machine) share(ctx context.Context, p Plan, s settings) (version uint64, _ error) {
	if p.From == "" {
		s = nil
	}
	c, err := m.contribute(ctx, s)
	if err != nil || (!m.shares && c.present.Version == 0) {
		return 0, err
	}
	published, err := m.publish(ctx, c)
	if err == nil && m.shares {
		_, err = m.follow(published.Text)
	}
	return published.Version, err
}

// checkNoneRuns refuses to found a cluster while one of the hosts runs a controller. They may have ports.
func (m *Machine) checkNoneRuns(ctx context.Context, hosts []string, port string) error {
	if m.hasData {
		return nil
	}
	var addresses []string
	for _, host := range hosts {
		if portOf(host) != "" {
			addresses = append(addresses, host)
			continue
		}
		for _, port := range []string{port, portOf(m.config.ListenAPI()), besideSlurmPort} {
			if address := net.JoinHostPort(host, port); port != "" && !slices.Contains(addresses, address) {
				addresses = append(addresses, address)
			}
		}
	}
	holders := make([]pki.Holder, len(addresses))
	var probes sync.WaitGroup
	for i, address := range addresses {
		probes.Go(func() { holders[i] = holderAt(ctx, address) })
	}
	probes.Wait()
	at := slices.IndexFunc(holders, func(h pki.Holder) bool { return h.Role == pki.Controller })
	if at < 0 {
		return nil
	}
	return core.Errorf(core.Conflict, "%s already runs a controller of cluster %s, and nothing was changed. To add this machine, "+
		"repeat this command there, and run the \"rowel join %s --as controller\" that it prints here. "+
		"To found a new cluster, run \"rowel reset\" there first", holders[at].Name, holders[at].Cluster, addresses[at])
}

// holderAt returns whom the certificate of a server names, or nobody. It sends nothing, and trusts it for nothing else.
func holderAt(ctx context.Context, address string) pki.Holder {
	var holder pki.Holder
	conn, err := dial(ctx, address)
	if err != nil {
		return holder
	}
	defer conn.Close()
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	secured := tls.Client(conn, &tls.Config{
		InsecureSkipVerify: true, NextProtos: []string{"h2"},
		VerifyConnection: func(state tls.ConnectionState) (err error) {
			holder, err = pki.HolderOf(state.PeerCertificates[0])
			return err
		},
	})
	_ = secured.HandshakeContext(ctx) // holder is all that matters
	return holder
}
