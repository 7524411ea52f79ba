package setup

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/daemon/sharedconf"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/slurmimport"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/config"
	"github.com/rowelhq/rowel/core/inputfile"
	"github.com/rowelhq/rowel/core/pki"
)

// settings are the configuration files of an import, by name.
type settings map[string][]byte

func readSettings(dir string) (settings, error) {
	all := settings{}
	entries, err := os.ReadDir(dir)
	for _, entry := range entries {
		name := entry.Name()
		if agent, _ := filepath.Match("agent-*.hcl", name); err == nil && (agent || name == slurmimport.ControllerFile) {
			all[name], err = inputfile.ReadSmallText(filepath.Join(dir, name))
			_, invalid := config.Parse(filepath.Join(dir, name), all[name])
			err = cmp.Or(err, invalid)
		}
	}
	return all, err
}

// byNode returns the file of each node. The name "" has that of dynamic nodes, if there is exactly one.
func (s settings) byNode() (map[string]string, error) {
	files := map[string]string{}
	var dynamic []string
	for _, file := range slices.Sorted(maps.Keys(s)) {
		nodes := slurmimport.NodesOf(s[file])
		if len(nodes) == 0 && strings.HasPrefix(file, "agent-") {
			dynamic = append(dynamic, file)
		}
		for _, node := range nodes {
			if files[node] != "" {
				return nil, core.Errorf(core.Invalid, "both %s and %s are for node %s: remove the outdated file", files[node], file, node)
			}
			files[node] = file
		}
	}
	if len(dynamic) == 1 {
		files[""] = dynamic[0]
	}
	return files, nil
}

// store makes the settings those that this controller gives to joining machines.
func (m *Machine) store(s settings) error {
	dir := m.joinDir()
	m.draft.set("", "join_dir", dir, false)
	if err := m.publicDir(dir); err != nil {
		return err
	}
	old, _ := readSettings(dir) // invalid files are replaced too
	for _, name := range slices.Sorted(maps.Keys(old)) {
		if s[name] != nil {
			continue
		}
		if err := m.Disk.Remove(filepath.Join(dir, name)); err != nil {
			return err
		}
	}
	for _, name := range slices.Sorted(maps.Keys(s)) {
		if err := m.write(filepath.Join(dir, filepath.Base(name)), s[name], 0o600); err != nil {
			return err
		}
	}
	return nil
}

// shareSettings adds what a plan means for all controllers to the file that they get.
func (m *Machine) shareSettings(p Plan, s settings) (settings, error) {
	if !p.OpenMetrics && p.Rebuild == nil {
		return s, nil
	}
	text := s[slurmimport.ControllerFile]
	if p.Rebuild != nil { // the others have lost their own
		text = m.draft.Bytes()
	}
	shared, parsed, err := parseDraft(slurmimport.ControllerFile, text)
	if err != nil {
		return nil, err
	}
	if p.Rebuild != nil {
		shared.forgetMachine()
		shared.forgetListeners(parsed)
		shared.removeBlocks("agent", "tls")
		shared.Body().RemoveAttribute(followKey) // it requires the tls block, and each machine gets it when it joins
	}
	if p.OpenMetrics {
		address := ":" + portOf(m.config.Metrics.Listen)
		shared.set("metrics", "listen", address, true)
		m.draft.set("metrics", "listen", address, true)
	}
	all := settings{}
	maps.Copy(all, s)
	all[slurmimport.ControllerFile] = shared.Bytes()
	return all, nil
}

// configure drafts the settings of the machine's roles. port is that of a controller's API.
func (m *Machine) configure(s settings, controllers []string, port string) error {
	d, first := m.draft, !m.config.TLS.Enabled()
	d.set("", "cluster", m.Holder.Cluster, true)
	if m.Holder.Name != m.config.Name {
		d.set("", "name", m.Holder.Name, true)
	}
	d.set("tls", "ca", m.Files.CA, first)
	d.set("tls", "cert", m.Files.Cert, first)
	d.set("tls", "key", m.Files.Key, first)
	d.set("agent", "controllers", controllers, first)
	d.set("agent", "discover", true, first)
	if m.shares {
		d.set("", followKey, true, true)
	}
	if m.runsAgent() {
		d.set("agent", "login_only", !m.has(Node), true)
	}
	if m.Holder.Role == pki.Controller && m.has(Node) { // its route to a controller may be the loopback interface
		d.set("agent", "listen", ":6824", false)
	}
	if m.Advertise != "" {
		d.set("api", "advertise", net.JoinHostPort(m.Advertise, port), true)
		d.set("raft", "advertise", net.JoinHostPort(m.Advertise, portOf(m.config.ListenRaft())), true)
	}
	files, err := s.byNode()
	if err != nil {
		return err
	}
	if m.has(Controller) {
		d.set("api", "listen", ":"+port, port != portOf(m.config.ListenAPI()))
		if err := m.merge(s, slurmimport.ControllerFile, Controller); err != nil {
			return err
		}
	}
	if !m.has(Node) || len(files) == 0 {
		return nil
	}
	file := cmp.Or(files[m.Holder.Name], files[""])
	if file == "" && !m.shares {
		m.Warn(fmt.Sprintf("no imported file is for node %s: add its hooks and other settings to %s", m.Holder.Name, m.configFile()))
	}
	return m.merge(s, file, Node)
}

// mergedFile is a new imported file in the draft, with the path at which it is remembered.
type mergedFile struct {
	path string
	text []byte
}

// merge drafts the settings of an imported file in place of those that the last one has given a role.
func (m *Machine) merge(s settings, file, role string) error {
	from, given, err := parseDraft(file, s[file])
	if err != nil || s[file] == nil {
		return err
	}
	merged := s[file]
	if m.shares {
		m.dropShared(from, given, role)
		merged = from.Bytes()
	}
	path := m.etc(mergedName, role+".hcl")
	text, _ := inputfile.ReadSmallText(path) // without it, every present key counts as the administrator's
	if earlier, _, err := parseDraft(path, text); err == nil {
		m.draft.withdraw(earlier, from)
	}
	if !bytes.Equal(text, merged) {
		m.merged = append(m.merged, mergedFile{path, merged})
	}
	if kept := m.draft.merge(from); len(kept) > 0 {
		m.Warn(fmt.Sprintf("%s keeps its own %s: to use the values of %s, delete these keys and repeat", m.configFile(), strings.Join(kept, ", "), file))
	}
	return nil
}

// dropShared removes from an imported file what reaches this machine through the shared settings. The other keys of
// the controllers' file go through the configuration of the one that runs Init, which then shares them.
func (m *Machine) dropShared(from draft, given *config.Config, role string) {
	for _, key := range given.Shareable(config.ControllerDaemon | config.AgentDaemon) {
		if role != Controller || sharedconf.IsImported(key) || !m.contributes {
			sharedconf.Remove(from.Body(), key)
		}
	}
}

// rememberMerged first saves the configuration, because a key that has changed only to or from its default is not saved yet.
func (m *Machine) rememberMerged(configuration []byte) (err error) {
	if len(m.merged) > 0 {
		err = m.writeConfig(configuration)
	}
	for _, file := range m.merged {
		if err == nil {
			err = m.write(file.path, file.text, 0o600)
		}
	}
	return err
}

func portOf(address string) string {
	_, port, _ := net.SplitHostPort(address)
	return port
}

func hostOf(address string) string {
	host, _, _ := net.SplitHostPort(address)
	return host
}
