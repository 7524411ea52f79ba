package core

import (
	"strings"
	"time"
	"unicode/utf8"
)

// PluginKind is what a plugin is for.
type PluginKind string

// The kinds of plugin.
const (
	PluginPolicy    PluginKind = "policy"    // orders the queue and places jobs
	PluginCheck     PluginKind = "check"     // judges a node
	PluginAdmission PluginKind = "admission" // lets submissions in
)

// Known reports whether this version knows the kind.
func (k PluginKind) Known() bool {
	return k == PluginPolicy || k == PluginCheck || k == PluginAdmission
}

// Bounds on what the replicated state keeps of plugins. Every controller has all of it
// in memory and in each snapshot.
const (
	MaxPlugins           = 200
	MaxPluginBytes       = 32 << 20  // of one module
	MaxPackedBytes       = 256 << 20 // of all modules, as they are kept: compressed
	MaxPieceBytes        = 512 << 10 // of one UploadPiece: others must get a word in between
	MaxUploads           = 4         // at once
	MaxPluginConfigBytes = 64 << 10
	MaxPluginTextBytes   = 64 << 10 // description, schema, grants and signature together
	MaxPluginEvents      = 1000     // the older ones are dropped
	MaxUndo              = 8        // activations that rollback can bring back
	UploadLife           = 10 * time.Minute
)

// Plugin is a .wasm file that was installed, as it describes itself. One that came out
// of a View is shared and must not be changed.
type Plugin struct {
	Name         string
	Version      string
	Kind         PluginKind
	Description  string
	ConfigSchema string   // a JSON Schema; empty: it takes no configuration
	Grants       []string // that it asks for
	OnFailure    string   // of an admission: allow, deny; of a check: keep, drain
	SHA256       string   // of the module's bytes, hex
	Size         uint64   // of the module in bytes
	Signature    string   // in minisign's form; empty: not signed
	InstalledBy  string
	InstalledAt  time.Time
}

// PluginRef names one version of a plugin.
type PluginRef struct{ Name, Version string }

// Ref returns the plugin's name and version.
func (p *Plugin) Ref() PluginRef { return PluginRef{p.Name, p.Version} }

// String returns "name@version".
func (r PluginRef) String() string { return r.Name + "@" + r.Version }

// ParsePluginRef reads "name@version", or returns an Invalid error.
func ParsePluginRef(text string) (PluginRef, error) {
	name, version, ok := strings.Cut(text, "@")
	if !ok || name == "" || version == "" {
		return PluginRef{}, Errorf(Invalid, "%.80q is no plugin's name and version: write NAME@VERSION, as rowel plugin list prints it", text)
	}
	return PluginRef{name, version}, nil
}

// Validate checks what the state keeps of a plugin beside its bytes.
func (p *Plugin) Validate() error {
	if !p.Kind.Known() {
		return Errorf(Invalid, "plugin %s is of kind %.40q, which this version does not know", p.Ref(), p.Kind)
	}
	if p.Name == "" || p.Version == "" || len(p.Name)+len(p.Version) > MaxNameBytes || strings.ContainsAny(p.Name+p.Version, "@/\x00") {
		return Errorf(Invalid, "a plugin has a name and a version, at most %d bytes together and without '@' and '/'", MaxNameBytes)
	}
	if len(p.SHA256) != 64 || strings.Trim(p.SHA256, "0123456789abcdef") != "" {
		return Errorf(Invalid, "plugin %s has the SHA-256 %.80q, which is none", p.Ref(), p.SHA256)
	}
	if p.Size == 0 || p.Size > MaxPluginBytes {
		return Errorf(Exhausted, "plugin %s has %d bytes, the limit is %d", p.Ref(), p.Size, MaxPluginBytes)
	}
	size := len(p.Description) + len(p.ConfigSchema) + len(p.OnFailure) + len(p.Signature)
	for _, grant := range p.Grants {
		size += len(grant)
	}
	if size > MaxPluginTextBytes {
		return Errorf(Exhausted, "plugin %s says %d bytes about itself, the limit is %d", p.Ref(), size, MaxPluginTextBytes)
	}
	return nil
}

// Activation is one version of a plugin at work.
type Activation struct {
	PluginRef
	SHA256  string
	Config  string   // JSON; empty: none
	Grants  []string // that an operator gave it
	Routine Routine  // of a check
	By      string
	At      time.Time
	Index   uint64 // of the log entry that made it: no two are the same
}

// PluginSlot is a place where one plugin at a time is at work: the policy of a
// partition or of the whole cluster, or one admission or check of their lists. A slot
// stays when it is emptied, so that what was there can come back. One that came out of
// a View is shared and must not be changed.
type PluginSlot struct {
	Kind        PluginKind
	Name        string // of a policy: its partition, empty for the cluster's; of the others: the plugin
	Position    uint32 // of admissions and checks: they are asked in ascending order, from 1
	Active      *Activation
	Before      []Activation // that rollback brings back, the last one first
	ResetIndex  uint64       // when an operator last closed the circuit
	ModifyIndex uint64
}

// ShadowSlot is the name of the slot whose policy is asked beside the one that decides, and never
// decides. It stands where a partition's name does, and no partition can have it.
const ShadowSlot = "~shadow"

// Title says what the slot is, for people.
func (s *PluginSlot) Title() string {
	switch {
	case s.Kind != PluginPolicy:
		return string(s.Kind) + " " + s.Name
	case s.Name == "":
		return "policy of the cluster"
	case s.Name == ShadowSlot:
		return "shadow"
	}
	return "policy of partition " + s.Name
}

// PluginAction is what an operator did to a plugin.
type PluginAction string

// What the history of plugins tells.
const (
	PluginInstalled   PluginAction = "install"
	PluginActivated   PluginAction = "activate"
	PluginDeactivated PluginAction = "deactivate"
	PluginRolledBack  PluginAction = "rollback"
	PluginRemoved     PluginAction = "remove"
	PluginReset       PluginAction = "reset"
	PluginsSeeded     PluginAction = "seed"
)

// PluginEvent is one line of the history of plugins.
type PluginEvent struct {
	Number uint64 // from 1, one after another
	Action PluginAction
	PluginRef
	SHA256    string
	Partition string
	Config    string
	Grants    []string
	By        string
	At        time.Time
}

// validateConfig checks the size and the encoding of a plugin's configuration.
func validateConfig(config string) error {
	if err := CheckPluginConfigSize([]byte(config)); err != nil {
		return err
	}
	if !utf8.ValidString(config) {
		return Errorf(Invalid, "the configuration is not valid UTF-8")
	}
	return nil
}
