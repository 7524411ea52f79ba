package config

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
	"unicode"

	"github.com/rowelhq/rowel/core"
)

// Bounds on what the file may ask for.
const (
	maxGuestMemory = 4 * GiB                  // what a wasm32 module can address
	maxScript      = core.MaxPayloadBytes / 2 // leaves as much for the environment
	minTimeout     = 5 * time.Millisecond     // hashicorp/raft refuses less
	minCleanup     = 10 * time.Second         // a controller restarts in less
)

// Check reports everything wrong with the configuration whatever the role. Parse has
// done so already: it is for who changed a Config afterwards. The error is Problems.
func (c *Config) Check() error { return c.check(nil).err() }

// checker collects problems and knows where each key was set.
type checker struct {
	*Config
	problems Problems
}

// check appends to the problems that decoding found.
func (c *Config) check(found Problems) Problems {
	k := checker{Config: c, problems: found}
	k.identity()
	k.oidc()
	k.web()
	k.listeners()
	k.raft()
	k.agent()
	k.mounts()
	k.hooks()
	k.containers()
	k.commands()
	k.limits()
	k.seeds()
	k.oneOf("log.level", c.Log.Level, "trace", "debug", "info", "warn", "error")
	k.oneOf("log.format", c.Log.Format, "text", "json")
	return k.problems
}

func (k *checker) addf(key, format string, args ...any) {
	k.problems.add(k.source.at(key), key, format, args...)
}

// sound says whether nothing is wrong so far with any of the keys. A rule between keys
// asks it first: what follows from a reported problem is not reported again.
func (k *checker) sound(keys ...string) bool {
	return !slices.ContainsFunc(k.problems, func(p Problem) bool { return slices.Contains(keys, p.Key) })
}

func (k *checker) identity() {
	if core.ValidateNodeName(k.Name) != nil {
		k.addf("name", "%.80q must have 1 to 63 letters, digits, '-', '_' or '.'%s", k.Name, k.unset("name", "the host name"))
	}
	if core.ValidateNodeName(k.Cluster) != nil {
		k.addf("cluster", "%.80q must have 1 to 63 letters, digits, '-', '_' or '.'", k.Cluster)
	}
	k.notEmpty("data_dir", k.DataDir)
	switch t := k.TLS; {
	case t.JoinTokenFile != "" && t.ManualRenewal:
		k.addf("tls.manual_renewal", "conflicts with tls.join_token_file: an agent that enrols itself also renews")
	case t.Lifetime != 0 && t.Lifetime < 10*time.Second:
		k.addf("tls.lifetime", "must be at least 10s")
	case t.Enabled() && (t.JoinTokenFile == "" || t.Cert != "" || t.Key != "") && (t.CA == "" || t.Cert == "" || t.Key == ""):
		k.addf("tls", "requires ca, cert and key: create them with rowel tls init and rowel tls issue")
	case t.Enabled() && k.Insecure:
		k.addf("insecure", "conflicts with the tls block: remove one of them")
	case k.SharedSettings && !t.Enabled():
		k.addf("shared_settings", "requires the tls block, because these settings name programs that run as root")
	}
}

// unset explains where a wrong value came from if no file set it.
func (k *checker) unset(key, origin string) string {
	if _, set := k.source.keys[key]; set {
		return ""
	}
	return "; it is " + origin + ": set " + key
}

func (k *checker) listeners() {
	if k.Probes.Pprof {
		k.addf("probes.pprof", "profiles are served only on the metrics port: set metrics.pprof")
	}
	if k.Metrics.Pprof && !k.Metrics.Enabled {
		k.addf("metrics.pprof", "requires metrics.enabled = true")
	}
	ports := map[string]string{}
	for _, l := range []struct {
		key, address string
		enabled      bool
	}{
		{"api.listen", k.ListenAPI(), true},
		{"raft.listen", k.ListenRaft(), true},
		{"probes.listen", k.Probes.Listen, k.Probes.Enabled},
		{"metrics.listen", k.Metrics.Listen, k.Metrics.Enabled},
		{"agent.listen", cmp.Or(k.Agent.Listen, ":0"), k.Agent.DirectLinks},
	} {
		if err := checkListen(l.address); err != nil {
			k.addf(l.key, "%v", err)
			continue
		}
		_, port, _ := net.SplitHostPort(l.address)
		if first, taken := ports[l.address]; taken && l.enabled && port != "0" {
			k.addf(l.key, "%q is already used by %s: choose another port", l.address, first)
		} else if l.enabled {
			ports[l.address] = l.key
		}
	}
	k.address("api.advertise", k.API.Advertise)
	k.address("raft.advertise", k.Raft.Advertise)
	k.address("agent.advertise", k.Agent.Advertise)
}

// address checks where somebody else connects to; empty means not set.
func (k *checker) address(key, address string) {
	if address == "" {
		return
	}
	if err := checkDial(address); err != nil {
		k.addf(key, "%v", err)
	}
}

func (k *checker) raft() {
	r := k.Raft
	k.addresses("raft.peers", r.Peers)
	founders := len(r.Peers)
	if !slices.Contains(r.Peers, k.AdvertiseRaft()) {
		founders++
	}
	switch {
	case r.BootstrapExpect < 0:
		k.addf("raft.bootstrap_expect", "must be 1 or more, not %d; omit it to expect all peers and this controller", r.BootstrapExpect)
	case r.JoinOnly && r.BootstrapExpect > 0:
		k.addf("raft.bootstrap_expect", "the value %d conflicts with raft.join_only: remove one of them", r.BootstrapExpect)
	case k.sound("raft.peers", "raft.advertise", "raft.listen") && r.BootstrapExpect > founders:
		k.addf("raft.bootstrap_expect", "expects %d controllers, but raft.peers and this controller make %d: list all controllers in raft.peers", r.BootstrapExpect, founders)
	}
	k.atLeast("raft.heartbeat_timeout", r.HeartbeatTimeout, minTimeout)
	k.atLeast("raft.election_timeout", r.ElectionTimeout, minTimeout)
	if k.sound("raft.heartbeat_timeout", "raft.election_timeout") && r.ElectionTimeout < r.HeartbeatTimeout {
		k.addf("raft.election_timeout", "%v is shorter than raft.heartbeat_timeout, %v: make it at least as long", r.ElectionTimeout, r.HeartbeatTimeout)
	}
	k.positive("raft.snapshot_threshold", r.SnapshotThreshold)
	k.atLeast("raft.snapshot_interval", r.SnapshotInterval, time.Second)
	k.between("raft.snapshot_size", r.SnapshotSize, MiB, TiB)
	k.positive("raft.trailing_logs", r.TrailingLogs)
	k.atLeast("raft.stall_timeout", r.StallTimeout, minTimeout)
	k.atLeast("raft.stabilization_time", r.StabilizationTime, minTimeout)
	if r.CleanupDeadAfter != 0 {
		k.atLeast("raft.cleanup_dead_after", r.CleanupDeadAfter, minCleanup)
	}
	k.oneOf("raft.on_removed", r.OnRemoved, OnRemovedExit, OnRemovedWait, OnRemovedRejoin)
	k.between("raft.disk_reserve", r.DiskReserve, 0, TiB)
}

func (k *checker) agent() {
	k.addresses("agent.controllers", withoutSockets(k.Agent.Controllers))
	for _, name := range slices.Sorted(maps.Keys(k.Agent.Labels)) {
		if core.ValidateNodeName(name) != nil {
			k.addf("agent.labels", "label %.80q must have 1 to 63 letters, digits, '-', '_' or '.'", name)
		}
		if value := k.Agent.Labels[name]; len(value) > core.MaxNameBytes || strings.ContainsFunc(value, unicode.IsControl) {
			k.addf("agent.labels", "the value of %.80q must have at most %d bytes and no control characters", name, core.MaxNameBytes)
		}
	}
	if k.Agent.CPUs < 0 || k.Agent.CPUs > core.MaxCPUsPerTask {
		k.addf("agent.cpus", "must be from 1 to %d, or 0 to detect it, not %d", core.MaxCPUsPerTask, k.Agent.CPUs)
	}
	if socket := k.Agent.Socket; socket == NoSocket && k.Agent.LoginOnly {
		k.addf("agent.socket", "cannot be %q with agent.login_only: the agent would have nothing to do", NoSocket)
	} else if socket != "" && socket != NoSocket && !filepath.IsAbs(socket) {
		k.addf("agent.socket", "must be an absolute path or %q, not %.80q", NoSocket, socket)
	}
	if k.Agent.UnkillableTimeout <= 0 {
		k.addf("agent.unkillable_timeout", "must be positive, not %v", k.Agent.UnkillableTimeout)
	}
	if k.Agent.KillWait < 0 {
		k.addf("agent.kill_wait", "must not be negative, got %v", k.Agent.KillWait)
	}
	if _, err := core.ParseGres(k.Agent.Gres); err != nil {
		k.addf("agent.gres", "%v", err)
	}
	if _, err := core.ParseCPUList(k.Agent.ReservedCPUs); err != nil {
		k.addf("agent.reserved_cpus", "%v", err)
	}
	if k.Agent.GPUVendor != "" {
		k.oneOf("agent.gpu_vendor", k.Agent.GPUVendor, "nvidia", "amd", "intel")
	}
	if _, err := ParseGPULinks(k.Agent.GPULinks); err != nil {
		k.addf("agent.gpu_links", "%v", err)
	}
	if isolates := k.Agent.IsolateGPUs; isolates != nil && *isolates && k.Agent.Groups == GroupsOff {
		k.addf("agent.isolate_gpus", "requires cgroups, but agent.control_groups is off")
	}
	if k.Agent.Groups != "" {
		k.oneOf("agent.control_groups", k.Agent.Groups, GroupsAuto, GroupsOff, GroupsRequired)
	}
	if k.Agent.MaxProcs < 0 {
		k.addf("agent.max_processes", "must be positive, or 0 for no limit, not %d", k.Agent.MaxProcs)
	}
}

func (k *checker) hooks() {
	for _, hook := range []struct{ key, path string }{
		{"hooks.prolog", k.Hooks.Prolog},
		{"hooks.epilog", k.Hooks.Epilog},
		{"hooks.task_prolog", k.Hooks.TaskProlog},
		{"hooks.task_epilog", k.Hooks.TaskEpilog},
	} {
		for path := range strings.SplitSeq(hook.path, "\n") {
			if hook.path != "" && !filepath.IsAbs(path) {
				k.addf(hook.key, "%.80q is not an absolute path", path)
			}
		}
	}
	k.atLeast("hooks.timeout", k.Hooks.Timeout, time.Second)
}

func (k *checker) limits() {
	k.between("plugins.memory", k.Plugins.Memory, MiB, maxGuestMemory)
	k.positive("plugins.fuel", k.Plugins.Fuel)
	k.atLeast("plugins.deadline", k.Plugins.Deadline, time.Millisecond)
	k.between("plugins.answer", k.Plugins.Answer, MiB, maxGuestMemory)
	k.between("plugins.verdict", k.Plugins.Verdict, KiB, maxGuestMemory)
	k.positive("plugins.log_lines", k.Plugins.LogLines)
	k.positive("plugins.log_burst", k.Plugins.LogBurst)
	k.positive("plugins.strikes", k.Plugins.Strikes)
	k.positive("plugins.actions_per_minute", k.Plugins.ActionsPerMinute)
	if _, err := k.Plugins.Keys(); err != nil {
		k.addf("plugins.trusted_keys", "%v", err)
	}
	k.positive("scheduler.max_jobs_per_cycle", k.Scheduler.MaxJobsPerCycle)
	k.atLeast("jobs.retention", k.Jobs.Retention, time.Second)
	if age := k.Accounting.MaxAge; age != 0 && age < k.Jobs.Retention && k.sound("jobs.retention") {
		k.addf("accounting.max_age", `%v is shorter than jobs.retention, %v: raise it, or use "0s" to keep jobs forever`, age, k.Jobs.Retention)
	}
	if k.Accounting.MaxSize != 0 {
		k.between("accounting.max_size", k.Accounting.MaxSize, MiB, 1<<50)
	}
	k.between("jobs.max_script", k.Jobs.MaxScript, KiB, maxScript)
	if k.Jobs.MaxQueued < 0 {
		k.addf("jobs.max_queued", "must be a number of jobs, or 0 for no limit, not %d", k.Jobs.MaxQueued)
	}
	k.between("jobs.max_queued_bytes", k.Jobs.MaxQueuedBytes, 0, 1<<50)
	k.atLeast("health.down_after", k.Health.DownAfter, time.Second)
	k.atLeast("health.reboot_timeout", k.Health.RebootTimeout, time.Second)
	if k.Mail.Program != "" && !filepath.IsAbs(k.Mail.Program) {
		k.addf("mail.program", "%.80q is not an absolute path", k.Mail.Program)
	}
	k.atLeast("mail.timeout", k.Mail.Timeout, time.Second)
	if path := k.Reconfigure.SlurmConf; path != "" && !filepath.IsAbs(path) {
		k.addf("reconfigure.slurm_conf", "%.80q is not an absolute path", path)
	}
	if path := k.Backup.PublicKeyFile; path != "" && !filepath.IsAbs(path) {
		k.addf("backup.public_key_file", "%.80q is not an absolute path", path)
	}
	for _, path := range k.Backup.KeptElsewhere {
		if !filepath.IsAbs(path) {
			k.addf("backup.kept_elsewhere", "%.80q is not an absolute path", path)
		}
	}
}

// seeds checks what can be known of seeds without reading them: their files are needed
// once, when the cluster is made.
func (k *checker) seeds() {
	for i, seed := range k.Seeds {
		key := "plugin." + seed.Name
		if !seedName().MatchString(seed.Name) {
			k.addf(key, "invalid plugin name %.80q: use at most 63 lower-case letters, digits and '-'", seed.Name)
		}
		if slices.ContainsFunc(k.Seeds[:i], func(s Seed) bool { return s.Name == seed.Name }) {
			continue // decoding has said so
		}
		if seed.File == "" {
			k.addf(key+".file", "must name the plugin's .wasm file")
		}
		if len(seed.Config) > core.MaxPluginConfigBytes {
			k.addf(key+".config", "has %d bytes as JSON, the limit is %d", len(seed.Config), core.MaxPluginConfigBytes)
		}
	}
}

var seedName = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^[a-z0-9][a-z0-9-]{0,62}$`)
})

// withoutSockets leaves out the addresses that are a Unix socket's, "unix:/path".
func withoutSockets(list []string) []string {
	return slices.DeleteFunc(slices.Clone(list), func(address string) bool { return strings.HasPrefix(address, SocketPrefix+"/") })
}

func (k *checker) addresses(key string, list []string) {
	for i, address := range list {
		if err := checkDial(address); err != nil {
			k.addf(key, "%v", err)
		} else if slices.Contains(list[:i], address) {
			k.addf(key, "lists %q twice: list each controller once", address)
		}
	}
}

func (k *checker) notEmpty(key, value string) {
	if value == "" || strings.ContainsFunc(value, unicode.IsControl) {
		k.addf(key, "must not be empty or have control characters")
	}
}

func (k *checker) positive(key string, n int) {
	if n < 1 {
		k.addf(key, "must be 1 or more, not %d", n)
	}
}

func (k *checker) atLeast(key string, d, least time.Duration) {
	if d < least {
		k.addf(key, "must be %v or longer, not %v", least, d)
	}
}

func (k *checker) between(key string, size, least, most Size) {
	if size < least || size > most {
		k.addf(key, "must be from %v to %v, not %v", least, most, size)
	}
}

func (k *checker) oneOf(key, value string, valid ...string) {
	if slices.Contains(valid, value) {
		return
	}
	remedy := "valid values are " + strings.Join(valid, ", ")
	if near := nearest(value, valid); near != "" {
		remedy = "did you mean " + near + "?"
	}
	k.addf(key, "invalid value %.80q: %s", value, remedy)
}

// checkListen checks host:port where the host may be empty and port 0 means any free one.
func checkListen(address string) error {
	if err := checkPort(address); err != nil {
		return fmt.Errorf("%.80q %w: write host:port, or :port for every interface", address, err)
	}
	return nil
}

// checkDial checks host:port where both are needed.
func checkDial(address string) error {
	if err := checkPort(address); err != nil {
		return fmt.Errorf("%.80q %w: write host:port", address, err)
	}
	switch host, port, _ := net.SplitHostPort(address); {
	case host == "":
		return fmt.Errorf("%q has no host: other machines must be able to connect to it", address)
	case port == "0":
		return fmt.Errorf("%q has port 0: other machines must be able to connect to it", address)
	}
	return nil
}

// checkPort says what an address is not.
func checkPort(address string) error {
	host, port, err := net.SplitHostPort(address)
	if err != nil || len(host) > 253 || strings.ContainsFunc(host, notInHost) {
		return errors.New("is not an address")
	}
	if n, err := strconv.ParseUint(port, 10, 16); err != nil || strconv.FormatUint(n, 10) != port {
		return errors.New("has no valid port (0 to 65535)")
	}
	return nil
}

func notInHost(r rune) bool { return unicode.IsSpace(r) || unicode.IsControl(r) }
