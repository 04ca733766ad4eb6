package local

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/endpoint"
	"github.com/salvor-project/salvor/internal/base/pki"
	"github.com/salvor-project/salvor/internal/base/redact"
	"github.com/salvor-project/salvor/internal/engine/observe/probe"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/host/distro"
	"github.com/salvor-project/salvor/internal/host/logscan"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/host/proc"
	"github.com/salvor-project/salvor/internal/host/unitfile"
	"github.com/salvor-project/salvor/internal/kube/bootstrap"
	"github.com/salvor-project/salvor/internal/kube/client"
)

// combined returns the process that contains all of this node's components, or nil if they are separate.
func (h localHost) combined() *distro.Combined { return h.layout().Combined }

// nextStart predicts a member's next start. It spares a member that responds the reading of its db.
func (h localHost) nextStart(ctx context.Context, m cluster.Member, state *memberState) (cluster.NextStart, error) {
	next, err := distro.OfMember(m).NextStart(ctx, h.root, m, func() bootstrap.Entries {
		if <-state.known; state.live.OK {
			return nil
		}
		ctx, cancel := probe.WithFractionOfTime(ctx, 2)
		defer cancel()
		entries, _ := datadir.ReadBootstrap(ctx, m.DB()) // the disk facts report an unreadable db
		return entries
	})
	mayHaveToJoin := func() bool { return !state.serves() || len(state.live.Value.Members.Value) == 1 }
	if url := next.Server.Joins; url != "" && (h.isLive() || h.probeAPI) && mayHaveToJoin() {
		next.Server.JoinsUnreachable = !servesTLS(ctx, url)
	}
	return next, err
}

// servesTLS reports whether a URL presents a certificate. A load balancer without backends only accepts connections.
func servesTLS(ctx context.Context, url string) bool {
	ctx, cancel := context.WithTimeout(ctx, 1500*time.Millisecond)
	defer cancel()
	_, err := pki.Served(ctx, url, "server")
	return err == nil
}

// atHTTPURL returns a member with the client URL that serves its metrics and health.
func (h localHost) atHTTPURL(m cluster.Member) cluster.Member {
	if c := h.combined(); c != nil && m.Embedded() {
		m.ClientURLs = []string{c.MetricsURL()}
	}
	return m
}

// withClosedPort replaces the error of a failed query if nothing listens on an embedded member's port.
// That it is down is then certain, even if its server runs and the client's certificate is lost.
func withClosedPort(ctx context.Context, m cluster.Member, live cluster.Known[cluster.LiveMember]) cluster.Known[cluster.LiveMember] {
	if !m.Embedded() || live.OK || live.Reason == cluster.ReasonRefused || len(m.ClientURLs) == 0 {
		return live
	}
	e, _ := endpoint.Parse(m.ClientURLs[0]) // the dial then fails for another reason
	conn, err := (&net.Dialer{Timeout: time.Second}).DialContext(ctx, e.Network, e.Address)
	if err == nil {
		_ = conn.Close()
	} else if cluster.ReasonOf(err) == cluster.ReasonRefused {
		return cluster.From(cluster.LiveMember{}, err)
	}
	return live
}

// startFixesClient reports whether a problem with the client's files is merely that of their server,
// which issues them when it starts: its member is down, or their certificates have expired together.
func startFixesClient(f cluster.HostFacts) bool {
	m := f.Members[0]
	expired := slices.ContainsFunc(m.Certificates, func(c cluster.Known[cluster.Certificate]) bool {
		return c.OK && c.Value.Use == "server" && f.Reached.Value.Clock.After(c.Value.NotAfter)
	})
	return f.ClientReason != cluster.ReasonDenied && (m.Live.Reason == cluster.ReasonRefused || expired)
}

// completeServerFacts corrects the facts that were read as if etcd were a program of its own.
func (h localHost) completeServerFacts(f cluster.MemberFacts) cluster.MemberFacts {
	c := h.combined()
	if c == nil {
		return f
	}
	if f.Process.OK && f.Process.Value.Version == "" {
		f.Process.Value.Version = node.BinaryVersion(h.underRoot(c.Binary))
	}
	if d := &f.Disk.Value; d.State == cluster.DirForeign {
		entries, err := os.ReadDir(h.underRoot(d.Path))
		unrelated := func(e fs.DirEntry) bool { return !slices.Contains(c.Bookkeeping, filepath.Join(d.Path, e.Name())) }
		if err == nil && !slices.ContainsFunc(entries, unrelated) {
			d.State = cluster.DirEmpty
		}
	}
	return f
}

// addCombinedProcess lists the process of a server or an agent under the names of its components.
func (h localHost) addCombinedProcess(running map[string]cluster.ProcessInfo) {
	c := h.combined()
	if c == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), 3*time.Second)
	defer cancel()
	unit, _ := node.ShowUnit(ctx, c.Unit) // without it, the ports still show what runs
	if p, runs := proc.Find(unit.MainPID); runs {
		running[node.KubeletBinary] = cluster.ProcessInfo{PID: p.PID, Since: p.Started.UTC()}
		if len(h.members()) > 0 {
			running[string(cluster.RoleAPIServer)] = running[node.KubeletBinary]
		}
	}
}

// probeIdentity returns the client certificate for the probes of API servers that reject anonymous requests.
func (h localHost) probeIdentity() []tls.Certificate {
	n, _ := h.cfg.Node(h.host)
	if h.combined() == nil && !h.unitRejectsAnonymous(n.APIServer.Systemd) {
		return nil
	}
	return client.ProbeIdentity(h.withCredential(cmp.Or(n.Kubeconfig, n.Issuer.Key, h.layout().KubeletKubeconfig)))
}

// unitRejectsAnonymous reports whether an API server's unit turns anonymous requests off, as kubeasz does.
func (h localHost) unitRejectsAnonymous(unit string) bool {
	if unit == "" {
		return false
	}
	u, err := unitfile.Load(h.underRoot("/"), h.host, node.UnitName(unit))
	return err == nil && slices.Contains(u.Command(), "--anonymous-auth=false")
}

// scanCombinedLogs scans the logs of a server or an agent, and of its container runtime.
func (h localHost) scanCombinedLogs(ctx context.Context, c *distro.Combined) (out []cluster.LogFacts) {
	if c.RuntimeLog != "" {
		if b, err := node.Tail(h.underRoot(c.RuntimeLog), 0, scanTail); !errors.Is(err, fs.ErrNotExist) {
			out = append(out, withScanResult(cluster.LogFacts{Component: "containerd", Source: c.RuntimeLog}, b, err))
		}
	} else if _, unit := h.runtimeSocket(); h.isLive() {
		out = append(out, scanJournal(ctx, "containerd", "", unit))
	}
	m, _ := h.cfg.EmbeddedMember(h.host)
	f := cluster.LogFacts{Component: "other", Member: m.Name, Source: cmp.Or(c.LogFile, "journal:"+c.Unit)}
	b, err := []byte(nil), errOffline
	if c.LogFile != "" {
		b, err = node.Tail(h.underRoot(c.LogFile), 0, scanTail)
	} else if h.isLive() {
		b, err = node.Journal(ctx, "--unit="+c.Unit)
	}
	if err != nil {
		return append(out, withScanResult(f, nil, err))
	}
	for _, l := range logscan.ScanCombined(f, b, c.StartLine) { // redacting first could hide a message, if a token is a common word
		l.LastError.Line = string(h.withoutOwnSecrets([]byte(l.LastError.Line)))
		l.Fatal = string(h.withoutOwnSecrets([]byte(l.Fatal)))
		for i, s := range l.Signs.Value {
			l.Signs.Value[i].Sample = string(h.withoutOwnSecrets([]byte(s.Sample)))
		}
		out = append(out, l)
	}
	return out
}

// withoutOwnSecrets removes the tokens and keys of a server or an agent from a text. Package redact
// cannot recognize them all, because a token can be any string.
func (h localHost) withoutOwnSecrets(text []byte) []byte {
	if c := h.combined(); c != nil {
		for _, secret := range c.Secrets() {
			text = bytes.ReplaceAll(text, []byte(secret), []byte("«cut out»"))
		}
	}
	return text
}

// publicCommand returns a member's command line without secrets. A server's arguments, such as
// -t TOKEN, are dropped: it hides them itself, but only once it has started.
func publicCommand(m cluster.Member, argv []string) []string {
	if m.Embedded() {
		argv = argv[:min(len(argv), 1)]
	}
	return redact.Args(argv)
}

// isRedundantScratch reports whether c is a server's scratch copy, and has no more than its intact data
// dir. Such a copy is often incomplete or reset, and would look like another history.
func (h localHost) isRedundantScratch(c cluster.CopyFacts, members []cluster.MemberFacts) bool {
	if server := h.combined(); server == nil || c.Path != server.ScratchCopy || len(members) == 0 {
		return false
	}
	own := members[0].Disk.Value
	return own.DB.OK && len(own.Damage) == 0 && c.Disk.Value.DB.Value.Revision <= own.DB.Value.Revision+own.Log.Value.RevisionsBeyondDB
}
