package differential

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/test/testenv"
	"github.com/rowelhq/rowel/test/testguest"
)

// facts are what one command has shown, by keys such as "step.task0", "step.SLURM_NTASKS" or "sacct.batch.State".
type facts map[string]string

// pairRun is what one system made of a site's requests.
type pairRun struct{ Accounts, QOS, Facts string }

// TestPairs runs jobs and steps whose options cross on both systems, and compares all that they show.
func TestPairs(t *testing.T) {
	if *seeds == "" {
		testenv.Optional(t, "-seeds: run make test-differential")
	}
	set, err := core.ParseArray(*seeds)
	must(t, err)
	chosen := slices.Collect(set.Indices.All())
	sites := map[int][]request{}
	for _, r := range generateRequests(int(slices.Max(chosen))) {
		if first := (r.seed-1)/pairsPerSite*pairsPerSite + 1; set.Indices.Contains(uint32(r.seed)) {
			sites[first] = append(sites[first], r)
		}
	}
	for first, requests := range sites {
		t.Run(fmt.Sprint("site-", first), func(t *testing.T) {
			t.Parallel()
			site, reservations := generatePairSite(first)
			slurm := pairsOnSlurm(t, site, reservations, requests)
			rowel := playPairs(t, "rowel", site, reservations, requests, slurm, "ROWEL="+testenv.Binary(t))
			for _, r := range requests {
				for _, command := range []string{"sbatch", "srun"} {
					judgePair(t, &pair{site, reservations, r, command, slurm.of(r.seed, command), rowel.of(r.seed, command)})
				}
			}
		})
	}
}

// pairsOnSlurm returns the result of an earlier run if there is one.
func pairsOnSlurm(t *testing.T, site *scenario, reservations []string, requests []request) (run pairRun) {
	cache, err := testenv.CacheDir()
	must(t, err)
	key := sha256.Sum256(fmt.Append(nil, slurmRoot(t), site, reservations, requests,
		readFile(t, "testdata/common.sh"), readFile(t, "testdata/slurm.sh"), readFile(t, "testdata/pairs.sh")))
	path := filepath.Join(cache, fmt.Sprintf("slurm-%x.json", key))
	if readJSON(path, &run) != nil {
		run = playPairs(t, "slurm", site, reservations, requests, run, slurmRoot(t))
		writeJSON(t, path, run)
	}
	return run
}

func playPairs(t *testing.T, system string, site *scenario, reservations []string, requests []request, slurm pairRun, variable string) pairRun {
	dir := prepare(t, site)
	defer os.RemoveAll(dir)
	var lines strings.Builder
	for _, r := range requests {
		direct := slices.DeleteFunc(slices.Clone(r.job), func(word string) bool {
			name, _, _ := strings.Cut(word, "=")
			return slices.Contains(batchOptions, name)
		})
		fmt.Fprintln(&lines, r.seed, "sbatch", strings.Join(r.job, " "), "--", strings.Join(r.step, " "))
		fmt.Fprintln(&lines, r.seed, "srun", strings.Join(direct, " "), "-- none")
	}
	writeFile(t, dir+"/requests", lines.String())
	writeFile(t, dir+"/reservations", strings.Join(reservations, "\n")+"\n")
	if system == "rowel" {
		writeFile(t, dir+"/accounts.cfg", slurm.Accounts)
		writeFile(t, dir+"/qos.txt", slurm.QOS)
		testguest.LinkCodeCache(t, dir+"/ctl/cache")
	}
	player, err := filepath.Abs("testdata/pairs.sh")
	must(t, err)
	runScript(t, dir, system, site, variable, "PLAYER="+player)
	return pairRun{readFile(t, dir+"/accounts.cfg"), readFile(t, dir+"/qos.txt"), readFile(t, dir+"/facts.txt")}
}

func (run pairRun) of(seed int, command string) facts {
	all := facts{}
	for line := range strings.Lines(run.Facts) {
		if fact, found := strings.CutPrefix(line, strconv.Itoa(seed)+" "+command+"."); found {
			key, value, _ := strings.Cut(strings.TrimSuffix(fact, "\n"), "=")
			all[key] = value
		}
	}
	return all
}

// pair is one command's result on both systems.
type pair struct {
	site         *scenario
	reservations []string
	request
	command      string
	slurm, rowel facts
}

// ignored matches what differs between any two runs, and the fields that only Rowel prints.
var ignored = regexp.MustCompile(`^messages$|_(PID|PORT|TIME|JOB_ID|JOBID)$|^scontrol\.(JobId|ArrayJobId|Priority|AllocNode:Sid|Scheduler|` +
	`(Submit|Eligible|Accrue|Start|End|Run)Time|LastSchedEval|Policy|Cycle|Attempt|TRES)$`)

// outcomes are the keys on which all later ones depend, in the order of their events.
var outcomes = []string{"refused", "pending", "step.refused"}

func judgePair(t *testing.T, p *pair) {
	if len(p.slurm) < 3 || len(p.rowel) < 3 {
		t.Errorf("%s of seed %v has no result", p.command, p.request)
	}
	all := maps.Clone(p.slurm)
	maps.Copy(all, p.rowel)
	keys := slices.DeleteFunc(slices.Sorted(maps.Keys(all)), func(key string) bool {
		return p.slurm[key] == p.rowel[key] || ignored.MatchString(key)
	})
	if at := slices.IndexFunc(outcomes, func(key string) bool { return slices.Contains(keys, key) }); at >= 0 {
		keys = outcomes[at : at+1]
	} else if slices.Contains(keys, "second.refused") {
		keys = slices.DeleteFunc(keys, func(key string) bool {
			return strings.HasPrefix(key, "sacct.1.") || strings.HasPrefix(key, "second.") && key != "second.refused"
		})
	}
	var lines []string
	for _, key := range keys {
		if !slices.ContainsFunc(intendedInPairs, func(e pairException) bool { return e.explains(p, key) }) {
			lines = append(lines, fmt.Sprintf("%s: Slurm %q, Rowel %q", key, p.slurm[key], p.rowel[key]))
		}
	}
	if len(lines) > 0 {
		t.Errorf("%s of seed %v\n%s\nSlurm: %s\nRowel: %s\n%s\n%s", p.command, p.request, strings.Join(lines, "\n"),
			p.slurm["messages"], p.rowel["messages"], strings.Join(slices.Concat(p.site.Nodes[:1], p.site.Settings), "\n"),
			strings.Join(p.reservations, "\n"))
	}
}
