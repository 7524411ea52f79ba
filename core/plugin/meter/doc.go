// Package meter instruments a WebAssembly module so that it counts its work, as fuel, and calls the host at
// regular intervals. core/plugin instruments every guest at load time, because wazero has no fuel metering,
// and compiled code that never leaves the guest can neither be interrupted nor let the host's garbage
// collector start. The host sets the fuel limits and deadlines.
//
// # Fuel accounting
//
// The module gets one more global, an i64 with the fuel left until the next host call. Each function entry
// and each loop head runs
//
//	fuel -= cost; if fuel < 0 { fuel = tick(fuel) }
//
// where tick is a host function. A loop without calls places the call to tick after its own code, so that its
// variables stay in registers. Between two heads, code only runs forward, so a head prepays all branches up
// to the next heads: one unit, plus one per full [InstructionsPerUnit]. The count is therefore an upper bound
// of the executed instructions, and is deterministic: equal input costs equal fuel on every machine. A
// function whose first branch or call is a loop, like nearly all Go functions, pays only at that loop's head.
//
// A bulk instruction (memory.fill, memory.copy, memory.init, table.copy, table.init) becomes a call to a
// helper that first pays for the size, and fills or copies memory in chunks. A host function, even if called
// through a table, is wrapped in a helper that costs [HostCallUnits] and always calls tick. memory.grow has a
// fixed cost.
//
// # Optimizing the Go compiler's output
//
// A compiled Go function has a single loop around a table of all jump targets, which under wazero costs a
// quarter of a guest's time. Before metering, Instrument restores the real loops of such functions (see
// tangle and untangle), and leaves other functions unchanged. Their behaviour is preserved wherever a
// goroutine resumes. Instrument also ends a code path at a call that always panics (see unending). Both
// changes keep variables in registers that wazero would otherwise spill for paths that are never taken.
//
// # Instructions that wazero compiles wrongly
//
// Instrument replaces some instructions on the architecture that it runs on (see replace.go). Its output therefore
// differs between architectures, but the results and the fuel do not.
//
// # Isolation of the counter
//
// The global, the helpers and tick take indices after the module's own, and none is exported. As tick is the
// last import, the indices of the module's own functions move up by one. Instrument rejects a module that
// refers to a global or function that it does not have, or that imports from [ImportModule]. The host must
// still validate the original module first, because the rewriter assumes valid input. Importing the counter
// as a global would shift the globals' indices instead, and would add a load at every head.
package meter
