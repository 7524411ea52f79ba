package core

import (
	"slices"
	"strings"
)

// BeginUpload starts a chunked upload of a plugin module, a snapshot or a data feed. An upload that is idle
// for UploadLife is dropped, and so is a snapshot upload when the next one begins. Result: nil.
type BeginUpload struct {
	Upload   string // ID chosen by the leader; for a module, its digest, so that a retry resumes the upload
	SHA256   string // of the module or the snapshot
	Packed   uint64 // upload size in bytes, after DEFLATE compression
	Snapshot bool   // a snapshot's state, for RestoreState
	Feed     bool   // a data feed, not compressed, for PutFeed
}

// UploadPiece appends a chunk to an upload. A repeated chunk is ignored. Result: nil.
type UploadPiece struct {
	Upload string
	Offset uint64
	Data   []byte // at most MaxPieceBytes
}

// InstallPlugin installs a complete upload as a plugin. If the same module is already installed, only its
// signature is updated, if it differs. Result: Installed.
type InstallPlugin struct {
	Upload string // consumed by the command
	Plugin Plugin // without InstalledAt
}

// Installed is the result of InstallPlugin.
type Installed struct{ Duplicate bool }

// RemovePlugin uninstalls a plugin that is not active. Result: nil.
type RemovePlugin struct {
	Plugin PluginRef
	By     string
}

// ActivatePlugin activates a plugin in place of the one in its slot. It is idempotent. Result: Activated.
type ActivatePlugin struct {
	Plugin    PluginRef
	Partition string // of policies; empty: the whole cluster; or ShadowSlot
	Config    string
	Grants    []string // those that the plugin requires; a health check can be given more
	Position  uint32   // of admission rules and health checks, from 1; 0: unchanged, or last
	Routine   Routine  // the schedule of a health check
	By        string
	OnFailure string // one of the kind's FailureModes; empty: the manifest's
}

// Command returns the command that repeats the activation. partition is as in ActivatePlugin.
func (a *Activation) Command(partition string) ActivatePlugin {
	return ActivatePlugin{
		Plugin: a.PluginRef, Partition: partition, Config: a.Config, Grants: a.Grants, Routine: a.Routine,
		OnFailure: a.OnFailure,
	}
}

// Validate makes the checks that need no cluster state.
func (c *ActivatePlugin) Validate() error {
	if err := validateConfig(c.Config); err != nil {
		return err
	}
	return c.Routine.Validate()
}

// Fits returns an error if the command cannot activate the plugin.
func (c *ActivatePlugin) Fits(p *Plugin) error {
	shadow, modes := c.Partition == ShadowSlot, p.Kind.FailureModes()
	switch {
	case c.OnFailure != "" && modes == nil:
		return Refuse(Invalid, "on_failure_unused", p.Ref(), p.Kind)
	case c.OnFailure != "" && !slices.Contains(modes, c.OnFailure):
		return Refuse(Invalid, "on_failure_invalid", c.OnFailure, p.Ref(), strings.Join(modes, " or "))
	case p.Kind != PluginPolicy && shadow && c.Position != 0:
		return Refuse(Invalid, "shadow_has_no_position", p.Ref())
	case p.Kind == PluginCheck && shadow && c.Routine.When == CheckIdle:
		return Refuse(Invalid, "shadow_needs_idle", p.Ref())
	case p.Kind == PluginCheck && c.Partition != "" && !shadow:
		return Refuse(Invalid, "check_in_partition", p.Ref(), c.Partition)
	case p.Kind != PluginPolicy && c.Partition != "" && !shadow:
		return Refuse(Invalid, "partition_needs_policy", p.Ref(), p.Kind)
	case p.Kind == PluginPolicy && c.Position != 0:
		return Refuse(Invalid, "position_for_policy", p.Ref())
	case p.Kind != PluginCheck && c.Routine != (Routine{}):
		return Refuse(Invalid, "schedule_needs_check", p.Ref(), p.Kind)
	case c.Routine.On == CheckOnLeader && !p.onlyStateGrants(p.Grants):
		return Refuse(Invalid, "leader_check_requests_grants", p.Ref())
	case c.Routine.On == CheckOnLeader && !p.onlyStateGrants(c.Grants):
		return Refuse(Invalid, "leader_check_given_grants", p.Ref())
	}
	for _, grant := range c.Grants {
		if p.Kind != PluginCheck && p.Kind != PluginAutomation && !slices.Contains(p.Grants, grant) {
			return Refuse(Invalid, "grant_not_requested", p.Ref(), grant)
		}
	}
	return nil
}

// Slot returns the kind and name of the slot that the command changes.
func (c *ActivatePlugin) Slot(p *Plugin) (PluginKind, string) {
	if p.Kind == PluginPolicy || c.Partition == ShadowSlot {
		return p.Kind, c.Partition
	}
	return p.Kind, p.Name
}

// Activated is the result of ActivatePlugin and RollbackPlugin.
type Activated struct {
	Activation Activation // the activation now in effect; zero if the slot is empty
	Unchanged  bool       // the command changed nothing
}

// DeactivatePlugin removes a plugin from its slot. Result: nil.
type DeactivatePlugin struct {
	Name      string // of the plugin
	Partition string // of a policy; empty: the whole cluster
	By        string
}

// RollbackPlugin undoes the last activation or deactivation in a plugin's slot. Result: Activated.
type RollbackPlugin struct {
	Name      string
	Partition string
	By        string
}

// ResetPlugin closes a plugin's circuit breaker wherever the plugin runs. Result: nil.
type ResetPlugin struct {
	Name string
	// Fallback means that the name is that of the embedded fallback policy, which is reset even if it is in
	// no slot.
	Fallback bool
	By       string
}

// SealSeeds records that the plugins named in the configuration file have been installed, so that no
// controller installs them again. Result: nil.
type SealSeeds struct{ By string }

func (BeginUpload) command()      {}
func (UploadPiece) command()      {}
func (InstallPlugin) command()    {}
func (RemovePlugin) command()     {}
func (ActivatePlugin) command()   {}
func (DeactivatePlugin) command() {}
func (RollbackPlugin) command()   {}
func (ResetPlugin) command()      {}
func (SealSeeds) command()        {}
