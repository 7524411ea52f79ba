package plugin

import (
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
)

// fillValue gives v, and everything in it, a value other than zero.
func fillValue(v reflect.Value) {
	array, _ := core.ParseArray("1-9%2")
	for _, sample := range []any{
		time.Minute, time.Unix(1e9, 0).UTC(), core.Gres("gpu:2"), array,
		[]core.Dependency{{Kind: core.After, On: core.JobRef{ID: 7, Index: new(uint32(3))}, Delay: time.Minute}},
	} {
		if v.Type() == reflect.TypeOf(sample) {
			v.Set(reflect.ValueOf(sample))
			return
		}
	}
	switch v.Kind() {
	case reflect.String:
		v.SetString("main,a=b")
	case reflect.Bool:
		v.SetBool(true)
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fillValue(v.Index(0))
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fillValue(v.Elem())
	case reflect.Struct:
		for _, field := range v.Fields() {
			fillValue(field)
		}
	default:
		v.Set(reflect.ValueOf(42).Convert(v.Type()))
	}
}

func TestEveryJobFieldReachesAdmissionRules(t *testing.T) {
	plain := func() (*core.Submission, []reflect.Value) {
		two := []core.Dependency{{Kind: core.Singleton}, {Kind: core.Singleton}}
		s := &core.Submission{Spec: core.JobSpec{Partition: "main", Terms: &core.Terms{Dependencies: two}}}
		return s, []reflect.Value{reflect.ValueOf(&s.Spec).Elem(), reflect.ValueOf(s.Spec.Terms).Elem(), reflect.ValueOf(&s.Payload).Elem()}
	}
	request := func(s *core.Submission) *abi.AdmissionRequest {
		return AdmissionRequest(s, []string{abi.InputEnvironment}, time.Unix(1, 0))
	}
	base, parts := plain()
	for part := range parts {
		for field := range parts[part].Type().Fields() {
			want, values := plain()
			switch field.Name {
			case "Terms", "Origin": // rules must not decide by an Origin, which the client chooses freely
				continue
			case "TasksPerGPU", "EvenShares": // they only arrange the shares, which rules judge one by one
				continue
			case "NodeMemory", "ExactMemory", "UncountedMemory", "Unscaled": // the partition sets them afterwards
				continue
			case "Groups": // rules get all groups of the user as an input
				continue
			case "Layout":
				fillValue(values[part].FieldByIndex(field.Index))
				want.Spec.Terms.Layout.WholeCores = false       // likewise
				want.Spec.Terms.Layout.IdleThreadMemory = false // rules see the memory per CPU itself
				want.Spec.Terms.Layout.SiblingThreads = false   // and --ntasks-per-core among the options
			case "Partition":
				want.Spec.Partition = "other"
			default:
				fillValue(values[part].FieldByIndex(field.Index))
			}
			before, after := request(base), request(want)
			if reflect.DeepEqual(before, after) {
				t.Errorf("rules cannot read %s: see core/internal/jobgen/table.go", field.Name)
			}
			if slices.Contains([]string{"User", "UID", "GID", "AllMemory", "HetOffset", "HetSize"}, field.Name) { // read-only
				continue
			}
			after.Job.Partition = strings.Join(want.Spec.Partitions(), ",")
			set := sdk.Changes(&before.Job, &after.Job)
			set.Environment = &after.Job.Environment
			got := core.Submission{Spec: Amend(base.Spec, &set)}
			if amendPayload(&got.Payload, &set); !reflect.DeepEqual(&got, want) {
				t.Errorf("rules cannot amend %s: see core/internal/jobgen/table.go", field.Name)
			}
		}
	}
}

func TestAdmissionMessageKeepsLineBreaks(t *testing.T) {
	answer := sdk.Reject("one\ntwo\x1b")
	if err := validateAdmissionAnswer(&answer); err != nil || answer.Message != "one\ntwo " {
		t.Errorf("message %q, %v", answer.Message, err)
	}
}

func TestGivenFieldsExcludeDefaults(t *testing.T) {
	for _, c := range []struct {
		nodes, most, tasks uint32
		options            []string
		want               string
	}{
		{1, 0, 1, nil, ""},
		{1, 0, 1, []string{"nodes", "mem", "quiet"}, "mem_mib nodes"},
		{1, 4, 4, nil, "ntasks"},
		{1, 0, 4, nil, "nodes ntasks"},
		{2, 4, 2, nil, "max_nodes nodes"},
		{64, 0, 64, []string{}, "nodes"},
	} {
		spec := core.JobSpec{Name: "wrap", Nodes: c.nodes, MaxNodes: c.most, Tasks: c.tasks, CPUsPerTask: 1, Output: "slurm-%j.out"}
		if got := strings.Join(GivenFields(&core.Submission{Spec: spec, Options: c.options}), " "); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func FuzzAmendedDependencies(f *testing.F) {
	f.Add("afterok:7:8_1,after:9+10,singleton")
	f.Fuzz(func(t *testing.T, text string) {
		list, err := parseDependencies(text)
		if terms := (&core.Terms{Dependencies: list}); err == nil && terms.Validate() == nil {
			if again, err := parseDependencies(terms.DependencyText()); err != nil || len(again) != len(list) {
				t.Errorf("%v became %v, %v", list, again, err)
			}
		}
	})
}
