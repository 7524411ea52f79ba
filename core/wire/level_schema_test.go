package wire

import (
	"encoding/json"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
)

// enumerations has the current values of every field and specification key that takes one of a fixed set
// without being a protobuf enum. -freeze writes them into the level's list.
func enumerations() map[string][]string {
	preempt := []string{core.PreemptOff, core.PreemptCancel, core.PreemptRequeue, core.PreemptSuspend}
	holds := []string{"1", "2"} // core.Hold
	when, on := []string{core.CheckIdle}, []string{core.CheckOnLeader}
	severity := []string{core.SeverityBroken, core.SeverityClosed}
	return map[string][]string{
		"rowel.v1.Dependency.kind":   {core.After, core.AfterAny, core.AfterOK, core.AfterNotOK, core.AfterCorr, core.Singleton},
		"rowel.v1.HoldJobs.hold":     holds,
		"rowel.v1.RequeueJobs.hold":  holds,
		"rowel.v1.Judgement.verdict": {string(core.VerdictFit), string(core.VerdictUnfit)},
		"rowel.v1.Plugin.kind":       {string(core.PluginPolicy), string(core.PluginCheck), string(core.PluginAdmission)},
		"rowel.v1.Routine.when":      when,
		"rowel.v1.Routine.on":        on,
		"rowel.v1.Routine.severity":  severity,

		"spec.partitions.state":                {core.PartitionUp, core.PartitionDown, core.PartitionDrain, core.PartitionInactive},
		"spec.priority.billing_mode":           {core.BillingSum, core.BillingMax, core.BillingMaxPlusGres},
		"spec.partitions.preempt":              preempt,
		"spec.nodes.static.state":              {core.FirstDrain, core.FirstDown, core.FirstFuture},
		"spec.qos.preempt":                     preempt,
		"spec.reservations.days":               {core.Weekdays, core.Weekends},
		"spec.reservations.replace":            {core.ReplaceDown, core.ReplaceBusy},
		"spec.rights.others_jobs":              {core.OthersFull, core.OthersRedacted, core.OthersHidden},
		"spec.slurm.default_options.cpu_bind":  {"none", "threads", "cores", "sockets", "ldoms"},
		"spec.slurm.mpi_default":               {core.MPIAuto, core.MPINone, core.MPIPMI2, core.MPIPMIx},
		"spec.plugins.routine.when":            when,
		"spec.plugins.routine.on":              on,
		"spec.partitions.plugins.routine.when": when,
		"spec.partitions.plugins.routine.on":   on,

		"spec.plugins.routine.severity":            severity,
		"spec.partitions.plugins.routine.severity": severity,
	}
}

// walkSpec visits every key below v, parents first. It gives empty lists and pointers one element.
func walkSpec(path string, v reflect.Value, visit func(path, options string, v reflect.Value)) {
	if _, encodesItself := v.Interface().(json.Marshaler); encodesItself {
		return
	}
	switch v.Kind() {
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		walkSpec(path, v.Elem(), visit)
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		walkSpec(path, v.Index(0), visit)
	case reflect.Struct:
		for i := range v.NumField() {
			key, options, _ := strings.Cut(v.Type().Field(i).Tag.Get("json"), ",")
			visit(path+"."+key, options, v.Field(i))
			walkSpec(path+"."+key, v.Field(i), visit)
		}
	}
}

// keysAndValues returns the lines of a level's list that the protobuf schema does not supply.
func keysAndValues() (lines []string) {
	walkSpec(specRoot, reflect.ValueOf(&core.ClusterSpec{}).Elem(), func(path, _ string, v reflect.Value) {
		lines = append(lines, path)
		if v.Kind() == reflect.Map || v.Type() == reflect.TypeFor[json.RawMessage]() {
			lines = append(lines, path+".*")
		}
	})
	for name, values := range enumerations() {
		for _, value := range values {
			lines = append(lines, name+"="+value)
		}
	}
	return lines
}

// A key that is always written would block every apply in a mixed cluster, and change the state digest.
func TestNewSpecKeysAreOmittedWhenUnset(t *testing.T) {
	last := released()
	walkSpec(specRoot, reflect.ValueOf(&core.ClusterSpec{}).Elem(), func(path, options string, v reflect.Value) {
		parent := path[:strings.LastIndex(path, ".")]
		omitted := options == "omitzero" || options == "omitempty" && v.Kind() != reflect.Struct
		if !last.names[path] && (parent == specRoot || last.names[parent]) && !omitted {
			t.Errorf("%s is new: tag it omitzero", path)
		}
	})
	var spec core.ClusterSpec
	spec.Normalize()
	if _, err := EncodeCommandFor(core.ReplaceSpec{Spec: spec}, FeatureLevel-1); err != nil {
		t.Errorf("Normalize sets a new key: %v", err)
	}
}

func TestEnumerationsMatchSpecValidation(t *testing.T) {
	var spec core.ClusterSpec
	walkSpec(specRoot, reflect.ValueOf(&spec).Elem(), func(path, _ string, v reflect.Value) {
		if v.Kind() == reflect.String {
			v.SetString(path)
		}
	})
	found := 0
	for _, problem := range spec.Check() {
		if path, valid, ok := strings.Cut(problem.Text, ": valid values are "); ok {
			found++
			if listed := enumerations()[strings.Trim(strings.TrimPrefix(path, "invalid value "), `"`)]; !slices.Equal(listed, strings.Split(valid, ", ")) {
				t.Errorf("%s takes %s, but enumerations lists %v", path, valid, listed)
			}
		}
	}
	if found == 0 {
		t.Error("validation reported no enumerated key")
	}
}

func TestUnreleasedKeysAndValuesAreRefused(t *testing.T) {
	replace := func(spec core.ClusterSpec) core.Command { return core.Audited{Command: core.ReplaceSpec{Spec: spec}} }
	for want, command := range map[string]core.Command{
		`spec.partitions.preempt = "gang"`: replace(core.ClusterSpec{Partitions: []core.Partition{{}, {Preempt: "gang"}}}),
		`Routine.when = "sometimes"`:       core.ActivatePlugin{Routine: core.Routine{When: "sometimes"}},
		`HoldJobs.hold = "9"`:              core.HoldJobs{Hold: 9},
	} {
		if _, err := EncodeCommandFor(command, FeatureLevel-1); core.KindOf(err) != core.Conflict || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want a conflict about %s", err, want)
		}
	}
	for want, text := range map[string]string{
		"spec.future": `{"future":{"strict":true}}`,
		"spec.users.accounts.limits.group.future": `{"users":[{"accounts":[{},{"limits":{"group":{"future":1}}}]}]}`,
	} {
		if err := released().checkSpec([]byte(text)); core.KindOf(err) != core.Conflict || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want a conflict about %s", err, want)
		}
	}
}

func TestReleasedSpecIsAcceptedAtEveryServedLevel(t *testing.T) {
	for level := uint32(FeatureLevel - 1); level <= FeatureLevel; level++ {
		if _, err := EncodeCommandFor(examples(t)["replace_spec"], level); err != nil {
			t.Errorf("level %d: %v", level, err)
		}
	}
}
