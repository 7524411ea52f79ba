package wire

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/rowelhq/rowel/core"
)

var freeze = flag.Bool("freeze", false, "write down what commands can hold at this version's feature level: for a release")

// parts returns the lines of the current level's list: fields, specification keys and enumerated values.
func parts() []string {
	names := keysAndValues()
	seen := make(map[protoreflect.FullName]bool)
	var walk func(protoreflect.MessageDescriptor)
	walk = func(m protoreflect.MessageDescriptor) {
		if seen[m.FullName()] {
			return
		}
		seen[m.FullName()] = true
		for i := range m.Fields().Len() {
			field := m.Fields().Get(i)
			names = append(names, string(field.FullName()))
			if enum := field.Enum(); enum != nil {
				for j := range enum.Values().Len() {
					names = append(names, string(enum.Values().Get(j).FullName()))
				}
			}
			if field.Message() != nil {
				walk(field.Message())
			}
		}
	}
	walk((&Command{}).ProtoReflect().Descriptor())
	slices.Sort(names)
	return slices.Compact(names)
}

func TestEveryReleasedLevelHasItsList(t *testing.T) {
	path := fmt.Sprintf("levels/%d.txt", FeatureLevel)
	frozen, err := os.ReadFile(path)
	if err != nil && *freeze {
		if err := os.WriteFile(path, []byte(strings.Join(parts(), "\n")+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if err == nil {
		for _, name := range parts() {
			if !slices.Contains(strings.Split(string(frozen), "\n"), name) {
				t.Errorf("%s is new, but level %d is released: raise FeatureLevel, and embed %s in level.go", name, FeatureLevel, path)
			}
		}
	}
	if len(released()) != FeatureLevel-1 {
		t.Errorf("%d lists for feature level %d", len(released()), FeatureLevel)
	}
}

func TestReleasedLevelsCanStillBeWritten(t *testing.T) {
	now := parts()
	for i, known := range released() {
		lines := slices.Collect(maps.Keys(known.names))
		for name, values := range known.values {
			for _, value := range values {
				lines = append(lines, name+"="+value)
			}
		}
		for _, name := range lines {
			if _, found := slices.BinarySearch(now, name); !found {
				t.Errorf("%s of level %d is gone: released logs have it", name, i+1)
			}
		}
	}
}

func TestCommandsForAnOlderLevelHoldNothingNew(t *testing.T) {
	report := core.ReportJobs{Reports: []core.JobReport{{Job: 7, Attempt: 1, State: core.JobCompleted}}}
	want, err := EncodeCommand(report)
	if err != nil {
		t.Fatal(err)
	}
	report.Reports[0].Usage = core.Usage{MaxRSS: 1 << 20}
	got, err := EncodeCommandFor(core.Audited{Command: report, Event: core.AuditEvent{User: "ada", Call: "report"}}, 1)
	if err != nil || string(got) != string(want) {
		t.Errorf("%x, want %x without usage and event: %v", got, want, err)
	}
	for name, command := range map[string]core.Command{
		"Command.judge_nodes": core.JudgeNodes{Judgements: []core.Judgement{{Node: "n1", Check: "disk"}}},
		"Terms.partitions":    core.SubmitJobs{Jobs: []core.Submission{{Spec: core.JobSpec{Terms: &core.Terms{Partitions: "a,b"}}}}},
		"JOB_STATE_REQUEUED":  core.ReportJobs{Reports: []core.JobReport{{State: core.JobRequeued}}},
		"Start.partition":     core.ApplyPlan{Plan: core.Plan{Starts: []core.Start{{Partition: "a"}}}},
	} {
		if _, err := EncodeCommandFor(command, 1); core.KindOf(err) != core.Conflict || !strings.Contains(err.Error(), name) {
			t.Errorf("%T: %v, want a conflict about %s", command, err, name)
		}
		if _, err := EncodeCommandFor(command, FeatureLevel); err != nil {
			t.Errorf("%T at this level: %v", command, err)
		}
	}
}
