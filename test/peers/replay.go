package main

import (
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/rowelhq/rowel/core/simulation"
)

const totalCPUs = 16 * nodes

// workload returns the start of the simulator's synthetic trace, with as much work as the nodes can do in the window.
// Dividing the run times would leave most below a second, so each becomes half its square root. Time limits do too, and
// are rounded up to Slurm's whole minutes.
func workload(o options) (jobs []simulation.Job) {
	compress := func(d time.Duration) time.Duration { return time.Duration(1+math.Sqrt(d.Seconds())/2) * time.Second }
	left := totalCPUs * o.window
	for _, job := range simulation.Synthetic(o.seed, 100_000, totalCPUs, 1).Jobs {
		job.Run, job.Limit = compress(job.Run), compress(job.Limit).Truncate(time.Minute)+time.Minute
		jobs = append(jobs, job)
		if left -= job.Run * time.Duration(job.Tasks); left <= 0 {
			break
		}
	}
	scale := o.window.Seconds() / max(jobs[len(jobs)-1].Submit.Seconds(), 1)
	for i := range jobs {
		jobs[i].Submit = time.Duration(scale * float64(jobs[i].Submit))
	}
	return jobs
}

type schedule struct{ meanWait, longestWait, utilisation float64 }

// compareSchedules replays the workload on Slurm, backfill and predict. The jobs sleep, so all run at once.
func compareSchedules(systems []*system, o options) error {
	systems[1].Title, systems[2].Title = "`backfill`", "`predict`"
	err := systems[2].Script(`rowel plugin install "$1"; rowel plugin activate predict`,
		filepath.Join(filepath.Dir(o.rowel), "plugins", "predict.wasm"))
	if err := errors.Join(err, systems[0].tune(slurmForBackfill)); err != nil {
		return err
	}
	jobs, results := workload(o), make([]schedule, len(systems))
	var replays errgroup.Group
	for i, s := range systems {
		replays.Go(func() (err error) {
			results[i], err = replay(s, jobs)
			return err
		})
	}
	if err := replays.Wait(); err != nil {
		return err
	}
	fmt.Printf("\n| %d jobs, seed %d | mean wait | longest wait | utilisation |\n| --- | --- | --- | --- |\n", len(jobs), o.seed)
	for i, r := range results {
		fmt.Printf("| %s | %.1f s (%+.0f%%) | %.0f s | %.1f%% |\n",
			systems[i].Title, r.meanWait, 100*(r.meanWait/results[0].meanWait-1), r.longestWait, 100*r.utilisation)
	}
	return nil
}

// replay takes the times from the jobs themselves, so a wait includes sbatch and the launch.
func replay(s *system, jobs []simulation.Job) (result schedule, _ error) {
	if _, err := s.Output("/bin/mkdir", "-m", "1777", "out"); err != nil {
		return result, err
	}
	began := time.Now()
	for i, job := range jobs {
		time.Sleep(time.Until(began.Add(job.Submit)))
		if _, err := s.Output("/usr/bin/setpriv", "--reuid", job.User, "--regid", fmt.Sprint(usersGID), "--clear-groups",
			"sbatch", "-o", fmt.Sprint("out/", i), "-n", fmt.Sprint(job.Tasks), "-t", fmt.Sprint(job.Limit.Minutes()),
			"--wrap", fmt.Sprintf("date +%%s.%%N; sleep %v; date +%%s.%%N", job.Run.Seconds())); err != nil {
			return result, err
		}
	}
	if err := s.Await("", "/bin/sh", "-c", "sleep 3; squeue -h"); err != nil {
		return result, err
	}
	var work, makespan float64
	for i, job := range jobs {
		var start, end float64
		text, _ := os.ReadFile(filepath.Join(s.Dir, "out", fmt.Sprint(i)))
		if _, err := fmt.Sscan(string(text), &start, &end); err != nil {
			return result, fmt.Errorf("%s: job %d did not finish: %s", s.Title, i+1, text)
		}
		zero := float64(began.UnixMicro()) / 1e6
		wait := start - zero - job.Submit.Seconds()
		result.meanWait, result.longestWait = result.meanWait+wait/float64(len(jobs)), max(result.longestWait, wait)
		work, makespan = work+float64(job.Tasks)*job.Run.Seconds(), max(makespan, end-zero)
	}
	result.utilisation = work / totalCPUs / makespan
	return result, nil
}
