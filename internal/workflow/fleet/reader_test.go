package fleet_test

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/verdict"
	"github.com/salvor-project/salvor/internal/host/ssh/sshconfig"
	"github.com/salvor-project/salvor/internal/host/ssh/sshtest"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/heartbeat"
	"github.com/salvor-project/salvor/internal/vault/target"
	"github.com/salvor-project/salvor/internal/workflow/fleet"
	"github.com/salvor-project/salvor/internal/workflow/status"
	"github.com/salvor-project/salvor/test/fleets"
	"github.com/salvor-project/salvor/test/ports"
	"github.com/salvor-project/salvor/test/s3server"
	"github.com/salvor-project/salvor/test/wait"
)

type fixture struct {
	*fleets.Fleet
	t *testing.T
}

func (f fixture) sign(d fleet.Document) []byte {
	b, err := catalog.Sign("status", d, f.Key)
	f.Check(err)
	return b
}

func (f fixture) put(t cluster.VaultTarget, key string, b []byte) {
	f.Check(f.Open(t).Put(f.t.Context(), key, bytes.NewReader(b), target.PutOptions{Fresh: true}))
}

func (f fixture) reader() *fleet.Reader { return fleet.NewReader(f.Dir, time.Minute) }

// want checks each row's state, whether it has a current status, and its findings.
func (f fixture) want(r *fleet.Reader, want map[string]string) fleet.Overview {
	f.t.Helper()
	o, err := r.Read(f.t.Context())
	if err != nil || len(o.Clusters) != len(want) {
		f.t.Fatalf("got %d rows, %v, want %d", len(o.Clusters), err, len(want))
	}
	for _, row := range o.Clusters {
		got := row.State.String()
		if row.Status != nil {
			got += " current"
		} else if slices.ContainsFunc(row.Cells(o.At), func(c fleet.Cell) bool { return status.IsSafe(c.State) || c.Text.String() == "healthy" }) {
			f.t.Errorf("%s has no current status, but shows %v", row.ID, row.Cells(o.At))
		}
		for _, finding := range row.Findings {
			got += " " + string(finding.Code)
		}
		if got != want[row.ID] {
			f.t.Errorf("%s: got %q (%s), want %q", row.ID, got, row.Text, want[row.ID])
		}
	}
	return o
}

func TestIntegrationFindings(t *testing.T) {
	f, want := fixture{fleets.New(t), t}, map[string]string{}
	bucket := f.Bucket("vault", "")
	stored := func(name, result string, encode func(fleet.Document) []byte) {
		d := fleets.Healthy(name, 0)
		f.Configure(name, bucket)
		f.put(bucket, d.Object, encode(d))
		want[name] = result
	}
	changed := func(name, result string, change func(*fleet.Document)) {
		stored(name, result, func(d fleet.Document) []byte { change(&d); return f.sign(d) })
	}
	stored("good", "ok current", f.sign)
	stored("empty", "unknown unreadable", func(fleet.Document) []byte { return nil })
	stored("large", "problem oversized", func(fleet.Document) []byte { return make([]byte, heartbeat.MaxSize+1) })
	stored("edited", "problem untrusted", func(d fleet.Document) []byte { return bytes.ReplaceAll(f.sign(d), []byte("cp-1"), []byte("cp-2")) })
	stored("other-key", "problem untrusted", func(d fleet.Document) []byte {
		_, key, _ := ed25519.GenerateKey(nil)
		b, _ := catalog.Sign("status", d, key)
		return b
	})
	stored("other-kind", "problem untrusted", func(d fleet.Document) []byte {
		b, _ := catalog.Sign(catalog.KindDrill, d, f.Key)
		return bytes.Replace(b, []byte("drill"), []byte("status"), 1)
	})
	hourAgo := time.Now().Add(-time.Hour)
	changed("outage", "problem current", func(d *fleet.Document) { d.Report.Health.State = status.Problem })
	changed("old", "problem silent", func(d *fleet.Document) { d.Report.At = hourAgo })
	changed("slow", "ok current", func(d *fleet.Document) { d.Report.At, d.Every = hourAgo.Add(40*time.Minute), 10*d.Every })
	changed("stored-late", "problem replayed", func(d *fleet.Document) { d.Report.At, d.Published = hourAgo, hourAgo })
	changed("renamed", "problem replayed", func(d *fleet.Document) { d.Object = heartbeat.Key("renamed", "test", hourAgo) })
	changed("ahead", "problem future-time", func(d *fleet.Document) { d.Published = time.Now().Add(time.Hour) })
	changed("other-name", "problem other-cluster", func(d *fleet.Document) { d.Report.Cluster = "good" })
	changed("other-uid", "problem other-cluster", func(d *fleet.Document) { d.KubeSystemUID = "other" })
	changed("newer", "unknown unreadable", func(d *fleet.Document) { d.Version = 2 })
	changed("repetitive", "unknown unreadable", func(d *fleet.Document) {
		d.Report.Backup.Text = i18n.Text{Key: strings.Repeat("%[2]s", 100), Args: []string{strings.Repeat("x", 1000)}}
	})

	down, unmounted := f.Bucket("down", ""), cluster.VaultTarget{Name: "disk", Dir: "/missing", Hosts: []string{"cp-1"}}
	down.S3.Endpoint = fmt.Sprint("http://127.0.0.1:", ports.Free(t))
	stored("half-down", "remark current unreachable", f.sign)
	f.Configure("half-down", down, unmounted, bucket)
	f.Configure("down", down)
	f.Configure("unmounted", unmounted)
	f.Configure("new", bucket)
	f.Check(os.Symlink("good.yaml", filepath.Join(f.Dir, "twin.yaml")))
	f.Check(os.WriteFile(filepath.Join(f.Dir, "broken.yaml"), []byte("{"), 0o600))
	want["down"], want["unmounted"], want["new"] = "unknown unreachable", "unknown unreachable", "unknown never-published"
	want["twin"], want["broken"] = "unknown duplicate", "unknown invalid-config"

	o := f.want(f.reader(), want)
	worstFirst := slices.IsSortedFunc(o.Clusters, func(a, b fleet.Row) int { return status.Severity(b.State) - status.Severity(a.State) })
	if o.Safe || !worstFirst || o.Clusters[0].ID != "outage" {
		t.Errorf("got %+v, want the outage and then the others by state", o)
	}
}

func TestIntegrationReaderRemembers(t *testing.T) {
	f := fixture{fleets.New(t), t}
	a, b, r := f.Bucket("first", ""), f.Bucket("second", ""), f.reader()
	f.Configure("prod", a, b)
	before, outage := fleets.Healthy("prod", time.Second), fleets.Healthy("prod", 0)
	outage.Report.Health.State = status.Problem
	f.put(a, before.Object, f.sign(before))
	f.put(b, before.Object, f.sign(before))
	f.want(r, map[string]string{"prod": "ok current"})
	if later := r.Overview(time.Now().Add(time.Hour)); later.Safe || !later.Clusters[0].Pending() {
		t.Errorf("got %+v an hour after the last read, want a pending row", later)
	}
	f.put(b, outage.Object, f.sign(outage))
	f.want(r, map[string]string{"prod": "problem current"})
	f.Check(f.Open(b).Delete(t.Context(), outage.Object))
	f.want(r, map[string]string{"prod": "problem current replayed"})
}

func TestIntegrationCopiedConfigurationAndRedaction(t *testing.T) {
	f := fixture{fleets.New(t), t}
	bucket, d := f.Bucket("vault", "prod"), fleets.Healthy("prod", 0)
	d.Report.Health.Text = i18n.Textf("unknown: %s", i18n.Textf("get %s", "https://admin:hunter2secret@example.com/"))
	d.Report.Log.Targets[0].SetWhy(d.Report.Health.Text)
	d.Report.Backup.Text = i18n.Verbatim(strings.Repeat("long ", heartbeat.MaxSize/4))
	f.Add(d, bucket)
	if _, b, err := heartbeat.Read(t.Context(), f.Open(bucket), "prod"); err != nil || bytes.Contains(b, []byte("hunter2")) {
		t.Errorf("got %s, %v, want no password", b, err)
	}
	s3server.IsolateAWS(t)
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", bucket.S3.Credentials)
	bucket.S3.Credentials, bucket.S3.Profile, bucket.S3.CA = "/missing/credentials", "agent", "/missing/ca"
	f.Configure("prod", bucket)
	f.want(f.reader(), map[string]string{"prod": "ok current"})
}

func TestIntegrationFileWithOnlyAVault(t *testing.T) {
	f := fixture{fleets.New(t), t}
	bucket := f.Bucket("vault", "")
	f.Add(fleets.Healthy("prod", 0), bucket)
	configure := func(uid, endpoint string) {
		const format = "{cluster: prod, identity: {kubeSystemUID: %s}, vault: {trusted: [%q], targets: [{name: s3, s3: {endpoint: %q, bucket: vault, credentials: %q}}]}}"
		key := catalog.FormatPublic(f.Key.Public().(ed25519.PublicKey))
		f.Check(os.WriteFile(filepath.Join(f.Dir, "prod.yaml"), fmt.Appendf(nil, format, uid, key, endpoint, bucket.S3.Credentials), 0o600))
	}
	configure("uid", bucket.S3.Endpoint)
	if o := f.want(f.reader(), map[string]string{"prod": "ok current"}); !o.Clusters[0].OnlyVault() {
		t.Error("the row would suggest commands that need hosts")
	}
	configure("other", bucket.S3.Endpoint)
	f.want(f.reader(), map[string]string{"prod": "problem other-cluster"})
	configure("uid", "http://admin:hunter2secret@"+f.Server.Endpoint+"/vault")
	text := f.want(f.reader(), map[string]string{"prod": "unknown invalid-config"}).Clusters[0].Text.String()
	if !strings.Contains(text, "vault.targets[0].s3.endpoint") || strings.Contains(text, "hunter2") {
		t.Errorf("got %q, want the invalid field without the password", text)
	}
}

func TestIntegrationSFTPAndMountedDirectory(t *testing.T) {
	t.Setenv(sshconfig.Variable, "none")
	t.Setenv("SSH_AUTH_SOCK", "")
	f, s := fixture{fleets.New(t), t}, sshtest.Start(t, "Subsystem sftp internal-sftp")
	nas := &cluster.VaultSFTP{Address: s.User + "@" + s.Address(), Path: t.TempDir(), Identity: s.Identity, KnownHosts: s.KnownHosts}
	f.Add(fleets.Healthy("sftp", 0), cluster.VaultTarget{Name: "nas", SFTP: nas})
	f.Add(fleets.Healthy("nfs", 0), cluster.VaultTarget{Name: "nfs", Dir: t.TempDir(), Hosts: []string{"cp-1"}})
	f.want(f.reader(), map[string]string{"sftp": "ok current", "nfs": "ok current"})
}

func TestIntegrationHangingBucketDelaysOnlyItsRows(t *testing.T) {
	const hanging = 300
	f := fixture{fleets.New(t), t}
	var requests atomic.Int32
	endpoint := "http://" + f.Server.Proxy(t, func(_ http.ResponseWriter, r *http.Request) bool {
		if !strings.HasPrefix(r.URL.Path, "/hangs") {
			return false
		}
		requests.Add(1)
		<-r.Context().Done()
		return true
	})
	for i := range hanging {
		bucket := f.Bucket(fmt.Sprint("hangs-", i%3), "")
		bucket.S3.Endpoint = endpoint
		f.Configure(fmt.Sprint("a", i), bucket)
	}
	good := f.Bucket("good", "")
	good.S3.Endpoint = endpoint
	f.Add(fleets.Healthy("z", 0), good)

	o, err := fleet.NewReader(f.Dir, time.Second).Read(t.Context())
	if err != nil || o.Count(verdict.Unknown) < hanging || requests.Load() > hanging/2 {
		t.Errorf("got %d unknown rows after %d requests, %v; want most rows to fail without a request", o.Count(verdict.Unknown), requests.Load(), err)
	}

	ctx, cancel := context.WithCancel(t.Context())
	r, done := fleet.NewReader(f.Dir, time.Hour), make(chan struct{})
	go func() { _, _ = r.Read(ctx); close(done) }()
	defer func() { cancel(); <-done }()
	for last := range wait.Attempts() {
		if o := r.Overview(time.Now()); o.Count(verdict.Passed) == 1 && o.Clusters[1].Pending() {
			break
		} else if last {
			t.Fatal("the good row was not read while the others hung")
		}
	}
}

// BenchmarkRead is for profiling. test/fleets measures the command.
func BenchmarkRead(b *testing.B) {
	f := fleets.New(b)
	for i := range 200 {
		name := fmt.Sprint("cluster-", i)
		f.Add(fleets.Healthy(name, 0), f.Bucket("vault", name))
	}
	for b.Loop() {
		if o, err := fleet.NewReader(f.Dir, time.Minute).Read(b.Context()); !o.Safe {
			b.Fatalf("not every status was read: %v", err)
		}
	}
}

func TestIntegrationErrorsAreNotPublished(t *testing.T) {
	f := fixture{fleets.New(t), t}
	bucket, d := f.Bucket("vault", "prod"), fleets.Healthy("prod", 0)
	d.Report.Quarantine.Check = status.Check{State: status.Unknown, Text: i18n.Textf("unknown: %s", i18n.Errorf("get %s", "secrets/payroll"))}
	f.Add(d, bucket)
	if _, b, err := heartbeat.Read(t.Context(), f.Open(bucket), "prod"); err != nil || bytes.Contains(b, []byte("payroll")) {
		t.Errorf("got %s, %v, want no error text", b, err)
	}
}
