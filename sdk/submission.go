package sdk

import (
	"slices"
	"strconv"
	"sync"
	"unsafe"

	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/json"
)

// Changes returns the amendment that turns one request into another, so that a rule can edit a copy of the job.
// It does not compare the environments: set Amendment.Environment for that.
func Changes(before, after *abi.Submission) (set abi.Amendment) {
	for _, f := range jobFields() {
		f.amendIfChanged(before, after, &set)
	}
	return set
}

var jobFields = sync.OnceValue(bindJobFields)

var jobFieldsByName = sync.OnceValue(func() map[string]jobField {
	byName := map[string]jobField{}
	for _, f := range jobFields() {
		byName[f.key()] = f
	}
	return byName
})

// layout is never written: bindField takes the offsets of fields from it.
var layout struct {
	job abi.Submission
	set abi.Amendment
}

type jobField interface {
	key() string
	read(d *json.Decoder, job *abi.Submission)
	appendAmended(out []byte, set *abi.Amendment) []byte
	amendIfChanged(before, after *abi.Submission, set *abi.Amendment)
}

// boundField is the offsets of a field in a Submission and in an Amendment.
type boundField[T any] struct {
	name           string
	value, amended uintptr
}

// bindField takes pointers into layout.
func bindField[T any](name string, value *T, amended **T) jobField {
	return &boundField[T]{
		name, uintptr(unsafe.Pointer(value)) - uintptr(unsafe.Pointer(&layout.job)),
		uintptr(unsafe.Pointer(amended)) - uintptr(unsafe.Pointer(&layout.set)),
	}
}

func (f *boundField[T]) key() string { return f.name }

func (f *boundField[T]) inJob(job *abi.Submission) *T {
	return (*T)(unsafe.Add(unsafe.Pointer(job), f.value))
}

func (f *boundField[T]) inAmendment(set *abi.Amendment) **T {
	return (**T)(unsafe.Add(unsafe.Pointer(set), f.amended))
}

func (f *boundField[T]) read(d *json.Decoder, job *abi.Submission) {
	switch to := any(f.inJob(job)).(type) {
	case *string:
		*to = d.Text()
	case *[]string:
		*to = d.Texts()
	case *bool:
		*to = d.Bool()
	case *uint32:
		*to = uint32(d.Uint())
	case *uint64:
		*to = d.Uint()
	case *int64:
		*to = d.Int()
	}
}

func (f *boundField[T]) appendAmended(out []byte, set *abi.Amendment) []byte {
	value := *f.inAmendment(set)
	if value == nil {
		return out
	}
	return appendJobValue(json.AppendField(out, f.name), *value)
}

func (f *boundField[T]) amendIfChanged(old, job *abi.Submission, set *abi.Amendment) {
	before, after := any(*f.inJob(old)), any(*f.inJob(job))
	if list, isList := after.([]string); isList && !slices.Equal(list, before.([]string)) || !isList && before != after {
		*f.inAmendment(set) = new(*f.inJob(job))
	}
}

func appendJobValue(out []byte, value any) []byte {
	switch v := value.(type) {
	case string:
		return json.AppendString(out, v)
	case bool:
		return strconv.AppendBool(out, v)
	case uint32:
		return strconv.AppendUint(out, uint64(v), 10)
	case uint64:
		return strconv.AppendUint(out, v, 10)
	case int64:
		return strconv.AppendInt(out, v, 10)
	}
	out = append(out, '[')
	for i, item := range value.([]string) {
		if i > 0 {
			out = append(out, ',')
		}
		out = json.AppendString(out, item)
	}
	return append(out, ']')
}

func appendAmendment(out []byte, set *abi.Amendment) []byte {
	for _, f := range jobFields() {
		out = f.appendAmended(out, set)
	}
	if set.Environment != nil {
		out = appendJobValue(json.AppendField(out, "environment"), *set.Environment)
	}
	return out
}

func readSubmission(d *json.Decoder, job *abi.Submission) {
	shared := jobFieldsByName()
	d.Object(func(key string) {
		switch key {
		case "array_elements":
			job.ArrayElements = uint32(d.Uint())
		case "environment":
			job.Environment = d.Texts()
		case "partition_list":
			job.PartitionList = d.Text()
		case "all_memory":
			job.AllMemory = d.Bool()
		case "effective_time_seconds":
			job.EffectiveTimeSeconds = d.Uint()
		case "het_offset":
			job.HetOffset = uint32(d.Uint())
		case "het_size":
			job.HetSize = uint32(d.Uint())
		case "effective_gres":
			job.EffectiveGres = d.Text()
		case "given":
			job.Given = d.Texts()
		default:
			if f := shared[key]; f != nil {
				f.read(d, job)
			}
		}
	})
}
