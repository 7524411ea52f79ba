package main

// A field of core.JobSpec or core.Terms has the same name in abi.Submission. This file lists the exceptions,
// and how each type is converted.

// abiNames gives the name in abi.Submission of the fields that have another one in core.
var abiNames = map[string]string{
	"spec.Name":               "JobName",
	"spec.TimeLimit":          "TimeSeconds",
	"terms.CPUsPerNode":       "MinCPUs",
	"terms.End":               "Deadline",
	"terms.EndIfInvalid":      "KillOnInvalidDep",
	"terms.Layout.IgnoreGPUs": "DisableBinding",
	"terms.Layout.Sockets":    "SocketsPerNode",
	"terms.MailOn":            "MailType",
	"terms.MailTo":            "MailUser",
	"terms.MinTime":           "TimeMinSeconds",
	"terms.Notice":            "SignalSeconds",
	"terms.Partitions":        "PartitionList",
	"terms.ToScript":          "SignalBatch",
}

var (
	// abiByHand are the fields that core/plugin converts without generated code, or hides from admission rules.
	abiByHand = []string{
		"spec.User", "spec.UID", "spec.GID", "spec.Array", "spec.Terms", "spec.Origin",
		"terms.Dependencies", "terms.AnyOf", "terms.Layout", "terms.Signal", "terms.TasksPerGPU", "terms.EvenShares",
		"terms.NodeMemory", "terms.ExactMemory", "terms.UncountedMemory", "terms.Layout.WholeCores", "terms.Unscaled",
		"terms.Groups", "terms.Layout.IdleThreadMemory", "terms.Layout.SiblingThreads",
	}

	// computed are the fields of abi.Submission that core/plugin fills without generated code.
	computed = []string{
		"Array", "ArrayElements", "Script", "Argv", "Dependency", "Signal", "Environment", "EffectiveGres", "Given",
		"EffectiveTimeSeconds",
	}

	// readOnly are the fields of abi.Submission that abi.Amendment lacks.
	readOnly = []string{"ArrayElements", "PartitionList", "EffectiveGres", "Given", "AllMemory", "EffectiveTimeSeconds", "HetOffset", "HetSize"}
)

// conversion names the functions that convert a type. Without one, the value is copied.
type conversion struct {
	ToABI, Amend string // Amend takes pointers to core's field and to the new value
	ParseABI     string // instead of Amend; it returns the value and an error
}

// conversions has an entry for each type in core that is not copied as it is.
var conversions = map[string]conversion{
	"Gres":          {ToABI: "string", ParseABI: "core.ParseGres"},
	"Hints":         {Amend: "replaceHints"},
	"time.Duration": {ToABI: "seconds", Amend: "replaceSeconds"},
	"time.Time":     {ToABI: "unixMilli", ParseABI: "parseTime"},
}

// abiTypes are the types that the SDK can decode and encode.
var abiTypes = []string{"string", "[]string", "bool", "uint32", "uint64", "int64"}
