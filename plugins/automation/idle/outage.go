package main

import (
	"cmp"
	"slices"
	"strconv"
)

// stalledTogether returns the idle jobs that may be waiting for a shared cause, such as a file system. Only jobs that
// were seen working can show one. If most jobs have become idle since then, the later ones are included.
func stalledTogether(jobs []*watch) map[*watch]bool {
	least := settings.outageJobs
	if least < 0 {
		least = max(3, (len(jobs)+9)/10)
	}
	stopped := slices.DeleteFunc(slices.Clone(jobs), func(w *watch) bool { return w.since == 0 || !w.worked })
	if least == 0 || len(stopped) < least {
		return nil
	}
	slices.SortFunc(stopped, func(a, b *watch) int { return cmp.Compare(a.since, b.since) })
	stalled, began, next := map[*watch]bool{}, int64(0), 0
	for i := range len(stopped) - least + 1 {
		if stopped[i+least-1].since-stopped[i].since > max(10*settings.interval, settings.warn/3) {
			continue
		}
		began = cmp.Or(began, stopped[i].since)
		for next = max(next, i); next < i+least; next++ {
			stalled[stopped[next]] = true
		}
	}
	later := slices.DeleteFunc(slices.Clone(jobs), func(w *watch) bool { return began == 0 || w.since < began })
	if 2*len(later) > len(jobs) {
		for _, w := range later {
			stalled[w] = true
		}
	}
	return stalled
}

// outageWarning returns the operator's warning, once the owner of a stalled job would have been warned.
func outageWarning(jobs []*watch, stalled map[*watch]bool) string {
	for _, w := range jobs {
		if stalled[w] && w.at-w.since >= settings.warn {
			return strconv.Itoa(len(stalled)) + " jobs, such as job " + strconv.FormatUint(w.ID, 10) +
				", have stopped working together, so they are not cancelled; look for a shared cause, such as a file system"
		}
	}
	return ""
}
