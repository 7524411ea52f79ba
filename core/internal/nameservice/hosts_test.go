package nameservice

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestHostGetsPastADeadNameServerAndFollowsAMove(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var delay time.Duration
		var answer []string
		var failure error
		h := &hosts{lookup: func(context.Context, string) ([]string, error) {
			addresses, err := answer, failure
			time.Sleep(delay)
			return addresses, err
		}}
		expect := func(when, want string, wantWait time.Duration) {
			t.Helper()
			ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
			defer cancel()
			began := time.Now()
			addresses, err := h.addresses(ctx, "ctl-1")
			if strings.Join(addresses, " ") != want || (err != nil) != (want == "") || time.Since(began) != wantWait {
				t.Errorf("%s: got %v, %v after %v", when, addresses, err, time.Since(began))
			}
			synctest.Wait()
		}

		delay, answer = 5*time.Second, []string{"10.0.0.1"}
		expect("the first attempt", "", 3*time.Second)
		expect("the second attempt", "10.0.0.1", 2*time.Second)
		answer = []string{"10.0.0.2"}
		expect("after a move", "10.0.0.1", freshWait)
		expect("while that lookup runs", "10.0.0.1", 0)
		time.Sleep(delay)
		expect("after it", "10.0.0.2", freshWait)
		time.Sleep(delay)

		delay, answer = 0, []string{"10.0.0.3"}
		expect("with a prompt server", "10.0.0.3", 0)
		answer, failure = nil, &net.DNSError{IsTemporary: true}
		expect("while the servers fail", "10.0.0.3", 0)
		failure = &net.DNSError{IsNotFound: true}
		expect("once the name is gone", "", 0)
	})
}

func TestHostWithoutLastAddresses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := &hosts{lookup: func(_ context.Context, name string) ([]string, error) {
			if name == "slow" {
				time.Sleep(time.Second)
			}
			return nil, errDown
		}}
		for _, literal := range []string{"10.0.0.1", "::1", ""} {
			if addresses, err := h.addresses(t.Context(), literal); err != nil || addresses[0] != literal {
				t.Errorf("%q gives %v, %v", literal, addresses, err)
			}
		}
		for i := range maxHosts + 1 {
			if _, err := h.addresses(t.Context(), "n"+strconv.Itoa(i)); err != errDown {
				t.Fatalf("a failed lookup gives %v", err)
			}
		}
		if len(h.byName) > maxHosts {
			t.Errorf("%d hosts are remembered", len(h.byName))
		}

		ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		_, err := h.addresses(ctx, "slow")
		failed, _ := errors.AsType[*net.DNSError](err)
		if !errors.Is(err, context.DeadlineExceeded) || !failed.Timeout() || err.Error() != "lookup slow: "+ErrNoAnswer.Error() {
			t.Errorf("a slow lookup gives %v", err)
		}
		time.Sleep(time.Second)
	})
}

func TestConnectionThatComesSecondIsClosed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		late, peer := net.Pipe()
		connect := func(_ context.Context, ip string) (net.Conn, error) {
			if ip == "slow" {
				time.Sleep(2 * nextAddressAfter)
				return late, nil
			}
			conn, _ := net.Pipe()
			return conn, nil
		}
		if conn, err := connectToAny(t.Context(), []string{"slow", "open"}, connect); conn == late || err != nil {
			t.Errorf("got the slow one, or %v", err)
		}
		if _, err := peer.Read(make([]byte, 1)); err != io.EOF {
			t.Errorf("its peer reads %v", err)
		}
	})
}

func TestTransportRemembersTheAddressesOfItsHosts(t *testing.T) {
	const name = "transport.invalid"
	known := &hostLookup{last: []string{"127.0.0.1"}} // of a lookup that never ends
	systemHosts().mu.Lock()
	systemHosts().byName = map[string]*hostLookup{name: known}
	systemHosts().mu.Unlock()

	server := httptest.NewServer(http.NotFoundHandler())
	url := strings.Replace(server.URL, "127.0.0.1", name, 1)
	client := http.Client{Transport: TimedTransport(time.Minute)}
	response, err := client.Get(url)
	if err != nil {
		t.Fatal(err)
	}
	response.Body.Close()
	server.Close()
	if _, err := client.Get(url); err == nil {
		t.Error("a server that has closed gives no error")
	}
}

func TestDialTriesTheNextAddressOfOneThatIsSilent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		errRefused, errOther := errors.New("refused"), errors.New("other")
		connect := func(ctx context.Context, ip string) (net.Conn, error) {
			switch ip {
			case "silent":
				<-ctx.Done()
				return nil, ctx.Err()
			case "refusing":
				return nil, errRefused
			case "failing":
				return nil, errOther
			}
			conn, _ := net.Pipe()
			return conn, nil
		}
		began := time.Now()
		conn, err := connectToAny(t.Context(), []string{"silent", "refusing", "open"}, connect)
		if conn == nil || err != nil || time.Since(began) != nextAddressAfter {
			t.Errorf("got %v after %v", err, time.Since(began))
		}
		if _, err := connectToAny(t.Context(), []string{"refusing", "failing"}, connect); err != errRefused {
			t.Errorf("without an open address: %v", err)
		}
	})
}

func TestDialErrorsAreThoseOfADial(t *testing.T) {
	for _, address := range []string{"no port", "127.0.0.1:0", "no host:1"} {
		_, err := Dial(t.Context(), address)
		if failed, ok := errors.AsType[*net.OpError](err); !ok || failed.Op != "dial" || failed.Net != "tcp" || failed.Err == nil {
			t.Errorf("%s: %v", address, err)
		}
	}
}

func TestTimedTransportLimitsTheReadingOfAResponse(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.WriteString(w, "begun")
		if r.URL.Path == "/hangs" {
			_ = http.NewResponseController(w).Flush()
			<-r.Context().Done()
		}
	}))
	defer server.Close()
	get := func(limit time.Duration, path string) (string, error) {
		client := http.Client{Transport: TimedTransport(limit)}
		response, err := client.Get(strings.Replace(server.URL, "127.0.0.1", "localhost", 1) + path)
		if err != nil {
			return "", err
		}
		defer response.Body.Close()
		body, err := io.ReadAll(response.Body)
		return string(body), err
	}
	if body, err := get(time.Minute, "/"); body != "begun" || err != nil {
		t.Errorf("got %q, %v", body, err)
	}
	if _, err := get(100*time.Millisecond, "/hangs"); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("a response that hangs: %v", err)
	}
}
