package controlplane

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/kubernetes/api/v1alpha1"
)

// examples returns the YAML blocks of the manual that contain a text.
func examples(t *testing.T, text string) (blocks []string) {
	t.Helper()
	pages, err := filepath.Glob("../../../docs/*.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, page := range append(pages, "../../../README.md") {
		content, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		for _, block := range regexp.MustCompile("(?s)```yaml\n(.*?)```").FindAllStringSubmatch(string(content), -1) {
			if strings.Contains(block[1], text) {
				blocks = append(blocks, block[1])
			}
		}
	}
	if len(blocks) == 0 {
		t.Fatalf("the manual has no example with %q", text)
	}
	return blocks
}

// The RowelJobs run in the manual's namespace, which enforces Pod Security restricted. They select no pool, so the
// test cannot be parallel.
func TestManualsRowelJobsRunAsItsTenant(t *testing.T) {
	s := newScene(t, 4)
	s.useSpec(`account "physics" {}` + "\n" + `account "guests" {}`)
	for _, namespace := range examples(t, "kind: Namespace") {
		s.check(s.apply(namespace))
	}
	s.namespace = "physics"
	for _, jobs := range examples(t, "kind: RowelJob") {
		s.check(s.apply(jobs))
	}
	var list v1alpha1.RowelJobList
	s.check(s.objects.List(t.Context(), &list))
	for _, job := range list.Items {
		if job.Namespace != s.namespace {
			continue
		}
		s.awaitState(job.Name, "COMPLETED")
		if spec := s.record(job.Name).Spec; spec.User != "ann" || spec.Account != "physics" {
			t.Errorf("%s ran as user %s in account %s", job.Name, spec.User, spec.Account)
		}
	}
	if train := s.awaitState("train", "COMPLETED"); len(train.Status.Pods) != 4 {
		t.Errorf("train ran as the pods %v", train.Status.Pods)
	}
}

func TestManualsOverlayApplies(t *testing.T) {
	t.Parallel()
	s := newScene(t, 0)
	dir := t.TempDir()
	s.check(os.CopyFS(filepath.Join(dir, "rowel", "deploy", "kubernetes"), os.DirFS(overlays)))
	site := filepath.Join(dir, "site")
	s.check(os.Mkdir(site, 0o700))
	for name, content := range map[string]string{
		"kustomization.yaml": examples(t, "# site/kustomization.yaml")[0] + examples(t, "configMapGenerator")[0],
		"passwd":             "ann:x:7001:7001::/home/ann:/bin/sh\n",
		"group":              "ann:x:7001:\n",
	} {
		s.check(os.WriteFile(filepath.Join(site, name), []byte(content), 0o600))
	}
	out, err := s.Kubectl("", "apply", "-k", site, "--dry-run=server", "--validate=strict", "-o", "yaml")
	s.check(err)
	for _, want := range []string{"image: registry.example.org/rowel:", "ann:x:7001:7001", "rowel-ca-key"} {
		if !strings.Contains(out, want) {
			t.Errorf("the objects lack %q", want)
		}
	}
}
