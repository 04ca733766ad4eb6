// Package loopback reserves ports on 127.0.0.1 for servers that are stopped and started
// again: those of the demo and of the tests. It opens no connection.
package loopback

import (
	"math/rand/v2"
	"net"
	"strconv"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Ports are taken from below the range that Linux gives to outgoing connections
// (32768 by default).
const firstPort, lastPort = 15000, 30000

// Reservation holds TCP ports that Reserve gives to nobody else, in any process, even
// while nothing listens on them. The lock is the UDP port of the same number: it leaves no
// file behind and ends with its process.
type Reservation struct {
	Ports []int
	locks []net.PacketConn
}

// Reserve finds n ports that are neither in use nor reserved. Keep the result until
// Release: the garbage collector ends a reservation that nothing refers to.
func Reserve(n int) (*Reservation, error) {
	r := &Reservation{}
	for try := 0; try < 1000 && len(r.Ports) < n; try++ {
		r.add(firstPort + rand.IntN(lastPort-firstPort))
	}
	if len(r.Ports) < n {
		r.Release()
		return nil, i18n.Errorf("find free ports: only %d of %d between %d and %d", len(r.Ports), n, firstPort, lastPort)
	}
	return r, nil
}

// add reserves a port if it is free.
func (r *Reservation) add(port int) {
	address := net.JoinHostPort("127.0.0.1", strconv.Itoa(port))
	lock, err := net.ListenPacket("udp", address)
	if err != nil {
		return
	}
	l, err := net.Listen("tcp", address)
	if err != nil {
		_ = lock.Close()
		return
	}
	_ = l.Close()
	r.Ports, r.locks = append(r.Ports, port), append(r.locks, lock)
}

// Release gives the ports up. It may be repeated.
func (r *Reservation) Release() {
	for _, lock := range r.locks {
		_ = lock.Close()
	}
	r.locks = nil
}
