// Package plugin runs plugins: WebAssembly modules that implement the ABI of sdk/abi. A running module is a guest. The
// package compiles a module, rejects an invalid one with a message for its author, runs instances within limits on
// memory, time and output, and classifies their faults.
//
// It depends on neither the Raft log nor the API. core/scheduler runs cycles and handles faults, and core/controller
// loads plugins and publishes their Stats. A plan from this package is well formed; the scheduler and the state machine
// check whether it is allowed.
//
// [Host.Load] returns a [Plugin], and [Plugin.Configure] applies its configuration and grants. Each kind has one call:
//
//   - [Plugin.Cycle] for a policy;
//   - [Plugin.Gate] for a scheduling rule;
//   - [Plugin.Admit] for an admission rule;
//   - [Plugin.Check] for a health check;
//   - [Plugin.React] for an automation.
//
// [Shipped] provides the modules of the plugins that come with Rowel. [Host.LoadNative] provides the default policy
// without a module.
//
// A guest has no network, environment, arguments or real clock. Its only files are the world-readable ones in the
// directories granted to a health check. Every instance gets the same random numbers, so equal inputs give equal plans.
package plugin
