package nameservice

import (
	"context"
	"net"
	"time"
)

// nextAddressAfter is how long a connection attempt runs alone, as in net.Dialer and RFC 8305.
const nextAddressAfter = 300 * time.Millisecond

// Dialer is a net.Dialer that finds hosts with [Host]. Its Timeout limits only the connection, and starts after the
// lookup. The zero value is ready.
type Dialer struct{ net.Dialer }

// Dial connects to host:port by TCP, within ctx.
func Dial(ctx context.Context, address string) (net.Conn, error) {
	return new(Dialer).DialContext(ctx, "tcp", address)
}

// DialContext connects to host:port on an IP network. Its error is a *net.OpError.
func (d *Dialer) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	name, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: network, Err: err}
	}
	ips, err := Host(ctx, name)
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: network, Err: err}
	}
	connect := func(ctx context.Context, ip string) (net.Conn, error) {
		return d.Dialer.DialContext(ctx, network, net.JoinHostPort(ip, port))
	}
	return connectToAny(ctx, ips, connect)
}

// connectToAny tries at least one address in order, and starts the next attempt early if one takes long. It returns the
// first connection, or the first address's error.
func connectToAny(ctx context.Context, ips []string, connect func(context.Context, string) (net.Conn, error)) (net.Conn, error) {
	if len(ips) == 1 {
		return connect(ctx, ips[0])
	}
	type result struct {
		position int
		conn     net.Conn
		err      error
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	results, returned := make(chan result), make(chan struct{})
	defer close(returned)
	try := func(position int) {
		conn, err := connect(ctx, ips[position])
		select {
		case results <- result{position: position, conn: conn, err: err}:
		case <-returned:
			if err == nil {
				_ = conn.Close()
			}
		}
	}

	var firstErr error
	for started, failed := 0, 0; failed < len(ips); {
		var next <-chan time.Time
		if started < len(ips) {
			go try(started)
			started++
			next = time.After(nextAddressAfter)
		}
		select {
		case <-next:
		case r := <-results:
			if r.err == nil {
				return r.conn, nil
			}
			failed++
			if r.position == 0 {
				firstErr = r.err
			}
		}
	}
	return nil, firstErr
}
