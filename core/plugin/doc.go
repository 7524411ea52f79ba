// Package plugin is the host for guests: WebAssembly modules that implement the ABI of sdk/abi. It compiles a
// module, rejects an invalid one with a message for its author, runs instances within limits on memory, time
// and output, and classifies their faults.
//
// It depends on neither the Raft log nor the API. core/scheduler runs cycles and handles faults, and
// core/controller loads plugins and publishes their Stats. A plan from this package is well formed; the
// scheduler and the state machine check whether it is allowed.
//
// Cycle calls a policy, Check a health check, and Admit an admission rule. If either of the last two fails,
// the answer is the fallback in its manifest. Configure validates a plugin's configuration against its JSON
// Schema, and applies it with the operator's grants.
//
// Shipped provides the modules of the plugins that come with Rowel, and Host.LoadNative the default policy
// without one.
//
// A guest has no network, environment, arguments or real clock. Its only files are the world-readable ones in
// the directories granted to a health check. Every instance gets the same random numbers, so equal inputs
// give equal plans.
package plugin
