package config

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
)

// retiredKey is a key that files of earlier releases may have. It is accepted, and has no effect.
type retiredKey struct {
	standard string // as JSON, a value that such files have by default and that is not worth a warning; may be empty
	instead  string // today's behaviour, and what replaces the key
}

// retiredKeys are those of config.hcl and of the specification, by their block and name.
var retiredKeys = map[string]retiredKey{
	"bootstrap.strict": {"true", "every cluster behaves as Slurm does (docs/upgrading.md)"},
	"raft.log_store":   {`"bbolt"`, "the log is stored in bbolt, and a raft-wal store is converted when it opens"},

	"slurm.strict":            {"true", "every cluster behaves as Slurm does (docs/upgrading.md)"},
	"slurm.forward_interrupt": {"", "a first SIGINT to srun prints the states of the tasks, unless SLURM_DISABLE_STATUS is set"},
	"slurm.private_tmpdir":    {"", "TMPDIR is /tmp by default, which agent.private_dirs makes private to each job"},
	"slurm.core_for_each_cpu": {"", "--threads-per-core=1 gives each CPU of a task a core"},
	"slurm.kill_after_term":   {"", "SIGKILL follows a SIGTERM to srun"},

	"priority.slurm_sprio": {"", "sprio omits the base priority and ineligible jobs"},

	"jobs.prefer_most_nodes":         {"", "a range of nodes takes as many as are free, unless the job has --use-min-nodes"},
	"jobs.zero_means_all_memory":     {"", "--mem=0 takes all the memory of its nodes"},
	"jobs.slurm_time_limits":         {"", "default time limits follow Slurm's rules; a partition's time_limit sets one"},
	"jobs.requeue_finished_elements": {"", "the requeue of an array includes its finished elements, unless it names elements or states"},
	"jobs.recount_licenses":          {"", "a reserved license that is in use counts twice against other jobs"},
	"jobs.report_lost_access":        {"", "an update reports that its job has lost access to its partitions"},
}

// retiredBlock held only a retired key.
const retiredBlock = "bootstrap"

// isRetired reports whether a dotted key is retired.
func isRetired(key string) bool {
	names := strings.Split(key, ".")
	names = names[max(len(names)-2, 0):]
	_, isListed := retiredKeys[strings.Join(names, ".")]
	return isListed
}

// RetiredKeys returns a warning for each retired key in a valid configuration or specification.
func RetiredKeys(filename string, src []byte) (warnings []string) {
	var tree map[string]any
	if json.Unmarshal(src, &tree) != nil {
		body, err := parseHCL(filename, src)
		if err != nil {
			return nil
		}
		tree = treeOf(body, environment())
	}
	found := map[string]bool{}
	findRetired("", tree, found)
	for _, key := range slices.Sorted(maps.Keys(found)) {
		warnings = append(warnings, fmt.Sprintf("%s: %s is retired and has no effect, so remove it: %s", filename, key, retiredKeys[key].instead))
	}
	return warnings
}

// treeOf returns an HCL body in the form of decoded JSON.
func treeOf(body *hclsyntax.Body, scope *hcl.EvalContext) map[string]any {
	tree := map[string]any{}
	for name, attribute := range body.Attributes {
		tree[name] = nil
		if value, problems := attribute.Expr.Value(scope); !problems.HasErrors() {
			text, _ := toJSON(value)
			tree[name] = json.RawMessage(text)
		}
	}
	for _, block := range body.Blocks {
		earlier, _ := tree[block.Type].([]any)
		tree[block.Type] = append(earlier, treeOf(block.Body, scope))
	}
	return tree
}

func findRetired(block string, value any, found map[string]bool) {
	switch value := value.(type) {
	case []any:
		for _, item := range value {
			findRetired(block, item, found)
		}
	case map[string]any:
		for name, child := range value {
			if retired, isListed := retiredKeys[block+"."+name]; isListed {
				text, _ := json.Marshal(child)
				if string(text) != retired.standard {
					found[block+"."+name] = true
				}
			}
			findRetired(name, child, found)
		}
	}
}
