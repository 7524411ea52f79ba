package wire

import (
	"bytes"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core"
)

var update = flag.Bool("update", false, "write the golden files anew; never for a command number that was released")

var equalSets = cmp.AllowUnexported(core.IndexSet{})

// examples holds one command of each kind with every field set. The golden files in
// testdata are their bytes as the first version wrote them: every later version reads
// them as the same values.
func examples(t testing.TB) map[string]core.Command {
	t.Helper()
	list, err := core.ParseArray("1,3,5-9:2%4")
	if err != nil {
		t.Fatal(err)
	}
	day := time.Date(2026, 7, 1, 0, 0, 0, 0, time.UTC)
	index, owner, text, limit := uint32(0), uint32(1000), "next", time.Minute
	selection := core.JobSelection{
		Refs: []core.JobRef{{ID: 1}, {ID: 2, Index: &index}}, Owner: &owner,
		Filter: core.JobFilter{Users: []string{"ann"}, Names: []string{"a", "b"}, Partitions: []string{"main"}, States: []core.JobState{core.JobPending}},
	}
	spec := core.JobSpec{
		Name: "work", User: "ann", UID: 1000, GID: 100, Partition: "main", Comment: "why", Nodes: 2, Tasks: 4, CPUsPerTask: 3,
		MemoryMiB: 512, MemPerCPU: 64, TimeLimit: 90 * time.Second, Nice: 5, WorkDir: "/home/ann", Output: "o-%j", Error: "e-%j",
		Array: list,
	}
	cert := core.Certificate{Role: "agent", Name: "n1", Serial: "0a", Key: "0b", Issuer: "0c", IssuedAt: day, ExpiresAt: day}
	return map[string]core.Command{
		"record_certificate": core.RecordCertificate{Certificate: cert, Previous: cert},
		"enrol_agent":        core.EnrolAgent{Token: "id", Hash: "ab", Certificate: cert},
		"apply_actions": core.ApplyActions{
			Slot: "heal", Activation: 7, From: 1, To: 2,
			State: []core.StateChange{{Plugin: "heal", Base: 3, Entries: []core.StateEntry{{Key: "k", Value: []byte("v")}}}},
			Actions: []core.Action{{
				Kind: "run", Reason: "r", Tag: "t", Job: 4, Attempt: 5, Key: "k", Value: "v", Ahead: true, KeepSeconds: 6,
				Nodes: []string{"n1"}, Power: core.PoweringUp, Command: "c", Stdin: "s", OnNode: true, Retry: true, Account: "a",
				Resource: "cpu", Seconds: -8, Remove: true,
			}},
		},
		"finish_calls": core.FinishCalls{Outcomes: []core.CommandOutcome{{ID: "1", ExitCode: -1, Error: "e", Output: "o"}}},
		"reboot_nodes": core.RebootNodes{
			Names: []string{"n1"}, Reboot: core.Reboot{By: "ann", Reason: "r", ASAP: true, Next: "resume"}, Cancel: true,
		},
		"power_nodes":  core.PowerNodes{Names: []string{"n1"}, Request: core.PowerDown, Reason: "r", By: "ann", Addresses: []string{"10.0.0.1"}},
		"control_runs": core.ControlRuns{Verb: core.SkipRuns, IDs: []string{"1"}, By: "ann"},
		"update_nodes": core.UpdateNodes{
			Names: []string{"n1"}, Comments: []string{"c"}, Extras: []string{""}, InstanceIDs: []string{"i-1"}, InstanceTypes: []string{"t"},
			Topologies: []string{"default:s1"},
		},
		"recover_jobs":  core.RecoverJobs{Records: []byte{1, 2}},
		"record_backup": core.RecordBackup{Host: "ctl-1", Interval: time.Hour, Records: 3, Failure: "disk full"},
		"put_job_table": core.PutJobTable{By: "ann", Table: core.JobTable{
			User: "ann", Automation: "scrontab", Text: []byte("@daily x"), Entries: []core.TableEntry{{
				Line: 1, Job: 2, Disabled: true, Submission: core.Submission{Spec: core.JobSpec{Name: "x"}, Payload: core.Payload{Script: []byte("#!x")}},
			}},
		}},
		"want_nodes": core.WantNodes{Names: []string{"n1"}},
		"move_jobs": core.MoveJobs{
			Report: []core.ExternalJob{{ID: 1, UID: 7, Name: "a", Array: true, Pending: indices("1"), Running: indices("2-3"), StartedAt: time.Unix(9, 0).UTC()}},
			Adopt: []core.Adoption{{
				Job:   core.ExternalJob{ID: 2, Completed: indices("4"), Failed: indices("5"), Moved: indices("6-8"), SubmittedAt: time.Unix(7, 0).UTC()},
				Parts: []core.Submission{{Spec: core.JobSpec{Name: "b"}, Payload: core.Payload{Argv: []string{"true"}}}},
				Held:  core.HeldByUser, Holds: []core.ElementHold{{Index: 7, Held: core.HeldByOperator}}, AgeFrom: time.Unix(8, 0).UTC(),
			}},
			Return: []core.ExternalJob{{ID: 3, Pending: indices("0")}},
		},
		"remove_nodes": core.RemoveNodes{Names: []string{"n1", "n2"}, Force: true, Connected: []string{"n2"}},
		"revoke_certificates": core.RevokeCertificates{Revocations: []core.Revocation{{
			Role: "agent", Name: "n1", Serial: "0a", Key: "0b", All: true, Reason: "lost", By: "ann", RevokedAt: day, ExpiresAt: day,
		}}},
		"report_failures": core.ReportFailures{Attempts: []core.FailingAttempt{
			{Job: 1, Attempt: 2, Failure: &core.Failure{First: core.TaskFailure{Task: 3, Node: "n2", ExitCode: 7}, OutputOffset: 9}},
		}},
		"continue_backlog":    core.ContinueBacklog{},
		"withdraw_submission": core.WithdrawSubmission{RequestKey: "key"},
		"record_mail":         core.RecordMail{Index: 7},
		"publish_settings":    core.PublishSettings{Seen: 2, ID: "id", Text: "log {}", Rollback: true, By: "root"},
		"put_feed":            core.PutFeed{Name: "racks", SHA256: "ab", Upload: "u", Content: []byte("r1"), By: "ann"},
		"remove_feed":         core.RemoveFeed{Name: "racks"},
		"clear_plugin_state":  core.ClearPluginState{Plugin: "predict"},
		"submit_jobs": core.SubmitJobs{RequestKey: "key", Jobs: []core.Submission{
			{Spec: spec, Payload: core.Payload{Script: []byte("#!/bin/sh\n"), Argv: []string{"a"}, Environment: []string{"A=1"}}},
			{Spec: core.JobSpec{Name: "small"}, Payload: core.Payload{Argv: []string{"true"}}},
		}},
		"cancel_jobs":  core.CancelJobs{JobSelection: core.JobSelection{Refs: []core.JobRef{{ID: 1}, {ID: 2, Index: &index}}}, By: "ann"},
		"hold_jobs":    core.HoldJobs{JobSelection: selection, Hold: core.HeldByOperator, By: "ann"},
		"release_jobs": core.ReleaseJobs{JobSelection: selection, By: "ann"},
		"requeue_jobs": core.RequeueJobs{JobSelection: selection, Hold: core.HeldByUser, By: "ann"},
		"suspend_jobs": core.SuspendJobs{JobSelection: selection, By: "ann"},
		"resume_jobs":  core.ResumeJobs{JobSelection: selection, By: "ann"},
		"update_jobs": core.UpdateJobs{JobSelection: selection, By: "ann", Changes: core.JobChanges{
			Name: &text, Comment: &text, Partition: &text, TimeLimit: &limit, Nice: &index, Priority: &owner, MaxAtOnce: &index,
		}},
		"apply_plan": core.ApplyPlan{Plan: core.Plan{
			Policy: "backfill@1.0.0", Cycle: 8, Starts: []core.Start{{Job: 1, Nodes: []string{"n2", "n1"}}},
			Waits: []core.Wait{{Job: 2, Reason: core.ReasonResources, Message: "no room"}},
		}},
		"report_jobs": core.ReportJobs{Reports: []core.JobReport{{
			Job: 1, Attempt: 2, State: core.JobFailed, Reason: core.ReasonRaisedSignal, Message: "m", ExitCode: -1, Signal: 9,
		}}},
		"report_usage": core.ReportUsage{Nodes: []core.NodeUsage{{Job: 1, Attempt: 2, Node: "n2", Usage: core.Usage{CPUTime: time.Second, MaxRSS: 7}}}},
		"record_steps": core.RecordSteps{HistoryIndex: 9, Steps: []core.Step{{
			StepKey: core.StepKey{Job: 1, Attempt: 2, ID: 3}, JobSubmittedAt: time.Unix(10, 0).UTC(),
			Name: "a.out", State: core.JobFailed, Message: "m", Nodes: "n[1-2]", NodeCount: 2, Tasks: 4, CPUs: 8,
			MemoryMiB: 512, GPUs: 1, TimeLimit: time.Minute, ExitCode: 1, Signal: 9,
			StartedAt: time.Unix(20, 0).UTC(), EndedAt: time.Unix(30, 0).UTC(),
			Usage: core.StepUsage{
				UserTime: time.Second, SystemTime: time.Microsecond, MaxRSS: 7, MaxRSSTask: 3, MaxRSSNode: "n2", TotalRSS: 20, Tasks: 4,
			},
		}}},
		"register_node": core.RegisterNode{
			Name: "n1", Address: "10.0.0.1", Labels: map[string]string{"b": "2", "a": "1"},
			Capacity: core.Resources{CPUs: 4, MemoryMiB: 1 << 20}, Agent: "x", Version: "1.0.0", OS: "linux",
		},
		"drain_node": core.DrainNode{Name: "n1", Drain: true, Reason: "fan", By: "ann"},
		"mark_nodes": core.MarkNodes{Marks: []core.NodeMark{{Name: "n1", Down: true, Reason: "silent"}}},
		"judge_nodes": core.JudgeNodes{Judgements: []core.Judgement{
			{Node: "n1", Check: "disk", Verdict: core.VerdictUnfit, Reason: "/ is full", Release: true}, {Node: "n2", Check: "disk", Verdict: core.VerdictFit},
		}},
		"claim_nodes":   core.ClaimNodes{Check: "disk", Nodes: []string{"n1", "n2"}},
		"forget":        core.Forget{EndedBefore: time.Date(2026, 1, 2, 3, 4, 5, 6, time.UTC), HistoryIndex: 7},
		"restore_state": core.RestoreState{Upload: "u", Foreign: true, By: "ann", NextJob: 7},
		"begin_upload":  core.BeginUpload{Upload: "u", SHA256: "ab", Packed: 7},
		"upload_piece":  core.UploadPiece{Upload: "u", Offset: 3, Data: []byte{1, 2, 3}},
		"install_plugin": core.InstallPlugin{Upload: "u", Plugin: core.Plugin{
			Name: "strict", Version: "1.0.0", Kind: core.PluginPolicy, Description: "d", ConfigSchema: "{}", Grants: []string{"g"},
			OnFailure: "deny", SHA256: "ab", Size: 9, Signature: "s", InstalledBy: "ann", InstalledAt: time.Date(2026, 1, 2, 3, 4, 5, 6, time.UTC),
		}},
		"remove_plugin": core.RemovePlugin{Plugin: core.PluginRef{Name: "strict", Version: "1.0.0"}, By: "ann"},
		"activate_plugin": core.ActivatePlugin{
			Plugin: core.PluginRef{Name: "strict", Version: "1.0.0"}, Partition: "main", Config: "{}", Grants: []string{"g"}, Position: 2, By: "ann",
		},
		"deactivate_plugin": core.DeactivatePlugin{Name: "strict", Partition: "main", By: "ann"},
		"rollback_plugin":   core.RollbackPlugin{Name: "strict", Partition: "main", By: "ann"},
		"reset_plugin":      core.ResetPlugin{Name: "strict", Fallback: true, By: "ann"},
		"seal_seeds":        core.SealSeeds{By: "ctl-1"},
		"import_usage": core.ImportUsage{
			Bills:   []core.ImportedBill{{Account: "lab", User: "ann", Seconds: 7}},
			Budgets: []core.ImportedBudget{{Holder: "qos:fast", Seconds: "cpu=60"}},
		},
		"reset_usage": core.ResetUsage{Account: "lab", User: "ann"},
		"edit_spec": core.EditSpec{Seen: 7, By: "ann", SpecEdit: core.SpecEdit{
			Keys:   []core.BlockKey{{Kind: core.BlockQOS, Name: "new"}, {Kind: core.BlockQOS, Name: "old"}},
			Blocks: core.ClusterSpec{QOS: []core.QOS{{Name: "new"}}},
		}},
		"replace_spec": core.ReplaceSpec{Seen: 7, By: "ann", Spec: core.ClusterSpec{
			Partitions: []core.Partition{{
				Name: "gpu", Default: true, Nodes: "g[1-4]", Select: "a100", State: core.PartitionDown, MaxTime: core.Duration(time.Hour),
				Allow: core.Access{Accounts: []string{"physics"}}, Plugins: []core.PluginUse{{Name: "pack", Version: "1.0.0"}},
			}},
			QOS:      []core.QOS{{Name: "debug", Limits: core.Limits{PerUser: core.Bounds{Jobs: &index}}}},
			Accounts: []core.Account{{Name: "physics", Shares: 3, Coordinators: []string{"ann"}}},
			Users:    []core.User{{Name: "ann", Accounts: []core.Membership{{Account: "physics"}}}},
			Licenses: "matlab:2", Nodes: []core.NodeSpec{{Nodes: "g1", Features: []string{"a100"}, Weight: 2}},
			Reservations: []core.Reservation{{Name: "course", Start: day, End: day.Add(time.Hour), Nodes: core.AllNodes, Users: []string{"ann"}}},
			Priority:     core.PriorityRules{Age: 1, MaxAge: core.Duration(time.Hour)},
			Plugins:      []core.PluginUse{{Name: "limits", Version: "1.0.0", Config: json.RawMessage(`{"a":1}`), Grants: []string{"g"}}},
		}},
		"create_token": core.CreateToken{Token: core.Token{
			ID: "id", Hash: "ab", Role: core.TokenUser, Name: "ann", Most: "viewer", Comment: "c", CreatedBy: "root", CreatedAt: day, ExpiresAt: day,
		}},
		"revoke_token": core.RevokeToken{ID: "id", Owner: "ann", By: "ann"},
		"redeem_token": core.RedeemToken{ID: "id", Hash: "ab"},
		"record_events": core.RecordEvents{Events: []core.AuditEvent{{
			Number: 1, At: day, User: "ann", From: "10.0.0.1", Call: "NodeService.Drain", Target: "node n1", Refused: "no", Denied: true, Times: 2,
		}}},
		"announce_member": core.AnnounceMember{Member: core.Member{ServerID: "a#1", Name: "a", APIAddress: "a:6817", Version: "1.0.0"}},
	}
}

func TestEveryKindOfCommandHasAnExample(t *testing.T) {
	kinds := (&Command{}).ProtoReflect().Descriptor().Oneofs().ByName("kind").Fields()
	commands := examples(t)
	for i := range kinds.Len() {
		if name := string(kinds.Get(i).Name()); commands[name] == nil {
			t.Errorf("no example of %s", name)
		}
	}
}

func TestCommandsReadAsTheyWereFirstWritten(t *testing.T) {
	for name, command := range examples(t) {
		t.Run(name, func(t *testing.T) {
			data, err := EncodeCommand(command)
			if err != nil {
				t.Fatal(err)
			}
			path := filepath.Join("testdata", name+".bin")
			if *update {
				if err := os.WriteFile(path, data, 0o644); err != nil {
					t.Fatal(err)
				}
			}
			golden, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			decoded, err := DecodeCommand(golden)
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(command, decoded, equalSets); diff != "" {
				t.Errorf("(-want +decoded)\n%s", diff)
			}
			if !bytes.Equal(data, golden) {
				t.Errorf("now written as %x, was %x", data, golden)
			}
		})
	}
}

func TestAuditedCommandKeepsItsEvent(t *testing.T) {
	audited := core.Audited{Command: core.DrainNode{Name: "n1", By: "ann"}, Event: core.AuditEvent{User: "ann", Call: "NodeService.Drain"}}
	data, err := EncodeCommand(audited)
	if err != nil {
		t.Fatal(err)
	}
	if name, err := CommandName(data); name != "drain_node" || err != nil {
		t.Errorf("it is called %q, %v", name, err)
	}
	decoded, err := DecodeCommand(data)
	if diff := cmp.Diff(core.Command(audited), decoded); diff != "" || err != nil {
		t.Errorf("%v\n%s", err, diff)
	}
}

func TestCommandNameIsTheNameInTheSchema(t *testing.T) {
	for want, command := range examples(t) {
		data, err := EncodeCommand(command)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := CommandName(data); err != nil || got != want {
			t.Errorf("%T is called %q: %v", command, got, err)
		}
	}
	for name, data := range map[string][]byte{"nothing": nil, "of a newer version": {0xfa, 0x7f, 0}, "no message": {0xff}} {
		if got, err := CommandName(data); err == nil {
			t.Errorf("%s: is called %q", name, got)
		}
	}
}

func TestEncodeCommandIsDeterministic(t *testing.T) {
	labels := map[string]string{}
	for i := range 50 {
		labels[fmt.Sprint(i)] = "x"
	}
	first, err := EncodeCommand(core.RegisterNode{Labels: labels})
	if err != nil {
		t.Fatal(err)
	}
	for range 20 {
		again, err := EncodeCommand(core.RegisterNode{Labels: labels})
		if err != nil || !bytes.Equal(first, again) {
			t.Fatalf("equal commands differ: %v", err)
		}
	}
}

func TestEncodeCommandRefusesWhatCannotBeReadBack(t *testing.T) {
	cases := map[string]core.Command{
		"negative limit":    core.SubmitJobs{Jobs: []core.Submission{{Spec: core.JobSpec{TimeLimit: -time.Second}}}},
		"fraction":          core.SubmitJobs{Jobs: []core.Submission{{Spec: core.JobSpec{TimeLimit: time.Millisecond}}}},
		"not UTF-8":         core.DrainNode{Name: "\xff"},
		"no state":          core.ReportJobs{Reports: []core.JobReport{{Job: 1}}},
		"unknown kind":      core.InstallPlugin{Plugin: core.Plugin{Kind: "oracle"}},
		"unknown state":     core.ReportJobs{Reports: []core.JobReport{{State: 200}}},
		"year ten thousand": core.Forget{EndedBefore: time.Date(10000, 1, 1, 0, 0, 0, 0, time.UTC)},
	}
	for name, command := range cases {
		t.Run(name, func(t *testing.T) {
			data, err := EncodeCommand(command)
			if core.KindOf(err) != core.Invalid || data != nil {
				t.Errorf("got %x, %v", data, err)
			}
		})
	}
}

func TestEncodeCommandRefusesWhatIsNoCommand(t *testing.T) {
	for _, command := range []core.Command{nil, &core.DrainNode{}} {
		if _, err := EncodeCommand(command); err == nil {
			t.Errorf("%T was encoded", command)
		}
	}
}

func TestDecodeCommandNamesWhatItDoesNotKnow(t *testing.T) {
	unknownKind := protowire.AppendBytes(protowire.AppendTag(nil, 99, protowire.BytesType), nil)
	drain, err := proto.Marshal(&DrainNode{Name: "n1"})
	if err != nil {
		t.Fatal(err)
	}
	drain = protowire.AppendVarint(protowire.AppendTag(drain, 77, protowire.VarintType), 1)
	unknownField := protowire.AppendBytes(protowire.AppendTag(nil, 6, protowire.BytesType), drain)
	spec := protowire.AppendVarint(protowire.AppendTag(nil, 88, protowire.VarintType), 1)
	deep := protowire.AppendBytes(protowire.AppendTag(nil, 1, protowire.BytesType), spec) // Submission.spec
	deep = protowire.AppendBytes(protowire.AppendTag(nil, 2, protowire.BytesType), deep)  // SubmitJobs.jobs
	deep = protowire.AppendBytes(protowire.AppendTag(nil, 1, protowire.BytesType), deep)  // Command.submit_jobs

	cases := []struct {
		name string
		data []byte
		want UnknownFieldError
	}{
		{"nothing", nil, UnknownFieldError{Message: "rowel.v1.Command"}},
		{"kind", unknownKind, UnknownFieldError{Message: "rowel.v1.Command", Field: 99}},
		{"field", unknownField, UnknownFieldError{Message: "rowel.v1.DrainNode", Field: 77}},
		{"field far down", deep, UnknownFieldError{Message: "rowel.v1.JobSpec", Field: 88}},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			_, err := DecodeCommand(c.data)
			var unknown *UnknownFieldError
			if !errors.As(err, &unknown) {
				t.Fatalf("got %v", err)
			}
			if diff := cmp.Diff(c.want, *unknown); diff != "" {
				t.Error(diff)
			}
		})
	}
}

func TestDecodeCommandRefusesWhatIsMalformed(t *testing.T) {
	submit := func(spec *JobSpec) *Command {
		return &Command{Kind: &Command_SubmitJobs{&SubmitJobs{Jobs: []*Submission{{Spec: spec}}}}}
	}
	cases := map[string]*Command{
		"no spec":      submit(nil),
		"time limit":   submit(&JobSpec{TimeLimitSeconds: 1 << 63}),
		"array":        submit(&JobSpec{Array: &ArraySpec{Indices: []*IndexRange{{First: 2, Last: 1, Step: 1}}}}),
		"report state": {Kind: &Command_ReportJobs{&ReportJobs{Reports: []*JobReport{{State: 300}}}}},
	}
	for name, message := range cases {
		t.Run(name, func(t *testing.T) {
			data, err := proto.Marshal(message)
			if err != nil {
				t.Fatal(err)
			}
			if command, err := DecodeCommand(data); core.KindOf(err) != core.Invalid || command != nil {
				t.Errorf("got %v, %v", command, err)
			}
		})
	}
	if _, err := DecodeCommand([]byte("garbage")); core.KindOf(err) != core.Invalid || !strings.Contains(err.Error(), "decode command") {
		t.Errorf("garbage gave %v", err)
	}
}

func FuzzDecodeCommand(f *testing.F) {
	for _, command := range examples(f) {
		data, err := EncodeCommand(command)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(data)
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		command, err := DecodeCommand(data)
		if err != nil {
			return
		}
		again, err := EncodeCommand(command)
		if err != nil {
			t.Fatalf("%#v was decoded and cannot be encoded: %v", command, err)
		}
		twice, err := DecodeCommand(again)
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(command, twice, equalSets); diff != "" {
			t.Fatal(diff)
		}
	})
}

func indices(text string) core.IndexSet {
	array, _ := core.ParseArray(text)
	return array.Indices
}
