package abi

// The kinds of plugin.
const (
	KindPolicy    = "policy"    // exports ExportPolicyCycle
	KindCheck     = "check"     // exports ExportCheck
	KindAdmission = "admission" // exports ExportAdmit
)

// What stands in for the answer of a check or an admission rule that fails: its author
// says so in the manifest, so that a failure is never a surprise.
const (
	OnFailureKeep  = "keep"  // check: the node stays as it was
	OnFailureDrain = "drain" // check: the node counts as unfit
	OnFailureAllow = "allow" // admission: the submission goes on as it is
	OnFailureDeny  = "deny"  // admission: the submission is refused
)

// GrantReadPrefix begins the grant to read the files below a directory: "read:/proc". A
// check may ask for it; the path is absolute and clean. What is granted appears to the
// guest at the same path, read only, and only the links of sysfs lead out of it.
const GrantReadPrefix = "read:"

// Manifest is how a plugin describes itself, as JSON.
type Manifest struct {
	ABI          int      `json:"abi"` // major version
	Kind         string   `json:"kind"`
	Name         string   `json:"name"`    // lower-case letters, digits and '-', at most 63
	Version      string   `json:"version"` // semantic version
	Description  string   `json:"description,omitempty"`
	ConfigSchema string   `json:"config_schema,omitempty"` // a JSON Schema, as text; empty: takes no configuration
	Grants       []string `json:"grants,omitempty"`        // what it needs, such as "read:/proc"; only a check may ask
	OnFailure    string   `json:"on_failure,omitempty"`    // of a check: keep or drain; of an admission: allow or deny
	Inputs       []string `json:"inputs,omitempty"`        // the optional inputs that it reads, such as InputLabels
}
