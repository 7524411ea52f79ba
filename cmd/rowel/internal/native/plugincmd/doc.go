// Package plugincmd implements "rowel plugin", which builds, tests and manages plugins.
package plugincmd
