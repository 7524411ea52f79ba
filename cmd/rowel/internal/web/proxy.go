package web

import (
	"net/http"
	"net/netip"
	"slices"
	"strings"
)

// proxies are the networks of the reverse proxies whose X-Forwarded-For is believed.
type proxies []netip.Prefix

// clientOf returns the address that trusted proxies report for a request's client, or "". Each proxy appends its peer,
// so the client is the last entry that is not a proxy; the client itself wrote those before it.
func (p proxies) clientOf(r *http.Request) (client string) {
	peer := parseAddress(r.RemoteAddr)
	for _, entry := range slices.Backward(strings.Split(strings.Join(r.Header.Values("X-Forwarded-For"), ","), ",")) {
		if !slices.ContainsFunc(p, func(network netip.Prefix) bool { return network.Contains(peer) }) {
			break
		}
		if peer = parseAddress(strings.TrimSpace(entry)); peer.IsValid() {
			client = peer.String()
		}
	}
	return client
}

// parseAddress accepts a port, which some proxies add. It returns the zero value for invalid text.
func parseAddress(text string) netip.Addr {
	address, _ := netip.ParseAddr(text)
	if withPort, err := netip.ParseAddrPort(text); err == nil {
		address = withPort.Addr()
	}
	return address.Unmap().WithZone("")
}
