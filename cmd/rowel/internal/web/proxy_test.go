package web

import (
	"net/http"
	"net/netip"
	"net/url"
	"testing"
)

func forwarded(peer string, lines ...string) string {
	trusted := proxies{netip.MustParsePrefix("127.0.0.1/32"), netip.MustParsePrefix("10.0.0.0/8")}
	return trusted.clientOf(&http.Request{RemoteAddr: peer, Header: http.Header{"X-Forwarded-For": lines}})
}

func TestClientIsTheLastAddressThatIsNoProxy(t *testing.T) {
	for _, tc := range [][]string{ // want, peer, header lines
		{"", "192.0.2.1:1", "192.0.2.7"},
		{"", "127.0.0.1:1"},
		{"", "127.0.0.1:1", "192.0.2.7, unknown"},
		{"192.0.2.7", "127.0.0.1:1", "192.0.2.7"},
		{"192.0.2.7", "[::ffff:127.0.0.1]:1", "192.0.2.7:4711"},
		{"192.0.2.7", "127.0.0.1:1", "10.1.1.1, 198.51.100.1,192.0.2.7, 10.2.2.2"},
		{"192.0.2.7", "127.0.0.1:1", "198.51.100.1", "192.0.2.7"},
		{"10.1.1.1", "127.0.0.1:1", "10.1.1.1, 10.2.2.2"},
		{"2001:db8::1", "127.0.0.1:1", "[2001:db8::1%a b]:80"},
	} {
		if got := forwarded(tc[1], tc[2:]...); got != tc[0] {
			t.Errorf("%q: got %q, want %q", tc[1:], got, tc[0])
		}
	}
}

func FuzzForwardedFor(f *testing.F) {
	f.Add("[::1]:80, 10.0.0.1,,x")
	f.Fuzz(func(t *testing.T, line string) {
		if got := forwarded("127.0.0.1:1", line+",192.0.2.7"); got != "192.0.2.7" {
			t.Errorf("a client that sent %q is %q", line, got)
		}
		if got := forwarded("127.0.0.1:1", line); got != "" && !parseAddress(got).IsValid() {
			t.Errorf("%q gives %q", line, got)
		}
	})
}

func TestPrefixIsOptional(t *testing.T) {
	for _, tc := range [][3]string{ // prefix, request, want
		{"", "/jobs", "/jobs"},
		{"/hpc/rowel", "/hpc/rowel", "/"},
		{"/hpc/rowel", "/hpc/rowel/nodes/a%2Fb?x=1", "/nodes/a%2Fb?x=1"},
		{"/hpc/rowel", "/jobs", "/jobs"},
		{"/job", "/jobs", "/jobs"},
		{"/slurm", "/slurm/jobs", "/jobs"},
		{"/slurm", "/slurm/v0.0.42/jobs", "/slurm/v0.0.42/jobs"},
		{"/slurm", "/slurm/slurm/v0.0.42/jobs", "/slurm/v0.0.42/jobs"},
	} {
		address, _ := url.Parse(tc[1])
		if got := (&Server{public: &url.URL{Path: tc[0]}}).withoutPrefix(address).String(); got != tc[2] {
			t.Errorf("%s below %s: got %s, want %s", tc[1], tc[0], got, tc[2])
		}
	}
}
