// Package admission holds example admission rules to copy into a plugin. See docs/plugins/cookbook/admission.md.
package admission
