package e2e

import (
	"fmt"
	"os/user"
	"strconv"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
)

// TestBankLocksRenewsAndReadsAllocations also checks that sacct, sreport, sshare and the budget agree to the second.
func TestBankLocksRenewsAndReadsAllocations(t *testing.T) {
	t.Parallel()
	me, err := user.Current()
	if err != nil {
		t.Fatal(err)
	}
	c := newCluster(t, 1, "")
	c.addAgent("n1", 16, `gres = "gpu:a100:2,shard:8"`)
	c.rowel("apply", "--yes", writeFile(t, c.dir, "spec.hcl", "licenses = \"matlab:2\"\npriority {\nhalf_life = \"87600h\"\n}", 0o644))
	sacctmgr := func(words string) { t.Helper(); c.rowel(strings.Fields("sacctmgr -i " + words)...) }
	prints := func(want, words string) {
		t.Helper()
		if got := c.rowel(strings.Fields(words)...); !strings.Contains(got, want) {
			t.Errorf("%s prints %q, without %q", words, got, want)
		}
	}
	submit := func(script, options string) (id core.JobID) {
		t.Helper()
		args := append([]string{"submit", "--parsable", "-t5", "-o/dev/null", "-D", c.dir, "--wrap", script}, strings.Fields(options)...)
		_, _ = fmt.Sscan(c.rowel(args...), &id)
		return id
	}
	await := func(id core.JobID, want string) {
		t.Helper()
		eventually(t, hangTimeout, fmt.Sprint("job ", id, " is ", want), func() bool {
			return strings.Contains(c.rowel("squeue", "-h", "-tall", "-j", fmt.Sprint(id), "-o%T %r"), want)
		})
	}
	sacctmgr("add account lab GrpTRESMins=cpu=0")
	sacctmgr("add user " + me.Username + " Account=lab GrpTRESMins=gres/gpu:a100=100")
	sacctmgr("modify qos normal set GrpTRESMins=billing=5000 GrpWall=1-0 Flags=NoDecay")
	ids := []core.JobID{submit("sleep 0.4", "-c2 -Lmatlab")}
	await(ids[0], "AssocGrpCPUMinutesLimit")
	sacctmgr("modify account lab set GrpTRESMins=cpu=1000")
	for i := range 9 {
		ids = append(ids, submit(fmt.Sprint("sleep 0.", i+1), []string{"-c3", "--gres=gpu:a100:1", "--gres=shard:2"}[i%3]))
	}
	interrupted := submit("sleep 1.2; touch ran; "+awaitFile("go"), "--requeue -c2 --gres=gpu:1")
	c.waitForFile("ran")
	c.rowel("scontrol", "suspend", fmt.Sprint(interrupted))
	c.finish(submit("sleep 1", ""), hangTimeout)
	c.rowel("scontrol", "resume", fmt.Sprint(interrupted))
	await(interrupted, "RUNNING")
	c.rowel("scontrol", "requeue", fmt.Sprint(interrupted))
	writeFile(t, c.dir, "go", "", 0o644)
	for _, id := range append(ids, interrupted) {
		await(id, "COMPLETED")
	}

	sums := map[string]int{}
	for line := range strings.Lines(c.rowel("sacct", "-nPXD", "-o", "ElapsedRaw,AllocTRES")) {
		elapsed, list, _ := strings.Cut(strings.TrimSpace(line), "|")
		seconds, _ := strconv.Atoi(elapsed)
		for item := range strings.SplitSeq(list+",wall=1", ",") {
			resource, count, _ := strings.Cut(item, "=")
			n, _ := strconv.Atoi(count) // not for memory, which is not compared
			sums[resource] += n * seconds
		}
	}
	spent, err := c.client.SpentTime(t.Context(), false)
	if err != nil || sums["gres/gpu:a100"] == 0 {
		t.Fatalf("%v; sacct has %v", err, sums)
	}
	for _, resource := range strings.Fields("cpu billing node wall gres/gpu gres/gpu:a100 gres/shard license/matlab") {
		for _, holder := range []string{"qos:normal", "account:lab", core.HolderOf("lab", me.Username, "")} {
			if got := spent[holder][resource]; got != float64(sums[resource]) {
				t.Errorf("%s has spent %v of %s, and sacct has %d", holder, got, resource, sums[resource])
			}
		}
		if resource != "wall" {
			prints(fmt.Sprintf("lab||%d\n", sums[resource]), "sreport -nP -t seconds -T "+resource+
				" cluster AccountUtilizationByUser start=now-1hour end=now+1hour format=account,login,used")
		}
	}
	prints(fmt.Sprintf("lab|%d|cpu=1000\n", sums["billing"]), "sshare -nP -A LAB -o Account,RawUsage,GrpTRESMins")

	sacctmgr("modify qos normal set RawUsage=299999")
	ofQOS := submit("true", "")
	await(ofQOS, "QOSGrpBillingMinutes")
	prints("billing=5000(4999)", "scontrol -o show assoc_mgr qos=normal flags=qos")
	sacctmgr("modify account lab set GrpTRESRaw=cpu=996")
	sacctmgr("modify qos normal set RawUsage=0")
	await(ofQOS, "AssocGrpCPUMinutesLimit")
	prints("cpu=1000|cpu=996,", "sshare -nP -A lab -o GrpTRESMins,GrpTRESRaw")
	prints("GrpTRESMins=cpu=1000(996),", "scontrol show assoc_mgr accounts=lab flags=assoc")
	prints("budget_cpu_minutes", "limits")
	sacctmgr("modify account lab set RawUsage=0")
	await(ofQOS, "COMPLETED")
	prints("normal|1-00:00:00|billing=5000|NoDecay", "sacctmgr -nP show qos format=name,GrpWall,GrpTRESMins,Flags")
}
