package controller

import "fmt"

// strandedWarnings names the policies that leave nodes idle without a reason.
func (c *Controller) strandedWarnings() (warnings []string) {
	for _, s := range c.scheduler.Strandings() {
		warnings = append(warnings, fmt.Sprintf("policy %s leaves runnable jobs pending beside idle nodes without a reason "+
			"(%d in all, first job %d): roll it back, or have it give a reason with Defer", s.Policy, s.Jobs, s.First))
	}
	return warnings
}

// strandedJobs is the metric rowel_policy_stranded_jobs.
func strandedJobs(c *Controller) map[string]float64 {
	jobs := ofPolicy(func(policy) float64 { return 0 })(c)
	for _, s := range c.scheduler.Strandings() {
		jobs[s.Policy] += float64(s.Jobs)
	}
	return jobs
}
