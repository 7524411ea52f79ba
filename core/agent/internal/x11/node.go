package x11

import (
	"crypto/rand"
	"crypto/subtle"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
	"time"

	"github.com/hashicorp/yamux"
)

const (
	basePort     = 6000 // of display 0
	firstDisplay = 1100 // above those of sshd, VNC and xvfb-run
	maxDisplays  = 700
	maxClients   = 256 // including those that are not authenticated yet
	setupTimeout = 10 * time.Second
)

// Listen opens a display on loopback, with its cookie in a private file in dir. It returns the variables for its clients.
func Listen(dir string, send func([]byte)) (_ *Tunnel, variables []string, _ error) {
	listener, display, err := freeDisplay()
	if err != nil {
		return nil, nil, fmt.Errorf("open an X11 display: %w", err)
	}
	cookie := make([]byte, 16)
	_, _ = rand.Read(cookie) // it never fails
	host, _ := os.Hostname() // for clients that do not know the wildcard
	file := authority{familyLocal, host, display, cookieProtocol, string(cookie)}.appendTo(nil)
	file = authority{familyWild, "", display, cookieProtocol, string(cookie)}.appendTo(file)
	path := filepath.Join(dir, ".Xauthority-"+rand.Text())
	t := newTunnel(yamux.Client, send)
	t.release = func() { _, _ = listener.Close(), os.Remove(path) }
	if err := os.WriteFile(path, file, 0o600); err != nil {
		t.Close()
		return nil, nil, fmt.Errorf("write the X11 cookie: %w", err)
	}
	go t.acceptClients(listener, cookie)
	// With "localhost", another user could listen on the same port of ::1, and would get the cookie.
	return t, []string{"DISPLAY=127.0.0.1:" + display + ".0", "XAUTHORITY=" + path}, nil
}

func freeDisplay() (net.Listener, string, error) {
	for n := firstDisplay; ; n++ {
		listener, err := net.Listen("tcp4", "127.0.0.1:"+strconv.Itoa(basePort+n))
		if !errors.Is(err, syscall.EADDRINUSE) || n == firstDisplay+maxDisplays-1 {
			return listener, strconv.Itoa(n), err
		}
	}
}

func (t *Tunnel) acceptClients(listener net.Listener, cookie []byte) {
	for slots := make(chan struct{}, maxClients); ; {
		client, err := listener.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		} else if err != nil { // out of descriptors
			time.Sleep(time.Second)
			continue
		}
		slots <- struct{}{}
		go func() {
			t.admit(client, cookie)
			<-slots
		}()
	}
}

// admit forwards a client that has the cookie. Nothing of any other reaches srun.
func (t *Tunnel) admit(client net.Conn, cookie []byte) {
	defer client.Close()
	_ = client.SetDeadline(time.Now().Add(setupTimeout))
	first, given, err := readSetup(client)
	if err != nil || subtle.ConstantTimeCompare(given, cookie) != 1 {
		return
	}
	_ = client.SetDeadline(time.Time{})
	if stream, err := t.session.Open(); err == nil {
		_, _ = stream.Write(first[:]) // join notices a failure
		join(client, stream)
	}
}
