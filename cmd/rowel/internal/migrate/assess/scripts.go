package assess

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/shellwords"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/move/history"
	"github.com/rowelhq/rowel/core"
)

// The bounds of the sample of scripts. Each script takes one query of slurmdbd.
const (
	maxScripts     = 500
	maxScriptsTime = 2 * time.Minute

	maxDirectiveBytes = 16 << 10 // of one script
)

// readScripts keeps the #SBATCH options of a random sample of the scripts that Slurm stores. A user who is no operator of
// Slurm can read only their own.
func (r *Reader) readScripts(ctx context.Context, scripts map[core.JobID]history.Script) {
	if !strings.Contains(strings.ToLower(r.settings["accountingstoreflags"]), "job_script") {
		return
	}
	ids := slices.DeleteFunc(slices.Sorted(maps.Keys(scripts)), func(id core.JobID) bool { return !r.operator && scripts[id].User != r.user })
	rand.New(rand.NewPCG(1, 1)).Shuffle(len(ids), func(i, k int) { ids[i], ids[k] = ids[k], ids[i] })
	ctx, cancel := context.WithTimeout(ctx, maxScriptsTime)
	defer cancel()
	r.Directives = map[core.JobID]string{}
	for _, id := range ids[:min(len(ids), maxScripts)] {
		out, err := r.Run.Slurm.Output(ctx, "sacct", "--batch-script", "--jobs="+scripts[id].Job)
		if ctx.Err() != nil {
			return
		}
		if err != nil {
			r.Hidden = append(r.Hidden, fmt.Sprintf("A failed command hides the #SBATCH lines of scripts: %v", err))
			return
		}
		if options, found := directivesOf(out); found {
			r.Directives[id] = options
		}
	}
}

// directivesOf returns the #SBATCH options of the first script that sacct has printed, as one command line. It has no
// comments, and no values of variables.
func directivesOf(out string) (options string, found bool) {
	_, script, found := strings.Cut(out, "---\n#!")
	if !found {
		return "", false
	}
	var all []string
	for line := range strings.Lines("#!" + script) {
		if text := strings.TrimSpace(line); text != "" && text[0] != '#' {
			break
		}
		directive, isDirective := strings.CutPrefix(strings.TrimRight(line, "\r\n"), "#SBATCH")
		if !isDirective {
			continue
		}
		words, err := shellwords.Split(directive, true)
		if err != nil {
			return "", false
		}
		if len(words) > 0 && (strings.EqualFold(words[0], "hetjob") || strings.EqualFold(words[0], "packjob")) {
			words[0] = ":"
		}
		all = append(all, withoutVariables(words)...)
	}
	options = shellwords.Join(all)
	return options, len(options) <= maxDirectiveBytes
}

// withoutVariables replaces the value of --export, which decides no start and may be a secret.
func withoutVariables(words []string) []string {
	for i, word := range words {
		name, _, hasValue := strings.Cut(word, "=")
		switch isExport := len(name) >= len("--exp") && strings.HasPrefix("--export", name); {
		case isExport && hasValue:
			words[i] = name + "=ALL"
		case isExport && i+1 < len(words):
			words[i+1] = "ALL"
		}
	}
	return words
}
