// Package config reads config.hcl, the configuration file of a controller, an agent or rowel dev. It also
// reads, writes and compares cluster specifications (spec.hcl).
//
// It is the only package that decodes HCL. It reports all errors in a file at once, as Problems with file,
// line and column. It opens no other file and starts nothing: cmd/rowel calls it and passes each component
// its values.
//
// config.hcl.example in the repository's root lists every key with its default, which a test verifies.
package config
