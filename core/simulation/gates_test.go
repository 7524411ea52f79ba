package simulation

import (
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/plugins/luascript"
	"github.com/rowelhq/rowel/test/testenv"
	"github.com/rowelhq/rowel/test/testguest"
)

// siteRule defers the jobs of bob and of dee, who is named in the feed. It fails for those of cy.
const siteRule = `rowel.rule {
	on_failure = "deny",
	inputs = { "feed:closed", "time-zone" },
	defer = function(job, cluster)
		if job.user == "bob" and os.date("*t", cluster.now / 1000).hour < 6 then return "not before six" end
		if job.user == "cy" then error("a bug") end
		if job.user == rowel.feed("closed") then return "closed" end
	end,
}`

func TestSchedulingRuleTakesPartInAReplay(t *testing.T) {
	testenv.Slow(t)
	script, err := luascript.Load("site", "site.lua", map[string]string{"site.lua": siteRule})
	must(t, err)
	module, err := script.Bundle(testguest.Module(t, "plugins/admission/lua"))
	must(t, err)
	site := siteOf(t, "")
	site.Gates, site.Feeds = []*plugin.Plugin{loadPolicy(t, module, "")}, map[string][]byte{"closed": []byte("dee")}
	site.TimeStep = day

	t.Run("it sees the time zone", func(t *testing.T) {
		w, hourly := workloadOf(testJob{user: "bob"}), site
		w.Zone, hourly.TimeStep = "EET-2", hour
		expect(t, "the waits", replay(t, w, hourly).Waits, waits{4 * hour})
	})
	t.Run("it is retried beside operations", func(t *testing.T) {
		hourly := site
		hourly.TimeStep, hourly.Operations = hour, &Operations{}
		expect(t, "the waits", replay(t, workloadOf(testJob{user: "bob"}), hourly).Waits, waits{6 * hour})
	})
	t.Run("its error for a job is counted once", func(t *testing.T) {
		got := replay(t, workloadOf(testJob{user: "cy"}, testJob{}), site)
		expect(t, "the waits", got.Waits, waits{NeverStarted, 0})
		expect(t, "the errors", got.RuleErrors, 1)
		if len(got.Notes) != 1 || got.Notes[0].Jobs != 1 || !strings.Contains(got.Notes[0].Text, "a bug") {
			t.Errorf("the notes are %v", got.Notes)
		}
	})
	t.Run("its error ends a replay without a specification", func(t *testing.T) {
		bare := site
		bare.Spec = nil
		_, err := Replay(t.Context(), workloadOf(testJob{user: "cy"}), bare)
		expectError(t, err, "a bug")
	})
	t.Run("a job that ran is exempt from it", func(t *testing.T) {
		w := exempted(t, workloadOf(testJob{user: "dee"}), site)
		lost := replay(t, w, site)
		expect(t, "the waits at first", lost.Waits, waits{NeverStarted})
		expect(t, "the reason names it", strings.Contains(lost.Stuck[0].Text, "closed"), true)
		w.ExemptLost(lost)
		expect(t, "the waits with the exemption", replay(t, w, site).Waits, waits{0})
	})
	t.Run("the failure of a call ends a replay", func(t *testing.T) {
		must(t, site.Gates[0].Close(t.Context()))
		_, err := Replay(t.Context(), workloadOf(testJob{}), site)
		expectError(t, err, "rule site failed")
	})
}
