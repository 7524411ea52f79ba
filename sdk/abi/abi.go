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

// The ABI version. The host rejects a guest with a different major version or a higher minor version.
const (
	Major = 1
	Minor = 8
)

// The functions that a guest exports. Pointers and lengths are u32 in guest memory, and a Result packs both.
// An input has size bytes and is in the buffer from the last call of ExportAlloc.
const (
	ExportMemory      = "memory"
	ExportInitialize  = "_initialize"        // () run once, before anything else
	ExportVersion     = "rowel_abi_v1"       // () -> i32, the guest's minor version
	ExportAlloc       = "rowel_alloc"        // (size i32) -> i32, an 8-aligned buffer, valid until the next call
	ExportDescribe    = "rowel_describe"     // () -> i64, a Result that holds a Manifest as JSON
	ExportConfigure   = "rowel_configure"    // (size i32) -> i64, JSON in: the configuration; Result: an error message, empty on success
	ExportPolicyCycle = "rowel_policy_cycle" // (size i32) -> i64, in: a Picture; Result: a Plan
	ExportCheck       = "rowel_check"        // (size i32) -> i64, JSON in: a CheckRequest; Result: a CheckAnswer
	ExportAdmit       = "rowel_admit"        // (size i32) -> i64, JSON in: an AdmissionRequest; Result: an AdmissionAnswer
	ExportReact       = "rowel_react"        // (size i32) -> i64, JSON in: an AutomationRequest; Result: an AutomationAnswer
	ExportGate        = "rowel_gate"         // (size i32) -> i64, JSON in: a GateRequest; Result: a GateAnswer
)

// The host functions that a guest can import.
const (
	ImportModule = "rowel"
	ImportLog    = "log" // (level i32, pointer i32, size i32), one line of UTF-8
)

// The log levels of ImportLog.
const (
	LogDebug = 0
	LogInfo  = 1
	LogWarn  = 2
	LogError = 3
)

// Result locates an answer in guest memory: a pointer in the upper 32 bits and a length in the lower. It
// stays valid until the next call into the guest.
type Result uint64

// NewResult packs a pointer and a length.
func NewResult(pointer, size uint32) Result { return Result(pointer)<<32 | Result(size) }

// Pointer returns where the answer starts in guest memory.
func (r Result) Pointer() uint32 { return uint32(r >> 32) }

// Size returns the answer's length in bytes.
func (r Result) Size() uint32 { return uint32(r) }

// NoLimit is the time limit of an unlimited job. As a count, it means unlimited.
const NoLimit = ^uint32(0)

// Never stands for an unknown end time, in Unix milliseconds.
const Never = int64(1)<<62 - 1
