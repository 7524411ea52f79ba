package simulation

import (
	"testing"
	"time"
)

func TestJobWithAPartitionListFollowsAChangedDefaultTime(t *testing.T) {
	site := func(first, second string) Config {
		return siteOf(t, block(`partition "first"`, `nodes = "n1"`, first)+
			block(`partition "second"`, `nodes = "n2"`, second))
	}
	const two, half, lower = `time_limit = "2h"`, `time_limit = "30m"`, `max_time = "90m"`
	for name, c := range map[string]struct {
		baseline, changed Config
		want              Fate
	}{
		"shorter default":        {baseline: site(two, two), changed: site(half, half), want: FateKilled},
		"lower maximum":          {baseline: site(`max_time = "2h"`, `max_time = "2h"`), changed: site(lower, lower), want: FateFinished},
		"where it did not run":   {baseline: site(two, two), changed: site(half, two), want: FateKilled},
		"defaults differ":        {baseline: site(half, two), changed: site(half, half), want: FateKilled},
		"no harm where it ran":   {baseline: site(half, two), changed: site(half, `time_limit = "100m"`), want: FateFinished},
		"other default is lower": {baseline: site(half, two), changed: site(`time_limit = "20m"`, two), want: FateFinished},
	} {
		job := testJob{partition: "first,second", run: hour, limit: 2 * time.Hour}
		unseen := exempted(t, workloadOf(job), c.baseline)
		isReplaced := name != "other default is lower"
		expect(t, name+": in doubt", replay(t, unseen, c.changed).UnknownDefaults > 0, isReplaced)

		seen := workloadOf(job)
		job.limit = 0
		seen.Requests[0].Submitted = job.request().Parts
		exempted(t, seen, c.baseline)
		expect(t, name+" in the baseline", replay(t, seen, c.baseline).Outcomes[0].Fate, FateFinished)
		expect(t, name, replay(t, seen, c.changed).Outcomes[0].Fate, c.want)
	}
}
