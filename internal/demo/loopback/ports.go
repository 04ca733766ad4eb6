// Package loopback reserves ports on 127.0.0.1 for demo and test servers that are stopped and
// restarted. It makes no outgoing connections.
package loopback

import (
	"math/rand/v2"
	"net"
	"strconv"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Ports are taken from below Linux's ephemeral port range, which starts at 32768 by default.
const firstPort, lastPort = 15000, 30000

// Reservation holds TCP ports that Reserve will not return again in any process, even while nothing
// listens on them. The lock is the UDP port with the same number, which leaves no file behind and is
// released when the process exits.
type Reservation struct {
	Ports []int
	locks []net.PacketConn
}

// Reserve finds n ports that are neither in use nor reserved. Keep a reference to the result until
// Release, or the garbage collector will release the ports.
func Reserve(n int) (*Reservation, error) {
	r := &Reservation{}
	for try := 0; try < 1000 && len(r.Ports) < n; try++ {
		r.add(firstPort + rand.IntN(lastPort-firstPort))
	}
	if len(r.Ports) < n {
		r.Release()
		return nil, i18n.Errorf("find free ports: found only %d of %d between %d and %d", len(r.Ports), n, firstPort, lastPort)
	}
	return r, nil
}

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

// Release releases the ports. It is safe to call more than once.
func (r *Reservation) Release() {
	for _, lock := range r.locks {
		_ = lock.Close()
	}
	r.locks = nil
}
