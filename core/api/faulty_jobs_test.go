package api

import (
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

func TestStatusNamesAFaultyJobToThoseWhoMaySeeIt(t *testing.T) {
	const named = "policy maui@1+da00fbb8 fails for job 1, which waits: panic: zeppelin"
	const unnamed = "policy maui@1+da00fbb8 fails for jobs of other users"
	for _, others := range []string{"", core.OthersRedacted, core.OthersHidden} {
		r, job := populated(t, others)
		status := func(uid uint32) string {
			for _, method := range calls(t) {
				if method.Input() == new(wire.StatusRequest).ProtoReflect().Descriptor() {
					return r.call(t, method, uid, job)
				}
			}
			return ""
		}
		waitFor := func(message string) {
			r.must(core.ApplyPlan{Plan: core.Plan{Waits: []core.Wait{{Job: job, Reason: core.ReasonPolicy, Message: message}}}})
		}
		waitFor("maui: not yet, x: the policy fails for this job: quoted")
		if got := status(ownerUID); strings.Contains(got, "fails for") {
			t.Errorf("a policy's own reason gives %s", got)
		}
		waitFor("maui@1+da00fbb8: the policy fails for this job: panic: zeppelin")
		for uid, sees := range map[uint32]bool{ownerUID: true, 7011: true, 7003: others == ""} {
			if got := status(uid); strings.Contains(got, named) != sees || strings.Contains(got, unnamed) == sees {
				t.Errorf("others_jobs = %q: user %d gets %s", others, uid, got)
			}
		}
		r.start(job)
		if got := status(ownerUID); strings.Contains(got, "fails for") {
			t.Errorf("a job that runs gives %s", got)
		}
	}
}
