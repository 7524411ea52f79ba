// Package scaffold creates the module of a new plugin and builds plugins, on the author's machine. It
// contacts no controller.
package scaffold
