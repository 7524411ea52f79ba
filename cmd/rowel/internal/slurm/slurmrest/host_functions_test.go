package slurmrest

import (
	"strings"
	"testing"
)

func TestNodeListsTakeHostFunctions(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.run("scontrol", "update", "NodeName=n1", "AvailableFeatures=fast")
	id := s.submit("true", `"hold": true, "required_nodes": ["feature{fast}"], "excluded_nodes": "feature{slow}"`).want(200).at("job_id")
	if got := s.get(controller + "job/" + id).at("jobs.*.required_nodes"); got != "[n1]" {
		t.Errorf("it requires %s", got)
	}
	if refusal := s.submit("true", `"required_nodes": "feature{slow}"`).at("errors"); !strings.Contains(refusal, "required_nodes") {
		t.Errorf("a list of no nodes: %s", refusal)
	}
	if shown := s.run("node", "show", "feature{fast}"); !strings.Contains(shown, "n1") {
		t.Errorf("rowel node show prints %s", shown)
	}
}
