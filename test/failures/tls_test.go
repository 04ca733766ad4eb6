package failures

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/pki"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/test/etcds"
	"github.com/salvor-project/salvor/test/systemd"
	"github.com/salvor-project/salvor/test/wait"
)

// newTLSLab returns a lab whose members use TLS, and their CA.
func newTLSLab(t *testing.T) (*lab, *pki.Authority) {
	t.Helper()
	l := newLab(t)
	ca, err := pki.NewAuthority("etcd-ca", time.Now())
	l.must(err)
	l.must(pki.WriteFile(l.file("ca.crt"), ca.Certificate()))
	for i := range l.cfg.Members {
		m := &l.cfg.Members[i]
		for _, urls := range [][]string{m.ClientURLs, m.PeerURLs} {
			urls[0] = strings.Replace(urls[0], "http://", "https://", 1)
		}
		m.Certificates = cluster.MemberCertificates{Server: l.file(m.Name + "-server.crt"), Peer: l.file(m.Name + "-peer.crt"), CA: l.file("ca.crt"), PeerCA: l.file("ca.crt")}
		l.certify(ca, m.Name, "server", -time.Hour, time.Hour*24*365)
		l.certify(ca, m.Name, "peer", -time.Hour, time.Hour*24*365)
	}
	l.cfg.Client = cluster.TLS{CA: l.file("ca.crt"), Cert: l.file("client.crt"), Key: l.file("client.key")}
	p, err := ca.Issue(pki.Request{Use: pki.Client, CommonName: "salvor", NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour * 24 * 365)})
	l.must(err)
	l.must(p.Write(l.cfg.Client.Cert, l.cfg.Client.Key))
	return l, ca
}

func (l *lab) file(name string) string { return filepath.Join(l.dir, name) }

// certify issues a new certificate for a member. etcd reloads it without a restart.
func (l *lab) certify(ca *pki.Authority, n, use string, from, to time.Duration) {
	l.t.Helper()
	kind := pki.Server
	if use == "peer" {
		kind = pki.Peer
	}
	p, err := ca.Issue(pki.Request{Use: kind, CommonName: n, Hosts: []string{"127.0.0.1", "localhost"}, NotBefore: time.Now().Add(from), NotAfter: time.Now().Add(to)})
	l.must(err)
	l.must(p.Write(l.file(n+"-"+use+".crt"), l.file(n+"-"+use+".key")))
}

func (l *lab) tls(n string) []string {
	return []string{"--cert-file=" + l.file(n+"-server.crt"), "--key-file=" + l.file(n+"-server.key"), "--trusted-ca-file=" + l.file("ca.crt"), "--client-cert-auth",
		"--peer-cert-file=" + l.file(n+"-peer.crt"), "--peer-key-file=" + l.file(n+"-peer.key"), "--peer-trusted-ca-file=" + l.file("ca.crt"), "--peer-client-cert-auth"}
}

// serving waits until Salvor reports count members as serving.
func (l *lab) serving(count int) diagnose.Diagnosis {
	l.t.Helper()
	var d diagnose.Diagnosis
	for range wait.Attempts() {
		d = l.diagnose()
		n := 0
		for _, m := range d.Members {
			if m.State == cluster.StateServing {
				n++
			}
		}
		if n == count {
			return d
		}
	}
	l.t.Fatalf("want %d serving members, got %s %v", count, d.Scenario, d.Members)
	return d
}

// healthy waits for a healthy diagnosis. The first attempts may fail because members that have just
// started lack some files, or because the test host or its disk is busy.
func (l *lab) healthy() {
	l.t.Helper()
	var d diagnose.Diagnosis
	for range wait.Attempts() {
		if d = l.diagnose(); d.Scenario == diagnose.Healthy && len(seriousFindings(d)) == 0 {
			return
		}
	}
	l.t.Fatalf("not healthy: %s %v %v %v", d.Scenario, d.Unknown, d.Unjudged, codesOf(d))
}

// Members get expired or not yet valid certificates: first one member, then all three.
func TestIntegrationCertificates(t *testing.T) {
	t.Parallel()
	l, ca := newTLSLab(t)
	for _, m := range l.cfg.Members {
		l.start(m.Name, l.tls(m.Name)...)
	}
	l.healthy()
	// The peer certificate expires, but existing connections keep working.
	l.certify(ca, "m3", "peer", -2*time.Hour, -time.Hour)
	d := l.wantFinding(rules.CertExpired, rules.CertNotYetValid)
	if d.Level.Data != diagnose.D0 || d.Scenario == diagnose.Healthy {
		t.Errorf("an expired peer certificate that open connections hide: %s %s", d.Scenario, d.Level)
	}
	// A restart exposes the problem.
	l.kill("m3")
	l.start("m3", l.tls("m3")...)
	d = l.serving(2)
	if d.Scenario != diagnose.CertsExpired || d.Cause == nil || d.Cause.Code != rules.CertExpired {
		t.Errorf("a member that its peers reject: %s, cause %+v", d.Scenario, d.Cause)
	}
	// A certificate that is not valid yet causes the same TLS alert.
	l.certify(ca, "m3", "peer", time.Hour, 24*time.Hour)
	l.wantFinding(rules.CertNotYetValid, rules.CertExpired)
	// All certificates expire. The outage is total, but the data is intact, so no restore is advised.
	for _, n := range []string{"m1", "m2", "m3"} {
		l.certify(ca, n, "peer", -2*time.Hour, -time.Hour)
		l.certify(ca, n, "server", -2*time.Hour, -time.Hour)
	}
	l.kill("m1", "m2", "m3")
	for _, n := range []string{"m1", "m2", "m3"} {
		l.start(n, l.tls(n)...)
	}
	d = l.withVariant("all").wantFinding(rules.CertExpired)
	if d.Scenario != diagnose.CertsExpired || d.Level.Data != diagnose.D0 {
		t.Errorf("all expired: %s %s", d.Scenario, d.Level)
	}
	// New certificates fix it without a restart.
	for _, n := range []string{"m1", "m2", "m3"} {
		l.certify(ca, n, "peer", -time.Hour, 24*365*time.Hour)
		l.certify(ca, n, "server", -time.Hour, 24*365*time.Hour)
	}
	l.healthy()
	// A member's peer certificate is issued by another CA.
	strange, err := pki.NewAuthority("another", time.Now())
	l.must(err)
	l.certify(strange, "m3", "peer", -time.Hour, 24*365*time.Hour)
	l.wantFinding(rules.CertNotIssuedByCA, rules.CertExpired)
	l.certify(ca, "m3", "peer", -time.Hour, 24*365*time.Hour)
	// A certificate expires soon. Then a new one is issued at a path that the member does not use.
	l.certify(ca, "m3", "peer", -time.Hour, 10*24*time.Hour)
	l.wantFinding(rules.CertExpiring)
	l.certify(ca, "m3", "peer", -time.Hour, 24*365*time.Hour)
	m3 := &l.cfg.Members[2]
	m3.Certificates.Server = l.file("m3-new-server.crt")
	l.certify(ca, "m3-new", "server", -time.Hour, 24*365*time.Hour)
	l.wantFinding(rules.ServesOldCert)
	m3.Certificates.Server = l.file("m3-server.crt")
	// A member trusts a different CA from the others.
	l.switchCA("m3", strange)
	l.wantFinding(rules.EtcdCADiffers, rules.CertNotIssuedByCA)
	m3.Certificates.CA, m3.Certificates.PeerCA = l.file("ca.crt"), l.file("ca.crt")
	l.certify(ca, "m3", "peer", -time.Hour, 24*365*time.Hour)
	l.certify(ca, "m3", "server", -time.Hour, 24*365*time.Hour)
	l.kill("m3")
	l.start("m3", l.tls("m3")...)
	l.healthy()
	// The member cannot start: first a certificate is missing, then the key does not match.
	l.kill("m3")
	l.must(os.Truncate(m3.Run.Process.Log, 0))
	l.startAsConfigured("m3", append(l.tls("m3"), "--peer-cert-file="+l.file("nowhere.crt"))...)
	l.awaitExit("m3")
	l.withVariant("missing").wantFinding(rules.EtcdTLSFile, rules.AlreadyBootstrapped)
	l.must(os.Truncate(m3.Run.Process.Log, 0))
	l.startAsConfigured("m3", append(l.tls("m3"), "--key-file="+l.file("m2-server.key"))...)
	l.awaitExit("m3")
	if d = l.wantFinding(rules.EtcdTLSFile, rules.CertNotIssuedByCA); d.Scenario != diagnose.Degraded {
		t.Errorf("a key of another certificate: %s", d.Scenario)
	}
	l.kill("m3")
	l.start("m3", l.tls("m3")...)
	l.healthy()
	// The CA expires. An expired CA next to a valid one is harmless.
	ended, err := pki.NewAuthority("etcd-ca", time.Now().AddDate(-11, 0, 0))
	l.must(err)
	l.must(os.WriteFile(l.file("ca.crt"), append(ended.Certificate(), ca.Certificate()...), 0o600))
	l.healthy()
	l.must(os.WriteFile(l.file("ca.crt"), ended.Certificate(), 0o600))
	l.wantFinding(rules.CAExpired)
}

// switchCA restarts a member with certificates from another CA, which it also trusts.
func (l *lab) switchCA(n string, ca *pki.Authority) {
	l.t.Helper()
	l.must(pki.WriteFile(l.file(n+"-ca.crt"), ca.Certificate()))
	for i := range l.cfg.Members {
		if m := &l.cfg.Members[i]; m.Name == n {
			m.Certificates.CA, m.Certificates.PeerCA = l.file(n+"-ca.crt"), l.file(n+"-ca.crt")
		}
	}
	l.certify(ca, n, "peer", -time.Hour, 24*365*time.Hour)
	l.certify(ca, n, "server", -time.Hour, 24*365*time.Hour)
	l.kill(n)
	l.start(n, append(l.tls(n), "--trusted-ca-file="+l.file(n+"-ca.crt"), "--peer-trusted-ca-file="+l.file(n+"-ca.crt"))...)
}

// The members connect to each other at an address that their certificates do not include.
// The rule ignores loopback addresses, so the test adds another one in its own network namespace.
func TestIntegrationCertificateNames(t *testing.T) {
	etcds.Path(t, etcds.V3_7) // building it needs the network
	if !systemd.Inside(t) {
		return
	}
	const own = "192.0.2.1"
	if out, err := exec.Command("ip", "address", "add", own+"/32", "dev", "lo").CombinedOutput(); err != nil {
		t.Fatalf("add the address: %v: %s", err, out)
	}
	l, _ := newTLSLab(t)
	for i := range l.cfg.Members {
		m := &l.cfg.Members[i]
		m.PeerURLs[0] = strings.Replace(m.PeerURLs[0], "127.0.0.1", own, 1)
	}
	for _, m := range l.cfg.Members {
		l.start(m.Name, l.tls(m.Name)...)
	}
	l.eventually(rules.CertWrongName)
}

// A real snapshot is damaged in each way that has been seen in practice.
func TestIntegrationBackups(t *testing.T) {
	t.Parallel()
	l := newLab(t).up()
	l.put("m1", 20)
	place := l.file("backups")
	l.must(os.Mkdir(place, 0o700))
	good := l.file("good.db")
	if out, err := l.ctl("m1", "snapshot", "save", good); err != nil {
		t.Fatal(out)
	}
	whole, err := os.ReadFile(good)
	l.must(err)
	l.cfg.Snapshots = []cluster.SnapshotPlace{{Host: "m1", Path: place}}
	flipped := append([]byte{}, whole...)
	flipped[len(flipped)/2] ^= 0xff
	for _, c := range []struct {
		name string
		file []byte
		want rules.Code
	}{
		{"whole", whole, ""},
		{"cut off", whole[:len(whole)-1000], rules.BackupUnusable},
		{"half", whole[:len(whole)/2/4096*4096], rules.BackupUnusable},
		{"flipped", flipped, rules.BackupUnusable},
		{"empty", nil, rules.BackupUnusable},
		{"text", []byte("not a snapshot"), rules.BackupUnusable},
		{"without digest", whole[:len(whole)-32], rules.BackupNoDigest},
	} {
		path := filepath.Join(place, "s.db")
		l.must(os.WriteFile(path, c.file, 0o600))
		facts := l.facts()
		d := diagnose.Diagnose(facts)
		got, count, unproven := rules.Code(""), 0, false
		for _, f := range d.Findings {
			switch {
			case f.Code == rules.BackupNeverProven:
				unproven = true
			case strings.HasPrefix(string(f.Code), "backup-") && f.Code != rules.BackupNone:
				got, count = f.Code, count+1
			}
		}
		if got != c.want || count > 1 || unproven != (c.want == "") { // only a usable backup is reported as never verified
			t.Errorf("%s: %v, want %q", c.name, d.Findings, c.want)
		}
		if c.want != "" {
			l.keep(c.want, causeOf(d), facts)
		}
		for _, k := range d.Candidates {
			if k.Kind == selection.FromSnapshot && ((k.Integrity == selection.Intact) != (c.want == "") || (k.Integrity == selection.Partial) != (c.want == rules.BackupNoDigest)) {
				t.Errorf("%s: the candidate is %s", c.name, k.Integrity)
			}
		}
	}
	path := filepath.Join(place, "s.db")
	l.must(os.WriteFile(path, whole, 0o600))
	old := time.Now().Add(-14 * 24 * time.Hour)
	l.must(os.Chtimes(path, old, old))
	l.wantFinding(rules.BackupStale)
	other := newLab(t)
	other.cfg.Members[0].Name = "stranger"
	other.cfg.Members[0].DataDir = filepath.Join(other.dir, "stranger")
	other.cfg.Members = other.cfg.Members[:1]
	other.start("stranger")
	other.await("stranger")
	if out, err := other.ctl("stranger", "snapshot", "save", other.dir+"/x.db"); err != nil {
		t.Fatal(out)
	}
	foreign, err := os.ReadFile(other.dir + "/x.db")
	l.must(err)
	l.must(os.WriteFile(path, foreign, 0o600))
	l.wantFinding(rules.BackupOtherCluster)
}
