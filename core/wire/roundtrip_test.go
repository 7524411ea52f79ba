package wire

import (
	"encoding/json"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/core"
)

// TestRandomValuesComeBackWhole fills every field of core's records by reflection, so
// that a field which the mapping forgets is found.
func TestRandomValuesComeBackWhole(t *testing.T) {
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	r := rand.New(rand.NewPCG(seed, 0))
	commands := examples(t) // TestEveryKindOfCommandHasAnExample keeps it complete
	for range 200 {
		var job core.Job
		fill(r, reflect.ValueOf(&job).Elem())
		check(t, &job, func() (*core.Job, error) { return ToJob(FromJob(&job)) })
		var node core.Node
		fill(r, reflect.ValueOf(&node).Elem())
		check(t, &node, func() (*core.Node, error) { return ToNode(FromNode(&node)) })
		for _, name := range slices.Sorted(maps.Keys(commands)) {
			filled := reflect.New(reflect.TypeOf(commands[name])).Elem()
			fill(r, filled)
			command := filled.Interface().(core.Command)
			check(t, command, func() (core.Command, error) {
				data, err := EncodeCommand(command)
				if err != nil {
					return nil, err
				}
				return DecodeCommand(data)
			})
		}
		if t.Failed() {
			return
		}
	}
}

func TestMessagesComeBackWhole(t *testing.T) {
	why := core.NewMessage("requeue_delay", 3, core.NewMessage("begin_time", "noon"))
	job := core.Job{Spec: &core.JobSpec{}, State: core.JobPending, Message: "as another release words it", Coded: why}
	check(t, &job, func() (*core.Job, error) { return ToJob(FromJob(&job)) })

	plan := core.ApplyPlan{Plan: core.Plan{Waits: []core.Wait{{Job: 1, Message: why.String(), Coded: why}}}}
	data, err := EncodeCommandFor(plan, FeatureLevel)
	if err != nil {
		t.Fatal(err)
	}
	check(t, []core.Wait{{Job: 1, Coded: why}}, func() ([]core.Wait, error) {
		command, err := DecodeCommand(data)
		return command.(core.ApplyPlan).Plan.Waits, err
	})
}

func check[T any](t *testing.T, want T, back func() (T, error)) {
	t.Helper()
	got, err := back()
	if err != nil {
		t.Fatalf("%T: %v", want, err)
	}
	if diff := cmp.Diff(want, got, equalSets); diff != "" {
		t.Errorf("%T (-want +got):\n%s", want, diff)
	}
}

// fill sets v and all within it to random values that are legal for the type. An empty
// list, map or record stays nil, for the wire does not tell the two apart.
func fill(r *rand.Rand, v reflect.Value) {
	switch v.Interface().(type) {
	case time.Time:
		if r.IntN(4) > 0 {
			v.Set(reflect.ValueOf(time.Unix(r.Int64N(1<<33), r.Int64N(1e9)).UTC()))
		}
		return
	case time.Duration:
		v.SetInt(r.Int64N(1<<32) * int64(time.Second))
		return
	case core.Duration:
		v.SetInt(r.Int64N(1<<32) * int64(time.Second))
		return
	case core.JobState:
		v.SetUint(r.Uint64N(uint64(core.JobRequeued)) + 1)
		return
	case core.Hold:
		v.SetUint(r.Uint64N(uint64(core.HeldByOperator) + 1))
		return
	case core.PluginKind:
		v.Set(reflect.ValueOf([]core.PluginKind{core.PluginPolicy, core.PluginCheck, core.PluginAdmission}[r.IntN(3)]))
		return
	case core.Amounts, core.Budget:
		v.SetString([]string{"", "cpu=0", "billing=8,gres/gpu:a100=1"}[r.IntN(3)])
		return
	case core.Gres:
		v.SetString([]string{"", "gpu:2", "gpu:a100:1,nic:3"}[r.IntN(3)])
		return
	case core.PackedShares:
		v.SetString(string(core.PackShares([]core.Share{{Tasks: r.Uint32(), Gres: r.Uint32()}, {Tasks: 1}}[:r.IntN(3)])))
		return
	case json.RawMessage:
		v.SetBytes([]byte(`{"n":` + strconv.Itoa(r.Int()) + `}`))
		return
	case core.Message:
		v.Set(reflect.ValueOf(core.Message{})) // see TestMessagesComeBackWhole
		return
	case core.IndexSet:
		v.Set(reflect.ValueOf(randomSet(r)))
		return
	}
	switch v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() {
			fill(r, v.Field(i))
		}
		if s, ok := v.Addr().Interface().(*core.Submission); ok {
			s.Options = nil // part of the request, not of the log
		}
	case reflect.Pointer:
		if v.Type() == reflect.TypeFor[*core.JobSpec]() || r.IntN(2) == 0 {
			v.Set(reflect.New(v.Type().Elem()))
			fill(r, v.Elem())
			if v.Elem().IsZero() {
				v.SetZero()
			}
		}
	case reflect.Slice:
		for range r.IntN(4) {
			item := reflect.New(v.Type().Elem()).Elem()
			fill(r, item)
			v.Set(reflect.Append(v, item))
		}
	case reflect.Map:
		for range r.IntN(4) {
			if v.IsNil() {
				v.Set(reflect.MakeMap(v.Type()))
			}
			v.SetMapIndex(reflect.ValueOf(randomText(r)), reflect.ValueOf(randomText(r)))
		}
	case reflect.String:
		v.SetString(randomText(r))
	case reflect.Bool:
		v.SetBool(r.IntN(2) == 0)
	case reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		v.SetUint(r.Uint64() >> (64 - v.Type().Bits()) >> r.IntN(v.Type().Bits()))
	case reflect.Int32:
		v.SetInt(int64(int32(r.Uint32())))
	case reflect.Int64:
		v.SetInt(int64(r.Uint64()))
	default:
		panic("no random " + v.Type().String())
	}
}

func randomText(r *rand.Rand) string { return string([]rune("aé日\x00z-\n")[:r.IntN(8)]) }

func randomSet(r *rand.Rand) core.IndexSet {
	var ranges []core.IndexRange
	next := uint32(0)
	for range r.IntN(4) {
		first := next + r.Uint32N(100)
		step := 1 + r.Uint32N(5)
		last := first + step*r.Uint32N(100)
		ranges = append(ranges, core.IndexRange{First: first, Last: last, Step: step})
		next = last + 1
	}
	set, err := core.NewIndexSet(ranges)
	if err != nil {
		panic(err)
	}
	return set
}

func TestToFunctionsTakeNil(t *testing.T) {
	if _, err := ToSpec(nil); core.KindOf(err) != core.Invalid || err == nil {
		t.Errorf("no spec gave %v", err)
	}
	if _, err := ToJob(nil); core.KindOf(err) != core.Invalid || err == nil {
		t.Errorf("no job gave %v", err)
	}
	if _, err := ToSubmission(nil); core.KindOf(err) != core.Invalid || err == nil {
		t.Errorf("no submission gave %v", err)
	}
	if _, err := ToReport(nil); core.KindOf(err) != core.Invalid || err == nil {
		t.Errorf("no report gave %v", err)
	}
	if node, err := ToNode(nil); err != nil || node.Name != "" {
		t.Errorf("no node gave %v, %v", node, err)
	}
	for _, got := range []any{ToMember(nil), ToJobRef(nil), *ToPayload(nil), ToRegisterNode(nil), ToResources(nil)} {
		if !reflect.ValueOf(got).IsZero() {
			t.Errorf("nil gave %#v", got)
		}
	}
}

func TestZeroTimeIsNoTimestamp(t *testing.T) {
	if ts := FromTime(time.Time{}); ts != nil {
		t.Errorf("got %v", ts)
	}
	if at, err := ToTime(nil); err != nil || !at.IsZero() {
		t.Errorf("got %v, %v", at, err)
	}
}

func TestJobStatesHaveTheSameNumbers(t *testing.T) {
	for number, name := range JobState_name {
		if number == 0 {
			continue
		}
		state, err := ToState(JobState(number))
		if err != nil || "JOB_STATE_"+state.String() != name {
			t.Errorf("%s is %v, %v", name, state, err)
		}
	}
	if len(JobState_name) != int(core.JobRequeued)+1 {
		t.Errorf("the wire has %d states", len(JobState_name)-1)
	}
}
