package abi

import (
	"bytes"
	"testing"
)

func FuzzDecodeState(f *testing.F) {
	f.Add([]byte("\x01a\x02\x00\x00\x00xy\x01b\x01\x00\x00\x00z"))
	f.Add([]byte("\x01a\xff\xff\xff\xffx"))
	f.Add([]byte("\x09a"))
	f.Fuzz(func(t *testing.T, src []byte) {
		if state, err := DecodeState(src); err == nil && !bytes.Equal(state.Encode(), src) {
			t.Errorf("%q is encoded again as %q", src, state.Encode())
		}
	})
}

func TestNoFeedPatternReachesAnotherPluginsState(t *testing.T) {
	data := new(Data).PutFeed("state:budget", []byte("\x01a\x01\x00\x00\x00x"), 0)
	if got := data.Select([]string{"state:budget"}).StateOf("budget").Get("a"); string(got) != "x" {
		t.Errorf("got %q", got)
	}
	defer func() {
		if _, refused := recover().(DataError); !refused {
			t.Error("feed:* gives access to a state")
		}
	}()
	data.Select([]string{"feed:*"}).StateOf("budget")
}
