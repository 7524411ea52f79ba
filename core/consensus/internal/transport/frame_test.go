package transport

import (
	"bytes"
	"testing"
)

func FuzzReadFrame(f *testing.F) {
	var b bytes.Buffer
	if err := writeFrame(&b, PurposeRaft, Hello{Cluster: "c", SenderID: "a#1"}); err != nil {
		f.Fatal(err)
	}
	f.Add(b.Bytes())
	f.Add([]byte("RWLR\x01\x01\xff\xff\xff\xff"))
	f.Add([]byte("GET / HTTP/1.1\r\n"))
	f.Fuzz(func(t *testing.T, data []byte) {
		r := bytes.NewReader(data)
		var h Hello
		if _, err := readFrame(r, &h); err == nil {
			if taken := len(data) - r.Len(); taken > frameHeaderSize+maxPayload {
				t.Errorf("took %d bytes", taken)
			}
		}
	})
}

func TestReadFrameDoesNotReadAhead(t *testing.T) {
	var b bytes.Buffer
	if err := writeFrame(&b, PurposeRaft, Hello{SenderID: "a#1"}); err != nil {
		t.Fatal(err)
	}
	b.WriteString("raft")
	var h Hello
	if p, err := readFrame(&b, &h); err != nil || p != PurposeRaft || h.SenderID != "a#1" {
		t.Fatalf("purpose %d, hello %+v: %v", p, h, err)
	}
	if b.String() != "raft" {
		t.Errorf("left %q", b.String())
	}
}
