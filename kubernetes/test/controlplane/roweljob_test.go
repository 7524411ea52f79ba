package controlplane

import (
	"fmt"
	"strings"
	"testing"
	"time"

	eventsv1 "k8s.io/api/events/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/kubernetes/api/v1alpha1"
)

func TestTimeLimitsAsUsersWriteThem(t *testing.T) {
	t.Parallel()
	s := newScene(t, 1)
	const day = 24 * time.Hour
	cases := []struct {
		text string
		want time.Duration
	}{
		{"12h", 12 * time.Hour},
		{"1.5h", 90 * time.Minute},
		{"2d", 2 * day},
		{"1d12h", 36 * time.Hour},
		{"30", 30 * time.Minute},
		{`"30"`, 30 * time.Minute},
		{"10:30", 630 * time.Second},
		{"12:00:00", 12 * time.Hour},
		{"1-12", 36 * time.Hour},
		{"2-00:30:00", 2*day + 30*time.Minute},
		{"UNLIMITED", core.Unlimited},
	}
	var all string
	for i, c := range cases {
		// Go spells 1024Mi as 1Gi and omits gpus: 0, which the immutable spec must not notice.
		all += s.manifest(fmt.Sprint("job", i), "timeLimit: "+c.text, "memory: 1024Mi", "gpus: 0")
	}
	s.check(s.apply(all))
	for i, c := range cases {
		s.awaitState(fmt.Sprint("job", i), "COMPLETED")
		if spec := s.record(fmt.Sprint("job", i)).Spec; spec.TimeLimit != c.want || spec.MemoryMiB != 1024 {
			t.Errorf("timeLimit: %s gave %v and %d MiB, want %v and 1024 MiB", c.text, spec.TimeLimit, spec.MemoryMiB, c.want)
		}
	}
	s.check(s.apply(all)) // unchanged
	s.kubectl("delete", "roweljobs", "--all", "--timeout", waitLimit.String())
}

func TestAPIServerRejectsInvalidSpecs(t *testing.T) {
	t.Parallel()
	s := newScene(t, 0)
	for field, want := range map[string]string{
		"timeLimit: soon":                           "invalid time limit",
		"timeLimit: -5":                             "invalid time limit",
		"timeLimit: 1:2:3:4":                        "invalid time limit",
		"timeLimit: 1.5":                            "spec.timeLimit",
		`memory: "1e1.5"`:                           "spec.memory",
		`memory: "1e-2000000000"`:                   "spec.memory",
		"memory: 4GB":                               "spec.memory",
		"nodes: 3000000000":                         "nodes",
		"dependencies: [{type: afterok, jobID: 0}]": "jobID",
	} {
		if err := s.apply(s.manifest("bad", field), "--dry-run=server"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want an error with %q", field, err, want)
		}
	}
	s.submit("fixed", "timeLimit: 12h")
	if err := s.apply(s.manifest("fixed", "timeLimit: 13h")); err == nil || !strings.Contains(err.Error(), "immutable") {
		t.Errorf("changing the spec: %v", err)
	}
	s.kubectl("delete", "roweljob", "fixed", "--timeout", waitLimit.String())
}

func TestRejectedJobsGetAConditionAndAnEvent(t *testing.T) {
	t.Parallel()
	s := newScene(t, 1)
	cases := []struct{ field, reason, message string }{
		{"timeLimit: 99999d", "InvalidSpec", "ten years"},
		{"memory: -1Gi", "Refused", "spec.memory"},
		{"memory: 7Ei", "Refused", "spec.memory"},
		{"array: 5-x", "Refused", "spec.array"},
		{"partition: nowhere", "Refused", "nowhere"},
		{"qos: " + strings.Repeat("ü", 40_000), "Refused", ""},
	}
	all := s.manifest(strings.Repeat("n", 253))
	for i, c := range cases {
		all += s.manifest(fmt.Sprint("job", i), c.field)
	}
	s.check(s.apply(all))
	for i, c := range cases {
		s.awaitRejection(fmt.Sprint("job", i), c.reason, c.message)
	}
	s.awaitState(strings.Repeat("n", 253), "COMPLETED")
	s.kubectl("delete", "roweljobs", "--all", "--timeout", waitLimit.String())
}

// The CRD of 0.1.0 admitted any string as a time limit, and any exponent.
func TestObjectsStoredUnderTheOldSchemaStillLoad(t *testing.T) {
	s := newScene(t, 1)
	s.withoutOperator(t, func() {
		const spec = "/spec/versions/0/schema/openAPIV3Schema/properties/spec/properties"
		s.kubectl("patch", "crd", "roweljobs.rowel.dev", "--type", "json", "-p", fmt.Sprintf(
			`[{"op": "replace", "path": "%[1]s/timeLimit", "value": {"type": "string"}}, {"op": "remove", "path": "%[1]s/memory/pattern"}]`, spec))
		defer s.kubectl("apply", "-f", overlays+"operator/rowel.dev_roweljobs.yaml")
		s.eventually(func() error {
			return s.apply(s.manifest("words", "timeLimit: two days") + s.manifest("fraction", `memory: "1e1.5"`) +
				s.manifest("exponent", `memory: "1e-2000000000"`) + s.manifest("slurm", "timeLimit: 12:00:00"))
		})
	})
	s.awaitRejection("words", "InvalidSpec", "two days")
	s.awaitRejection("fraction", "InvalidSpec", "invalid spec")
	s.awaitRejection("exponent", "InvalidSpec", "exponent")
	s.awaitState("slurm", "COMPLETED")
	s.kubectl("delete", "roweljobs", "--all", "--timeout", waitLimit.String())
}

// awaitRejection waits for the condition Failed and a warning Event, both with a reason and a part of a message.
func (s *scene) awaitRejection(name, reason, message string) {
	s.t.Helper()
	job := s.await(name, "the condition Failed", func(status *v1alpha1.RowelJobStatus) bool {
		return meta.IsStatusConditionTrue(status.Conditions, v1alpha1.Failed)
	})
	if failed := meta.FindStatusCondition(job.Status.Conditions, v1alpha1.Failed); failed.Reason != reason || !strings.Contains(failed.Message, message) {
		s.t.Fatalf("RowelJob %s failed with %s: %s; want %s and %q", name, failed.Reason, failed.Message, reason, message)
	}
	s.awaitWarning(name, reason, message)
}

func (s *scene) awaitWarning(name, reason, message string) {
	s.t.Helper()
	s.eventually(func() error {
		var events eventsv1.EventList
		err := s.objects.List(s.t.Context(), &events, client.InNamespace(s.namespace))
		for _, event := range events.Items {
			if event.Regarding.Name == name && event.Type == "Warning" && event.Reason == reason && strings.Contains(event.Note, message) {
				return nil
			}
		}
		return fmt.Errorf("RowelJob %s has no warning %s among %d Events (%v)", name, reason, len(events.Items), err)
	})
}
