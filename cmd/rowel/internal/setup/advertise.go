package setup

import (
	"context"
	"net"
	"net/netip"
	"slices"
)

// chooseAdvertise sets Advertise for a new controller whose host name belongs to another network than the cluster's.
func (m *Machine) chooseAdvertise(ctx context.Context, host string) {
	isChosen := m.Advertise != "" || m.config.API.Advertise != "" || m.config.Raft.Advertise != "" || hostOf(m.config.API.Listen) != ""
	if isChosen || m.hasData {
		return
	}
	for _, address := range m.cluster.Addresses {
		conn, err := dial(ctx, address)
		if err != nil {
			continue
		}
		source := conn.LocalAddr().(*net.TCPAddr).AddrPort().Addr().Unmap()
		_ = conn.Close()
		own, _ := net.DefaultResolver.LookupNetIP(ctx, "ip", host) // a name that does not resolve has no addresses
		if isOtherNetwork(own, source, net.ParseIP(hostOf(address)) != nil) {
			m.Advertise = source.String()
		}
		return
	}
}

// isOfThisMachine reports whether an address is local, as that of a controller which this machine replaces.
func isOfThisMachine(address string) bool {
	probe, err := net.ListenPacket("udp", net.JoinHostPort(hostOf(address), "0"))
	if err == nil {
		_ = probe.Close()
	}
	return err == nil
}

// isOtherNetwork reports whether the addresses of the host name lack the one from which the cluster is reached. A name
// with only loopback addresses, as in Debian's /etc/hosts, may resolve elsewhere: it stays if the cluster uses names too.
func isOtherNetwork(own []netip.Addr, source netip.Addr, clusterUsesIP bool) bool {
	own = slices.DeleteFunc(slices.Clone(own), func(a netip.Addr) bool { return a.IsLoopback() || a.IsLinkLocalUnicast() })
	isOwn := slices.ContainsFunc(own, func(a netip.Addr) bool { return a.Unmap() == source })
	return !isOwn && !source.IsLoopback() && (len(own) > 0 || clusterUsesIP)
}
