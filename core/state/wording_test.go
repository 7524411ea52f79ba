package state

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
)

func TestAuditLogKeepsTheOldWordingBelowLevel4(t *testing.T) {
	for _, c := range []struct {
		command         core.Command
		legacy, current string
	}{
		{core.UpdateJobs{By: "ann"}, "nothing is to be changed", "no changes specified"},
		{core.DrainNode{Name: "n9", By: "ann"}, `node "n9" does not exist`, `node "n9" does not exist`},
		{
			core.RemovePlugin{Plugin: core.PluginRef{Name: "none", Version: "1.0.0"}},
			"plugin none@1.0.0 is not installed: rowel plugin list shows those that are",
			"plugin none@1.0.0 is not installed: see rowel plugin list",
		},
	} {
		for level, stored := range map[uint32]string{levelOfWording - 1: c.legacy, levelOfWording: c.current} {
			r := newReplica(t)
			r.Reach(level)
			result := r.apply(core.Audited{Command: c.command, Event: core.AuditEvent{User: "ann"}})[0]
			want(t, "returned error", fmt.Sprint(result), c.current)
			events := r.View().AuditEvents(1, func(*core.AuditEvent) bool { return true })
			want(t, "stored error", events[0].Refused, stored)
		}
	}
}

func TestWrappedErrorsKeepTheOldWordingBelowLevel4(t *testing.T) {
	cause := core.Errorf(core.Conflict, "token %.80s already exists", "t1")
	err := fmt.Errorf("outer: %w", core.Errorf(core.Invalid, "step %d: %w", 2, cause))
	want(t, "stored error", (&entry{level: levelOfWording - 1}).storedError(err), "outer: step 2: there is a token t1 already")
}

func TestJobMessagesKeepTheOldWordingBelowLevel4(t *testing.T) {
	for level, message := range map[uint32]string{
		levelOfWording - 1: "node n1 was started anew while the job ran",
		levelOfWording:     "node n1 rebooted while the job ran",
	} {
		r := newReplica(t)
		r.Reach(level)
		node := core.RegisterNode{Name: "n1", Capacity: core.Resources{CPUs: 4, MemoryMiB: 4096}, BootID: "first"}
		r.accepted(node)
		id := r.run("n1")
		node.BootID = "second"
		r.accepted(node)
		want(t, "message", r.View().Job(id).Message, message)
	}
}

// A text that is reworded again would silently lose its legacy wording, and replicas would diverge.
func TestEveryRewordedTextIsInUse(t *testing.T) {
	var source strings.Builder
	for _, dir := range []string{"..", "."} {
		files, _ := filepath.Glob(filepath.Join(dir, "*.go"))
		for _, file := range files {
			text, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			if !strings.HasSuffix(file, "_test.go") && file != "wording_legacy.go" {
				source.Write(text)
			}
		}
	}
	for _, pair := range reworded {
		if !strings.Contains(source.String(), strconv.Quote(pair.current)) &&
			!strings.Contains(source.String(), "`"+pair.current+"`") {
			t.Errorf("%q is not in the source: a stored text can change only with a new feature level", pair.current)
		}
	}
}

func TestBothWordingsTakeTheSameArguments(t *testing.T) {
	verb := regexp.MustCompile(`%[^a-z]*[a-z]`)
	for _, pair := range reworded {
		if !slices.Equal(verb.FindAllString(pair.current, -1), verb.FindAllString(pair.legacy, -1)) {
			t.Errorf("%q and %q have different verbs", pair.current, pair.legacy)
		}
		if got := new(entry).storedText(pair.current); got != pair.legacy {
			t.Errorf("%q has two legacy wordings: %q and %q", pair.current, got, pair.legacy)
		}
	}
}
