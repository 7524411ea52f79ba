package state

import (
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
)

// request makes a command for a site. It may first apply others.
type request func(s *richSite) core.Command

func fixed(command core.Command) request { return func(*richSite) core.Command { return command } }

// selections are the ways to name many jobs, or few with many dependents.
var selections = map[string]func(s *richSite) core.JobSelection{
	"a job":               func(s *richSite) core.JobSelection { return selected(s.root) },
	"a running job":       func(s *richSite) core.JobSelection { return selected(s.running) },
	"a whole array":       func(s *richSite) core.JobSelection { return selected(s.whole) },
	"a split array":       func(s *richSite) core.JobSelection { return selected(s.split, s.follower) },
	"a finished array":    func(s *richSite) core.JobSelection { return selected(s.finished) },
	"every other element": func(s *richSite) core.JobSelection { return elementsOf(s.whole, s.elements, 2) },
	"an array with a part": func(s *richSite) core.JobSelection {
		s.complete(cancelOf(elementsOf(s.whole, s.elements, 2)))
		s.complete(cancelOf(selected(s.whole)))
		return selected(s.whole)
	},
	"a user's jobs": func(*richSite) core.JobSelection {
		return core.JobSelection{Filter: core.JobFilter{Users: []string{"ann"}}}
	},
	"no match": func(*richSite) core.JobSelection {
		return core.JobSelection{Filter: core.JobFilter{Names: []string{"none"}}}
	},
}

// forSelections returns a request for each selection.
func forSelections(command func(*richSite) core.Command) map[string]request {
	requests := map[string]request{}
	for name, selection := range selections {
		requests[name] = func(s *richSite) core.Command { return withSelection(command(s), selection(s)) }
	}
	return requests
}

func only(r request) map[string]request { return map[string]request{"": r} }

// requestsByKind has the most expensive requests known for each kind of command, by its name in the log's schema.
// A restore is the one command whose work is not bounded.
var requestsByKind = map[string]map[string]request{
	"restore_state": nil,

	"cancel_jobs":  forSelections(fixed(core.CancelJobs{By: "root"})),
	"hold_jobs":    forSelections(fixed(core.HoldJobs{Hold: core.HeldByUser, By: "root"})),
	"release_jobs": forSelections(fixed(core.ReleaseJobs{By: "root"})),
	"requeue_jobs": forSelections(fixed(core.RequeueJobs{By: "root", Finished: true})),
	"suspend_jobs": forSelections(fixed(core.SuspendJobs{By: "root"})),
	"resume_jobs":  forSelections(fixed(core.ResumeJobs{By: "root"})),
	"update_jobs": forSelections(func(s *richSite) core.Command {
		list := append(awaiting(core.AfterAny, s.chainEnd).Dependencies, dependency(core.AfterCorr, whole(s.finished)))
		return updateOf(core.JobSelection{}, core.JobChanges{Name: new("other"), Dependencies: &core.Dependencies{List: list}})
	}),
	"submit_jobs": {
		"after arrays": func(s *richSite) core.Command {
			return submission("new", job(onTerms(*awaiting(core.AfterOK, s.split, s.finished))), job(onTerms(*awaiting(core.Singleton, 0))))
		},
		"an array after arrays": func(s *richSite) core.Command {
			spec := job(onTerms(*awaiting(core.AfterCorr, s.split, s.finished)))
			spec.Array = s.View().Job(s.whole).Spec.Array
			return submission("new", spec)
		},
	},
	"withdraw_submission": only(func(s *richSite) core.Command {
		first := submission("new", manySpecs(s.jobs)...)
		first.More = true
		s.apply(first)
		return core.WithdrawSubmission{RequestKey: "new"}
	}),
	"put_job_table": only(fixed(table("a b c"))),
	"apply_plan": only(func(s *richSite) core.Command {
		plan := core.Plan{Expired: []core.JobID{s.chainEnd}, Waits: []core.Wait{{Job: s.others[0], Reason: core.ReasonResources}}}
		for _, id := range []core.JobID{s.root, s.split, s.whole} {
			plan.Starts = append(plan.Starts, core.Start{Job: id, Nodes: []string{"n2"}})
		}
		return core.ApplyPlan{Plan: plan}
	}),
	"report_jobs": {
		"a failure":     func(s *richSite) core.Command { return s.reportOf(s.running, core.JobFailed) },
		"a late result": func(s *richSite) core.Command { return s.reportOf(s.lost, core.JobCompleted) },
		"an element":    func(s *richSite) core.Command { return s.reportOf(s.mustStart(s.whole, "n2"), core.JobFailed) },
	},
	"report_failures": only(func(s *richSite) core.Command { return failedTask(s.running, 1) }),
	"report_usage":    only(func(s *richSite) core.Command { return used(s.running, "n1", 1, 1) }),
	"record_steps":    only(fixed(finishedSteps(0, 3, 0))),
	"recover_jobs":    only(fixed(core.RecoverJobs{})),
	"move_jobs": only(fixed(core.MoveJobs{
		Report: []core.ExternalJob{{ID: externalJob, Name: "work", Failed: core.FoldIndices([]uint32{0})}}, Expire: true,
	})),
	"forget": only(func(s *richSite) core.Command { return core.Forget{EndedBefore: s.now, HistoryIndex: s.index} }),
	"continue_backlog": only(func(s *richSite) core.Command {
		s.cancel(whole(s.root))
		return core.ContinueBacklog{}
	}),

	"replace_spec": only(func(s *richSite) core.Command {
		return s.replacement(func(spec *core.ClusterSpec) { spec.Priority.Age++ })
	}),
	"edit_spec": {
		"an account": editing(func(s *core.ClusterSpec) { s.Accounts = append(s.Accounts, core.Account{Name: "new"}) }),
		"a user": editing(func(s *core.ClusterSpec) {
			s.Users[0].Accounts = append(s.Users[0].Accounts, core.Membership{Account: "top"})
		}),
		"a lost partition": editing(func(s *core.ClusterSpec) {
			s.Partitions = slices.DeleteFunc(s.Partitions, func(p core.Partition) bool { return p.Name == "extra" })
		}),
	},
	"import_usage": only(fixed(core.ImportUsage{Bills: []core.ImportedBill{{Account: "lab", User: "ann", Seconds: 7}}})),
	"reset_usage":  only(fixed(core.ResetUsage{Account: "top"})),

	"register_node": only(fixed(boot("n1"))),
	"drain_node":    only(fixed(core.DrainNode{Name: "n1", Drain: true, Down: true, Reason: "fire", By: "root"})),
	"mark_nodes":    only(fixed(core.MarkNodes{Marks: []core.NodeMark{{Name: "n1", Down: true, Reason: "silent"}}})),
	"remove_nodes":  only(fixed(core.RemoveNodes{Names: []string{"n1"}, Force: true})),
	"update_nodes":  only(fixed(core.UpdateNodes{Names: []string{"n1"}, Comments: []string{"c"}})),
	"reboot_nodes":  only(fixed(core.RebootNodes{Names: []string{"n1"}, Reboot: core.Reboot{By: "root", ASAP: true}})),
	"power_nodes":   only(fixed(core.PowerNodes{Names: []string{"cloud1"}, Request: core.PowerDown, By: "root"})),
	"want_nodes":    only(fixed(core.WantNodes{Names: []string{"cloud1"}})),
	"judge_nodes":   only(withCheck(core.JudgeNodes{Judgements: []core.Judgement{{Node: "n1", Check: "disk", Verdict: core.VerdictUnfit}}})),
	"claim_nodes":   only(withCheck(core.ClaimNodes{Check: "disk", Nodes: []string{"n2"}})),

	"apply_actions": only(func(s *richSite) core.Command {
		return actions(s.View(), "mender",
			core.Action{Kind: core.ActionHold, Job: s.split}, core.Action{Kind: core.ActionCancel, Job: s.split},
			core.Action{Kind: core.ActionCancel, Job: s.root}, core.Action{Kind: core.ActionEndReservation, Reservation: "r0"},
		)
	}),
	"finish_calls": only(func(s *richSite) core.Command {
		return core.FinishCalls{Outcomes: []core.CommandOutcome{{ID: s.queuedCall()}}}
	}),
	"control_runs": only(func(s *richSite) core.Command {
		return core.ControlRuns{Verb: core.SkipRuns, IDs: []string{s.queuedCall()}, By: "root"}
	}),

	"begin_upload": only(fixed(forgedUpload)),
	"upload_piece": only(func(s *richSite) core.Command {
		s.accepted(forgedUpload)
		return forgedPiece
	}),
	"install_plugin": only(func(s *richSite) core.Command {
		s.apply(forgedUpload, forgedPiece)
		return core.InstallPlugin{Upload: forgedUpload.Upload, Plugin: forged}
	}),
	"activate_plugin":    only(withForged(core.ActivatePlugin{Plugin: forged.Ref(), By: "root"})),
	"remove_plugin":      only(withForged(core.RemovePlugin{Plugin: forged.Ref(), By: "root"})),
	"deactivate_plugin":  only(fixed(core.DeactivatePlugin{Name: "mender", By: "root"})),
	"rollback_plugin":    only(fixed(core.RollbackPlugin{Name: "mender", By: "root"})),
	"reset_plugin":       only(fixed(core.ResetPlugin{Name: "mender", By: "root"})),
	"clear_plugin_state": only(fixed(core.ClearPluginState{Plugin: "mender"})),
	"seal_seeds":         only(fixed(core.SealSeeds{By: "ctl-1"})),
	"put_feed":           only(fixed(putFeed("racks", "r1"))),
	"remove_feed": only(func(s *richSite) core.Command {
		s.apply(putFeed("racks", "r1"))
		return core.RemoveFeed{Name: "racks"}
	}),

	"create_token": only(func(s *richSite) core.Command {
		return core.CreateToken{Token: core.Token{ID: "id", Hash: "ab", Role: core.TokenUser, Name: "ann", ExpiresAt: s.now.Add(time.Hour)}}
	}),
	"revoke_token": only(withJoinToken(func(*richSite) core.Command { return core.RevokeToken{ID: "id", By: "root"} })),
	"redeem_token": only(func(s *richSite) core.Command {
		s.accepted(core.CreateToken{Token: core.Token{ID: "id", Hash: "ab", Role: core.TokenAgent, Name: "n9", ExpiresAt: s.now.Add(time.Hour)}})
		return core.RedeemToken{ID: "id", Hash: "ab"}
	}),
	"enrol_agent": only(withJoinToken(func(s *richSite) core.Command {
		return core.EnrolAgent{Token: "id", Hash: "ab", Certificate: s.certificate("n1", "01", "02")}
	})),
	"record_certificate": only(func(s *richSite) core.Command {
		return core.RecordCertificate{Certificate: s.certificate("n1", "01", "02")}
	}),
	"revoke_certificates": only(func(s *richSite) core.Command {
		return core.RevokeCertificates{Revocations: []core.Revocation{{Role: "agent", Name: "n1", All: true, ExpiresAt: s.now.Add(time.Hour)}}}
	}),

	"record_events":    only(fixed(core.RecordEvents{Events: []core.AuditEvent{{User: "ann", Call: "call"}}})),
	"record_backup":    only(fixed(core.RecordBackup{Host: "ctl-1", Interval: time.Hour})),
	"record_mail":      only(fixed(core.RecordMail{Index: 1})),
	"publish_settings": only(fixed(core.PublishSettings{ID: "id", Text: "log {}", By: "root"})),
	"announce_member":  only(fixed(core.AnnounceMember{Member: core.Member{ServerID: "a#1"}})),
}

// Some jobs have hints under this automation's name.
var (
	forged       = plugin(core.PluginAutomation, "forged", "1.0.0")
	forgedUpload = core.BeginUpload{Upload: "forged", SHA256: forged.SHA256, Packed: 1}
	forgedPiece  = core.UploadPiece{Upload: "forged", Data: []byte{1}}
)

func withForged(command core.Command) request {
	return func(s *richSite) core.Command {
		s.install(forged, "forged")
		s.catchUp()
		return command
	}
}

func withCheck(command core.Command) request {
	return func(s *richSite) core.Command {
		s.check("disk", core.Routine{When: "idle"})
		return command
	}
}

func withJoinToken(r request) request {
	return func(s *richSite) core.Command {
		s.accepted(core.CreateToken{Token: core.Token{
			ID: "id", Hash: "ab", Role: core.TokenAgent, Name: "n1", Hosts: "n1", ExpiresAt: s.now.Add(time.Hour),
		}})
		return r(s)
	}
}

func editing(change func(*core.ClusterSpec)) request {
	return func(s *richSite) core.Command {
		_, command := s.changedSpec(change)
		return command
	}
}

func (s *richSite) reportOf(id core.JobID, state core.JobState) core.Command {
	return core.ReportJobs{Reports: []core.JobReport{{Job: id, Attempt: 1, State: state}}}
}

func (s *richSite) queuedCall() string {
	s.accepted(actions(s.View(), "mender", core.Action{Kind: core.ActionRun, Command: "site"}))
	return s.commands()[0].ID
}
