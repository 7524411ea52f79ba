package history

import (
	"testing"

	"github.com/rowelhq/rowel/core"
)

func TestSummaryKeepsWhatSitesBillBy(t *testing.T) {
	terms := core.Terms{Licenses: "matlab:1", Reservation: "course", WCKey: "project7"}
	summary := summaryOf(&core.Job{Spec: &core.JobSpec{Terms: &terms}}).Spec.On()
	if summary.Licenses != terms.Licenses || summary.Reservation != terms.Reservation || summary.WCKey != terms.WCKey {
		t.Errorf("got %+v", summary)
	}
}
