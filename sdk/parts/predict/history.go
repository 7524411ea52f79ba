package predict

import (
	"encoding/binary"
	"math"
	"slices"

	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/backfill"
)

// The keys in the plugin's state. Values are little-endian.
const (
	progressKey = "predict/progress" // u64 each: the last sequence learned, the longest wait in seconds, its time
	userPrefix  = "predict/user/"    // up to maxSamples samples, newest first

	progressSize = 24
	sampleSize   = 16 // u32 each: run time, time limit, CPUs, end in Unix minutes
	maxSamples   = 8
)

const (
	waitHalfLife = 365 * 24 * 3600 * 1000 // of the longest wait, in milliseconds
	minRunTime   = 10                     // seconds; shorter runs would dominate the harmonic mean

	// The factors of a sample's weight.
	olderWeight     = 0.75 // for each newer sample
	sameLimitWeight = 4
	sameSizeWeight  = 2
)

// learn adds the newly finished jobs to the state. It returns the longest wait seen, in seconds, up to maxWait.
func learn(c *sdk.Cycle, maxWait float64) (longest float64) {
	le, f := binary.LittleEndian, &c.Finished
	progress := c.Data.Get(progressKey)
	if len(progress) != progressSize {
		progress = make([]byte, progressSize)
	}
	learned, since := le.Uint64(progress), max(c.Now-int64(le.Uint64(progress[16:])), 0)
	longest = float64(le.Uint64(progress[8:])) * math.Exp2(-float64(since)/waitHalfLife)
	if f.Len() == 0 || f.Sequence[f.Len()-1] == learned {
		return min(longest, maxWait)
	}
	var users []uint32
	samples := map[uint32][]byte{}
	for i := f.Len() - 1; i >= 0 && f.Sequence[i] > learned; i-- {
		if wait := min(float64(f.Start[i]-f.Submitted[i])/1000, maxWait); wait > longest {
			longest = wait
			le.PutUint64(progress[8:], uint64(wait))
			le.PutUint64(progress[16:], uint64(c.Now))
		}
		own := samples[f.User[i]]
		if len(own) == maxSamples*sampleSize || interrupted(c.String(f.State[i])) {
			continue
		}
		if own == nil {
			users = append(users, f.User[i])
		}
		for _, field := range []uint32{f.RunTime[i], f.Limit[i], f.CPUs[i], uint32(f.End[i] / 60_000)} {
			own = le.AppendUint32(own, field)
		}
		samples[f.User[i]] = own
	}
	le.PutUint64(progress, f.Sequence[f.Len()-1]) // may be lower than before, if the state is from another cluster
	c.Data.Set(progressKey, progress)
	for _, user := range slices.Backward(users) {
		store(c.Data, userKey(c, user), samples[user])
	}
	return min(longest, maxWait)
}

// interrupted reports whether the cluster ended a job, so that its run time says nothing about the user's next one.
func interrupted(state string) bool { return state == "NODE_FAIL" || state == "PREEMPTED" }

func userKey(c *sdk.Cycle, user uint32) string {
	key := userPrefix + c.String(user)
	return key[:min(len(key), abi.MaxKeySize)]
}

// store prepends samples to a user's history. If the state is full, it drops the least recently active users.
func store(data *abi.Data, key string, samples []byte) {
	samples = append(samples, data.Get(key)...)
	entry := abi.Entry{Key: key, Value: samples[:min(len(samples), maxSamples*sampleSize)]}
	if data.Free() < entry.Size() {
		evict(data)
	}
	if data.Free() >= entry.Size() {
		data.Set(key, entry.Value)
	}
}

// evict deletes an eighth of the users.
func evict(data *abi.Data) {
	keys := data.Keys(userPrefix)
	order := make([]uint32, len(keys))
	for i := range order {
		order[i] = uint32(i)
	}
	backfill.SortBy(order, func(i uint32) int64 {
		if samples := decode(data.Get(keys[i])); len(samples) > 0 {
			return -int64(samples[0].ended)
		}
		return 0
	})
	for _, i := range order[:(len(order)+7)/8] {
		data.Delete(keys[i])
	}
}

type sample struct{ runTime, limit, cpus, ended uint32 }

// decode never returns nil.
func decode(value []byte) []sample {
	le, samples := binary.LittleEndian, make([]sample, 0, len(value)/sampleSize)
	for v := value; len(v) >= sampleSize; v = v[sampleSize:] {
		samples = append(samples, sample{le.Uint32(v), le.Uint32(v[4:]), le.Uint32(v[8:]), le.Uint32(v[12:])})
	}
	return samples
}

// predictions returns the expected run time of each pending job, in seconds.
func predictions(c *sdk.Cycle) []uint32 {
	predicted, histories := make([]uint32, c.Jobs.Len()), map[uint32][]sample{}
	for job, user := range c.Jobs.User {
		history := histories[user]
		if history == nil {
			history = decode(c.Data.Get(userKey(c, user)))
			histories[user] = history
		}
		predicted[job] = predict(history, c.Jobs.Limit[job], c.Jobs.CPUs[job]*c.Jobs.Nodes[job])
	}
	return predicted
}

// predict returns the weighted harmonic mean of the past run times, at most the limit. Slowdown is wait divided by
// run time, so the cost of delaying a job is the mean of the reciprocals.
func predict(history []sample, limit, cpus uint32) uint32 {
	if len(history) == 0 {
		return limit
	}
	weights, rates, recency := 0.0, 0.0, 1.0
	for i := range history {
		past, weight := &history[i], recency
		if past.limit == limit {
			weight *= sameLimitWeight
		}
		if past.cpus == cpus {
			weight *= sameSizeWeight
		}
		weights += weight
		rates += weight / float64(max(min(past.runTime, limit), minRunTime))
		recency *= olderWeight
	}
	return uint32(min(int64(weights/rates+0.5), int64(limit)))
}
