// Package activation keeps the running plugin instances in line with the replicated state. It inspects
// modules before they are installed, and loads the plugin that each slot names. A new plugin is loaded,
// configured and given a trial run before it replaces a working one.
//
// Registry is its main type. It runs on every controller, so that a new leader has its plugins ready.
// It makes no decisions about jobs, and depends on neither the log nor the API. core/controller connects it to the
// scheduler, which gets each cycle's policy from it, and to the API, which calls its admission rules for each job.
package activation
