package simulation

import (
	"cmp"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
)

// A record has a partition, an account, a QOS and a time limit, whether the user gave them or not. A value that the
// user is known to have left out, and that equals the baseline's default, follows the default of each side.

// defaults are the values that a job of some key gets for those that it leaves out.
type defaults struct {
	partition, account, qos string
	timeLimit               time.Duration
	memory                  core.MemoryRule
}

// defaultsPair has those of the baseline, and those of the side that is replayed.
type defaultsPair struct{ baseline, own defaults }

func defaultsOf(rules *cluster.Rules, recorded *core.JobSpec) defaults {
	key := assigned(rules, cluster.KeyOf(recorded))
	d := defaults{
		partition: rules.Default().Name,
		account:   assigned(rules, cluster.Key{User: key.User}).Account,
		qos:       assigned(rules, cluster.Key{User: key.User, Account: key.Account, Partition: key.Partition}).QOS,
	}
	if class := rules.Class(key); class.Partition != nil {
		d.timeLimit, d.memory = class.DefaultTime(recorded), rules.JobRules(key.Partition).DefaultMemory
	}
	return d
}

// takenBy returns those of the defaults that a recorded job has. The others are zero.
func (d defaults) takenBy(job *core.JobSpec) defaults {
	return defaults{
		partition: ifEqual(d.partition, job.Partition),
		account:   ifEqual(d.account, job.Account),
		qos:       ifEqual(d.qos, job.QOS),
		timeLimit: ifEqual(d.timeLimit, job.TimeLimit),
	}
}

func ifEqual[T comparable](a, b T) (common T) {
	if a == b {
		return a
	}
	return common
}

// followDefaults takes from a copy of a request's part what it got by default. If its options were not all seen, it
// stays as recorded, and the result reports whether this side's defaults might have changed it. Memory that equals the
// baseline's default is no request in any case.
func (s *simulation) followDefaults(a *arrival, offset int, job *core.JobSpec) (isInDoubt bool) {
	x := s.workload.exemptions
	if x == nil || a.request.wasQueued {
		return false
	}
	pair := s.defaultsIn(a.request.recordedKey(offset).Partition, job)
	if a.request.Submitted == nil && !job.RequestsMemory() && pair.baseline.memory != pair.own.memory {
		return true
	}
	taken := pair.baseline.takenBy(job)
	stays := pair.own.takenBy(job)
	var newTime time.Duration // none: the job gets that of the partition in which it starts
	if job.On().Partitions != "" {
		taken.partition, stays.partition = "", ""
		isCommon, isReplaced := s.commonDefaultTime(job)
		if !isCommon {
			newTime = pair.own.timeLimit // as in the baseline, it has in all of them the limit of where it ran
		} else if isReplaced {
			stays.timeLimit = 0
		}
	}
	if taken == stays || a.exemption != 0 {
		return false
	}
	if a.request.Submitted == nil {
		return isLost(taken.partition, stays.partition) || isLost(taken.account, stays.account) ||
			isLost(taken.qos, stays.qos) || isLost(taken.timeLimit, stays.timeLimit)
	}
	given := &a.request.Submitted[offset].Spec
	leaveOut(&job.Partition, taken.partition, given.Partition)
	leaveOut(&job.Account, taken.account, given.Account)
	leaveOut(&job.QOS, taken.qos, given.QOS)
	leaveOut(&job.TimeLimit, taken.timeLimit, given.TimeLimit)
	job.TimeLimit = cmp.Or(job.TimeLimit, newTime)
	return false
}

// defaultsIn returns the defaults of a job in one of its partitions.
func (s *simulation) defaultsIn(partition string, job *core.JobSpec) defaultsPair {
	key := cluster.KeyOf(job)
	key.Partition = partition
	pair, known := s.defaults[key]
	if !known {
		there := *job
		there.Partition = partition
		pair = defaultsPair{
			baseline: defaultsOf(s.workload.exemptions.baseline, &there),
			own:      defaultsOf(s.store.View().Rules(), &there),
		}
		s.defaults[key] = pair
	}
	return pair
}

// commonDefaultTime reports whether a job's time limit is the baseline's default in all its partitions, and if so,
// whether this side replaces any of those.
func (s *simulation) commonDefaultTime(job *core.JobSpec) (isCommon, isReplaced bool) {
	for _, partition := range job.Partitions() {
		pair := s.defaultsIn(partition, job)
		if pair.baseline.timeLimit != job.TimeLimit {
			return false, false
		}
		isReplaced = isReplaced || pair.own.timeLimit != job.TimeLimit
	}
	return true, isReplaced
}

// isLost reports whether a value is the baseline's default, and not this side's.
func isLost[T comparable](taken, stays T) bool {
	var none T
	return taken != none && stays == none
}

// leaveOut clears a value that is the baseline's default, unless the user has given it.
func leaveOut[T comparable](value *T, taken, given T) {
	var none T
	if *value == taken && given == none {
		*value = none
	}
}
