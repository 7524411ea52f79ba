// Package daemoncmd implements the long-running commands (controller, agent, dev, operator) and the configuration
// check.
package daemoncmd
