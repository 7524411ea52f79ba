package core

import (
	"slices"
	"strings"
	"time"
	"unicode/utf8"
)

// PluginKind is the type of a plugin.
type PluginKind string

// The kinds of plugin.
const (
	PluginPolicy    PluginKind = "policy"    // orders the queue and places jobs
	PluginCheck     PluginKind = "check"     // reports whether a node is healthy
	PluginAdmission PluginKind = "admission" // accepts, rejects or amends submissions

	// From feature level 5.
	PluginGate       PluginKind = "gate"       // a scheduling rule: orders jobs, defers them or filters nodes for every policy
	PluginAutomation PluginKind = "automation" // reacts to events with actions
)

// PluginKinds returns all kinds, in the order in which lists show them.
func PluginKinds() []PluginKind {
	return []PluginKind{PluginPolicy, PluginAdmission, PluginCheck, PluginGate, PluginAutomation}
}

// Title returns the kind as the manual calls it. Manifests, JSON and stored texts have the kind itself.
func (k PluginKind) Title() string {
	if k == PluginGate {
		return "rule"
	}
	return string(k)
}

// Known reports whether this version knows the kind.
func (k PluginKind) Known() bool { return slices.Contains(PluginKinds(), k) }

// The limits of plugin storage. Every controller holds all plugins in memory and in each snapshot.
const (
	MaxPlugins           = 200
	MaxPluginBytes       = 32 << 20  // of one module
	MaxPackedBytes       = 256 << 20 // of all modules together, compressed
	MaxPieceBytes        = 512 << 10 // of one UploadPiece, so that uploads do not delay other commands
	MaxUploads           = 4         // concurrent uploads
	MaxPluginConfigBytes = 64 << 10
	MaxPluginTextBytes   = 64 << 10 // description, schema, grants and signature together
	MaxPluginEvents      = 1000     // the older ones are dropped
	MaxUndo              = 8        // earlier activations kept for rollback
	UploadLife           = 10 * time.Minute
)

// Plugin is an installed WebAssembly module with its manifest. One from a View is shared and must not be
// changed.
type Plugin struct {
	Name         string
	Version      string
	Kind         PluginKind
	Description  string
	ConfigSchema string   // a JSON Schema; empty: it takes no configuration
	Grants       []string // that it requires
	OnFailure    string   // admission rule: allow or deny; health check: keep or drain
	SHA256       string   // of the module's bytes, hex
	Size         uint64   // of the module in bytes
	Signature    string   // in minisign format; empty: not signed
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
		return PluginRef{}, Refuse(Invalid, "plugin_reference_invalid", text)
	}
	return PluginRef{name, version}, nil
}

// Validate checks the plugin's metadata.
func (p *Plugin) Validate() error {
	if !p.Kind.Known() {
		return Refuse(Invalid, "plugin_kind_unknown", p.Ref(), p.Kind)
	}
	if p.Name == "" || p.Version == "" || len(p.Name)+len(p.Version) > MaxNameBytes || strings.ContainsAny(p.Name+p.Version, "@/\x00") {
		return Refuse(Invalid, "plugin_name_invalid", MaxNameBytes)
	}
	if !isSHA256(p.SHA256) {
		return Refuse(Invalid, "plugin_checksum_invalid", p.Ref(), p.SHA256)
	}
	if p.Size == 0 || p.Size > MaxPluginBytes {
		return Refuse(Exhausted, "plugin_too_large", p.Ref(), p.Size, MaxPluginBytes)
	}
	size := len(p.Description) + len(p.ConfigSchema) + len(p.OnFailure) + len(p.Signature)
	for _, grant := range p.Grants {
		size += len(grant)
	}
	if size > MaxPluginTextBytes {
		return Refuse(Exhausted, "plugin_metadata_too_large", p.Ref(), size, MaxPluginTextBytes)
	}
	return nil
}

// revisionDigits is how much of its checksum the version of a revision has.
const revisionDigits = 8

// AsRevision returns the plugin under a version of its own, such as 0.1.0+3f9a12bc, for a module that declares the same
// version as another.
func (p Plugin) AsRevision() Plugin {
	separator := "+"
	if strings.Contains(p.Version, "+") {
		separator = "."
	}
	p.Version += separator + p.SHA256[:revisionDigits]
	return p
}

// IsRevision reports whether the plugin's version is one of AsRevision.
func (p *Plugin) IsRevision() bool { return p.DeclaredVersion() != p.Version }

// DeclaredVersion returns the version in the plugin's manifest.
func (p *Plugin) DeclaredVersion() string {
	declared, hasDigits := strings.CutSuffix(p.Version, p.SHA256[:min(len(p.SHA256), revisionDigits)])
	if !hasDigits || p.SHA256 == "" || !strings.Contains(declared, "+") {
		return p.Version
	}
	return declared[:len(declared)-1]
}

// Activation is one version of a plugin in use, with its settings.
type Activation struct {
	PluginRef
	SHA256  string
	Config  string   // JSON; empty: none
	Grants  []string // that an operator gave it
	Routine Routine  // the schedule of a health check
	By      string
	At      time.Time
	Index   uint64 // log index of the activation, which identifies it

	// From feature level 5.
	OnFailure string // one of the kind's FailureModes; empty: the manifest's
	Position  uint32 // only in PluginSlot.Before: the position that a rollback restores; 0: unknown

	// From feature level 6. They last until a specification changes them, or another version is activated.
	Source string // see PluginUse
	Pinned bool   // the specification gives SHA256
}

// PluginSlot holds one active plugin at a time: the policy of a partition or of the cluster, or one admission
// rule or health check. An emptied slot is kept, for rollback. One from a View is shared and must not be
// changed.
type PluginSlot struct {
	Kind        PluginKind
	Name        string // policy: its partition, or empty for the cluster; other kinds: the plugin's name
	Position    uint32 // call order of admission rules and health checks, from 1
	Active      *Activation
	Before      []Activation // earlier activations for rollback, newest first
	ResetIndex  uint64       // log index of the last circuit breaker reset
	ModifyIndex uint64
}

// ShadowSlot names the slot of each kind whose plugin is called and reported on, but has no effect. It is used in
// place of a partition name, and is not a valid one. Kinds other than the policy have it from feature level 5.
const ShadowSlot = "~shadow"

// Title returns a description of the slot for messages.
func (s *PluginSlot) Title() string {
	switch {
	case s.Kind != PluginPolicy && s.Name == ShadowSlot:
		return "shadow " + string(s.Kind)
	case s.Kind != PluginPolicy:
		return string(s.Kind) + " " + s.Name
	case s.Name == "":
		return "policy of the cluster"
	case s.Name == ShadowSlot:
		return "shadow"
	}
	return "policy of partition " + s.Name
}

// PluginAction is an operator's action on a plugin.
type PluginAction string

// The actions in the plugin change history.
const (
	PluginInstalled   PluginAction = "install"
	PluginActivated   PluginAction = "activate"
	PluginDeactivated PluginAction = "deactivate"
	PluginRolledBack  PluginAction = "rollback"
	PluginRemoved     PluginAction = "remove"
	PluginReset       PluginAction = "reset"
	PluginsSeeded     PluginAction = "seed"
)

// PluginEvent is one entry of the plugin change history.
type PluginEvent struct {
	Number uint64 // consecutive, from 1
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
		return Refuse(Invalid, "plugin_config_not_utf8")
	}
	return nil
}
