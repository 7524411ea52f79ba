package state

import (
	"bytes"
	"fmt"
	"maps"
	"strings"
	"testing"
	_ "unsafe" // for go:linkname

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/db"
	"github.com/rowelhq/rowel/core/state/internal/queue"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/test/testenv"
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
		for level, stored := range map[uint32]string{3: c.legacy, 4: c.current, 5: c.current} {
			r := newReplica(t)
			r.Reach(level)
			r.apply(core.Audited{Command: c.command, Event: core.AuditEvent{User: "ann"}})
			events := r.View().AuditEvents(1, func(*core.AuditEvent) bool { return true })
			want(t, "stored error", events[0].Refused, stored)
			want(t, "stored code", events[0].Coded.Code(), "")
		}
	}
}

func TestWrappedErrorsKeepTheOldWordingBelowLevel4(t *testing.T) {
	cause := core.Refuse(core.Conflict, "token_exists", "t1")
	err := fmt.Errorf("outer: %w", core.Errorf(core.Invalid, "step %d: %w", 2, cause))
	stored, _ := (&db.Tx{Level: 3}).StoredMessage(core.MessageOf(err))
	want(t, "stored error", stored, "outer: step 2: there is a token t1 already")
}

func TestJobMessagesKeepTheOldWordingBelowLevel4(t *testing.T) {
	for level, message := range map[uint32]string{
		3: "node n1 was started anew while the job ran",
		4: "node n1 rebooted while the job ran",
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

//go:linkname currentFormats github.com/rowelhq/rowel/core.currentFormats
var currentFormats func() map[core.Code]string

// rewordEverySentence plays a later release until the test ends.
func rewordEverySentence(t *testing.T) {
	formats := currentFormats()
	before := maps.Clone(formats)
	t.Cleanup(func() { maps.Copy(formats, before) })
	for code, format := range formats {
		if format != "%s" && code != "in_text" { // these have no words
			formats[code] = "REWORDED " + format
		}
	}
}

// auditedLog is a random log in which every command leaves an audit event and, with keyed, a receipt.
func auditedLog(t *testing.T, log []logEntry, keyed bool) (audited []logEntry) {
	for i, entry := range log {
		var commands []core.Command
		for j, data := range entry.commands {
			command, err := wire.DecodeCommand(data)
			if err != nil {
				t.Fatal(err)
			}
			switch command.(type) {
			case core.PublishSettings, core.RecordMail: // no leader proposes these at a level that stores sentences
				continue
			}
			command = core.Audited{Command: command, Event: core.AuditEvent{User: "ann"}}
			if keyed {
				command = core.Keyed{Command: command, Key: fmt.Sprint(i, "/", j)}
			}
			commands = append(commands, command)
		}
		audited = append(audited, logEntry{entry.at, encode(t, commands...)})
	}
	return audited
}

func TestRewordingChangesNoDigest(t *testing.T) {
	testenv.Slow(t)
	random, _ := randomLog(t, 1000)
	for _, level := range []uint32{3, 5, feature.Codes} {
		t.Run(fmt.Sprint("level ", level), func(t *testing.T) {
			log, earlier, later := auditedLog(t, random, level >= feature.Receipts), New(), New()
			earlier.Reach(level)
			later.Reach(level)
			replay(t, earlier, 0, log)
			saved := snapshot(t, earlier)
			rewordEverySentence(t)
			replay(t, later, 0, log)
			if earlier.View().Digest() != later.View().Digest() || !bytes.Equal(saved, snapshot(t, later)) {
				t.Fatal("the replicas differ")
			}
			restored := New()
			if err := restored.Restore(bytes.NewReader(saved)); err != nil {
				t.Fatal(err)
			}
			refusals := restored.View().AuditEvents(1000, func(e *core.AuditEvent) bool { return e.Refused != "" })
			if len(refusals) < 50 {
				t.Errorf("the log has only %d refusals: it proves little", len(refusals))
			}
			for _, event := range refusals {
				if strings.HasPrefix(event.Refused, "REWORDED") != (level >= feature.Codes) {
					t.Fatalf("the later release shows %q", event.Refused)
				}
			}
		})
	}
}

func TestJobMessageIsStoredAsACode(t *testing.T) {
	r := newReplica(t)
	r.Reach(feature.Codes)
	id := r.submit(job())[0]
	one[core.Controlled](r, core.HoldJobs{JobSelection: core.JobSelection{Refs: []core.JobRef{{ID: id}}}, Hold: core.HeldByUser, By: "ann"})
	want(t, "code", r.View().Job(id).Coded.Code(), "held")
	rewordEverySentence(t)
	later := New()
	if err := later.Restore(bytes.NewReader(snapshot(t, r.Store))); err != nil {
		t.Fatal(err)
	}
	want(t, "message", later.View().Job(id).Message, "REWORDED held by ann")
	want(t, "holder", queue.HolderOf(later.View().Job(id)), "ann")
	want(t, "digest", later.View().Digest(), r.View().Digest())
}
