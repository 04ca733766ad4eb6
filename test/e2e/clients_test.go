package e2e

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/test/ports"
)

// Salvor must not touch a healthy cluster that it cannot query because its own certificate, key
// or CA is wrong.
func TestIntegrationWrongClientFiles(t *testing.T) {
	t.Parallel()
	l := labOf(t, 3)
	other := newLab(t, t.TempDir(), 1, ports.Several(t, 2))
	other.issueCertificates()
	l.write()
	l.start(l.names()...)
	l.ready(l.names()...)
	was := fmt.Sprint(l.pids("m1"), l.pids("m2"), l.pids("m3"))
	for name, c := range map[string]struct {
		change func(*cluster.Config)
		says   string
	}{
		"missing key":             {func(c *cluster.Config) { c.Client.Key = "/nonexistent/client.key" }, "/nonexistent/client.key"},
		"wrong key":               {func(c *cluster.Config) { c.Client.Key = other.client().Key }, "private key does not match"},
		"wrong CA":                {func(c *cluster.Config) { c.Client.CA = other.caFile() }, "did not issue the server certificate"},
		"another cluster's files": {func(c *cluster.Config) { c.Client.Cert, c.Client.Key = other.client().Cert, other.client().Key }, "did not issue the client certificate"},
		"CA not configured":       {withUntrustedClient(other), "could not be queried"},
	} {
		t.Run(name, func(t *testing.T) {
			l.change = c.change
			l.write()
			l.salvor("recover", "--accept-loss", "unknown").want(t, 4, c.says, "salvor.yaml")
			if is := fmt.Sprint(l.pids("m1"), l.pids("m2"), l.pids("m3")); is != was {
				t.Fatalf("PIDs changed from %s to %s", was, is)
			}
		})
	}
	l.ready(l.names()...)
}

// withUntrustedClient uses a client certificate from another CA, and removes the members' CAs from
// the configuration. Only the members themselves can then reject the certificate.
func withUntrustedClient(other *lab) func(*cluster.Config) {
	return func(c *cluster.Config) {
		c.Client.Cert, c.Client.Key = other.client().Cert, other.client().Key
		for i := range c.Members {
			c.Members[i].Certificates = cluster.MemberCertificates{}
		}
	}
}

// Before Salvor changes stopped members, it must be sure that it can query them afterwards.
func TestIntegrationWrongClientFilesWithStoppedMembers(t *testing.T) {
	t.Parallel()
	l := labOf(t, 3)
	l.lose("m2", "m3")
	l.change = func(c *cluster.Config) { c.Client.Key = filepath.Join(l.pki, "member.key") }
	l.write()
	before := l.dataTree()
	l.salvor("recover", "--accept-loss", "unknown").want(t, 4, "private key does not match", "fix `client` in salvor.yaml")
	wantUnchanged(t, before, l.dataTree())
}

// An invalid snapshot is the only source left.
func TestIntegrationBadSnapshots(t *testing.T) {
	t.Parallel()
	good := snapshot(t, 3)
	flipped := bytes.Clone(good)
	flipped[bytes.LastIndex(good, []byte("/registry/"))+1] ^= 1 // inside a record, so that only the checksum detects it
	for name, c := range map[string]struct {
		content []byte
		says    string
	}{
		"truncated": {good[:len(good)-1000], "not an etcd snapshot"},
		"half":      {good[:len(good)/2], "not an etcd snapshot"},
		"empty":     {nil, "the file is empty"},
		"flipped":   {flipped, "sha256"},
		"text":      {[]byte("this is not a snapshot\n"), "not an etcd snapshot"},
	} {
		t.Run(name, func(t *testing.T) {
			l := labOf(t, 3)
			l.lose("m1", "m2", "m3")
			l.write()
			path := filepath.Join(l.snapshots(), name+".db")
			must(t, os.WriteFile(path, c.content, 0o600))
			before := l.dataTree()
			l.salvor("recover", "--accept-loss", "unknown").want(t, 10, path, c.says)
			l.salvor("recover", "--accept-loss", "unknown", "--source", "snapshot:h-m1:"+path).want(t, 10, path, c.says)
			wantUnchanged(t, before, l.dataTree())
		})
	}
}

// A compressed snapshot is the only source left. Salvor must refuse it while its checksum is
// wrong, and otherwise recover from it without help.
func TestIntegrationCompressedSnapshot(t *testing.T) {
	t.Parallel()
	l := labOf(t, 3)
	l.lose("m1", "m2", "m3")
	l.write()
	path := filepath.Join(l.snapshots(), "packed.db")
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	_, err := w.Write(snapshot(t, 3))
	must(t, err)
	must(t, w.Close())
	damaged := bytes.Clone(packed.Bytes())
	damaged[len(damaged)-6] ^= 1 // gzip's CRC
	must(t, os.WriteFile(path, damaged, 0o600))
	before := l.dataTree()
	l.salvor("recover", "--accept-loss", "unknown").want(t, 10, path, "gzip data is truncated or damaged")
	wantUnchanged(t, before, l.dataTree())
	must(t, os.WriteFile(path, packed.Bytes(), 0o600))
	l.salvor("recover", "--accept-loss", "unknown").want(t, 0, "Recovered and verified")
	l.ready(l.names()...)
}

// The snapshot is intact but has no member in common with the cluster, so the loss cannot be
// counted in revisions.
func TestIntegrationSnapshotOfAnotherCluster(t *testing.T) {
	t.Parallel()
	for name, lost := range map[string][]string{"nothing left": {"m1", "m2", "m3"}, "a survivor left": {"m2", "m3"}} {
		t.Run(name, func(t *testing.T) {
			l := labOf(t, 3)
			l.lose(lost...)
			l.write()
			path := filepath.Join(l.snapshots(), "other.db")
			must(t, os.WriteFile(path, snapshot(t, 1), 0o600))
			before := l.dataTree()
			l.salvor("recover", "--accept-loss", "100000", "--source", "snapshot:h-m1:"+path).
				want(t, 20, "it may be from another cluster", "nothing was changed")
			wantUnchanged(t, before, l.dataTree())
		})
	}
}
