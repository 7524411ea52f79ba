package api

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/x509"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core"
	apiclient "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/api/internal/rpc"
	"github.com/rowelhq/rowel/core/pki"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/core/wire/wireconnect"
	"github.com/rowelhq/rowel/test/testenv"
)

// noWrites matches the methods that change nothing for a user: reads, streams, and messages whose senders retransmit
// them and whose receivers deduplicate. ApplySlurmConf is a step of Reload, between controllers. A purge is not in the log,
// and its repetition deletes nothing else.
var noWrites = regexp.MustCompile(`HistoryPurgeService/|QueueImportService/(Lock|Test)$|/(List\w*|Get\w*|Wait|History|Ended|Report\w*|Explain|Expected|LastChange|Priorities|Logs|Status|Events|` +
	`Limits|Shares|Topology|Show|Fetch|Save|Preview|Record|Attend|Open|Connect|FollowSteps|PostSteps|Renew|Sync|RecordEvents|ApplySlurmConf)$|` +
	`HistoryService/|BackupKeyService/|SettingsService/Try(Here)?$`)

// What populate creates.
const (
	runningJob core.JobID = 1 + iota
	suspendedJob
	pendingJob
	heldJob
)

func selecting(ids ...core.JobID) (s core.JobSelection) {
	for _, id := range ids {
		s.Refs = append(s.Refs, core.JobRef{ID: id})
	}
	return s
}

func policy(version string) core.PluginRef { return core.PluginRef{Name: "strict", Version: version} }

func (s *lossySite) populate() {
	ctx, c := s.t.Context(), s.admin(s.address)
	check := func(_ any, err error) {
		if err != nil {
			s.t.Fatal(err)
		}
	}
	s.must(core.SubmitJobs{RequestKey: "k", Jobs: slices.Repeat([]core.Submission{sleepJob(7001)}, 4)})
	s.start(runningJob)
	s.start(suspendedJob)
	s.must(core.SuspendJobs{JobSelection: selecting(suspendedJob), By: "root"})
	s.must(core.HoldJobs{JobSelection: selecting(heldJob), Hold: core.HeldByUser, By: "root"})
	s.must(core.RegisterNode{Name: "n2", Capacity: core.Resources{CPUs: 1}})
	s.storeToken("ann", rpc.Token{ID: "known"})
	if spec, seen := s.store.View().Spec(); s.store.View().Level() == wire.FeatureLevel {
		spec.FirstJobID = 100
		s.must(core.ReplaceSpec{Spec: spec, Seen: seen, By: "root"})
	}
	for _, version := range []string{"1.0.0", "2.0.0", "3.0.0", "4.0.0"} {
		plugin, _, err := c.InstallPlugin(ctx, []byte("strict@"+version+"\n"), "", "", nil)
		check(plugin, err)
		if version != "4.0.0" {
			s.must(core.ActivatePlugin{Plugin: policy(version)})
		}
	}
	check(c.PutFeed(ctx, "racks", []byte("1")))
}

// everyWrite returns a call of each write, which returns what its user sees apart from times and random values.
func everyWrite(ctx context.Context, s *lossySite, c *apiclient.Client) map[string]func() (any, error) {
	controlled := func(done core.Controlled, err error) (any, error) { return fmt.Sprintf("%+v", done), err }
	var saved bytes.Buffer
	snapshot, _ := s.store.Snapshot()
	_, _ = snapshot.WriteTo(&saved)
	return map[string]func() (any, error){
		wireconnect.JobServiceSubmitProcedure: func() (any, error) {
			done, err := c.Submit(ctx, apiclient.NewRequestKey(), []core.Submission{sleepJob(0)})
			return done.Jobs, err
		},
		wireconnect.JobTableServicePutProcedure: func() (any, error) {
			return c.PutJobTable(ctx, &core.JobTable{User: "root", Automation: "scrontab"})
		},
		wireconnect.JobServiceCancelProcedure:  func() (any, error) { return controlled(c.Cancel(ctx, selecting(pendingJob, 99))) },
		wireconnect.JobServiceHoldProcedure:    func() (any, error) { return controlled(c.Hold(ctx, selecting(pendingJob), false)) },
		wireconnect.JobServiceReleaseProcedure: func() (any, error) { return controlled(c.Release(ctx, selecting(heldJob))) },
		wireconnect.JobServiceRequeueProcedure: func() (any, error) { return controlled(c.Requeue(ctx, selecting(runningJob), false)) },
		wireconnect.JobServiceSuspendProcedure: func() (any, error) { return controlled(c.SuspendJobs(ctx, selecting(runningJob))) },
		wireconnect.JobServiceResumeProcedure:  func() (any, error) { return controlled(c.ResumeJobs(ctx, selecting(suspendedJob))) },
		wireconnect.JobServiceSignalProcedure:  func() (any, error) { return controlled(c.Signal(ctx, selecting(runningJob), 10, 0)) },
		wireconnect.StepServiceSignalProcedure: func() (any, error) { return controlled(c.SignalStep(ctx, selecting(runningJob), 0, 10)) },
		wireconnect.JobServiceUpdateProcedure: func() (any, error) {
			return controlled(c.Update(ctx, selecting(pendingJob, heldJob), core.JobChanges{Name: new("amended")}))
		},
		wireconnect.LiveJobServiceNotifyProcedure: func() (any, error) { return c.Notify(ctx, core.JobRef{ID: runningJob}, "hello") },
		wireconnect.LiveJobServiceSetStepTimeLimitProcedure: func() (any, error) {
			return nil, c.SetStepTimeLimit(ctx, core.JobRef{ID: runningJob}, 0, time.Minute)
		},
		wireconnect.QueueImportServiceMoveProcedure: func() (any, error) {
			moved, _ := core.ParseArray("0")
			job := core.ExternalJob{ID: 50, Moved: moved.Indices, SubmittedAt: time.Unix(1000, 0)}
			adopt := []core.Adoption{{Job: job, Parts: []core.Submission{sleepJob(65534)}}}
			adopt[0].Parts[0].Spec.User, adopt[0].Parts[0].Spec.GID = "tenant", 65534
			refusals, err := c.MoveJobs(ctx, core.MoveJobs{Adopt: adopt, Return: []core.ExternalJob{{ID: 51}}}, false)
			return fmt.Sprint(refusals), err
		},
		wireconnect.NodeServiceDrainProcedure:       func() (any, error) { return nil, c.SetDown(ctx, []string{"n1", "n2"}, "fan") },
		wireconnect.NodeServiceResumeProcedure:      func() (any, error) { return c.Resume(ctx, []string{"n1", "n2"}) },
		wireconnect.NodeAdminServiceRemoveProcedure: func() (any, error) { return c.RemoveNodes(ctx, []string{"n2"}, true) },
		wireconnect.NodeDetailServiceUpdateProcedure: func() (any, error) {
			return nil, c.UpdateNodes(ctx, core.UpdateNodes{Names: []string{"n2"}, Comments: []string{"new fan"}})
		},
		wireconnect.AutomationServicePowerProcedure: func() (any, error) {
			return nil, c.PowerNodes(ctx, core.PowerNodes{Names: []string{"n2"}, Request: core.PowerUp})
		},
		wireconnect.AutomationServiceControlRunsProcedure: func() (any, error) { return nil, c.ControlRuns(ctx, core.SkipRuns, []string{"1"}) },
		wireconnect.NodePowerServiceRebootProcedure:       func() (any, error) { return nil, c.RebootNodes(ctx, core.RebootNodes{Names: []string{"n2"}}) },
		wireconnect.CertificateServiceRevokeProcedure: func() (any, error) {
			added, notes, err := c.RevokeCertificates(ctx, apiclient.RevokeRequest{Serials: []string{"52:9f"}})
			return fmt.Sprint(len(added), notes), err
		},
		wireconnect.SpecServiceReplaceProcedure: func() (any, error) {
			spec, seen := s.store.View().Spec()
			spec.Licenses = "matlab:2"
			return c.ReplaceSpec(ctx, &spec, seen, false)
		},
		wireconnect.SpecEditServiceEditProcedure: func() (any, error) {
			return c.EditSpec(ctx, apiclient.SpecFilter{}, func(spec *core.ClusterSpec) error {
				name := fmt.Sprint("a", len(spec.Accounts)) // a repeat would add another
				spec.Accounts = append(spec.Accounts, core.Account{Name: name})
				return nil
			})
		},
		wireconnect.SpecEditServiceResetUsageProcedure: func() (any, error) { return nil, c.ResetUsage(ctx, core.ResetUsage{}) },
		wireconnect.SpecEditServiceReloadProcedure:     func() (any, error) { return c.Reload(ctx) },
		wireconnect.StatisticsServiceResetProcedure:    func() (any, error) { return nil, c.ResetStatistics(ctx) },
		wireconnect.ArchiveServiceTakeOverProcedure:    func() (any, error) { return c.TakeOverArchive(ctx) },
		wireconnect.BackupStatusServiceRecordProcedure: func() (any, error) {
			return nil, c.RecordBackup(ctx, core.RecordBackup{Host: "ctl-1", Interval: time.Hour})
		},
		wireconnect.AccessServiceCreateTokenProcedure: func() (any, error) {
			_, secret, err := c.CreateToken(ctx, apiclient.TokenRequest{Name: "bob"})
			if err != nil {
				return nil, err
			}
			id, err := s.server.apiTokenIdentity(secret)
			return id.User, err
		},
		wireconnect.AccessServiceRevokeTokenProcedure: func() (any, error) { return nil, c.RevokeToken(ctx, "known") },
		wireconnect.AccessServiceEnrolProcedure: func() (any, error) {
			_, secret, _ := c.CreateToken(ctx, apiclient.TokenRequest{Role: core.TokenAgent, Name: "n3"})
			signer, _, _ := pki.NewKey()
			request, _ := x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{}, signer)
			enrolled, err := c.Enrol(ctx, secret, request)
			return fmt.Sprint(enrolled.GetName(), len(enrolled.GetCertificate()) > 0), err
		},
		wireconnect.SnapshotServiceRestoreProcedure: func() (any, error) {
			return c.RestoreSnapshot(ctx, saved.Bytes(), apiclient.RestoreOptions{}, nil)
		},
		wireconnect.PluginServiceInstallProcedure: func() (any, error) {
			plugin, duplicate, err := c.InstallPlugin(ctx, []byte("strict@5.0.0\n"), "", "", nil)
			if err != nil {
				return nil, err
			}
			return fmt.Sprint(plugin.Ref(), plugin.InstalledBy, duplicate), nil
		},
		wireconnect.PluginServiceActivateProcedure: func() (any, error) {
			active, unchanged, err := c.ActivatePlugin(ctx, core.ActivatePlugin{Plugin: policy("4.0.0")})
			if err != nil {
				return nil, err
			}
			return fmt.Sprint(active.PluginRef, unchanged), nil
		},
		wireconnect.PluginServiceRollbackProcedure: func() (any, error) {
			active, err := c.RollbackPlugin(ctx, "strict", "")
			if err != nil {
				return nil, err
			}
			return active.PluginRef, nil
		},
		wireconnect.PluginServiceDeactivateProcedure: func() (any, error) { return nil, c.DeactivatePlugin(ctx, "strict", "") },
		wireconnect.PluginServiceRemoveProcedure:     func() (any, error) { return nil, c.RemovePlugin(ctx, policy("4.0.0")) },
		wireconnect.PluginServiceResetProcedure:      func() (any, error) { return nil, c.ResetPlugin(ctx, "strict") },
		wireconnect.DataServicePutFeedProcedure: func() (any, error) {
			feed, err := c.PutFeed(ctx, "racks", make([]byte, core.MaxPieceBytes+1))
			if err != nil {
				return nil, err
			}
			return feed.SHA256, nil
		},
		wireconnect.SettingsServicePublishProcedure: func() (any, error) {
			controller, err := apiclient.New(s.asked, apiclient.WithRetryTimeout(time.Minute), s.pki.as(pki.Controller, "ctl-3", time.Now()))
			if err != nil {
				return nil, err
			}
			defer controller.Close()
			return nil, controller.PublishSettings(ctx, 0, "log {}")
		},
		wireconnect.DataServiceRemoveFeedProcedure: func() (any, error) { return nil, c.RemoveFeed(ctx, "racks") },
		wireconnect.DataServiceClearStateProcedure: func() (any, error) { return nil, c.ClearPluginState(ctx, "strict") },
		wireconnect.MemberServiceAddProcedure: func() (any, error) {
			added, err := c.AddMember(ctx, "ctl-4:6821")
			return added.GetName(), err
		},
		wireconnect.MemberServicePromoteProcedure:  func() (any, error) { return nil, c.PromoteMember(ctx, "ctl-3") },
		wireconnect.MemberServiceDemoteProcedure:   func() (any, error) { return nil, c.DemoteMember(ctx, "ctl-1") },
		wireconnect.MemberServiceRemoveProcedure:   func() (any, error) { return nil, c.RemoveMember(ctx, "ctl-3") },
		wireconnect.MemberServiceTransferProcedure: func() (any, error) { return c.TransferLeadership(ctx, "") },
	}
}

// outcome is what a user sees of a write, and what it did.
type outcome struct {
	Reply   any
	Effects []string
}

func TestEveryWriteSurvivesALostReply(t *testing.T) {
	testenv.Slow(t)
	run := func(t *testing.T, call string, lose, throughFollower, failOver bool) outcome {
		s := newLossySite(t)
		s.populate()
		address := s.address
		if throughFollower {
			address = s.other.address
		}
		if failOver {
			s.onLoss = s.failOver
		}
		write := everyWrite(t.Context(), s, s.admin(address))[call]
		if write == nil {
			t.Fatal("declare the call as a write and add it to everyWrite, or add it to noWrites")
		}
		s.takeEffects()
		if lose {
			s.loseNext.Store(&call)
		}
		reply, err := write()
		if err != nil || s.loseNext.Load() != nil {
			t.Fatalf("%v; the reply was lost: %v", err, s.loseNext.Load() == nil)
		}
		return outcome{reply, s.takeEffects()}
	}
	for _, method := range calls(t) {
		call := procedure(method)
		if noWrites.MatchString(call) && writes[call] == notWrite || call == wireconnect.JobServiceSubmitEachProcedure { // see below
			continue
		}
		t.Run(strings.TrimPrefix(call, "/rowel.v1."), func(t *testing.T) {
			t.Parallel()
			want := run(t, call, false, false, false)
			if len(want.Effects) == 0 {
				t.Error("the example does nothing")
			}
			for _, throughFollower := range []bool{false, true} {
				for _, failOver := range []bool{false, true} {
					if diff := cmp.Diff(want, run(t, call, true, throughFollower, failOver)); diff != "" {
						t.Errorf("through a follower %v, with a new leader %v (-once +lost):\n%s", throughFollower, failOver, diff)
					}
				}
			}
		})
	}
}

func TestRefusalOfARetryIsNoRefusalOfTheWrite(t *testing.T) {
	s := newLossySite(t)
	token := s.issueToken("ann")
	s.loseNext.Store(new(wireconnect.AccessServiceRevokeTokenProcedure))
	if err := s.clientAs(apiclient.WithToken(token.String())).RevokeToken(t.Context(), token.ID); core.KindOf(err) != core.Unknown {
		t.Errorf("a token revokes itself: %v", err)
	}
}

// postWithKey sends JSON as any HTTP client would.
func (r *replica) postWithKey(call, key, user, body string) string {
	request := httptest.NewRequest(http.MethodPost, call, strings.NewReader(body))
	request.Header = http.Header{"Content-Type": {"application/json"}, rpc.IdempotencyHeader: {key}, rpc.UserHeader: {user}, rpc.UIDHeader: {"7001"}}
	response := httptest.NewRecorder()
	r.handler().ServeHTTP(response, request)
	text, _ := io.ReadAll(response.Body)
	return string(text)
}

func TestIdempotencyKeyHeader(t *testing.T) {
	const key, create = "8e03978e-40d5-43e8-bc93-6894a57f9324", wireconnect.AccessServiceCreateTokenProcedure
	r := alone(t, true)
	first := r.postWithKey(create, key, "ann", `{}`)
	if again := r.postWithKey(create, `"`+key+`"`, "ann", `{}`); again != first || !strings.Contains(first, "secret") {
		t.Errorf("the first reply is %s, the second %s", first, again)
	}
	r.postWithKey(create, key, "bob", `{}`)
	r.postWithKey(create, key, "ann", `{"comment":"another request"}`)
	if tokens := r.store.View().Tokens(""); len(tokens) != 3 {
		t.Errorf("%d tokens after three different requests", len(tokens))
	}
	var saved bytes.Buffer
	snapshot, _ := r.store.Snapshot()
	_, _ = snapshot.WriteTo(&saved)
	if secret := regexp.MustCompile(rpc.TokenPrefix + `_\w+`).FindString(first); secret == "" || bytes.Contains(saved.Bytes(), []byte(secret)) {
		t.Errorf("the state has the secret %q", secret)
	}
	if reply := r.postWithKey(create, "1", "ann", `{}`); !strings.Contains(reply, "invalid_argument") {
		t.Errorf("a short key: %s", reply)
	}

	job := `{"jobs":[{"spec":{"name":"a","user":"ann","uid":7001,"nodes":1,"tasks":1,"cpusPerTask":1,"workDir":"/"},"payload":{"argv":["dHJ1ZQ=="]}}]}`
	for range 2 {
		t.Log(r.postWithKey(wireconnect.JobServiceSubmitProcedure, key, "ann", job))
		t.Log(r.postWithKey(wireconnect.JobServiceSubmitEachProcedure, key+"2", "ann", `{"requests":[`+job+","+job+`]}`))
		r.full = core.Errorf(core.Exhausted, "the disk is full")
	}
	if reply := r.postWithKey(wireconnect.JobServiceSubmitProcedure, key, "ann", job); !strings.Contains(reply, "duplicate") || r.store.View().NextJob() != 4 {
		t.Errorf("%s; the next job is %d", reply, r.store.View().NextJob())
	}
}

func TestSignalIsNotSentAgainAfterAnInterruptedAttempt(t *testing.T) {
	r := alone(t, true)
	w := &write{server: r.server, secret: hashParts()}
	sent := 0
	attempt := func(result error) error {
		_, err := w.deliver(t.Context(), func(context.Context) (proto.Message, error) {
			sent++
			return nil, result
		})
		return err
	}
	_ = attempt(core.Errorf(core.Unavailable, "the agent is not connected"))
	_ = attempt(core.Errorf(core.Unknown, "the leader stops"))
	if err := attempt(nil); sent != 2 || core.KindOf(err) != core.Unknown {
		t.Errorf("sent %d times: %v", sent, err)
	}
}

func FuzzIdempotencyKey(f *testing.F) {
	const parameter = "application/proto; idempotency-key="
	f.Add(parameter+"0123456789abcdef", "")
	f.Add(parameter, `"a/b c/ü-0123456789"`)
	f.Fuzz(func(t *testing.T, contentType, header string) {
		key, err := keyOf(wireconnect.JobServiceCancelProcedure, http.Header{"Content-Type": {contentType}, rpc.IdempotencyHeader: {header}})
		if err != nil || key == "" {
			return
		}
		if again, err := keyOf(wireconnect.JobServiceCancelProcedure, http.Header{"Content-Type": {parameter + key}}); again != key {
			t.Errorf("the key %q is %q on the leader: %v", key, again, err)
		}
	})
}
