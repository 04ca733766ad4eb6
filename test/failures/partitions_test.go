package failures

import (
	"bytes"
	"io"
	"net"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/salvor-project/salvor/test/ports"
)

// network proxies the peer traffic of a lab, so that a test can partition the members.
type network struct {
	mu sync.Mutex
	// blocked reports whether traffic between two members is dropped. from is the sender's ID, and
	// to is the receiver's name.
	blocked func(from, to string) bool
	open    map[*peerConn]bool
}

// peerConn is one proxied connection between two members.
type peerConn struct {
	from, to string
	in, out  net.Conn
}

// proxyPeers puts a network between the members. Call it before they are started.
func (l *lab) proxyPeers() *network {
	l.t.Helper()
	n := &network{open: map[*peerConn]bool{}, blocked: func(string, string) bool { return false }}
	l.peerListenURLs = map[string]string{}
	for _, m := range l.cfg.Members {
		own := "127.0.0.1:" + strconv.Itoa(ports.Free(l.t))
		l.peerListenURLs[m.Name] = "http://" + own
		n.serve(l.t, strings.TrimPrefix(m.PeerURLs[0], "http://"), own, m.Name)
	}
	return n
}

// serve accepts connections for a member at one address and forwards them to another.
func (n *network) serve(t testing.TB, at, to, name string) {
	t.Helper()
	listener, err := net.Listen("tcp", at)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = listener.Close() })
	go func() {
		for {
			c, err := listener.Accept()
			if err != nil {
				return
			}
			go n.forward(&peerConn{to: name, in: c}, to)
		}
	}()
}

// forward proxies one connection. The sender's ID is in a header of the first request (etcd
// server/etcdserver/api/rafthttp).
func (n *network) forward(w *peerConn, to string) {
	defer w.in.Close()
	first := make([]byte, 64<<10)
	got, err := w.in.Read(first)
	if err != nil {
		return
	}
	if _, rest, ok := bytes.Cut(first[:got], []byte("X-Server-From: ")); ok {
		id, _, _ := bytes.Cut(rest, []byte("\r\n"))
		w.from = string(id)
	}
	if w.out, err = net.Dial("tcp", to); err != nil {
		return
	}
	defer w.out.Close()
	if !n.admit(w) {
		return
	}
	defer n.remove(w)
	go func() { _, _ = io.Copy(w.in, w.out); _ = w.in.Close() }()
	if _, err := w.out.Write(first[:got]); err == nil {
		_, _ = io.Copy(w.out, w.in)
	}
}

func (n *network) admit(w *peerConn) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.blocked(w.from, w.to) {
		return false
	}
	n.open[w] = true
	return true
}

func (n *network) remove(w *peerConn) {
	n.mu.Lock()
	defer n.mu.Unlock()
	delete(n.open, w)
}

// drop closes and, from now on, rejects the connections that the function selects.
func (n *network) drop(lost func(from, to string) bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.blocked = lost
	for w := range n.open {
		if lost(w.from, w.to) {
			_ = w.in.Close()
			_ = w.out.Close()
		}
	}
}
