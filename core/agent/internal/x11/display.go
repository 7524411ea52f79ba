package x11

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/hashicorp/yamux"

	"github.com/rowelhq/rowel/core/internal/nameservice"
)

// Forward connects a node's clients to this process's display. failed gets the error of each that cannot be.
func Forward(send func([]byte), failed func(error)) *Tunnel {
	t := newTunnel(yamux.Server, send)
	go func() {
		for stream, err := t.session.Accept(); err == nil; stream, err = t.session.Accept() {
			go forward(stream, failed)
		}
	}()
	return t
}

func forward(stream net.Conn, failed func(error)) {
	defer stream.Close()
	var first setup
	if _, err := io.ReadFull(stream, first[:]); err != nil {
		return
	}
	server, display, err := dial()
	if err != nil {
		failed(err)
		return
	}
	_, _ = server.Write(first.with(credentials(server.RemoteAddr(), display))) // join notices a failure
	join(server, stream)
}

// Check returns why this process's display cannot be reached.
func Check() error {
	server, _, err := dial()
	if err != nil {
		return err
	}
	return server.Close()
}

// parseDisplay reads [HOST]:NUMBER[.SCREEN].
func parseDisplay(text string) (host string, number int, err error) {
	if text == "" {
		return "", 0, errors.New("DISPLAY is not set: log in with ssh -X")
	}
	colon := strings.LastIndexByte(text, ':')
	digits, _, _ := strings.Cut(text[colon+1:], ".")
	n, err := strconv.ParseUint(digits, 10, 16)
	if colon < 0 || err != nil {
		return "", 0, fmt.Errorf("invalid DISPLAY %.80q: expected one such as localhost:10.0 or :1", text)
	}
	return strings.Trim(text[:colon], "[]"), int(n), nil
}

// dial connects to this process's display, and returns its number.
func dial() (server net.Conn, display string, err error) {
	host, number, err := parseDisplay(os.Getenv("DISPLAY"))
	if err != nil {
		return nil, "", err
	}
	display = strconv.Itoa(number)
	if host != "" && host != "unix" {
		dialer := nameservice.Dialer{Dialer: net.Dialer{Timeout: setupTimeout}}
		server, err = dialer.DialContext(context.Background(), "tcp", net.JoinHostPort(host, strconv.Itoa(basePort+number)))
	} else if server, err = net.Dial("unix", "/tmp/.X11-unix/X"+display); err != nil {
		server, err = net.Dial("unix", "@/tmp/.X11-unix/X"+display)
	}
	if err != nil {
		return nil, "", fmt.Errorf("cannot open display %s: %w; log in with ssh -X again", os.Getenv("DISPLAY"), err)
	}
	return server, display, nil
}

// credentials returns the user's cookie for a server. Without one, the server may admit the user by UID or host.
func credentials(server net.Addr, display string) authority {
	file, _ := os.ReadFile(cmp.Or(os.Getenv("XAUTHORITY"), filepath.Join(os.Getenv("HOME"), ".Xauthority")))
	host, _ := os.Hostname()
	for _, a := range parseAuthorities(file) {
		matches := a.family == familyLocal && (a.address == host || a.address == os.Getenv("XAUTHLOCALHOSTNAME"))
		if tcp, is := server.(*net.TCPAddr); is {
			matches = matches && tcp.IP.IsLoopback() || tcp.IP.Equal(net.IP(a.address))
		}
		if (matches || a.family == familyWild) && cmp.Or(a.display, display) == display && a.protocol == cookieProtocol {
			return a
		}
	}
	return authority{}
}
