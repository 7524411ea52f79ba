package node

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/kubernetes/api/v1alpha1"
)

// The statuses below are those of the kubelet of Kubernetes 1.34.
const (
	running = `status: {phase: Running, containerStatuses: [{name: job, state: {running: {}}}]}`
	deleted = `metadata: {generation: 2, deletionTimestamp: "2030-01-01T00:10:00Z", deletionGracePeriodSeconds: 0}, `
)

func terminated(phase, state, rest string) string {
	return `status: {phase: ` + phase + `, containerStatuses: [{name: job, state: {terminated: {` + state + `}}}], ` + rest + `}`
}

// launched returns a tracker with one attempt that has these pods, each on a Ready node of its own.
func launched(t *testing.T, pods ...string) (*tracker, *run, *snapshot) {
	t.Helper()
	scheme := runtime.NewScheme()
	for _, add := range []func(*runtime.Scheme) error{corev1.AddToScheme, v1alpha1.AddToScheme} {
		if err := add(scheme); err != nil {
			t.Fatal(err)
		}
	}
	owner := &v1alpha1.RowelJob{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "job"}}
	tracker := newTracker(&Fleet{
		Kubernetes: fake.NewClientBuilder().WithScheme(scheme).WithObjects(owner).Build(), Logger: hclog.NewNullLogger(),
	})
	s := &snapshot{now: time.Now(), nodes: map[string]*corev1.Node{}}
	r := &run{attempt: attempt{1, 1}, node: "n0", shared: shared{owner: client.ObjectKeyFromObject(owner), launchedAt: s.now}}
	tracker.runs[r.attempt] = r
	for rank, text := range pods {
		pod := decode[corev1.Pod](t, `{`+text+`}`)
		pod.Namespace, pod.Name, pod.CreationTimestamp.Time = "ns", fmt.Sprintf("%s-%d", r.name(), rank), s.now
		pod.Spec.NodeName, pod.Labels = fmt.Sprint("n", rank), r.labels()
		pod.Labels[labelRank], pod.Labels[labelReported] = strconv.Itoa(rank), "false"
		s.nodes[pod.Spec.NodeName], s.pods = &corev1.Node{}, append(s.pods, pod)
	}
	return tracker, r, s
}

func describe(verdict *core.JobReport) string {
	if verdict == nil {
		return "no verdict"
	}
	return fmt.Sprintf("%s %s code=%d signal=%d unstarted=%v faulty=%s: %s", verdict.State, verdict.Reason,
		verdict.ExitCode, verdict.Signal, verdict.Unstarted, verdict.FaultyNode, verdict.Message)
}

func TestVerdictOfPodStatus(t *testing.T) {
	const (
		early    = `finishedAt: "2030-01-01T00:01:00Z"`
		late     = `finishedAt: "2030-01-01T00:09:00Z"`
		eviction = `conditions: [{type: DisruptionTarget, status: "True", reason: EvictionByEvictionAPI, lastTransitionTime: "2030-01-01T00:05:00Z"}]`
		lost     = "NODE_FAIL NodeDown code=0 signal=0 unstarted=false"
	)
	rejected := func(reason string) string {
		return `status: {phase: Failed, reason: ` + reason + `, message: "Pod was rejected: x"}`
	}
	for name, c := range map[string]struct {
		pods []string
		want string
	}{
		"running":                  {[]string{running}, "no verdict"},
		"eviction that failed":     {[]string{`status: {phase: Running, ` + eviction + `}`}, "no verdict"},
		"signal":                   {[]string{terminated("Failed", `exitCode: 139`, ``)}, "FAILED RaisedSignal code=0 signal=11"},
		"out of memory":            {[]string{terminated("Failed", `exitCode: 137, reason: OOMKilled`, ``)}, "OUT_OF_MEMORY"},
		"no such command":          {[]string{terminated("Failed", `exitCode: 128, reason: StartError`, ``)}, "FAILED JobLaunchFailure"},
		"container lost":           {[]string{terminated("Failed", `exitCode: 137, reason: ContainerStatusUnknown`, ``)}, lost},
		"reboot":                   {[]string{terminated("Failed", `exitCode: 255, reason: Unknown`, ``)}, lost},
		"shutdown":                 {[]string{terminated("Failed", `exitCode: 0`, `reason: Terminated`)}, lost},
		"exit 0 on deletion":       {[]string{deleted + terminated("Succeeded", late, `observedGeneration: 2`)}, lost},
		"exit 0 on eviction":       {[]string{deleted + terminated("Succeeded", late, eviction)}, lost},
		"killed on deletion":       {[]string{deleted + terminated("Failed", `exitCode: 143`, ``)}, lost},
		"completed, then deleted":  {[]string{deleted + terminated("Succeeded", early, `observedGeneration: 1`)}, "COMPLETED"},
		"completed, then evicted":  {[]string{deleted + terminated("Succeeded", early, eviction)}, "COMPLETED"},
		"failed, then deleted":     {[]string{deleted + terminated("Failed", `exitCode: 3`, `observedGeneration: 1`)}, "FAILED NonZeroExitCode code=3"},
		"one rank done and gone":   {[]string{running, deleted + terminated("Succeeded", early, `observedGeneration: 1`)}, "no verdict"},
		"peer of an evicted rank":  {[]string{terminated("Failed", `exitCode: 1`, ``), deleted + running}, lost},
		"first failure counts":     {[]string{terminated("Failed", `exitCode: 1, `+late, ``), terminated("Failed", `exitCode: 2, `+early, ``)}, "code=2"},
		"deadline set by others":   {[]string{terminated("Failed", `exitCode: 143`, `reason: DeadlineExceeded`)}, "TIMEOUT"},
		"rejected for resources":   {[]string{rejected("OutOfcpu")}, "unstarted=true faulty=:"},
		"rejected beside a runner": {[]string{running, rejected("OutOfcpu")}, lost},
		"rejected for a sysctl":    {[]string{rejected("SysctlForbidden")}, "FAILED JobLaunchFailure"},
		"device plugin fault":      {[]string{`status: {phase: Pending}`, rejected("UnexpectedAdmissionError")}, "unstarted=true faulty=n1"},
		"own emptyDir limit": {[]string{terminated("Failed", `exitCode: 137`,
			`reason: Evicted, message: 'Usage of EmptyDir volume "tmp" exceeds the limit "1Gi". '`)}, "FAILED RaisedSignal"},
		"injected container runs on": {[]string{`spec: {containers: [{name: job}, {name: proxy}]}, status: {phase: Running, containerStatuses: ` +
			`[{name: job, state: {terminated: {exitCode: 0}}}, {name: proxy, state: {running: {}}}]}`}, "COMPLETED"},
		"injected init container fails": {[]string{terminated("Failed", `exitCode: 137, reason: ContainerStatusUnknown`,
			`initContainerStatuses: [{name: vault, state: {terminated: {exitCode: 1}}}]`)}, "FAILED JobLaunchFailure"},
	} {
		t.Run(name, func(t *testing.T) {
			tracker, r, s := launched(t, c.pods...)
			tracker.sync(t.Context(), s)
			if got := describe(r.shared.verdict); !strings.Contains(got, c.want) {
				t.Errorf("got %s, want %s", got, c.want)
			}
		})
	}
}

func TestVerdictOfPodThatDoesNotStart(t *testing.T) {
	waiting := func(reason, rest string) string {
		return `status: {phase: Pending, containerStatuses: [{name: job, state: {waiting: {reason: ` + reason + `}}}], ` + rest + `}`
	}
	for _, c := range []struct {
		pod   string
		after time.Duration
		want  string
	}{
		{waiting("InvalidImageName", ``), 0, "FAILED JobLaunchFailure"},
		{waiting("ImagePullBackOff", ``), 4 * time.Minute, "no verdict"},
		{waiting("ImagePullBackOff", ``), 6 * time.Minute, "FAILED JobLaunchFailure"},
		{waiting("PodInitializing", `initContainerStatuses: [{name: data, state: {running: {}}}]`), time.Hour, "no verdict"},
		{`status: {phase: Pending}`, 4 * time.Minute, "no verdict"},
		{`status: {phase: Pending}`, 6 * time.Minute, "unstarted=true faulty=n0"},
	} {
		tracker, r, s := launched(t, c.pod)
		s.now = s.now.Add(c.after)
		if tracker.sync(t.Context(), s); !strings.Contains(describe(r.shared.verdict), c.want) {
			t.Errorf("%s after %v: got %s, want %s", c.pod, c.after, describe(r.shared.verdict), c.want)
		}
	}
}

func TestCancelFinishesIfTheKubeletHangs(t *testing.T) {
	tracker, r, s := launched(t, `spec: {containers: [], terminationGracePeriodSeconds: 30}, `+running)
	tracker.terminate(r.attempt, r.node, "cancelled by ann")
	for _, wait := range []time.Duration{0, 89 * time.Second} {
		s.now = s.now.Add(wait)
		if tracker.sync(t.Context(), s); len(tracker.reports(r.node)) > 0 {
			t.Fatalf("reported after %v, while the pod may still stop", wait)
		}
	}
	s.now = s.now.Add(2 * time.Second)
	tracker.sync(t.Context(), s)
	if reports := tracker.reports(r.node); len(reports) != 1 || reports[0].State != core.JobCancelled {
		t.Errorf("reports: %+v", reports)
	}
}

func TestRecordedTimeLimitHoldsWithoutTheController(t *testing.T) {
	tracker, r, s := launched(t, running)
	r.observed.record, r.observed.loaded = record{Started: s.now.Add(-2 * time.Hour), Limit: time.Hour}, true
	if tracker.sync(t.Context(), s); r.shared.verdict != nil {
		t.Fatalf("%s, before the controller could send a new limit", describe(r.shared.verdict))
	}
	s.now = s.now.Add(limitPatience + time.Second)
	if tracker.sync(t.Context(), s); !strings.HasPrefix(describe(r.shared.verdict), "TIMEOUT") {
		t.Errorf("got %s", describe(r.shared.verdict))
	}
}
