package frame

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/encoding/protodelim"
	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core/wire"
)

func output(number uint64, size int) *wire.StepMessage {
	return &wire.StepMessage{Job: 7, Caller: "c", Number: number, Manager: true, Body: &wire.StepBody{
		Kind: &wire.StepBody_Output{Output: &wire.TaskOutput{Data: bytes.Repeat([]byte{byte(number)}, size)}},
	}}
}

// Hosts and callers of the last release use protodelim.
func TestForwardingKeepsTheBodyAndTheFormat(t *testing.T) {
	sizes := []int{0, 1, headroom, copyBelow - 20, copyBelow, 100, 256 << 10, 1 << 20, 3}
	var sent, forwarded bytes.Buffer
	for i, size := range sizes {
		if _, err := protodelim.MarshalTo(&sent, output(uint64(i), size)); err != nil {
			t.Fatal(err)
		}
	}
	var batch []*Packet
	for in := bufio.NewReader(&sent); len(batch) < len(sizes); {
		p, err := Read(in)
		if err != nil {
			t.Fatal(err)
		}
		p.Header.CallerNode = "n1"
		batch = append(batch, p)
	}
	if err := WriteBatch(&forwarded, batch); err != nil {
		t.Fatal(err)
	}
	for i, size := range sizes {
		got, want := &wire.StepMessage{}, output(uint64(i), size)
		want.CallerNode = "n1"
		if err := protodelim.UnmarshalFrom(&forwarded, got); err != nil || !proto.Equal(got, want) {
			t.Errorf("the message with %d bytes was changed (%v)", size, err)
		}
	}
}

func TestOversizedFramesAreRefused(t *testing.T) {
	var header bytes.Buffer
	if err := Write(&header, &wire.StepMessage{Caller: strings.Repeat("x", MaxHeader)}); err != nil {
		t.Fatal(err)
	}
	for name, data := range map[string][]byte{"length": binary.AppendUvarint(nil, 1<<40), "header": header.Bytes()} {
		if _, err := Read(bufio.NewReader(bytes.NewReader(data))); err == nil || !strings.Contains(err.Error(), "too large") {
			t.Errorf("%s: error %v", name, err)
		}
	}
}

// FuzzRead checks that a forwarded frame means what it would have meant to its recipient.
func FuzzRead(f *testing.F) {
	start := &wire.StepMessage{Body: &wire.StepBody{Kind: &wire.StepBody_Start{Start: &wire.StartTasks{}}}}
	for _, m := range []*wire.StepMessage{{}, output(1, 10), start} {
		data, _ := proto.Marshal(m)
		f.Add(data)
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		p, err := Read(bufio.NewReader(bytes.NewReader(append(binary.AppendUvarint(nil, uint64(len(data))), data...))))
		if err != nil {
			return
		}
		starts, want := p.Starts(), &wire.StepMessage{}
		got, err := p.Decode()
		if wantErr := proto.Unmarshal(data, want); (err == nil) != (wantErr == nil) {
			t.Fatalf("error %v, want %v", err, wantErr)
		}
		if err == nil && (!proto.Equal(got, want) || want.GetBody().GetStart() != nil && !starts) {
			t.Errorf("got %v (starts: %v), want %v", got, starts, want)
		}
	})
}

func TestSlowConsumerLosesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const hosts, each = 300, 8
		q, m := NewQueue(), output(1, 256<<10)
		var producers sync.WaitGroup
		for range hosts {
			producers.Go(func() {
				for range each {
					q.Put(Of(m))
				}
			})
		}
		for taken := 0; taken < hosts*each; { // a lost packet is a deadlock
			<-q.Ready()
			time.Sleep(stallTime / 2)
			if q.mu.Lock(); q.bytes > hardLimit {
				t.Errorf("%d bytes are queued", q.bytes)
			}
			q.mu.Unlock()
			taken += len(q.Take())
		}
		producers.Wait()
	})
}

func TestStalledConsumerDelaysProducersOnlyOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q, m, began := NewQueue(), output(1, 1<<20), time.Now()
		for range 100 {
			q.Put(Of(m))
		}
		if waited, kept := time.Since(began), len(q.Close()); waited != stallTime || kept != hardLimit>>20 {
			t.Errorf("waited %v and kept %d MiB", waited, kept)
		}
		if q.Put(Of(m)) {
			t.Error("a closed queue takes a packet")
		}
	})
}
