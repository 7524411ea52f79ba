package state

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc64"
	"io"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protodelim"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/db"
	"github.com/rowelhq/rowel/core/wire"
)

type recordList []*wire.SnapshotRecord

// readRecords reads a snapshot that has these records and a valid checksum.
func readRecords(records recordList) error {
	_, err := ReadSnapshot(bytes.NewReader(framed(records...)))
	return err
}

// framed returns records as a snapshot has them.
func framed(records ...*wire.SnapshotRecord) []byte {
	var out bytes.Buffer
	for _, record := range records {
		_, err := protodelim.MarshalTo(&out, record)
		must(err)
	}
	return binary.BigEndian.AppendUint64(out.Bytes(), crc64.Checksum(out.Bytes(), crc64.MakeTable(crc64.ECMA)))
}

func (l recordList) cloned() (copied recordList) {
	for _, record := range l {
		copied = append(copied, proto.CloneOf(record))
	}
	return copied
}

// counted corrects the number of records that the last one declares.
func (l recordList) counted() recordList {
	l[len(l)-1].GetEnd().Records = uint64(len(l) - 1)
	return l
}

// firstOf returns the first record of a kind.
func firstOf[M comparable](l recordList, get func(*wire.SnapshotRecord) M) (found M) {
	return get(l[slices.IndexFunc(l, func(r *wire.SnapshotRecord) bool { return get(r) != found })])
}

// everyRecord returns a snapshot with most kinds of record.
func everyRecord(t *testing.T) recordList {
	r := withNodes(newMovingReplica(t))
	r.automate("mender")
	r.bill(func(s *core.ClusterSpec) { s.Accounts, s.OptionalAccounts = []core.Account{{Name: "lab"}}, true })
	r.edit(func(s *core.ClusterSpec) { s.Accounts[0].Shares = 2 })
	requeueRunning(r, r.runAs())
	r.submit(job(), job(array(t, "1-2")))
	r.runAs()
	r.reportExternal(core.ExternalJob{ID: 5, Running: indexSet(0), StartedAt: start})
	r.accepted(core.DrainNode{Name: "later", Drain: true, Since: start})
	r.apply(core.DrainNode{Name: "n2", Drain: true}, putFeed("prices", "12"), finishedSteps(0, 1, 0))
	r.apply(core.DrainNode{Name: "n2"}, core.ApplyPlan{Plan: core.Plan{
		State: r.writes("k", "v"), Promises: []core.Promise{{Job: 1001, At: start, Nodes: "n1"}},
	}})
	r.joinToken("join", false)
	r.accepted(core.RecordEvents{Events: []core.AuditEvent{{User: "ann"}}})
	records := decodedSnapshot(t, r.Store)
	must(readRecords(records))
	return records
}

func TestSnapshotWithAContradictionIsRefused(t *testing.T) {
	type record = wire.SnapshotRecord
	intact := everyRecord(t)
	for name, damage := range map[string]func(recordList){
		"version 0":                  func(l recordList) { l[0].GetHeader().Version = 0 },
		"a job without an ID":        func(l recordList) { firstOf(l, (*record).GetJob).Id = 0 },
		"a job with the next ID":     func(l recordList) { l[0].GetHeader().NextJob-- },
		"an attempt with a later ID": func(l recordList) { firstOf(l, (*record).GetEndedAttempt).Id = 5000 },
		"an attempt that runs": func(l recordList) {
			firstOf(l, (*record).GetEndedAttempt).State = firstOf(l, (*record).GetJob).GetState()
		},
		"a payload for no job":       func(l recordList) { firstOf(l, (*record).GetPayload).Unfinished = 0 },
		"a payload without a field":  func(l recordList) { p := firstOf(l, (*record).GetPayload); p.Fields = p.Fields[:2] },
		"a payload in both forms":    func(l recordList) { firstOf(l, (*record).GetPayload).Payload = &wire.Payload{} },
		"an unknown base":            func(l recordList) { firstOf(l, (*record).GetPayload).Fields[0].Base = 99 },
		"a malformed script":         func(l recordList) { firstOf(l, (*record).GetPayload).Fields[0].Data = []byte{9, 9} },
		"a request without jobs":     func(l recordList) { firstOf(l, (*record).GetRequest).Jobs = nil },
		"a request out of order":     func(l recordList) { firstOf(l, (*record).GetRequest).Jobs = []uint64{1002, 1000} },
		"a node without a name":      func(l recordList) { firstOf(l, (*record).GetNode).Name = "" },
		"a token without an ID":      func(l recordList) { firstOf(l, (*record).GetToken).Id = "" },
		"a malformed specification":  func(l recordList) { firstOf(l, (*record).GetSpec).Spec = []byte("{") },
		"an invalid specification":   func(l recordList) { firstOf(l, (*record).GetSpec).Spec = []byte(`{"partitions":[{"name":""}]}`) },
		"a running job without bill": func(l recordList) { firstOf(l, (*record).GetBill).User = "bob" },
		"a feed of another size":     func(l recordList) { firstOf(l, (*record).GetFeed).Feed.Size++ },
		"a feed with other content":  func(l recordList) { firstOf(l, (*record).GetFeed).Content = []byte("13") },
		"a feed with an odd name":    func(l recordList) { firstOf(l, (*record).GetFeed).Feed.Name = "a b" },
		"a state without a version":  func(l recordList) { firstOf(l, (*record).GetPluginState).Version = 0 },
		"a state that lacks entries": func(l recordList) { firstOf(l, (*record).GetPluginState).Size++ },
		"a state with too many":      func(l recordList) { firstOf(l, (*record).GetPluginState).Size-- },
		"an entry without a key":     func(l recordList) { firstOf(l, (*record).GetStateEntry).Entry = &wire.StateEntry{Value: []byte("kv")} },
		"a piece without an owner":   func(l recordList) { firstOf(l, (*record).GetPiece).Owner = "" },
		"an empty piece":             func(l recordList) { firstOf(l, (*record).GetPiece).Data = nil },
		"an empty batch of steps":    func(l recordList) { firstOf(l, (*record).GetSteps).Batch.Steps = nil },
		"another number of records":  func(l recordList) { l[len(l)-1].GetEnd().Records++ },
	} {
		damaged := intact.cloned()
		damage(damaged)
		want(t, name+" is refused", readRecords(damaged) != nil, true)
	}
}

func TestSnapshotRecordsComeOnceAndInOrder(t *testing.T) {
	intact := everyRecord(t)
	for i := range len(intact) - 2 {
		repeated, swapped := slices.Insert(intact.cloned(), i, intact[i]), intact.cloned()
		swapped[i], swapped[i+1] = swapped[i+1], swapped[i]
		if readRecords(repeated.counted()) == nil || readRecords(swapped) == nil {
			t.Errorf("accepted twice, or after the next record: %v", intact[i])
		}
	}
	want(t, "no end", errors.Is(readRecords(intact[:1]), io.ErrUnexpectedEOF), true)
	empty := recordList(decodedSnapshot(t, New()))
	want(t, "no header", readRecords(empty.cloned()[1:].counted()) != nil, true)
	empty[0].GetHeader().NextJob = 0
	want(t, "no next ID", readRecords(empty) != nil, true)
}

// damageTime makes a message's first timestamp invalid, and reports whether it has one.
func damageTime(m protoreflect.Message) (found bool) {
	if stamp, is := m.Interface().(*timestamppb.Timestamp); is {
		stamp.Nanos = -1
		return true
	}
	m.Range(func(field protoreflect.FieldDescriptor, value protoreflect.Value) bool {
		if field.Message() != nil && field.IsList() {
			found = damageTime(value.List().Get(0).Message())
		} else if field.Message() != nil && !field.IsMap() {
			found = damageTime(value.Message())
		}
		return !found
	})
	return found
}

func TestSnapshotWithAnInvalidTimeIsRefused(t *testing.T) {
	intact, tried := everyRecord(t), 0
	for i := range intact {
		damaged := intact.cloned()
		if damaged[i].GetFeed() == nil && damaged[i].GetPluginState() == nil && damaged[i].GetEdit() == nil && damageTime(damaged[i].ProtoReflect()) {
			tried++
			if readRecords(damaged) == nil {
				t.Errorf("accepted: %v", damaged[i])
			}
		}
	}
	want(t, "most records have a time", tried > 15, true)
}

// largestValue fills a plugin's state under a key of one byte.
var largestValue = core.MaxStateBytes + 1 - int(core.StateEntry{Key: "k", Value: []byte{0}}.Size())

func TestStoredStateOfAPluginIsBounded(t *testing.T) {
	for name, c := range map[string]struct {
		plugin, key string
		value       int
		valid       bool
	}{
		"the largest":     {"p", "k", largestValue, true},
		"too large":       {"p", "k", largestValue + 1, false},
		"the longest key": {"p", strings.Repeat("k", core.MaxStateKeyBytes), 1, true},
		"a longer one":    {"p", strings.Repeat("k", core.MaxStateKeyBytes+1), 1, false},
		"a NUL":           {"p\x00", "k", 1, false},
	} {
		r, entry := newReplica(t), core.StateEntry{Key: c.key, Value: make([]byte, c.value)}
		written := r.code(core.ApplyPlan{Plan: core.Plan{State: []core.StateChange{{Plugin: c.plugin, Entries: []core.StateEntry{entry}}}}})
		want(t, name+" is written", written == "", c.valid)
		records := slices.Insert(recordList(decodedSnapshot(t, New())), 1,
			proto.CloneOf(new(db.Encoder).Message(&core.StateInfo{Plugin: c.plugin, Version: 1, Size: entry.Size()})), new(db.Encoder).Message(&db.StoredEntry{Plugin: c.plugin, StateEntry: entry}))
		want(t, name+" is read", readRecords(records.counted()) == nil, c.valid)
	}
}
