// Package plugin hosts guests: WebAssembly modules that speak the ABI of sdk/abi. It
// compiles a module, refuses what it must not run in a sentence for the module's
// author, keeps an instance of it inside limits of memory, time and output, and tells
// each way in which a guest can fail apart from the others.
//
// It knows neither the Raft log nor the API, and takes no decision: core/scheduler runs
// cycles and says what to do after a fault, core/controller loads plugins and publishes
// their Stats. A plan that comes from here is well formed; whether it is legal is the
// scheduler's and the state machine's to say.
//
// A policy is asked through Cycle, a check through Check, an admission rule through Admit. Of
// the last two a failure is answered with what their manifest says of it. Configure gives a
// plugin its configuration, judged by its JSON Schema, and what an operator grants it.
//
// Shipped provides the modules of the plugins that come with Rowel, and Host.LoadNative the default policy without one.
//
// A guest has no network, environment, argument or clock, no file but the public ones
// below directories that a check is granted, and equal random numbers in every instance: equal
// pictures give equal plans.
package plugin
