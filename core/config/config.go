package config

import (
	"fmt"
	"time"

	"aead.dev/minisign"
)

// Config is everything that config.hcl can say. A value made by Default, Parse or Load
// may be changed afterwards, by flags for example; whoever does calls Check again. What
// follows from other keys (addresses to advertise, the spool directory) is a method, so
// that it follows the change too.
type Config struct {
	Name     string `hcl:"name"`
	DataDir  string `hcl:"data_dir"`
	Cluster  string `hcl:"cluster"`
	Insecure bool   `hcl:"insecure"`
	JoinDir  string `hcl:"join_dir"` // settings for joining machines; with it, joining controllers also get TLS.CAKey

	// SharedSettings has a controller or an agent take the keys that this file does not set from the cluster.
	SharedSettings bool `hcl:"shared_settings"`

	TLS       TLS       `hcl:"tls"`
	OIDC      OIDC      `hcl:"oidc"`
	API       API       `hcl:"api"`
	Raft      Raft      `hcl:"raft"`
	Probes    Listener  `hcl:"probes"`
	Metrics   Listener  `hcl:"metrics"`
	Log       Log       `hcl:"log"`
	Agent     Agent     `hcl:"agent"`
	Hooks     Hooks     `hcl:"hooks"`
	Plugins   Plugins   `hcl:"plugins"`
	Scheduler Scheduler `hcl:"scheduler"`
	Jobs      Jobs      `hcl:"jobs"`
	Health    Health    `hcl:"health"`
	Mail      Mail      `hcl:"mail"`

	Accounting Accounting `hcl:"accounting"`
	Web        Web        `hcl:"web"`
	Containers Containers `hcl:"containers"`

	Reconfigure Reconfigure `hcl:"reconfigure"`
	Backup      Backup      `hcl:"backup"`

	Seeds    []Seed    `hcl:"plugin"`
	Commands []Command `hcl:"command"`

	source source // where each key was set; empty for a Config that no file made
}

// TLS names the PEM files by which this process is known and knows others: CA, Cert and Key,
// or none for a process that speaks in the clear.
type TLS struct {
	CA   string `hcl:"ca"`
	Cert string `hcl:"cert"`
	Key  string `hcl:"key"`
	// CAKey lets a controller sign certificates: for machines that join, and to renew them.
	CAKey string `hcl:"ca_key"`
	// Lifetime is that of the certificates which a controller signs; 0: a year, or on renewal the present lifetime.
	Lifetime time.Duration `hcl:"lifetime"`
	// ManualRenewal turns automatic renewal off, for certificates that another system manages.
	ManualRenewal bool `hcl:"manual_renewal"`
	// JoinTokenFile holds the join token with which an agent enrols itself. With it, CA, Cert and Key are optional.
	JoinTokenFile string `hcl:"join_token_file"`
}

// Enabled reports whether the process speaks TLS.
func (t TLS) Enabled() bool { return t != TLS{} }

// API is where clients and agents reach the controller. Listen and Advertise are empty when
// they follow from other keys: use ListenAPI and AdvertiseAPI.
type API struct {
	Listen    string `hcl:"listen"`
	Advertise string `hcl:"advertise"`

	LoginTokenLife time.Duration `hcl:"login_token_life"` // 0: login nodes create no tokens
}

// Raft is this replica's place among the controllers. Listen and Advertise are empty when
// they follow from other keys: use ListenRaft and AdvertiseRaft. BootstrapExpect is 0 for all peers and this one.
type Raft struct {
	Listen            string        `hcl:"listen"`
	Advertise         string        `hcl:"advertise"`
	Peers             []string      `hcl:"peers"`
	BootstrapExpect   int           `hcl:"bootstrap_expect"`
	HeartbeatTimeout  time.Duration `hcl:"heartbeat_timeout"`
	ElectionTimeout   time.Duration `hcl:"election_timeout"`
	SnapshotThreshold int           `hcl:"snapshot_threshold"` // log entries
	SnapshotInterval  time.Duration `hcl:"snapshot_interval"`
	SnapshotSize      Size          `hcl:"snapshot_size"` // of the log
	TrailingLogs      int           `hcl:"trailing_logs"` // log entries
	StallTimeout      time.Duration `hcl:"stall_timeout"`
	DiskReserve       Size          `hcl:"disk_reserve"`       // 0: none
	JoinOnly          bool          `hcl:"join_only"`          // never makes a cluster
	StabilizationTime time.Duration `hcl:"stabilization_time"` // before a new replica gets a vote
	CleanupDeadAfter  time.Duration `hcl:"cleanup_dead_after"` // 0: never
	OnRemoved         string        `hcl:"on_removed"`         // exit, wait, rejoin
}

// What a controller does once it is no longer a member.
const (
	OnRemovedExit = "exit"
	OnRemovedWait = "wait"
	// OnRemovedRejoin exits too. The next start sets the data aside, and joins as a new member.
	OnRemovedRejoin = "rejoin"
)

// Listener is a port that can be switched off: probes, metrics.
type Listener struct {
	Enabled bool   `hcl:"enabled"`
	Listen  string `hcl:"listen"`
	Pprof   bool   `hcl:"pprof"` // serve Go profiles; only valid for metrics
}

// Log says how much is logged to standard error, and in which form.
type Log struct {
	Level  string `hcl:"level"`  // trace, debug, info, warn, error
	Format string `hcl:"format"` // text, json
}

// SocketPrefix starts the address of a controller on this machine that is reached over
// the Unix socket in its data directory: "unix:/var/lib/rowel/rowel.sock".
const SocketPrefix = "unix:"

// Agent is what a compute node says of itself. Zero CPUs and Memory mean what the
// machine has. SpoolDir is empty when it follows data_dir: use Config.Spool.
type Agent struct {
	Controllers []string          `hcl:"controllers"`
	Discover    bool              `hcl:"discover"` // also use the controllers that the cluster names
	Labels      map[string]string `hcl:"labels"`
	SpoolDir    string            `hcl:"spool_dir"`
	CPUs        int               `hcl:"cpus"`
	Memory      Size              `hcl:"memory"`
	Gres        string            `hcl:"gres"`           // empty: the machine's GPUs; "none"
	KillWait    time.Duration     `hcl:"kill_wait"`      // from SIGTERM to SIGKILL
	TmpDir      string            `hcl:"tmp_dir"`        // of jobs; empty: /var/tmp
	Groups      string            `hcl:"control_groups"` // empty: as auto, but a root agent that cannot limit memory takes no jobs
	MaxProcs    int               `hcl:"max_processes"`  // of one job; 0: any number
	MaxOutput   Size              `hcl:"max_output"`     // in the spool; 0: any

	UnkillableTimeout time.Duration `hcl:"unkillable_timeout"` // from SIGKILL to draining the node

	ReservedCPUs   string `hcl:"reserved_cpus"` // a list such as "0-1"
	ReservedMemory Size   `hcl:"reserved_memory"`
	GPUVendor      string `hcl:"gpu_vendor"`   // empty: detected
	IsolateGPUs    *bool  `hcl:"isolate_gpus"` // nil: where cgroups allow it
	GPUUUIDs       bool   `hcl:"gpu_uuids"`
	HardwareRoot   string `hcl:"hardware_root"` // contains sys and proc; empty: /

	PrivateDirs    []string `hcl:"private_dirs"`     // see ParsePrivateDir
	PrivateBaseDir string   `hcl:"private_base_dir"` // empty: TmpDir
	PrivateKeep    []string `hcl:"private_keep"`     // paths below PrivateDirs that stay the node's
	IMEXChannels   int      `hcl:"imex_channels"`    // 0: jobs get none of their own

	GPULinks         []string      `hcl:"gpu_links"`          // see ParseGPULinks; empty: detected
	GPUUsage         []string      `hcl:"gpu_usage"`          // names of commands; nil: the built-in ones
	GPUUsageInterval time.Duration `hcl:"gpu_usage_interval"` // 0: the agent's default

	DirectLinks bool   `hcl:"direct_links"` // false: step traffic uses the relay through the leader
	Listen      string `hcl:"listen"`       // for direct links; empty: automatic
	Advertise   string `hcl:"advertise"`    // empty: the listener's address

	LoginOnly bool   `hcl:"login_only"` // only serve the socket: do not register, and run no jobs
	Socket    string `hcl:"socket"`     // for local users; empty: the default path; NoSocket
}

// NoSocket as Agent.Socket leaves only the socket in the spool directory, which the node's jobs use.
const NoSocket = "none"

// Hooks are programs that a node's operator has run around jobs, each an absolute path or
// empty. Prolog and Epilog have a line for each program, directory or glob pattern; a file gives them as a list.
type Hooks struct {
	Prolog     string        `hcl:"prolog"`
	Epilog     string        `hcl:"epilog"`
	TaskProlog string        `hcl:"task_prolog"`
	TaskEpilog string        `hcl:"task_epilog"`
	Timeout    time.Duration `hcl:"timeout"` // of each

	AtAllocation bool `hcl:"at_allocation"` // run the prolog when a job gets the node, not before its first task there
	Serial       bool `hcl:"serial"`        // run one prolog or epilog at a time
}

// What agents do about control groups.
const (
	GroupsAuto     = "auto"
	GroupsOff      = "off"
	GroupsRequired = "required"
)

// Plugins bounds every guest, and names the policy of this controller if it is not the
// embedded one.
type Plugins struct {
	Policy   string        `hcl:"policy"` // path of a .wasm file, or empty
	Memory   Size          `hcl:"memory"`
	Fuel     int           `hcl:"fuel"`      // of one call, in millions of units
	Deadline time.Duration `hcl:"deadline"`  // of one call
	Answer   Size          `hcl:"answer"`    // of a policy
	Verdict  Size          `hcl:"verdict"`   // of a check or an admission rule
	LogLines int           `hcl:"log_lines"` // of one plugin in a minute
	LogBurst int           `hcl:"log_burst"` // of these in one call
	Strikes  int           `hcl:"strikes"`   // until the circuit opens

	ActionsPerMinute int `hcl:"actions_per_minute"` // of one automation

	// TrustedKeys are minisign's public keys, of which one must have signed a plugin that
	// is installed or loaded; none: signatures are not asked for. Keys reads them.
	TrustedKeys []string `hcl:"trusted_keys"`
}

// Keys returns TrustedKeys, which Check has found to be such.
func (p Plugins) Keys() ([]minisign.PublicKey, error) {
	var keys []minisign.PublicKey
	for _, text := range p.TrustedKeys {
		var key minisign.PublicKey
		if err := key.UnmarshalText([]byte(text)); err != nil {
			return nil, fmt.Errorf("invalid minisign public key %.80q: copy the second line of its .pub file", text)
		}
		keys = append(keys, key)
	}
	return keys, nil
}

// Reconfigure says what "scontrol reconfigure" reads besides the leader's configuration file.
type Reconfigure struct {
	SlurmConf string `hcl:"slurm_conf"` // an absolute path; empty: the specification follows no slurm.conf
}

// Backup has the settings of "rowel backup save" on a controller.
type Backup struct {
	Pipe          string   `hcl:"pipe"`           // the default of --pipe for scheduled backups; empty: none
	KeptElsewhere []string `hcl:"kept_elsewhere"` // absolute paths of files and directories that no backup is expected to have

	PublicKeyFile string `hcl:"public_key_file"` // has the public half of the recovery key; empty: recovery.pub in JoinDir
}

// Seed is a plugin that a new cluster starts with. In the file it is a block of its
// own, plugin "NAME" { ... }.
type Seed struct {
	Name   string   `hcl:"name,label"` // what the plugin must call itself
	File   string   `hcl:"file"`       // path of the .wasm; a signature lies beside it as .minisig
	Config JSON     `hcl:"config"`     // empty: none
	Grants []string `hcl:"grants"`
}

// JSON is a value of any shape, as compact JSON.
type JSON string

// Scheduler bounds one scheduling cycle.
type Scheduler struct {
	MaxJobsPerCycle int `hcl:"max_jobs_per_cycle"`
}

// Jobs bounds what the replicated state keeps of jobs.
type Jobs struct {
	Retention time.Duration `hcl:"retention"` // of terminal jobs; then history alone has them
	MaxScript Size          `hcl:"max_script"`

	MaxQueued      int  `hcl:"max_queued"`       // unfinished jobs, counting each array element; 0: unlimited
	MaxQueuedBytes Size `hcl:"max_queued_bytes"` // their scripts, arguments and environments as submitted; 0: unlimited
}

// Accounting says how long the history of jobs is kept, and where besides.
type Accounting struct {
	MaxAge   time.Duration `hcl:"max_age"`  // since a job's end; 0: any
	MaxSize  Size          `hcl:"max_size"` // of what a controller keeps; 0: any
	Postgres Postgres      `hcl:"postgres"`
}

// Postgres is a PostgreSQL database that gets the history of jobs too.
type Postgres struct {
	DSN string `hcl:"dsn"` // as libpq takes it; empty: there is none
}

// Health says when a silent node is down.
type Health struct {
	DownAfter     time.Duration `hcl:"down_after"`
	RebootTimeout time.Duration `hcl:"reboot_timeout"`
}

// Mail says how people hear of their jobs.
type Mail struct {
	Program string        `hcl:"program"` // an absolute path; empty: no mail is sent
	Timeout time.Duration `hcl:"timeout"` // of each call
}

// Default returns the configuration of an empty file. The name is the host name,
// "localhost" if the machine does not know it.
func Default() *Config {
	return &Config{
		Name:    hostName(),
		DataDir: "/var/lib/rowel",
		Cluster: "rowel",
		Raft: Raft{
			HeartbeatTimeout:  500 * time.Millisecond,
			ElectionTimeout:   500 * time.Millisecond,
			SnapshotThreshold: 16384,
			SnapshotInterval:  30 * time.Second,
			SnapshotSize:      64 * MiB,
			TrailingLogs:      10240,
			StallTimeout:      5 * time.Second,
			DiskReserve:       128 * MiB,
			StabilizationTime: 10 * time.Second,
			OnRemoved:         OnRemovedExit,
		},
		Probes:  Listener{Enabled: true, Listen: ":6823"},
		Metrics: Listener{Enabled: true, Listen: "127.0.0.1:6822"},
		Log:     Log{Level: "info", Format: "text"},
		Agent:   Agent{KillWait: 30 * time.Second, UnkillableTimeout: time.Minute, MaxProcs: 16384, MaxOutput: 4 * GiB, DirectLinks: true},
		Hooks:   Hooks{Timeout: time.Minute},
		Plugins: Plugins{
			Memory: 256 * MiB, Fuel: 20_000, Deadline: 5 * time.Second, Answer: 32 * MiB, Verdict: 64 * KiB, LogLines: 600,
			LogBurst: 100, Strikes: 3, ActionsPerMinute: 600,
		},
		Scheduler: Scheduler{MaxJobsPerCycle: 10_000},
		OIDC:      OIDC{UserClaim: "preferred_username"},
		Jobs:      Jobs{Retention: time.Hour, MaxScript: 4 * MiB, MaxQueued: 5_000_000, MaxQueuedBytes: 64 * GiB},
		Health:    Health{DownAfter: time.Minute, RebootTimeout: 10 * time.Minute},
		Mail:      Mail{Timeout: 30 * time.Second},

		Accounting: Accounting{MaxSize: 8 * GiB},
		Containers: Containers{CacheSize: 100 * GiB, StallTimeout: 30 * time.Second, Scope: "job", DataDir: "/var/tmp"},
	}
}
