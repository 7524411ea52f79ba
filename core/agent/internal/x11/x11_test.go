package x11

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// forwarded starts a display that echoes what follows the cookie "real", and returns the address and entry of its proxy.
func forwarded(t *testing.T) (string, authority) {
	server := must(net.Listen("tcp4", "127.0.0.1:0"))
	t.Cleanup(func() { _ = server.Close() })
	go func() {
		for conn, err := server.Accept(); err == nil; conn, err = server.Accept() {
			go func() {
				defer conn.Close()
				if _, cookie, _ := readSetup(conn); string(cookie) == "real" {
					_, _ = io.Copy(conn, conn)
				}
			}()
		}
	}()
	display, host, path := fmt.Sprint(server.Addr().(*net.TCPAddr).Port-basePort), must(os.Hostname()), filepath.Join(t.TempDir(), "auth")
	var file []byte
	for _, a := range []authority{
		{familyLocal, "another login node", display, cookieProtocol, "host"},
		{familyLocal, host, "0", cookieProtocol, "display"},
		{familyLocal, host, display, "XDM-AUTHORIZATION-1", "protocol"},
		{familyLocal, host, display, cookieProtocol, "real"},
	} {
		file = a.appendTo(file)
	}
	must(0, os.WriteFile(path, file, 0o600))
	t.Setenv("XAUTHORITY", path)
	t.Setenv("DISPLAY", "127.0.0.1:"+display+".0")
	var node *Tunnel
	ready := make(chan struct{})
	defer close(ready)
	srun := Forward(func(data []byte) {
		<-ready
		node.Take(data)
	}, func(err error) { t.Error(err) })
	node, variables, err := Listen(t.TempDir(), srun.Take)
	must(0, err)
	t.Cleanup(srun.Close)
	t.Cleanup(node.Close)
	_, number, err := parseDisplay(variables[0])
	must(0, err)
	return fmt.Sprint("127.0.0.1:", basePort+number), parseAuthorities(must(os.ReadFile(strings.TrimPrefix(variables[1], "XAUTHORITY="))))[0]
}

func connect(t *testing.T, address string, first []byte) net.Conn {
	conn := must(net.Dial("tcp", address))
	t.Cleanup(func() { _ = conn.Close() })
	_ = conn.SetDeadline(time.Now().Add(time.Minute))
	go func() { _, _ = conn.Write(first) }()
	return conn
}

func TestOnlyTheNodesCookieOpensTheDisplay(t *testing.T) {
	address, own := forwarded(t)
	for _, order := range []byte("lB") {
		for cookie, admitted := range map[string]bool{own.cookie: true, own.cookie[:15]: false, "": false, "real": false} {
			conn := connect(t, address, append(setup{order}.with(authority{protocol: cookieProtocol, cookie: cookie}), 'x'))
			if n, _ := conn.Read(make([]byte, 1)); (n == 1) != admitted {
				t.Errorf("order %c, cookie %q: read %d bytes", order, cookie, n)
			}
		}
	}
}

func TestStoppedClientDelaysNoOther(t *testing.T) {
	address, own := forwarded(t)
	data := bytes.Repeat([]byte("0123456"), 3<<20)
	stopped := connect(t, address, append(setup{'l'}.with(own), data...))
	for _, conn := range []net.Conn{connect(t, address, append(setup{'l'}.with(own), data...)), stopped} {
		got := make([]byte, len(data))
		if _, err := io.ReadFull(conn, got); err != nil || !bytes.Equal(got, data) {
			t.Fatalf("the echo differs: %v", err)
		}
	}
}

func FuzzParsers(f *testing.F) {
	entry := authority{familyLocal, "host", "10", cookieProtocol, "cookie"}
	f.Add(entry.appendTo(nil))
	f.Add(setup{'B'}.with(entry))
	f.Add([]byte("[::1]:10.0"))
	f.Fuzz(func(t *testing.T, data []byte) {
		var again []byte
		for _, a := range parseAuthorities(data) {
			again = a.appendTo(again)
		}
		if !bytes.HasPrefix(data, again) {
			t.Errorf("the entries are written as %q", again)
		}
		if _, cookie, err := readSetup(bytes.NewReader(data)); err == nil && !bytes.Contains(data, cookie) {
			t.Errorf("cookie %q", cookie)
		}
		if host, number, err := parseDisplay(string(data)); err == nil && (number < 0 || !strings.Contains(string(data), host)) {
			t.Errorf("display %q, %d", host, number)
		}
	})
}
