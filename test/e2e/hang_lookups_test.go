package e2e

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/test/testguest"
)

// TestRecurringJobSurvivesANameServiceOutage lets a run end during an outage of 12 s on all controllers.
func TestRecurringJobSurvivesANameServiceOutage(t *testing.T) {
	t.Parallel()
	outages := map[string]func(*mountNamespace) (end func()){
		"hang": (*mountNamespace).hangNameService,
		"no-such-user": func(n *mountNamespace) func() {
			return n.bind(writeFile(n.t, n.t.TempDir(), "passwd", localAccounts, 0o644), "/etc/passwd")
		},
	}
	for name, outage := range outages {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h := newHangCluster(t)
			h.startAll()
			h.requireGroup()
			h.automate(t, "scrontab", "")
			entry := fmt.Sprintf("#SCRON -J recurring -t5 --mem=64 -D %s -o /dev/null\n", h.dir)
			entry += fmt.Sprintf("0 0 1 %d * until test -e go; do sleep 0.1; done\n", time.Now().AddDate(0, 6, 0).Month())
			h.wantOnClient(entry, "--address", h.replicas[0].api, "scrontab", "-u", directoryUser, "-")
			id := h.awaitRecurringJob("PD BeginTime")
			h.rowel("scontrol", "update", "JobId="+id, "StartTime=now")
			h.awaitRecurringJob("R None")

			end := onEach(func(i int) func() { return outage(h.mounts[i]) })(h.all()...)
			waitFor(t.Context(), hangOnset)
			writeFile(t, h.dir, "go", "", 0o644)
			waitFor(t.Context(), 12*time.Second)
			end()

			id = h.awaitRecurringJob("PD BeginTime")
			runs := h.completedRuns()
			h.rowel("scontrol", "update", "JobId="+id, "StartTime=now")
			eventually(t, hangTimeout, "it has run twice", func() bool { return h.completedRuns() > max(runs, 1) })
		})
	}
}

// TestAutomationWaitsForGroupsThatNoControllerKnows restarts the controllers during the outage, so that they have no last
// known groups.
func TestAutomationWaitsForGroupsThatNoControllerKnows(t *testing.T) {
	t.Parallel()
	h := newHangCluster(t)
	h.startAll()
	spec := fmt.Sprintf("partition \"main\" { default = true }\npartition \"spill\" {\nallow { groups = [%q] }\n}\n", directoryGroup)
	h.rowel("apply", "--yes", writeFile(t, h.dir, "spec.hcl", spec, 0o644))
	mover := h.install(t, testguest.File(t, "test/testdata/mover"))
	held := h.jobOf(directoryUser, directoryUID)
	held.Spec.Hold = true
	id := h.submit(held)[0]

	passwd := writeFile(t, h.dir, "local-passwd", localAccounts, 0o644)
	end := onEach(func(i int) func() { return h.mounts[i].bind(passwd, "/etc/passwd") })(h.all()...)
	for i, r := range h.replicas {
		r.stop()
		h.restartController(i)
	}
	h.awaitReady(h.all()...)
	activation := core.ActivatePlugin{Plugin: mover, Grants: []string{"action:annotate", "action:update"}}
	if _, _, err := h.client.ActivatePlugin(t.Context(), activation); err != nil {
		t.Fatal(err)
	}
	waits := regexp.MustCompile(`automation mover waits`)
	eventually(t, hangTimeout, "every controller warns", func() bool { return h.allWarn(waits) })
	end()

	eventually(t, hangTimeout, "the job is moved", func() bool {
		return strings.TrimSpace(h.rowel("squeue", "-h", "-j", fmt.Sprint(id), "-o%P")) == "spill"
	})
	eventually(t, hangTimeout, "the warning has gone", func() bool { return !waits.MatchString(fmt.Sprint(h.warnings())) })
}

// TestLeaderStaysIfAllLookupsHang has followers that have not needed the name service yet, and so seem better off.
func TestLeaderStaysIfAllLookupsHang(t *testing.T) {
	t.Parallel()
	h := newHangCluster(t)
	jobs, hang := h.startForNameService()
	hang(h.all()...)
	waitFor(t.Context(), hangOnset)
	jobs.wantJobOrWarning(hangTimeout, "during the hang", regexp.MustCompile(`name service`))
	eventually(t, hangTimeout, "each controller warns of all", func() bool {
		return strings.Count(fmt.Sprint(h.warnings()), "the name service has not answered") == lanControllers*lanControllers
	})
	for _, r := range h.replicas {
		if strings.Contains(r.log.String(), "leadership transferred to a controller that is better off") {
			t.Errorf("%s has handed over", r.name)
		}
	}
}

// awaitRecurringJob returns the ID of the job named "recurring", once squeue gives it this state and reason.
func (c *cluster) awaitRecurringJob(want string) (id string) {
	c.t.Helper()
	var state string
	defer func() { c.t.Logf("the recurring job is %q", state) }()
	eventually(c.t, hangTimeout, "the recurring job is "+want, func() bool {
		id, state, _ = strings.Cut(strings.TrimSpace(c.rowel("squeue", "-h", "-n", "recurring", "-o%i %t %r")), " ")
		return state == want
	})
	return id
}

func (c *cluster) completedRuns() int {
	c.t.Helper()
	return strings.Count(c.rowel("sacct", "-a", "-D", "-X", "-n", "--name=recurring", "-o", "state"), "COMPLETED")
}

// TestUpdatesOutliveAHungLookup leaves the look-ups of one update waiting for good, while new ones are answered.
func TestUpdatesOutliveAHungLookup(t *testing.T) {
	t.Parallel()
	const accept = "function slurm_job_submit() return slurm.SUCCESS end\n" +
		"function slurm_job_modify() return slurm.SUCCESS end\n"
	h := newHangCluster(t)
	jobs := h.startAll()
	rule := h.install(t, testguest.File(t, "plugins/admission/lua"))
	h.rowel("plugin", "activate", rule.String(), "--file", writeFile(t, h.dir, "job_submit.lua", accept, 0o644))
	held := h.jobOf(directoryUser, directoryUID)
	held.Spec.Hold = true
	id := h.submit(held)[0]
	update := []string{"--address", h.replicas[0].api, "scontrol", "update", fmt.Sprint("JobId=", id), "Comment=changed"}

	serve := onEach(func(i int) func() {
		serve, _ := h.mounts[i].hangLookups("/etc/group")
		return serve
	})(h.all()...)
	for _, cached := range []bool{true, false} { // the user's groups, since the submission
		ctx, cancel := timeout(t, hangOnset)
		output, err := h.onClient(ctx, "", update...)
		t.Logf("an update during the hang: %v: %s", err, output)
		if cached {
			<-ctx.Done()
		}
		cancel()
	}
	serve()

	h.retryOnClient(update...)
	updated, _, err := h.client.Job(t.Context(), core.JobRef{ID: id}, false)
	if err != nil || updated[0].Spec.Comment != "changed" {
		t.Errorf("the update was not applied (%v)", err)
	}
	jobs.wantJob(hangTimeout, "after the update")
}

// TestJobWaitsUntilItsNodeFindsItsUser also changes the leader, which has to learn of the missing user from the agent.
func TestJobWaitsUntilItsNodeFindsItsUser(t *testing.T) {
	t.Parallel()
	h := newHangCluster(t)
	h.startAll()
	end := h.mounts[hangNode].bind(writeFile(t, h.dir, "local-passwd", localAccounts, 0o644), "/etc/passwd")
	id := h.submit(h.jobOf(directoryUser, directoryUID))[0]
	warns := func() bool { return strings.Contains(fmt.Sprint(h.warnings()), "cannot find "+directoryUser+" on n1") }
	eventually(t, hangTimeout, "the leader warns", warns)

	leader := h.leader()
	leader.stop()
	h.restartController(slices.Index(h.replicas, leader))
	h.awaitReady(h.all()...)
	eventually(t, hangTimeout, "the next leader warns", warns)
	h.newJobStream(h.jobOf("root", 0)).wantJob(hangTimeout, "for another user")

	end()
	show := func() string { return h.rowel("scontrol", "show", "job", fmt.Sprint(id)) }
	eventually(t, hangTimeout, "the job has run", func() bool { return strings.Contains(show(), "JobState=COMPLETED") })
	if record := show(); !strings.Contains(record, "Restarts=1 ") {
		t.Errorf("the job was sent to the node again during the outage:\n%s", record)
	}
}

func TestJobGetsAGroupThatOnlyTheControllerKnows(t *testing.T) {
	t.Parallel()
	h := newHangCluster(t)
	h.startAll()
	h.mounts[hangNode].bind(writeFile(t, h.dir, "local-group", "root:x:0:\n", 0o644), "/etc/group")
	job := h.jobOf(directoryUser, directoryUID)
	job.Payload = h.script("groups", fmt.Sprintf("id -G | grep -qw %d", directoryUID-1)).Payload
	h.newJobStream(job).wantJob(hangTimeout, "that needs the group")
}
