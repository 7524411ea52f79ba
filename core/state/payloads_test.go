package state

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/db"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/test/testenv"
)

func randomText(seed, size int) string {
	random, text := rand.New(rand.NewPCG(1, uint64(seed))), make([]byte, size)
	for i := range text {
		text[i] = 'a' + byte(random.Uint32()%26)
	}
	return string(text)
}

// variables returns a random environment of about 16 KiB.
func variables(seed, count int) []string {
	size := 16 << 10 / count
	text := randomText(seed, count*size)
	environment := make([]string, count)
	for i := range environment {
		environment[i] = fmt.Sprintf("V%04d=%s", i, text[i*size+6:(i+1)*size])
	}
	return environment
}

// varied returns a copy of an environment in which some variables have a value of job i.
func varied(environment []string, i int, positions ...int) core.Payload {
	environment = slices.Clone(environment)
	for _, at := range positions {
		at %= len(environment)
		environment[at] = fmt.Sprintf("%s%d", environment[at][:6], i)
	}
	return core.Payload{Script: []byte("#!/bin/sh\ntrue\n"), Environment: environment}
}

// series returns the payload of job i for several kinds of queue.
func series() map[string]func(i int) core.Payload {
	usual, short, long := variables(0, 200), variables(0, 1500), variables(0, 2)
	var padded []string
	for i := range 400 {
		padded = append(padded, fmt.Sprintf("V%04d=%s", i, strings.Repeat("x", 34)))
	}
	var distinct, related [][]string
	for i := range 20 {
		distinct, related = append(distinct, variables(i+1, 200)), append(related, slices.Concat(usual[:140], variables(i+1, 200)[140:]))
	}
	script := "#!/bin/sh\n" + randomText(0, 64<<10)
	return map[string]func(int) core.Payload{
		"one variable":      func(i int) core.Payload { return varied(usual, i, 77) },
		"any variable":      func(i int) core.Payload { return varied(usual, i, i*7) },
		"several variables": func(i int) core.Payload { return varied(usual, i, 0, 20, 41, 60, 85, 100, 120, 150, 170, 199) },
		"short variables":   func(i int) core.Payload { return varied(short, i, 0, i*13, 700, 1499) },
		"repetitive values": func(i int) core.Payload { return varied(padded, i, 0, i*13, 200, 399) },
		"interleaved":       func(i int) core.Payload { return varied(distinct[i%20], i, 5, 150) },
		"related":           func(i int) core.Payload { return varied(related[i%20], i, 5, 150) },
		"added and removed": func(i int) core.Payload {
			p := varied(usual, i)
			p.Environment = slices.Insert(slices.Delete(p.Environment, i%200, i%200+1), i*7%199, fmt.Sprint("NEW=", i))
			return p
		},
		"inside long variables": func(i int) core.Payload {
			p := varied(long, i)
			for n, v := range p.Environment {
				p.Environment[n] = fmt.Sprint(v[:6+i*7%8000], ":/opt/", i, v[6+i*7%8000:])
			}
			return p
		},
		"large value": func(i int) core.Payload {
			p := varied(usual, i)
			p.Environment[50] = "TOKEN=" + randomText(i+100, 1024)
			return p
		},
		"script": func(i int) core.Payload {
			at := 10 + i*97%60000
			return core.Payload{Script: fmt.Append(nil, script[:at], "\nrun ", i, "\n", script[at:]), Argv: []string{"", "ä"}}
		},
	}
}

func TestSimilarPayloadsAreSmall(t *testing.T) {
	testenv.Slow(t)
	const jobs, batch, most = 400, 50, 3000
	newReplica(t).submit(job()) // a process's first command allocates a megabyte that no job has caused
	for name, payload := range series() {
		t.Run(name, func(t *testing.T) {
			r := newReplica(t)
			before := heapInUse()
			for i := 0; i < jobs; i += batch {
				command := submission(fmt.Sprint(i), manySpecs(batch)...)
				for j := range command.Jobs {
					command.Jobs[j].Spec.NoRequeue, command.Jobs[j].Payload = true, payload(i+j)
				}
				one[core.Submitted](r, command)
			}
			want(t, "cancel the first job", r.cancel(whole(1)), nil)
			memory := (heapInUse() - before) / jobs
			written := snapshot(t, r.Store)

			before = heapInUse()
			restored := New()
			if err := restored.Restore(bytes.NewReader(written)); err != nil {
				t.Fatal(err)
			}
			again := (heapInUse() - before) / jobs
			t.Logf("bytes per job: %d in memory, %d in a snapshot, %d after a restore", memory, len(written)/jobs, again)
			if max(memory, again, uint64(len(written)/jobs)) > most {
				t.Errorf("that is more than %d", most)
			}
			want(t, "digest", restored.View().Digest(), r.View().Digest())
			want(t, "queued bytes", restored.View().state.QueuedBytes, r.View().state.QueuedBytes)
			want(t, "equal snapshots", bytes.Equal(snapshot(t, restored), written), true)
			for i := 1; i < jobs; i++ {
				sent := payload(i)
				for _, s := range []*Store{r.Store, restored} {
					got := s.View().Payload(core.JobID(i + 1))
					if !bytes.Equal(got.Script, sent.Script) || !slices.Equal(got.Argv, sent.Argv) || !slices.Equal(got.Environment, sent.Environment) {
						t.Fatalf("the payload of job %d changed", i+1)
					}
				}
			}
			runtime.KeepAlive(r)
		})
	}
}

func TestPayloadsOfDifferentUsersShareNothing(t *testing.T) {
	r := newReplica(t)
	command := submission("key", job(), job(func(s *core.JobSpec) { s.User, s.UID = "bob", 7 }))
	for i := range command.Jobs {
		command.Jobs[i].Payload.Environment = variables(0, 200)
	}
	one[core.Submitted](r, command)
	want(t, "copies", bytes.Count(snapshot(t, r.Store), []byte(command.Jobs[0].Payload.Environment[9])), 2)
}

// Controllers of the previous release compare digests with this one, and read its snapshots below level 4.
func TestPayloadsKeepTheirOlderEncoding(t *testing.T) {
	r := newReplica(t)
	r.Reach(feature.RetiredPayloads - 1)
	command := submission("key", job(), job())
	for i := range command.Jobs {
		command.Jobs[i].Payload = varied(variables(0, 20), i, 3)
		command.Jobs[i].Payload.Argv = []string{"", "x"}
	}
	one[core.Submitted](r, command)
	for i := range command.Jobs {
		encoded, err := proto.Marshal(wire.FromPayload(&command.Jobs[i].Payload))
		want(t, "error", err, nil)
		want(t, "hash", r.View().state.Tables.Payloads.Get(core.JobID(i+1)).Hash, sha256.Sum256(encoded))
		want(t, "whole in the snapshot", bytes.Contains(snapshot(t, r.Store), encoded), true)
	}
}

func BenchmarkPackPayload(b *testing.B) {
	for name, payload := range series() {
		var payloads []core.Payload
		for i := range 200 {
			payloads = append(payloads, payload(i))
		}
		b.Run(name, func(b *testing.B) {
			codec, stored, spec := db.NewPayloadCodec(), make([]db.StoredPayload, len(payloads)), job()
			for i := 0; b.Loop(); i++ {
				codec.Pack(&stored[i%len(stored)], db.OwnerOf(&spec), &payloads[i%len(stored)])
			}
		})
	}
}
