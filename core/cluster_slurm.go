package core

import (
	"cmp"
	"slices"
	"strings"
	"unicode"
)

// SlurmSettings is the specification's slurm block. It requires feature level 4.
type SlurmSettings struct {
	Strict      bool   `json:"strict,omitempty" hcl:"-"` // retired; see ClusterSpec.WithoutRetiredKeys
	MPIDefault  string `json:"mpi_default,omitempty"`    // of steps without --mpi; empty: MPIAuto
	ClusterName string `json:"cluster_name,omitempty"`   // empty: DefaultClusterName

	// These require feature level 6.
	PropagateLimits string `json:"propagate_limits,omitempty"` // the ulimits of jobs without --propagate, comma-separated
	SingleTRESLine  bool   `json:"single_tres_line,omitempty"` // "scontrol show job" omits ReqTRES and AllocTRES, as Slurm 22.05

	// These require feature level 7.
	UseInteractiveStep     bool   `json:"use_interactive_step,omitempty"`     // salloc opens its shell on the job's first node
	InteractiveStepOptions string `json:"interactive_step_options,omitempty"` // see InteractiveStep

	PrivateTmpDir    *bool `json:"private_tmpdir,omitempty" hcl:"-"`    // retired
	ForwardInterrupt *bool `json:"forward_interrupt,omitempty" hcl:"-"` // retired
	KillAfterTerm    *bool `json:"kill_after_term,omitempty" hcl:"-"`   // retired
	CoreForEachCPU   *bool `json:"core_for_each_cpu,omitempty" hcl:"-"` // retired

	// RootTokensActForOthers lets a new token of root or of the controller's user act for other users without asking for that.
	RootTokensActForOthers *bool `json:"root_tokens_act_for_others,omitempty"`

	// OptionalAssociations lets any user submit with any account and QOS, as Slurm does without AccountingStorageEnforce.
	// Feature level 8.
	OptionalAssociations bool `json:"optional_associations,omitempty"`

	DefaultOptions DefaultOptions `json:"default_options,omitzero"`
}

// ImpliesActsFor returns RootTokensActForOthers, which is false if it is unset.
func (s SlurmSettings) ImpliesActsFor() bool { return *cmp.Or(s.RootTokensActForOthers, new(false)) }

// InteractiveStep returns the arguments of the srun that opens salloc's shell, as text for a shell.
func (s SlurmSettings) InteractiveStep() string {
	return cmp.Or(s.InteractiveStepOptions, "--interactive --preserve-env --pty $SHELL")
}

// The values of SlurmSettings.MPIDefault.
const (
	MPIAuto = "auto"
	MPINone = "none"
	MPIPMI2 = "pmi2"
	MPIPMIx = "pmix"
)

// DefaultClusterName is the name of a cluster whose specification gives none.
const DefaultClusterName = "rowel"

// Name returns the cluster's name.
func (s SlurmSettings) Name() string { return cmp.Or(s.ClusterName, DefaultClusterName) }

func (c *specChecker) checkSlurm(s SlurmSettings) {
	c.oneOf("slurm.mpi_default", s.MPIDefault, MPIAuto, MPINone, MPIPMI2, MPIPMIx)
	c.checkDefaultOptions(s.DefaultOptions)
	for name := range strings.SplitSeq(s.PropagateLimits, ",") {
		valid := []string{"ALL", "NONE", "AS", "CORE", "CPU", "DATA", "FSIZE", "MEMLOCK", "NOFILE", "NPROC", "RSS", "STACK"}
		if s.PropagateLimits != "" && !slices.Contains(valid, name) {
			c.add("slurm.propagate_limits", "spec_ulimit_invalid", name, strings.Join(valid, ", "))
		}
	}
	if s.ClusterName != "" && !isWord(s.ClusterName) {
		c.add("slurm.cluster_name", "spec_name_invalid", s.ClusterName, maxGresName)
	}
}

// SiteOption is a site's own option of sbatch, srun and salloc. It sets the hint of its name.
type SiteOption struct {
	Name    string `json:"name" hcl:"name,label"`
	Help    string `json:"help,omitempty"`
	Value   string `json:"value,omitempty"`   // its placeholder in the help; empty: it takes none
	Implied string `json:"implied,omitempty"` // the hint if it is given without a value; empty: 1, or a value is required
}

// Hint returns the key of the option's hint. It has no underscore, so that hooks get a variable for it.
func (o SiteOption) Hint() string { return strings.ReplaceAll(o.Name, "_", "-") }

func (c *specChecker) checkOptions() {
	names(c, "option", c.Options, map[string]bool{}, func(o *SiteOption) string { return o.Name })
	for _, o := range c.Options {
		at := "option." + o.Name
		if len(o.Name) < 2 || o.Name[0] == '-' || strings.Trim(o.Name, "abcdefghijklmnopqrstuvwxyz0123456789-_") != "" {
			c.add(at, "spec_option_name_invalid", o.Name)
		}
		if o.Help == "" || strings.ContainsFunc(o.Help+o.Value+o.Implied, unicode.IsControl) || len(o.Implied) > maxHintValueBytes {
			c.add(at, "spec_option_text_invalid", maxHintValueBytes)
		}
	}
}
