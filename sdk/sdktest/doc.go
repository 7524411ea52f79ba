// Package sdktest helps to test plugins. It builds synthetic clusters, runs a policy on them natively, and checks the
// resulting plan.
//
//	cluster := sdktest.New().
//		Nodes(2, 8, 16_000).
//		Run(sdktest.Job{ID: 1, CPUs: 8, Limit: time.Hour}, 0).
//		Queue(sdktest.Job{ID: 2, CPUs: 4})
//	sdktest.Schedule(t, cluster, backfill.EASY).Starts(2, 1)
//
// A plan that the controller would reject fails the test. [Propose] runs a whole policy with its configuration, [Judge]
// a health check and [Admit] an admission rule. `rowel plugin test` runs the same tests against the compiled plugin.
// [Automate] runs an automation over several calls.
package sdktest
