package batch

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
)

// ParseDependencies reads the value of sbatch --dependency: "afterok:7:8,afterany:9",
// "after:7+10", "afterok:7?afterok:8" (any of them), "singleton", or a bare number, which
// means afterany. "0" and the empty text are none.
func ParseDependencies(text string) (list []core.Dependency, anyOf bool, err error) {
	if text == "" || text == "0" {
		return nil, false, nil
	}
	anyOf = strings.Contains(text, "?")
	for part := range strings.SplitSeq(strings.ReplaceAll(text, "?", ","), ",") {
		kind, jobs, named := strings.Cut(part, ":")
		switch kind = strings.ToLower(strings.TrimSpace(kind)); {
		case !named && kind == core.Singleton:
			list = append(list, core.Dependency{Kind: core.Singleton})
			continue
		case !named:
			kind, jobs = core.AfterAny, part
		}
		for job := range strings.SplitSeq(jobs, ":") {
			found, err := parseDependency(kind, strings.TrimSpace(job))
			if err != nil {
				return nil, false, fmt.Errorf("%.80q: %w", part, err)
			}
			list = append(list, found...)
		}
	}
	return list, anyOf, nil
}

// parseDependency reads one job: "7", "7_3", "7_[1-3]", "7_*", "7+10".
func parseDependency(kind, text string) ([]core.Dependency, error) {
	job, minutes, delayed := strings.Cut(text, "+")
	d := core.Dependency{Kind: kind}
	if delayed {
		n, err := strconv.ParseUint(minutes, 10, 32)
		if err != nil || kind != core.After {
			return nil, fmt.Errorf("invalid job ID %.40q: only after takes a delay, in minutes, as in after:7+10; "+
				"name a component of a heterogeneous job by its own job ID", text)
		}
		d.Delay = time.Duration(n) * time.Minute
	}
	refs, err := notation.ParseJobs(strings.TrimSuffix(job, "_*"))
	if err == nil && len(refs) == 0 {
		err = fmt.Errorf("missing job ID")
	}
	if err != nil {
		return nil, err
	}
	list := make([]core.Dependency, len(refs))
	for i := range refs {
		list[i] = d
		list[i].On = refs[i]
	}
	return list, nil
}
