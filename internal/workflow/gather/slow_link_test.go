package gather

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"golang.org/x/crypto/ssh/knownhosts"
	"golang.org/x/time/rate"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/host/ssh"
	"github.com/salvor-project/salvor/internal/host/ssh/sshconfig"
	"github.com/salvor-project/salvor/internal/host/ssh/sshtest"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/internal/workflow"
)

// throttle returns the port of a proxy whose connections share 10 Mbit/s towards a server.
func throttle(t *testing.T, server string) int {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	const packet = 16 << 10
	link := rate.NewLimiter(10e6/8, packet)
	forward := func(client net.Conn) {
		defer client.Close()
		upstream, err := net.Dial("tcp", server)
		if err != nil {
			return
		}
		defer upstream.Close()
		go func() { _, _ = io.Copy(client, upstream) }() // until either side closes
		for b := make([]byte, packet); err == nil; {
			var n int
			if n, err = client.Read(b); err == nil {
				err = link.WaitN(t.Context(), n)
				_, _ = upstream.Write(b[:n]) // the client then gets no answer
			}
		}
	}
	go func() {
		for client, err := l.Accept(); err == nil; client, err = l.Accept() {
			go forward(client)
		}
	}()
	return l.Addr().(*net.TCPAddr).Port
}

// uploadingFirst is a host that answers in this process, once a binary has been uploaded to it over SSH.
type uploadingFirst struct {
	transport.Transport
	remote *ssh.Transport
}

func (h uploadingFirst) Start(ctx context.Context, args ...string) (transport.Stream, error) {
	s, err := h.remote.Start(ctx, "host", "digest")
	if err == nil {
		err = errors.Join(s.Wait(), s.Close())
	}
	if err != nil {
		return nil, err
	}
	return h.Transport.Start(ctx, args...)
}

// The uploads take 25 s, and the search for workers has 15 s.
func TestIntegrationTenWorkersOverASlowLink(t *testing.T) {
	server, dir := sshtest.Start(t), t.TempDir()
	port := throttle(t, server.Address())
	padding := make([]byte, 3<<20)
	_, _ = rand.Read(padding) // never fails
	binary, known := filepath.Join(dir, "salvor"), filepath.Join(dir, "known_hosts")
	err := errors.Join(os.WriteFile(binary, append([]byte("#!/bin/sh\nsha256sum \"$0\" | cut -c1-64; exit\n"), padding...), 0o700),
		os.WriteFile(known, []byte(knownhosts.Line([]string{net.JoinHostPort(server.Host, strconv.Itoa(port))}, server.HostKey)+"\n"), 0o600))
	if err != nil {
		t.Fatal(err)
	}
	const api = "https://127.0.0.1:1"
	shared := ssh.NewBinary(binary)
	w := &workflow.Workflow{Version: "test", Timeout: 5 * time.Second, Transport: func(h cluster.Host) (transport.Transport, error) {
		if h.Name == "cp" {
			return withKubelet(h, api), nil
		}
		remote, err := ssh.New(ssh.Options{Name: h.Name, Route: sshconfig.Route{Address: sshconfig.Endpoint{User: server.User, Host: server.Host, Port: port}},
			Identities: []string{server.Identity}, KnownHosts: []string{known}, StateDir: filepath.Join(dir, h.Name), Binary: shared})
		if err == nil {
			t.Cleanup(func() { remote.Close() })
		}
		return uploadingFirst{withKubelet(h, api), remote}, err
	}}
	cfg := cluster.Config{Hosts: []cluster.Host{{Name: "cp", Via: cluster.ViaSSH, Address: "ops@cp", StateDir: dir}}}
	cfg.Kubernetes.Nodes = []cluster.Node{{Host: "cp", API: api, APIServer: cluster.Component{Systemd: "api"}}}
	fleet, err := w.Fleet(cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer fleet.Close()
	nodes := []cluster.StoredNode{{Name: "cp", Address: "127.0.0.1", Renewed: time.Now()}}
	for i := range 10 {
		nodes = append(nodes, cluster.StoredNode{Name: fmt.Sprint("worker-", i), Address: "127.0.0.1", Renewed: time.Now()})
	}
	facts := cluster.Facts{Hosts: []cluster.HostFacts{{Name: "cp", Reached: cluster.Is(cluster.HostInfo{})}}}
	found := connectWorkers(t.Context(), w, w.WorkerSearch(fleet, "", facts), nodes)
	defer found.Drop(nil)
	if len(found.Hosts) != 10 {
		t.Errorf("reached %d workers, and skipped %v: %v", len(found.Hosts), found.Skipped, found.Why)
	}
}
