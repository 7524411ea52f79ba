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
)

func TestFormsOfDisplay(t *testing.T) {
	for text, want := range map[string]string{
		":1": " 1", "localhost:10.0": "localhost 10", "[::1]:7.2": "::1 7", "unix:65535": "unix 65535",
		"": "DISPLAY is not set", "10": "invalid DISPLAY", "host:": "invalid DISPLAY", ":-1": "invalid DISPLAY", ":65536": "invalid DISPLAY",
	} {
		host, number, err := parseDisplay(text)
		if got := fmt.Sprint(host, " ", number); (err == nil && got != want) || (err != nil && !strings.HasPrefix(err.Error(), want)) {
			t.Errorf("%q gives %q, %v; want %q", text, got, err, want)
		}
	}
}

func TestCookieIsThatOfTheServer(t *testing.T) {
	host := must(os.Hostname())
	local, loopback, remote := &net.UnixAddr{}, &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)}, &net.TCPAddr{IP: net.IPv4(192, 0, 2, 7)}
	home := t.TempDir()
	t.Setenv("HOME", home)
	t.Setenv("XAUTHORITY", "")
	t.Setenv("XAUTHLOCALHOSTNAME", "alias")
	for name, c := range map[string]struct {
		entry  authority
		server net.Addr
		want   bool
	}{
		"this host":            {authority{family: familyLocal, address: host, display: "7"}, local, true},
		"its other name":       {authority{family: familyLocal, address: "alias", display: "7"}, local, true},
		"through loopback":     {authority{family: familyLocal, address: host, display: "7"}, loopback, true},
		"any display":          {authority{family: familyLocal, address: host}, local, true},
		"any host":             {authority{family: familyWild, display: "7"}, remote, true},
		"the server's address": {authority{address: "\xc0\x00\x02\x07", display: "7"}, remote, true},
		"another address":      {authority{address: "\xc0\x00\x02\x08", display: "7"}, remote, false},
		"a remote server":      {authority{family: familyLocal, address: host, display: "7"}, remote, false},
		"another host":         {authority{family: familyLocal, address: "other", display: "7"}, local, false},
		"another family":       {authority{address: host, display: "7"}, local, false},
		"another display":      {authority{family: familyWild, display: "70"}, local, false},
	} {
		c.entry.protocol, c.entry.cookie = cookieProtocol, "secret"
		must(0, os.WriteFile(filepath.Join(home, ".Xauthority"), c.entry.appendTo(nil), 0o600))
		if got := credentials(c.server, "7"); (got == c.entry) != c.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

func TestCheckConnectsToALocalDisplay(t *testing.T) {
	var server net.Listener
	number := 30000 + os.Getpid()%30000
	for err := error(io.EOF); err != nil; {
		number++
		server, err = net.Listen("unix", fmt.Sprint("@/tmp/.X11-unix/X", number))
	}
	for _, host := range []string{"", "unix"} {
		t.Setenv("DISPLAY", fmt.Sprint(host, ":", number))
		if err := Check(); err != nil {
			t.Fatal(err)
		}
		must(io.ReadAll(must(server.Accept()))) // it has been closed
	}
	must(0, server.Close())
	for display, want := range map[string]string{os.Getenv("DISPLAY"): "cannot open display", "": "DISPLAY is not set"} {
		t.Setenv("DISPLAY", display)
		if err := Check(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", display, err, want)
		}
	}
}

func TestUnreachableDisplayIsReportedOnlyForAClientThatSpeaks(t *testing.T) {
	t.Setenv("DISPLAY", "")
	for sent, want := range map[int]int{len(setup{}): 1, 3: 0} {
		near, far := net.Pipe()
		go func() {
			_, _ = near.Write(make([]byte, sent))
			_ = near.Close()
		}()
		failures := 0
		forward(far, func(error) { failures++ })
		if failures != want {
			t.Errorf("%d bytes: %d failures, want %d", sent, failures, want)
		}
	}
}

// The bytes are those of the X protocol's connection setup and of libXau.
func TestBytesOfSetupAndAuthority(t *testing.T) {
	entry := authority{family: familyLocal, address: "h", display: "10", protocol: "P", cookie: "abcde"}
	if file := entry.appendTo(nil); string(file) != "\x01\x00\x00\x01h\x00\x0210\x00\x01P\x00\x05abcde" {
		t.Errorf("the file is %q", file)
	}
	for size := range entry.appendTo(nil) {
		if entries := parseAuthorities(entry.appendTo(nil)[:size]); len(entries) > 0 {
			t.Errorf("%d bytes of an entry give %v", size, entries)
		}
	}
	if last := parseAuthorities(make([]byte, 10)); len(last) != 1 {
		t.Errorf("an entry that ends with an empty field gives %v", last)
	}
	for order, lengths := range map[byte]string{'B': "\x00\x01\x00\x05", 'l': "\x01\x00\x05\x00"} {
		message := setup{order, 0, 11}.with(entry)
		if want := string(order) + "\x00\x0b\x00\x00\x00" + lengths + "\x00\x00P\x00\x00\x00abcde\x00\x00\x00"; string(message) != want {
			t.Errorf("got %q, want %q", message, want)
		}
		from := bytes.NewReader(append(message, 'x'))
		if _, cookie, err := readSetup(from); err != nil || string(cookie) != "abcde" || from.Len() != 1 {
			t.Errorf("read %q, %v, and left %d bytes", cookie, err, from.Len())
		}
		for size := range message {
			if _, _, err := readSetup(bytes.NewReader(message[:size])); err == nil {
				t.Errorf("%d of %d bytes were accepted", size, len(message))
			}
		}
	}
	if _, _, err := readSetup(bytes.NewReader(make([]byte, 12))); err == nil {
		t.Error("a message without a byte order was accepted")
	}
}
