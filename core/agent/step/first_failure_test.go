package step

import (
	"testing"
	"time"

	"github.com/rowelhq/rowel/core/wire"
)

func TestTrailKnowsWhatFollowedATasksLastErrorMessage(t *testing.T) {
	var trail trail
	write := func(rank uint32, stderr bool, text string, label int) {
		trail.note(&wire.TaskOutput{Rank: rank, Error: stderr, Data: []byte(text)}, label, false)
	}
	write(3, true, "the cause\n", 0)
	write(0, false, "a\nb\n", 3)
	write(0, true, "peer\n", 0)
	trail.note(&wire.TaskOutput{Error: true, Data: []byte("in its own file")}, 0, true)
	now := time.Now()
	if got := trail.since(3, now); got != (written{all: 15, errors: 5}) {
		t.Errorf("after rank 3: %+v", got)
	}
	if silent, old := trail.since(1, now), trail.since(3, now.Add(lastWords+time.Second)); silent != old || old != (written{}) {
		t.Errorf("after a silent rank: %+v, and after old words: %+v", silent, old)
	}
}

func TestTrailPrefersATasksFirstErrorToItsLaunchersFooter(t *testing.T) {
	var trail trail
	write := func(text string) { trail.note(&wire.TaskOutput{Rank: 1, Error: true, Data: []byte(text)}, 0, false) }
	const rest, footer = "stopping the workers\n", "ChildFailedError: train.py FAILED\n"
	write("Traceback:\nKeyError: 'lr'\n" + rest)
	write(footer)
	if got := trail.since(1, time.Now().Add(30*time.Second)); got.errors != uint64(len(rest+footer)) {
		t.Errorf("after the first error: %+v", got)
	}

	old := trail.first[1]
	old.at = old.at.Add(-errorGap - time.Second)
	trail.first[1] = old
	write("OSError: a new series\nbye\n")
	if got := trail.since(1, time.Now()); got.errors != uint64(len("bye\n")) {
		t.Errorf("after an error that was survived long ago: %+v", got)
	}
}
