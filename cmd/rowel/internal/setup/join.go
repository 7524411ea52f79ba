package setup

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/daemon/enrol"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/config"
	"github.com/rowelhq/rowel/core/inputfile"
	"github.com/rowelhq/rowel/core/pki"
	"github.com/rowelhq/rowel/core/wire"
)

const (
	dialTimeout = 5 * time.Second
	maxSkew     = 30 * time.Second
)

// Cluster says how a machine reaches the controllers.
type Cluster struct {
	Addresses    []string
	RetryTimeout time.Duration
}

func (c Cluster) dial(secure *tls.Config) (*client.Client, error) {
	return client.New(c.Addresses, client.WithTLS(secure), client.WithRetryTimeout(c.RetryTimeout))
}

// Controllers counts those of a cluster.
type Controllers struct{ All, Reachable int }

// Join makes the machine a member of a cluster, and counts its controllers. It calls token only if the
// cluster accepts no certificate that the machine has.
func (m *Machine) Join(ctx context.Context, cluster Cluster, token func() (string, error)) (Controllers, error) {
	m.cluster = cluster
	if err := m.open(); err != nil {
		return Controllers{}, err
	}
	if m.hasData && !m.config.TLS.Enabled() {
		return Controllers{}, core.Errorf(core.Conflict, `this machine has a cluster of its own in %s: run "rowel reset" first`, m.config.DataDir)
	}
	if closed := closedPorts(ctx, cluster.Addresses); len(closed) == len(cluster.Addresses) {
		return Controllers{}, errors.Join(closed...)
	}
	setup, err := m.ask(ctx)
	if err != nil && core.KindOf(err) != core.Conflict {
		if err := m.enrol(ctx, token); err != nil {
			return Controllers{}, err
		}
		setup, err = m.ask(ctx)
	}
	if err == nil && exists(m.nextKeyFile()) { // the cluster has accepted the certificate
		err = m.Disk.Remove(m.nextKeyFile())
	}
	if err == nil {
		err = m.check(ctx, setup)
	}
	if err == nil {
		err = m.draftMember(ctx, setup)
	}
	if err == nil {
		err = m.startMember(ctx, setup.GetSharedSettings().GetVersion())
	}
	if err == nil {
		setup, err = m.ask(ctx)
	}
	if err != nil {
		return Controllers{}, err
	}
	addresses := setup.GetApiAddresses()
	return Controllers{All: len(setup.GetRaftAddresses()), Reachable: len(addresses) - len(closedPorts(ctx, addresses))}, nil
}

// draftMember drafts the configuration from a controller's answer, and writes the files that it names.
func (m *Machine) draftMember(ctx context.Context, setup *wire.GetSetupResponse) error {
	shared := setup.GetSharedSettings()
	m.shares = m.config.SharedSettings || (shared != nil && !m.declinesSharing())
	if m.has(Controller) {
		host, _ := os.Hostname() // without one, no address is its own
		m.chooseAdvertise(ctx, host)
		if err := m.joinControllers(setup); err != nil {
			return err
		}
	}
	m.replaceLostControllers(ctx, setup.GetApiAddresses())
	port := portOf(cmp.Or(m.config.API.Listen, cmp.Or(setup.GetApiAddresses()...)))
	if err := m.configure(setup.GetFiles(), setup.GetApiAddresses(), port); err != nil || !m.shares {
		return err
	}
	if _, err := m.follow(shared.GetText()); err != nil || !m.has(Controller) {
		return err
	}
	return m.storeSecrets(shared.GetText(), setup.GetSecrets())
}

// startMember starts the daemons, and waits until they serve with a version of the shared settings.
func (m *Machine) startMember(ctx context.Context, version uint64) error {
	if err := m.start(ctx); err != nil {
		return err
	}
	if m.has(Controller) {
		remedy := fmt.Sprintf("The other controllers must reach %s and %s: open these ports, or give --advertise.",
			m.config.AdvertiseAPI(), m.config.AdvertiseRaft())
		if err := m.awaitController(ctx, remedy); err != nil {
			return err
		}
		if err := m.awaitSettings(ctx, config.ControllerDaemon, version); err != nil {
			return err
		}
		if err := m.awaitController(ctx, remedy); err != nil { // the settings may have restarted it
			return err
		}
	}
	return m.awaitAgent(ctx, version)
}

// replaceLostControllers drafts new addresses for the agent if it can reach none of its own, as after a controller has
// been renumbered. It keeps any others, which may be those of a second network.
func (m *Machine) replaceLostControllers(ctx context.Context, advertised []string) {
	own := m.config.Agent.Controllers
	usesSocket := slices.ContainsFunc(own, func(address string) bool { return strings.HasPrefix(address, config.SocketPrefix) })
	if !m.config.TLS.Enabled() || usesSocket || len(closedPorts(ctx, own)) < len(own) {
		return
	}
	m.draft.set("agent", "controllers", advertised, true)
}

// ask calls a controller with the machine's certificate.
func (m *Machine) ask(ctx context.Context) (*wire.GetSetupResponse, error) {
	credentials, err := m.credentials()
	if err != nil {
		return nil, withClock(err)
	}
	to, err := m.cluster.dial(credentials.Client())
	if err != nil {
		return nil, err
	}
	defer to.Close()
	return to.Setup(ctx)
}

// withClock adds what makes a valid certificate look expired, or not yet valid.
func withClock(err error) error {
	return fmt.Errorf("%w\nthis machine's clock reads %s; correct it if that is wrong", err, time.Now().UTC().Format(time.RFC3339))
}

func (m *Machine) enrol(ctx context.Context, token func() (string, error)) error {
	secret, err := token()
	pin, invalid := client.TokenPin(secret)
	if err := cmp.Or(err, invalid); err != nil {
		return err
	}
	text, _ := inputfile.ReadSmallText(m.Files.CA)
	roots, _ := pki.ReadCertificates(text) // a new machine has none
	if len(roots) > 0 && !slices.ContainsFunc(roots, func(c *x509.Certificate) bool { return strings.HasPrefix(pki.Fingerprint(c), pin) }) {
		return core.Errorf(core.Conflict, "the token is not from the CA in %s, so this machine belongs to another cluster: "+
			"check which one you mean to keep, and run \"rowel reset\" on the machines of the other", m.Files.CA)
	}
	q := enrol.Request{Controllers: m.cluster.Addresses, RetryTimeout: m.cluster.RetryTimeout, Token: secret, Role: pki.Agent, Names: m.names}
	if m.has(Controller) || m.hasData {
		q.Role = pki.Controller
	}
	mayBeEnrolled := exists(m.nextKeyFile()) // by an interrupted run
	if q.Key, err = m.nextKey(); err != nil {
		return err
	}
	err = m.enrolKey(ctx, q)
	if isRefused := core.KindOf(err) == core.Denied; isRefused && !mayBeEnrolled {
		_ = m.Disk.Remove(m.nextKeyFile()) // otherwise the next run uses it
	}
	return err
}

// enrolKey saves the certificate, or adds the remedy to a refusal.
func (m *Machine) enrolKey(ctx context.Context, q enrol.Request) error {
	enrolled, err := q.Do(ctx)
	switch {
	case enrol.IsOutOfScope(err):
		return fmt.Errorf("%w\nuse the command that \"rowel init\" printed for this machine, or give --name", err)
	case core.MessageOf(err).Code() != "":
		return fmt.Errorf("%w\n\"rowel init\" on a controller prints new tokens", err)
	case err != nil: // not a controller's answer
		return withClock(err)
	}
	if err := m.write(m.Files.CA, enrolled.GetAuthorities(), 0o644); err != nil {
		return err
	}
	return m.writeKeyPair(m.Files.Cert, m.Files.Key, enrolled.GetCertificate(), q.Key)
}

func (m *Machine) nextKeyFile() string { return m.Files.Key + ".next" }

// nextKey returns the key to enrol with. It is saved first, because a spent token accepts a repetition
// only with the same key.
func (m *Machine) nextKey() ([]byte, error) {
	if key, err := os.ReadFile(m.nextKeyFile()); err == nil {
		return key, nil
	}
	_, key, err := pki.NewKey()
	if err != nil {
		return nil, err
	}
	if err := m.publicDir(filepath.Dir(m.nextKeyFile())); err != nil {
		return nil, err
	}
	return key, m.Disk.Replace(m.nextKeyFile(), key, 0o600, command.Creator)
}

// check compares the machine with the cluster before anything starts.
func (m *Machine) check(ctx context.Context, setup *wire.GetSetupResponse) error {
	if skew := time.Since(setup.GetTime().AsTime()).Round(time.Second); skew.Abs() > maxSkew {
		return core.Errorf(core.Conflict, "wrong clock: this machine's differs from the controller's by %v; synchronize both, as with chrony, and repeat", skew)
	}
	if m.has(Login) && m.Holder.Role == pki.Agent && !setup.GetLoginNode() {
		return core.Errorf(core.Denied, `%s is not in rights.login_nodes: run "rowel init --login-nodes %[1]s" on a controller, and repeat`, m.Holder.Name)
	}
	ports := [][]string{setup.GetApiAddresses()}
	if m.has(Controller) {
		ports = append(ports, setup.GetRaftAddresses())
	}
	for _, addresses := range ports {
		closed := closedPorts(ctx, addresses)
		if len(closed) > len(addresses)/2 { // a minority may be down, or be what this machine replaces
			return errors.Join(closed...)
		}
		if len(closed) > 0 && m.has(Controller) {
			closed = closedPorts(ctx, slices.DeleteFunc(slices.Clone(addresses), isOfThisMachine))
		}
		for _, err := range closed {
			m.Warn(err.Error())
		}
	}
	if differing := differingUIDs(setup.GetUids()); len(differing) > 0 {
		m.Warn(fmt.Sprintf("differing UIDs: %.1000s; these users cannot use this machine until theirs are equal", strings.Join(differing, ", ")))
	}
	return nil
}

// dial connects within dialTimeout of the lookup of the host.
func dial(ctx context.Context, address string) (net.Conn, error) {
	dialer := client.Dialer{Dialer: net.Dialer{Timeout: dialTimeout}}
	return dialer.DialContext(ctx, "tcp", address)
}

func closedPorts(ctx context.Context, addresses []string) (closed []error) {
	for _, address := range addresses {
		conn, err := dial(ctx, address)
		if err == nil {
			_ = conn.Close()
			continue
		}
		closed = append(closed, core.Errorf(core.Unavailable, "cannot reach %s: %v; check that the name resolves, that its controller runs, "+
			"and that the firewall opens port %s", address, err, portOf(address)))
	}
	return closed
}

// differingUIDs lists the users with another UID first, and then those that this machine lacks.
func differingUIDs(uids map[string]string) []string {
	var other, missing []string
	for _, name := range slices.Sorted(maps.Keys(uids)) {
		if own, err := client.PatientAccounts().User(name); err != nil {
			missing = append(missing, fmt.Sprintf("%s has %s on the controller and no account here", name, uids[name]))
		} else if fmt.Sprint(own.UID) != uids[name] {
			other = append(other, fmt.Sprintf("%s has %s on the controller and %d here", name, uids[name], own.UID))
		}
	}
	return append(other, missing...)
}

// joinControllers drafts what a further controller needs to join, and to admit others.
func (m *Machine) joinControllers(setup *wire.GetSetupResponse) error {
	peers := setup.GetRaftAddresses()
	current := slices.ContainsFunc(m.config.Raft.Peers, func(peer string) bool { return slices.Contains(peers, peer) })
	m.draft.set("raft", "peers", peers, !current)
	m.draft.set("raft", "join_only", true, !current)
	keyFile := m.caKeyFile()
	if len(setup.GetCaKey()) == 0 {
		m.Warn("that controller has no join_dir, and so shares no CA key: set tls.ca_key here, or no certificate is renewed while this one leads")
		return nil
	}
	m.draft.set("tls", "ca_key", keyFile, true)
	if !exists(keyFile) { // during a CA rotation, the present one may be newer
		if err := m.write(keyFile, setup.GetCaKey(), 0o600); err != nil {
			return err
		}
	}
	return m.store(setup.GetFiles())
}
