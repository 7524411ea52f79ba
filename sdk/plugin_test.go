package sdk

import (
	stdjson "encoding/json"
	"errors"
	"reflect"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/json"
)

func TestManifestIsTheJSONOfWhatThePluginSays(t *testing.T) {
	check := Check{
		Info:   Info{Name: "mine", Version: "1.2.3", Description: "says \"no\"\\\n\x01 \xff ü", ConfigSchema: `{"type":"object"}`},
		Grants: []string{"read:/proc", "read:/sys"}, OnFailure: abi.OnFailureKeep,
	}
	var got abi.Manifest
	if err := stdjson.Unmarshal(Describe(check), &got); err != nil {
		t.Fatal(err)
	}
	want := abi.Manifest{
		ABI: 1, Kind: "check", Name: "mine", Version: "1.2.3", Description: "says \"no\"\\\n\x01 \ufffd ü",
		ConfigSchema: `{"type":"object"}`, Grants: []string{"read:/proc", "read:/sys"}, OnFailure: "keep",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

func TestRegisterRefusesASecondPlugin(t *testing.T) {
	defer func() {
		registered = nil
		if recover() == nil {
			t.Error("the second call did not panic")
		}
	}()
	Register(Policy{})
	Register(Check{})
}

// fill gives every field a value of its own, so that one that is forgotten on the way shows.
func fill(v reflect.Value, next *uint64) {
	if v.Type() == reflect.TypeFor[*abi.Data]() {
		return // not part of the JSON
	}
	*next++
	switch v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() {
			fill(v.Field(i), next)
		}
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem(), next)
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 2, 2))
		fill(v.Index(0), next)
		fill(v.Index(1), next)
	case reflect.String:
		v.SetString(string(rune('a'+*next%26)) + "\"ü")
	case reflect.Bool:
		v.SetBool(true)
	case reflect.Float64:
		v.SetFloat(float64(*next) + 0.25)
	case reflect.Map:
		if v.Type().Elem().Kind() == reflect.Float64 {
			v.Set(reflect.ValueOf(map[string]float64{"key": float64(*next) + 0.25, "zero": 0}))
			return
		}
		v.Set(reflect.ValueOf(map[string]string{"key": "value", "empty": ""}))
	case reflect.Int, reflect.Int32, reflect.Int64:
		v.SetInt(-int64(*next))
	default:
		v.SetUint(*next)
	}
}

func TestGuestReadsEveryFieldThatTheHostWrites(t *testing.T) {
	var check abi.CheckRequest
	var admission abi.AdmissionRequest
	next := uint64(0)
	fill(reflect.ValueOf(&check).Elem(), &next)
	fill(reflect.ValueOf(&admission).Elem(), &next)
	encode := func(v any) []byte {
		text, err := stdjson.Marshal(v)
		if err != nil {
			t.Fatal(err)
		}
		return text
	}
	if diff := cmp.Diff(&check, decode(encode(check), readCheckRequest)); diff != "" {
		t.Error(diff)
	}
	if diff := cmp.Diff(&admission, decode(encode(admission), readAdmissionRequest)); diff != "" {
		t.Error(diff)
	}
}

func TestHostReadsEveryFieldThatTheGuestWrites(t *testing.T) {
	var want, got abi.AdmissionAnswer
	next := uint64(0)
	fill(reflect.ValueOf(&want).Elem(), &next)
	rule := Admission{Judge: func(*abi.AdmissionRequest) abi.AdmissionAnswer { return want }}
	if err := stdjson.Unmarshal(Work(rule, []byte("{}")), &got); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
	for unfit, want := range map[string]abi.CheckAnswer{
		"": {Verdict: abi.VerdictFit}, "full": {Verdict: abi.VerdictUnfit, Reason: "full"},
	} {
		var got abi.CheckAnswer
		check := Check{Judge: func(*abi.CheckRequest) string { return unfit }}
		if err := stdjson.Unmarshal(Work(check, []byte("{}")), &got); err != nil || got != want {
			t.Errorf("got %+v, %v; want %+v", got, err, want)
		}
	}
}

func TestConfigurationReachesThePlugin(t *testing.T) {
	depth := int64(0)
	policy := Policy{Configure: func(v json.Value) error {
		if depth = v.Get("depth").Int(1); depth == 13 {
			return errors.New("not that one")
		}
		return nil
	}}
	if err := SetUp(policy, []byte(`{"depth":4}`)); err != nil || depth != 4 {
		t.Errorf("depth %d, %v", depth, err)
	}
	if err := SetUp(policy, []byte(`{"depth":13}`)); err == nil {
		t.Error("the refusal was lost")
	}
	if err := SetUp(Check{}, []byte(`{}`)); err == nil {
		t.Error("a plugin without Configure was configured")
	}
}

func TestNullIsAbsentAndAnEmptyListIsMeasured(t *testing.T) {
	for text, want := range map[string]abi.Facts{
		`{"gpus": null, "labels": null, "failed_units": null, "cpus": 2}`: {CPUs: 2},
		`{"gpus": 0, "labels": {}, "failed_units": []}`:                   {GPUs: new(uint32), Labels: map[string]string{}, FailedUnits: []string{}},
	} {
		if diff := cmp.Diff(&want, decode([]byte(text), readFacts)); diff != "" {
			t.Errorf("%s: %s", text, diff)
		}
	}
}
