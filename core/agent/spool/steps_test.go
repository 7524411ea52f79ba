package spool

import (
	"encoding/hex"
	"os"
	"testing"

	"github.com/rowelhq/rowel/core/wire"
)

// storedStep is the frame of step 2, named a.out, as the first version with steps wrote it.
const storedStep = "0000000919cf78c718022205612e6f7574"

func TestStepRecordsEndAtATornFrame(t *testing.T) {
	dir, err := Open(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	attempt := Attempt{Job: 7, Number: 1}
	frame, _ := hex.DecodeString(storedStep)
	for name, tail := range map[string][]byte{"cut": frame[:len(frame)-1], "zeros": make([]byte, 64)} {
		if err := os.WriteFile(dir.StepsPath(attempt), append(frame[:len(frame):len(frame)], tail...), 0o600); err != nil {
			t.Fatal(err)
		}
		records, next, err := dir.ReadSteps(attempt, 0)
		if err != nil || len(records) != 1 || records[0].GetName() != "a.out" || next != int64(len(frame)) {
			t.Errorf("%s: %v up to %d, %v", name, records, next, err)
		}
	}
}

func TestArchiveMovesStepRecords(t *testing.T) {
	dir, err := Open(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	attempt := Attempt{Job: 7, Number: 1}
	if err := dir.AppendStep(attempt, &wire.StepRecord{Name: "a.out"}); err != nil {
		t.Fatal(err)
	}
	archive, err := dir.Archive()
	if err != nil {
		t.Fatal(err)
	}
	if left, _ := dir.AttemptsWithSteps(); len(left) != 0 {
		t.Errorf("the next cluster would get the steps of %v", left)
	}
	if kept, _, err := At(archive).ReadSteps(attempt, 0); len(kept) != 1 {
		t.Errorf("the archive has %v (%v)", kept, err)
	}
}

func FuzzDecodeSteps(f *testing.F) {
	frame, _ := hex.DecodeString(storedStep)
	f.Add(frame)
	f.Fuzz(func(t *testing.T, data []byte) {
		records, used := decodeSteps(data)
		if again, same := decodeSteps(data[:used]); same != used || len(again) != len(records) {
			t.Errorf("%d records in %d bytes, then %d in %d", len(records), used, len(again), same)
		}
	})
}
