package consensus

import (
	"io"

	"github.com/hashicorp/raft"
)

// drainInBackground keeps raft's main loop from reading a snapshot that it rejects, such as a deposed leader's. The rest
// must be read before the reply, but on a slow link that takes so long that the main loop would count as stalled.
func (t *guardedTransport) drainInBackground(rpc raft.RPC) raft.RPC {
	replies := make(chan raft.RPCResponse, 1)
	go func() {
		select {
		case reply := <-replies:
			_, _ = io.Copy(io.Discard, rpc.Reader) // a broken connection fails the reply too
			rpc.Respond(reply.Response, reply.Error)
		case <-t.closed:
		}
	}()
	return raft.RPC{Command: rpc.Command, Reader: undiscardable{rpc.Reader}, RespChan: replies}
}

// undiscardable is a reader of which io.Copy to io.Discard reads nothing.
type undiscardable struct{ io.Reader }

func (u undiscardable) WriteTo(w io.Writer) (int64, error) {
	if w == io.Discard {
		return 0, nil
	}
	return io.Copy(w, u.Reader)
}
