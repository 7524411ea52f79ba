// Command recorder writes the long logs of the release in whose tree it is compiled; see record.sh.
//
// One source serves every release. It drafts commands as the JSON of their messages, and each release drops the
// commands and fields that it does not know.
package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"log"
	"math/rand/v2"
	"os"
	"time"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/test/releasedlog"
)

const (
	entries       = 1200
	snapshotEvery = 300
	upgradeAt     = 400
)

// start is shortly before daylight saving time begins in the reservations' time zone.
var start = time.Date(2026, 3, 27, 12, 0, 0, 0, time.UTC)

func main() {
	if len(os.Args) != 2 {
		log.Fatal("usage: recorder PREFIX")
	}
	newRecorder(wire.FeatureLevel).record("new", (*recorder).mixedLog)
	newRecorder(wire.FeatureLevel-1).record("upgraded", (*recorder).mixedLog)
	newRecorder(wire.FeatureLevel).record("arrays", (*recorder).arraysLog)
}

// recorder applies random commands, and records them with their effects.
type recorder struct {
	*rand.Rand
	store *state.Store
	level uint32
	now   time.Time
	keys  int // unique keys given out
	log   releasedlog.Log

	applied, refused map[string]int // by kind of command
}

func newRecorder(level uint32) *recorder {
	return &recorder{
		Rand: rand.New(rand.NewPCG(wire.FeatureLevel, uint64(level))), store: state.New(), level: level, now: start,
		applied: map[string]int{}, refused: map[string]int{},
	}
}

// record sets a cluster up, continues its log, and writes that to a file.
func (r *recorder) record(name string, continueLog func(*recorder)) {
	r.apply(r.firstSpec())
	for _, name := range nodeNames {
		r.apply(r.registerNode(name))
	}
	for _, name := range pluginNames {
		r.apply(append(r.install(name, "1.0.0"), r.activate(name))...)
	}
	path := fmt.Sprintf("%s-%s.gob.gz", os.Args[1], name)
	fmt.Println(path)
	continueLog(r)
	must(r.log.Write(path))
}

// mixedLog has every kind of command, two restores and, unless the cluster has this release's level, an upgrade.
func (r *recorder) mixedLog() {
	for len(r.log.Entries) < entries {
		r.advanceTime()
		switch len(r.log.Entries) {
		case upgradeAt:
			r.level = wire.FeatureLevel
			r.apply()
		case 2*snapshotEvery + 20:
			r.apply(r.restore(false)...)
		case 3*snapshotEvery + 200:
			r.apply(r.restore(true)...)
		default:
			var drafts []object
			for range 1 + r.IntN(4) {
				drafts = append(drafts, r.commands()...)
			}
			r.apply(drafts...)
		}
	}
	r.printCounts()
}

func (r *recorder) advanceTime() {
	r.now = r.now.Add(time.Duration(r.IntN(40_000)-1000) * time.Millisecond) // leaders' clocks differ
	if r.oneIn(60) {
		r.now = r.now.Add(time.Duration(r.IntN(8*60)) * time.Minute)
	}
}

// apply appends an entry with those of the commands that the cluster's level knows.
func (r *recorder) apply(drafts ...object) {
	entry := releasedlog.Entry{Level: r.level, At: r.now}
	for _, draft := range drafts {
		if data, err := r.encode(draft); err == nil {
			entry.Commands = append(entry.Commands, data)
		}
	}
	index := uint64(len(r.log.Entries) + 1)
	r.store.Reach(r.level)
	results, err := r.store.Apply(index, entry.At, entry.Commands)
	if err != nil { // it has stopped that release's controllers, so no log continues after it
		log.Printf("entry left out: %v", err)
		return
	}
	for i, result := range results {
		kind, _ := wire.CommandName(entry.Commands[i])
		r.applied[kind]++
		if _, refused := result.(error); refused {
			r.refused[kind]++
		}
	}
	entry.Outcomes, entry.Digest = releasedlog.Outcomes(results), r.store.View().Digest().String()
	r.log.Entries = append(r.log.Entries, entry)
	if index%snapshotEvery == 0 {
		r.log.Snapshots = append(r.log.Snapshots, releasedlog.Snapshot{Index: index, Data: r.snapshot()})
	}
}

// encode returns the bytes that a leader of this release would append, or an error if it knows no such command.
func (r *recorder) encode(draft object) ([]byte, error) {
	var message wire.Command
	must(protojson.UnmarshalOptions{DiscardUnknown: true}.Unmarshal(toJSON(draft), &message))
	data, err := proto.Marshal(&message)
	must(err)
	command, err := wire.DecodeCommand(data)
	if err != nil {
		return nil, err
	}
	return wire.EncodeCommandFor(command, r.level)
}

func (r *recorder) snapshot() []byte {
	snapshot, err := r.store.Snapshot()
	must(err)
	var data bytes.Buffer
	_, err = snapshot.WriteTo(&data)
	must(err)
	return data.Bytes()
}

// printCounts shows the kinds of command that the log lacks, or has only as refusals.
func (r *recorder) printCounts() {
	kinds := (&wire.Command{}).ProtoReflect().Descriptor().Oneofs().ByName("kind").Fields()
	fmt.Printf("  %d of %d kinds of command, next job %d\n", len(r.applied), kinds.Len(), r.store.View().NextJob())
	for i := range kinds.Len() {
		if kind := string(kinds.Get(i).Name()); r.applied[kind] == r.refused[kind] {
			fmt.Printf("  no accepted %s, %d refused\n", kind, r.refused[kind])
		}
	}
}

func toJSON(value any) []byte {
	data, err := json.Marshal(value)
	must(err)
	return data
}

func must(err error) {
	if err != nil {
		log.Panic(err)
	}
}
