package peer

import (
	"net"
	"slices"
	"sync"
)

// maxHandshakes limits the connections that are not authenticated yet.
const maxHandshakes = 64

// handshakes holds the connections that are not authenticated yet, oldest first.
type handshakes struct {
	mu    sync.Mutex
	conns []net.Conn
}

// add always admits a connection. At the limit, it closes the oldest one of the IP address that has
// the most, so that a client without the key displaces only its own connections.
func (h *handshakes) add(conn net.Conn) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.conns = append(h.conns, conn); len(h.conns) <= maxHandshakes {
		return
	}
	counts, most := map[string]int{}, 0
	for _, c := range h.conns {
		counts[sourceIP(c)]++
		most = max(most, counts[sourceIP(c)])
	}
	i := slices.IndexFunc(h.conns, func(c net.Conn) bool { return counts[sourceIP(c)] == most })
	_ = h.conns[i].Close()
	h.conns = slices.Delete(h.conns, i, i+1)
}

func (h *handshakes) remove(conn net.Conn) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.conns = slices.DeleteFunc(h.conns, func(c net.Conn) bool { return c == conn })
}

func sourceIP(c net.Conn) string {
	ip, _, _ := net.SplitHostPort(c.RemoteAddr().String())
	return ip
}
