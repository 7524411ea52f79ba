package core

import "slices"

// BeginUpload makes room for a module, or for a state to restore, that comes in pieces.
// One that nothing is added to for UploadLife is forgotten, and a state as soon as the
// next one begins. Result: nil.
type BeginUpload struct {
	Upload   string // made by the leader; a module's is its digest: who tries again goes on with it
	SHA256   string // of the module, or of the snapshot that the state was in
	Packed   uint64 // how many bytes will come: the module or state, compressed with DEFLATE
	Snapshot bool   // a state, for RestoreState
	Feed     bool   // a data feed, not compressed, for PutFeed
}

// UploadPiece adds the next bytes. A repeat of what is there already changes nothing.
// Result: nil.
type UploadPiece struct {
	Upload string
	Offset uint64
	Data   []byte // at most MaxPieceBytes
}

// InstallPlugin makes a plugin of an upload that is whole. A repeat, or an upload of
// bytes that are installed, changes nothing but the signature, if it has another one.
// Result: Installed.
type InstallPlugin struct {
	Upload string // used up
	Plugin Plugin // without InstalledAt
}

// Installed answers InstallPlugin.
type Installed struct{ Duplicate bool }

// RemovePlugin forgets a plugin that is not active. Result: nil.
type RemovePlugin struct {
	Plugin PluginRef
	By     string
}

// ActivatePlugin puts a plugin to work in place of what its slot has. A repeat changes
// nothing. Result: Activated.
type ActivatePlugin struct {
	Plugin    PluginRef
	Partition string // of policies; empty: the whole cluster; or ShadowSlot
	Config    string
	Grants    []string // those that the plugin asks for; a check can be given more
	Position  uint32   // of admissions and checks, from 1; 0: where it is, or last
	Routine   Routine  // of checks
	By        string
}

// Validate checks what can be checked without the state.
func (c *ActivatePlugin) Validate() error {
	if err := validateConfig(c.Config); err != nil {
		return err
	}
	return c.Routine.Validate()
}

// Fits returns why the plugin cannot be activated as the command says, or nil.
func (c *ActivatePlugin) Fits(p *Plugin) error {
	switch {
	case p.Kind != PluginPolicy && c.Partition == ShadowSlot:
		return Errorf(Invalid, "plugin %s is of kind %s: only a policy can be tried beside the one that decides", p.Ref(), p.Kind)
	case p.Kind == PluginCheck && c.Partition != "":
		return Errorf(Invalid, "plugin %s is a health check: declare it outside the partition, with routine { partitions = %q }", p.Ref(), c.Partition)
	case p.Kind != PluginPolicy && c.Partition != "":
		return Errorf(Invalid, "plugin %s is of kind %s: a partition is for policies", p.Ref(), p.Kind)
	case p.Kind == PluginPolicy && c.Position != 0:
		return Errorf(Invalid, "plugin %s is a policy: a position is for admissions and checks", p.Ref())
	case p.Kind != PluginCheck && c.Routine != (Routine{}):
		return Errorf(Invalid, "plugin %s is of kind %s: when it is asked, and how its verdicts count, is for checks", p.Ref(), p.Kind)
	case c.Routine.On == CheckOnLeader && len(p.Grants) > 0:
		return Errorf(Invalid, "plugin %s asks for grants, and a check on the leader sees nothing of the node but its facts", p.Ref())
	case c.Routine.On == CheckOnLeader && len(c.Grants) > 0:
		return Errorf(Invalid, "plugin %s cannot use grants on the leader: run it on the nodes", p.Ref())
	}
	for _, grant := range c.Grants {
		if p.Kind != PluginCheck && !slices.Contains(p.Grants, grant) {
			return Errorf(Invalid, "plugin %s does not ask for the grant %.80q", p.Ref(), grant)
		}
	}
	return nil
}

// Slot returns the kind and name of the slot that the command is about.
func (c *ActivatePlugin) Slot(p *Plugin) (PluginKind, string) {
	if p.Kind == PluginPolicy {
		return p.Kind, c.Partition
	}
	return p.Kind, p.Name
}

// Activated answers ActivatePlugin and RollbackPlugin.
type Activated struct {
	Activation Activation // what is at work now; the zero value: nothing
	Unchanged  bool       // it was so before
}

// DeactivatePlugin takes a plugin out of its slot. Result: nil.
type DeactivatePlugin struct {
	Name      string // of the plugin
	Partition string // of a policy; empty: the whole cluster
	By        string
}

// RollbackPlugin brings back what was at work in a plugin's slot before the plugin, or
// before it was deactivated. Result: Activated.
type RollbackPlugin struct {
	Name      string
	Partition string
	By        string
}

// ResetPlugin closes the circuit of a plugin wherever it runs. Result: nil.
type ResetPlugin struct {
	Name string
	// Fallback says that the name is the embedded policy's, which stands behind all
	// others and is reset even where it is in no slot.
	Fallback bool
	By       string
}

// SealSeeds notes that the plugins of the configuration were installed, so that nobody
// does it again. Result: nil.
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
