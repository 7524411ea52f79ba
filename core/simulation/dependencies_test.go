package simulation

import (
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

func TestDependentSharesTheFateThatAChangeGivesItsPrerequisite(t *testing.T) {
	const long, short = `partition "main" { time_limit = "2h" }`, `partition "main" { time_limit = "30m" }`
	for name, c := range map[string]struct {
		dependent testJob
		want      Fate
	}{
		"success":             {dependent: testJob{after: dependsOn(core.AfterOK, 0)}, want: FateWaiting},
		"success, when later": {dependent: testJob{submit: 40 * time.Minute, after: dependsOn(core.AfterOK, 0)}, want: FateRefused},
		"any end":             {dependent: testJob{submit: 40 * time.Minute, after: dependsOn(core.AfterAny, 0)}, want: FateFinished},
		"recorded failure":    {dependent: testJob{after: dependsOn(core.AfterNotOK, 0)}, want: FateFinished},
	} {
		w := exempted(t, workloadOf(testJob{run: time.Hour}, c.dependent), siteOf(t, long))
		expect(t, name+" in the baseline", replay(t, w, siteOf(t, long)).Outcomes[1].Fate, FateFinished)
		expect(t, name, replay(t, w, siteOf(t, short)).Outcomes[1].Fate, c.want)
	}
}
