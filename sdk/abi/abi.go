// Package abi defines the interface between the host and a plugin: export names, records and versions. Both the host
// and the SDK import it. docs/plugins/abi.md is the specification.
//
// A plugin is a WASI preview 1 reactor. To pass input, the host requests a buffer with [ExportAlloc], fills it, and
// calls the function for the plugin's kind with the size. That function returns the location of its answer.
//
// In each scheduling cycle a policy receives a [Picture], the scheduling input, and returns a [Plan]. Both are flat
// little-endian records. All other messages are UTF-8 JSON with the field names of the structs here. A guest ignores
// unknown fields, and the host rejects them.
//
// A new column or record kind raises the minor version, and guests skip columns that they do not know. Any other
// change is a new major version with its own export names, so that a mismatch fails before the first call.
package abi

// The version of this contract. A guest is refused when its major differs, or when its
// minor is above the host's.
const (
	Major = 1
	Minor = 3
)

// The functions that a guest exports. Pointers and lengths are u32 in guest memory; a
// Result packs both. "JSON in" was written at the last alloc and has size bytes.
const (
	ExportMemory      = "memory"
	ExportInitialize  = "_initialize"        // () run once, before anything else
	ExportVersion     = "rowel_abi_v1"       // () -> i32, the guest's minor version
	ExportAlloc       = "rowel_alloc"        // (size i32) -> i32, 8-aligned; valid until the next call of it
	ExportDescribe    = "rowel_describe"     // () -> i64, a Result that holds a Manifest as JSON
	ExportConfigure   = "rowel_configure"    // (size i32) -> i64, JSON in: the configuration; Result: an error text, empty when taken
	ExportPolicyCycle = "rowel_policy_cycle" // (size i32) -> i64, a Picture was written there; Result: a Plan
	ExportCheck       = "rowel_check"        // (size i32) -> i64, JSON in: a CheckRequest; Result: a CheckAnswer
	ExportAdmit       = "rowel_admit"        // (size i32) -> i64, JSON in: an AdmissionRequest; Result: an AdmissionAnswer
)

// The functions that the host offers.
const (
	ImportModule = "rowel"
	ImportLog    = "log" // (level i32, pointer i32, size i32), one line of UTF-8
)

// The levels of ImportLog.
const (
	LogDebug = 0
	LogInfo  = 1
	LogWarn  = 2
	LogError = 3
)

// Result is where a guest put an answer: a pointer in the upper half, a length in the
// lower. It stays valid until the next call into the guest.
type Result uint64

// NewResult packs a pointer and a length.
func NewResult(pointer, size uint32) Result { return Result(pointer)<<32 | Result(size) }

// Pointer returns where the answer starts in guest memory.
func (r Result) Pointer() uint32 { return uint32(r >> 32) }

// Size returns the answer's length in bytes.
func (r Result) Size() uint32 { return uint32(r) }

// NoLimit is the time limit of a job that may run for ever, and the count that no
// cluster reaches.
const NoLimit = ^uint32(0)

// Never is the time of an end that is not known, in milliseconds.
const Never = int64(1)<<62 - 1
