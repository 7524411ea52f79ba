// Package plugincmd implements rowel plugin, which builds, tests and manages plugins, and rowel simulate.
package plugincmd
