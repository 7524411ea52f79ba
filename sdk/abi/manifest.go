package abi

// The kinds of plugin.
const (
	KindPolicy    = "policy"    // exports ExportPolicyCycle
	KindCheck     = "check"     // exports ExportCheck
	KindAdmission = "admission" // exports ExportAdmit

	KindAutomation = "automation" // exports ExportReact; since ABI 1.4
	KindGate       = "gate"       // exports ExportGate; since ABI 1.4
)

// The fallbacks for a health check or an admission rule that fails. The manifest must choose one.
const (
	OnFailureKeep  = "keep"  // health check: the node keeps its state
	OnFailureDrain = "drain" // health check: the node counts as unhealthy
	OnFailureAllow = "allow" // admission rule: the submission is accepted unchanged; gate: the jobs pass
	OnFailureDeny  = "deny"  // admission rule: the submission is rejected; gate: the jobs wait
)

// GrantReadPrefix begins the grant that lets a health check read a directory tree: "read:/proc". The path
// must be absolute and clean. The guest sees the tree read-only at the same path. Only symbolic links in
// sysfs may lead out of it.
const GrantReadPrefix = "read:"

// Manifest is a plugin's JSON description of itself.
type Manifest struct {
	ABI          int      `json:"abi"` // major version
	Kind         string   `json:"kind"`
	Name         string   `json:"name"`    // lower-case letters, digits and '-', at most 63
	Version      string   `json:"version"` // semantic version
	Description  string   `json:"description,omitempty"`
	ConfigSchema string   `json:"config_schema,omitempty"` // a JSON Schema, as text; empty: takes no configuration
	Grants       []string `json:"grants,omitempty"`        // required permissions, such as "read:/proc"; for health checks and automations
	OnFailure    string   `json:"on_failure,omitempty"`    // health check: keep or drain; admission rule or gate: allow or deny
	Inputs       []string `json:"inputs,omitempty"`        // the optional inputs that it reads, such as InputLabels
}
