package api

import (
	"cmp"
	"context"
	"io"
	"net/http"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/proto"
)

// pipe is the server's end of a stream in memory.
type pipe struct {
	in     []proto.Message
	broken error // follows in; nil: the client has finished
	out    []any
	failAt int // the Send that fails, from 1; 0: none

	handler connect.StreamingHandlerFunc
}

func (*pipe) Spec() connect.Spec           { return connect.Spec{} }
func (*pipe) Peer() connect.Peer           { return connect.Peer{} }
func (*pipe) RequestHeader() http.Header   { return http.Header{} }
func (*pipe) ResponseHeader() http.Header  { return http.Header{} }
func (*pipe) ResponseTrailer() http.Header { return http.Header{} }

func (p *pipe) Receive(message any) error {
	if len(p.in) == 0 {
		return cmp.Or(p.broken, io.EOF)
	}
	proto.Merge(message.(proto.Message), p.in[0])
	p.in = p.in[1:]
	return nil
}

func (p *pipe) Send(message any) error {
	if p.failAt--; p.failAt == 0 {
		return errInjected
	}
	p.out = append(p.out, proto.Clone(message.(proto.Message)))
	return nil
}

// As an interceptor, a pipe obtains the function with which Connect serves a stream.
func (*pipe) WrapUnary(next connect.UnaryFunc) connect.UnaryFunc { return next }

func (*pipe) WrapStreamingClient(next connect.StreamingClientFunc) connect.StreamingClientFunc {
	return next
}

func (p *pipe) WrapStreamingHandler(next connect.StreamingHandlerFunc) connect.StreamingHandlerFunc {
	p.handler = next
	return next
}

// download calls a handler that answers with a stream.
func download[Q, A any](
	ctx context.Context, p pipe, handler func(context.Context, *connect.Request[Q], *connect.ServerStream[A]) error, q *Q,
) (answers []*A, _ error) {
	p.in = []proto.Message{any(q).(proto.Message)}
	connect.NewServerStreamHandler("/test/Call", handler, connect.WithInterceptors(&p))
	err := p.handler(ctx, &p)
	for _, message := range p.out {
		answers = append(answers, message.(*A))
	}
	return answers, err
}

// upload calls a handler that reads a stream.
func upload[Q, A any](
	ctx context.Context, p pipe, handler func(context.Context, *connect.ClientStream[Q]) (*connect.Response[A], error), parts ...*Q,
) (*A, error) {
	for _, part := range parts {
		p.in = append(p.in, any(part).(proto.Message))
	}
	connect.NewClientStreamHandler("/test/Call", handler, connect.WithInterceptors(&p))
	if err := p.handler(ctx, &p); err != nil {
		return nil, err
	}
	return p.out[0].(*A), nil
}
