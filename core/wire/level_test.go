package wire

import (
	"flag"
	"fmt"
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
	if last, _ := os.ReadFile(fmt.Sprintf("levels/%d.txt", FeatureLevel-1)); string(last) != releasedNames {
		t.Errorf("level.go does not embed the list of level %d", FeatureLevel-1)
	}
}

func TestReleasedLevelsCanStillBeRead(t *testing.T) {
	now := parts()
	for name := range strings.Lines(releasedNames) {
		if _, found := slices.BinarySearch(now, strings.TrimSpace(name)); !found {
			t.Errorf("%s is gone: released logs have it", strings.TrimSpace(name))
		}
	}
}

func TestCommandsForTheReleasedLevelHoldNothingNew(t *testing.T) {
	cancel := core.CancelJobs{JobSelection: core.JobSelection{Refs: []core.JobRef{{ID: 7}}}}
	want, err := EncodeCommand(cancel)
	if err != nil {
		t.Fatal(err)
	}
	cancel.Candidates = true
	got, err := EncodeCommandFor(cancel, FeatureLevel-1)
	if err != nil || string(got) != string(want) {
		t.Errorf("%x, want %x without the dispensable field: %v", got, want, err)
	}
	for name, command := range map[string]core.Command{
		"Command.continue_backlog": core.ContinueBacklog{},
		"SubmitJobs.more":          core.SubmitJobs{More: true},
	} {
		if _, err := EncodeCommandFor(command, FeatureLevel-1); core.KindOf(err) != core.Conflict || !strings.Contains(err.Error(), name) {
			t.Errorf("%T: %v, want a conflict about %s", command, err, name)
		}
		if _, err := EncodeCommandFor(command, FeatureLevel); err != nil {
			t.Errorf("%T at this level: %v", command, err)
		}
	}
}
