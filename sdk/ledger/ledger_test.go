package ledger

import (
	"math"
	"strconv"
	"testing"

	"github.com/rowelhq/rowel/sdk/abi"
)

var (
	top = abi.Holder{Name: "account:"}
	lab = abi.Holder{Name: "account:lab", Parent: top.Name}
	ann = abi.Holder{Name: "user:ann:lab", Parent: lab.Name}
	bob = abi.Holder{Name: "user:bob:lab", Parent: lab.Name}
	qos = abi.Holder{Name: "qos:normal"}
)

func twoCPUs(holders ...abi.Holder) *abi.Charge {
	return &abi.Charge{Holders: holders, Resources: map[string]float64{"cpu": 2}}
}

func TestResetsKeepTheSums(t *testing.T) {
	l := Open(new(abi.Data))
	check := func(step string, want ...float64) {
		t.Helper()
		l.Save()
		for i, h := range []abi.Holder{ann, bob, lab, top, qos} {
			if got := l.Spent(h.Name, 0)["cpu"]; got != want[i] {
				t.Errorf("%s: %s has spent %v, want %v", step, h.Name, got, want[i])
			}
		}
	}
	l.Charge(twoCPUs(qos, ann, lab, top), 10, 100_000)
	l.Charge(twoCPUs(qos, bob, lab, top), 5, 100_000)
	check("two jobs", 20, 10, 30, 30, 30)
	l.Reset(&abi.UsageReset{Holders: []abi.Holder{ann, lab, top}}, 200_000)
	check("a user's reset", 0, 10, 10, 10, 30)
	l.Charge(twoCPUs(qos, ann, lab, top), 50, 203_000)
	check("a job that ran through it", 6, 10, 16, 16, 130)
	l.Reset(&abi.UsageReset{Holders: []abi.Holder{bob, lab, top}, Seconds: map[string]float64{"cpu": 100}}, 300_000)
	check("a starting value", 6, 100, 106, 106, 130)
	l.Reset(&abi.UsageReset{Holders: []abi.Holder{lab, top}}, 400_000)
	check("an account's reset", 0, 0, 0, 0, 130)
	l.Begin(500_000)
	l.Charge(twoCPUs(qos, ann, lab, top), 50, 501_000)
	check("a new period", 2, 0, 2, 2, 2)
}

func TestUsageMovesWithItsAccount(t *testing.T) {
	arts := abi.Holder{Name: "account:arts", Parent: top.Name}
	inLab, inArts := abi.Holder{Name: "account:project", Parent: lab.Name}, abi.Holder{Name: "account:project", Parent: arts.Name}
	for name, test := range map[string]struct {
		after func(*Ledger)
		want  [3]float64
	}{
		"a job":   {after: func(l *Ledger) { l.Charge(twoCPUs(qos, inArts, arts, top), 1, 200_000) }, want: [3]float64{10, 222, 232}},
		"a reset": {after: func(l *Ledger) { l.Reset(&abi.UsageReset{Holders: []abi.Holder{inArts, arts, top}}, 200_000) }, want: [3]float64{10, 200, 210}},
	} {
		l := Open(new(abi.Data))
		l.Charge(twoCPUs(lab, top), 5, 100_000)
		l.Charge(twoCPUs(arts, top), 100, 100_000)
		l.Charge(twoCPUs(inLab, lab, top), 10, 100_000)
		l.Save()
		test.after(l)
		l.Save()
		if got := [3]float64{l.Spent(lab.Name, 0)["cpu"], l.Spent(arts.Name, 0)["cpu"], l.Spent(top.Name, 0)["cpu"]}; got != test.want {
			t.Errorf("after %s: the old parent, the new one and the top have spent %v, want %v", name, got, test.want)
		}
	}
}

func TestUsageDecaysUnlessItHasNoHalfLife(t *testing.T) {
	l, decaying := Open(new(abi.Data)), abi.Holder{Name: lab.Name, HalfLife: 100}
	l.Charge(twoCPUs(qos, decaying), 100, 1000_000)
	l.Save()
	if got, want := l.Spent(lab.Name, 1100_000)["cpu"], 2*100/math.Ln2/2/2; math.Abs(got-want) > 0.001 {
		t.Errorf("a half-life after a run of one: %v, want %v", got, want)
	}
	if got := l.Spent(qos.Name, 1100_000)["cpu"]; got != 200 {
		t.Errorf("without a half-life: %v", got)
	}
	l.Follow(lab, 1100_000)
	if got := l.Spent(lab.Name, 9000_000)["cpu"]; got < 72 {
		t.Errorf("it decays on after its half-life was removed: %v", got)
	}
}

func TestUsersWithoutBudgetsLeaveRoomForOthers(t *testing.T) {
	l := Open(new(abi.Data))
	fill := func(prefix string, budgeted bool) {
		for i := range 10_000 {
			l.Charge(twoCPUs(abi.Holder{Name: prefix + strconv.Itoa(i) + ":a-long-name", Parent: "account:a-long-name", Budgeted: budgeted}), 1, 1000)
		}
		l.Save()
	}
	if fill("user:a", false); l.Full() {
		t.Fatal("they have filled the state")
	}
	if fill("user:b", true); !l.Full() || l.Spent("user:b0:a-long-name", 0) == nil {
		t.Errorf("%d bytes are free", l.data.Free())
	}
}

func FuzzRecord(f *testing.F) {
	f.Add("100 0 60 account: cpu=1.5 gres/gpu=NaN")
	f.Fuzz(func(t *testing.T, text string) {
		if r := decode(text); r != nil && decode(string(r.encode())) == nil {
			t.Errorf("%q is lost", r.encode())
		}
	})
}

func TestImportedUsageFollowsItsSource(t *testing.T) {
	l := Open(new(abi.Data))
	report := func(seconds float64) {
		for _, path := range [][]abi.Holder{{ann, lab, top}, {lab, top}} {
			l.Reset(&abi.UsageReset{Holders: path, Seconds: map[string]float64{ImportedPrefix + "cpu": seconds}}, 100_000)
		}
	}
	check := func(step string, want float64) {
		t.Helper()
		l.Save()
		for _, h := range []abi.Holder{ann, lab} {
			if got := l.Spent(h.Name, 0)["cpu"]; got != want {
				t.Errorf("%s: %s has spent %v, want %v", step, h.Name, got, want)
			}
		}
	}
	l.Charge(twoCPUs(ann, lab, top), 5, 100_000)
	report(100)
	report(100)
	check("a repeated import", 110)
	report(130)
	check("more usage there", 140)
	report(20)
	check("a reset there", 30)
	for _, path := range [][]abi.Holder{{ann, lab, top}, {lab, top}} {
		report(20)
		l.Reset(&abi.UsageReset{Holders: path}, 100_000)
		report(25)
		check("a reset here", 5)
		l.Charge(twoCPUs(ann, lab, top), 4, 200_000)
		report(0)
		check("a reset in both", 8)
	}
}

func TestRecordMayBeAJSONString(t *testing.T) {
	if r := decode(`"7 0 0 account: cpu=600"`); r.at != 7 || r.seconds["cpu"] != 600 {
		t.Errorf("got %+v", r)
	}
}
