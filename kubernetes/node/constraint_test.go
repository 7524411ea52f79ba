package node

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/kubernetes/api/v1alpha1"
)

func decode[T any](t *testing.T, text string) *T {
	t.Helper()
	value := new(T)
	if err := yaml.UnmarshalStrict([]byte(text), value); err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return value
}

func TestConstraintMatchesSelectorAndTaints(t *testing.T) {
	long := strings.Repeat("a", 60) + ".example.org/" + strings.Repeat("b", 63)
	const dedicated = `{key: team, value: a, effect: NoSchedule}`
	for _, c := range []struct {
		job, labels, taints string
		want                bool
	}{
		{``, ``, ``, true},
		{`nodeSelector: {node-role.kubernetes.io/worker: ""}`, `node-role.kubernetes.io/worker: ""`, ``, true},
		{`nodeSelector: {role: ""}`, `role: x`, ``, false},
		{`nodeSelector: {role: ""}`, ``, ``, false},
		{`nodeSelector: {` + long + `: x}`, long + `: x`, ``, true},
		{`nodeSelector: {` + long + `: x}`, long + `: z`, ``, false},
		{``, ``, dedicated, false},
		{``, featureUntainted + `: ""`, dedicated, false},
		{``, ``, `{key: team, effect: NoExecute}`, false},
		{``, ``, `{key: team, effect: PreferNoSchedule}`, true},
		{`tolerations: [{key: team, value: a}]`, ``, ``, true},
		{`tolerations: [{key: team, value: a}]`, ``, dedicated, true},
		{`tolerations: [{key: team, value: b}]`, ``, dedicated, false},
		{`tolerations: [{key: team, operator: Exists, effect: NoExecute}]`, ``, dedicated, false},
		{`tolerations: [{key: team, operator: Exists}]`, ``, dedicated + `, {key: spot, effect: NoSchedule}`, false},
		{`tolerations: [{operator: Exists}]`, ``, dedicated + `, {key: spot, effect: NoExecute}`, true},
		{`tolerations: [{operator: Exists}], nodeSelector: {zone: a}`, `zone: b`, dedicated, false},
		{`gpus: 1`, ``, `{key: nvidia.com/gpu, value: present, effect: NoSchedule}`, true},
		{`gpus: 1`, ``, dedicated, false},
		{`tolerations: [{key: gpu, operator: Exists, effect: NoSchedule}]`, ``, `{key: nvidia.com/gpu, effect: NoSchedule}`, false},
	} {
		jobs := []v1alpha1.RowelJob{ // the others must not make a node eligible
			*decode[v1alpha1.RowelJob](t, `spec: {`+c.job+`}`),
			*decode[v1alpha1.RowelJob](t, `spec: {tolerations: [{operator: Exists}], gpus: 2}`),
			*decode[v1alpha1.RowelJob](t, `spec: {gpus: 2}`),
		}
		node := decode[corev1.Node](t, `{metadata: {labels: {`+Selector+`: "true", `+c.labels+`}}, spec: {taints: [`+c.taints+`]}}`)
		text, err := Constraint(&jobs[0].Spec)
		if err != nil {
			t.Fatal(err)
		}
		constraint, err := core.ParseConstraint(text)
		if err != nil {
			t.Fatal(err)
		}
		var features []string
		for key, value := range nodeLabels(node, tolerationSets(jobs, "nvidia.com/gpu")) {
			features = append(features, strings.TrimSuffix(key+"="+value, "="))
		}
		if got := constraint.Options[0].Match(features); got != c.want {
			t.Errorf("job {%s} on a node with labels {%s} and taints [%s]: match is %v", c.job, c.labels, c.taints, got)
		}
	}
}

func TestConstraintRefusesInvalidSelectors(t *testing.T) {
	many := map[string]string{}
	for i := range 60 {
		many[strings.Repeat("k", i+1)] = "v"
	}
	for _, selector := range []map[string]string{{"zone": "a|b"}, {"a&b": "c"}, {"": "a"}, many} {
		if _, err := Constraint(&v1alpha1.RowelJobSpec{NodeSelector: selector}); err == nil || core.KindOf(err) != core.Invalid {
			t.Errorf("%v: %v", selector, err)
		}
	}
}

func TestCapacityCountsPodsAsTheSchedulerDoes(t *testing.T) {
	node := decode[corev1.Node](t, `status: {allocatable: {cpu: 16, memory: 8Gi, pods: 3}}`)
	const app = `containers: [{name: a, resources: {requests: {cpu: 2}}}]`
	for _, c := range []struct {
		pods string
		cpus uint32
		full bool
	}{
		{`{spec: {` + app + `}}`, 14, false},
		{`{spec: {` + app + `, overhead: {cpu: 250m}}}`, 13, false},
		{`{spec: {` + app + `, initContainers: [{name: i, resources: {requests: {cpu: 5}}}]}}`, 11, false},
		{`{spec: {` + app + `, initContainers: [{name: i, restartPolicy: Always, resources: {requests: {cpu: 5}}}]}}`, 9, false},
		{`{spec: {` + app + `, resources: {requests: {cpu: 6}}}}`, 10, false},
		{`{spec: {` + app + `}, status: {phase: Succeeded}}`, 16, false},
		{`{spec: {` + app + `}, metadata: {labels: {` + labelReported + `: "false"}}}`, 16, false},
		{`{spec: {` + app + `}, metadata: {labels: {` + labelReported + `: "true"}}}`, 14, false}, // it did not stop
		{`{spec: {` + app + `, overhead: {cpu: 13500m}}}`, 1, true},
		{`{}, {}, {}`, 16, true},
	} {
		got, full, err := capacity(node, *decode[[]corev1.Pod](t, `[`+c.pods+`]`), "nvidia.com/gpu")
		if err != nil || got.CPUs != c.cpus || (full != "") != c.full {
			t.Errorf("%s: %d CPUs, full %q, %v", c.pods, got.CPUs, full, err)
		}
	}
}
