package testenv

import (
	"fmt"
	"net"
	"os"
	"sync"
)

// usedAddresses has every address that FreeAddresses has returned, so that parallel tests share none.
var usedAddresses sync.Map

// FreeAddresses returns n unused TCP addresses, for programs that cannot listen on port 0. Their loopback IP address is
// derived from the process ID, so no other test run takes a port before its program starts, or while that is down.
func FreeAddresses(n int) (addresses []string, err error) {
	pid := os.Getpid()
	own := fmt.Sprintf("127.%d.%d.%d:0", 1+pid>>16, pid>>8&0xff, pid&0xff)
	for len(addresses) < n {
		l, err := net.Listen("tcp", own)
		if err != nil {
			return nil, err
		}
		defer l.Close()
		if _, taken := usedAddresses.LoadOrStore(l.Addr().String(), true); !taken {
			addresses = append(addresses, l.Addr().String())
		}
	}
	return addresses, nil
}
