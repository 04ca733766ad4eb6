package certs

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

const day = 24 * time.Hour

// TestDecide checks that exactly the expired certificates are renewed.
func TestDecide(t *testing.T) {
	now := time.Now()
	m := newTestHost(t, now.Add(-400*day), now.Add(-day))
	m.pair("etcd-ca", "srv/pki/etcd/server", "cp-1", true, now.Add(-day), now.Add(300*day)) // renewed already
	l := m.list()
	d := Decide([]HostReport{{Host: "cp-1", List: &l}, {Host: "cp-2", Why: "no route"}}, 30*day)
	if len(d.Refusals)+len(d.Skipped) > 0 || len(d.Tasks) != 1 || d.Tasks[0].Host != "cp-1" || d.Tasks[0].From != "" {
		t.Fatalf("got %+v", d)
	}
	var paths []string
	for _, f := range d.Tasks[0].Files {
		paths = append(paths, f.Path)
		if f.SignerKey == "" || (f.Key == "") != (filepath.Ext(f.Path) == ".conf") {
			t.Errorf("renewal of %s: %+v", f.Path, f)
		}
	}
	want := []string{"/etc/kubernetes/admin.conf", "/etc/kubernetes/controller-manager.conf", "/srv/pki/apiserver-etcd-client.crt", "/srv/pki/apiserver-kubelet-client.crt",
		"/srv/pki/apiserver.crt", "/srv/pki/etcd/healthcheck-client.crt", "/srv/pki/front-proxy-client.crt", "/var/lib/kubelet/pki/kubelet-client-2026-01-01-00-00-00.pem"}
	if !slices.Equal(paths, want) {
		t.Errorf("renewed: %q\nwant     %q", paths, want)
	}
	if want := []string{"kube-controller-manager", "kubelet"}; !slices.Equal(d.Tasks[0].Restart, want) {
		t.Errorf("restart %q, want %q", d.Tasks[0].Restart, want)
	}
	l.Unread = []Unread{{Path: "/srv/pki/apiserver.crt", Why: "file does not exist"}}
	if d := Decide([]HostReport{{Host: "cp-1", List: &l}}, 0); len(d.Refusals) > 0 || len(d.Tasks) != 1 || len(d.Skipped) != 1 {
		t.Errorf("with a missing file: got %+v, want one task and one skipped file", d)
	}
}

// A worker does not have the CA's key, so a control plane host signs for it.
func TestDecideForAWorker(t *testing.T) {
	now := time.Now()
	plane, worker := newTestHost(t, now.Add(-400*day), now.Add(300*day)), newTestHost(t, now.Add(-400*day), now.Add(300*day))
	worker.cas = plane.cas
	ca, err := os.ReadFile(filepath.Join(plane.root, "srv/pki/ca.crt"))
	if err != nil {
		t.Fatal(err)
	}
	for _, dir := range []string{"srv", "etc/kubernetes/manifests", "etc/kubernetes/manifests.salvor", "etc/kubernetes/admin.conf", "etc/kubernetes/controller-manager.conf"} {
		if err := os.RemoveAll(filepath.Join(worker.root, dir)); err != nil {
			t.Fatal(err)
		}
	}
	worker.write("srv/pki/ca.crt", ca)
	cert, key := worker.leaf("kubernetes", "system:node:w-1", []string{"system:nodes"}, false, now.Add(-400*day), now.Add(-day))
	worker.write("var/lib/kubelet/pki/kubelet-client-2026-01-01-00-00-00.pem", cert, key)
	a, b := plane.list(), worker.list()
	d := Decide([]HostReport{{Host: "w-1", List: &b}, {Host: "cp-1", List: &a}}, 30*day)
	if len(d.Refusals) > 0 || len(d.Tasks) != 1 || d.Tasks[0].Host != "w-1" || d.Tasks[0].From != "cp-1" || len(d.Tasks[0].Files) != 1 || d.Tasks[0].Files[0].SignerKey != "/srv/pki/ca.key" {
		t.Errorf("got %+v", d)
	}
}

// Nothing is renewed if a renewal would be useless or harmful.
func TestDecideRefuses(t *testing.T) {
	now := time.Now()
	for name, k := range map[string]struct {
		from, to time.Time
		change   func(*testHost, *HostReport)
		want     Reason
	}{
		"a wrong clock":                 {now.Add(-400 * day), now.Add(-day), func(_ *testHost, m *HostReport) { m.Behind = cluster.Duration(-time.Hour) }, WrongClock},
		"a clock that hides the expiry": {now.Add(-400 * day), now.Add(day), func(_ *testHost, m *HostReport) { m.Behind = cluster.Duration(48 * time.Hour) }, WrongClock},
		"not yet valid":                 {now.Add(day), now.Add(400 * day), nil, NotYet},
		"an expired CA":                 {now.Add(-400 * day), now.Add(-day), func(_ *testHost, m *HostReport) { m.At = now.AddDate(20, 0, 0) }, CAExpired},
		"an external CA": {now.Add(-400 * day), now.Add(-day), func(m *testHost, l *HostReport) {
			if err := os.Remove(filepath.Join(m.root, "srv/pki/ca.key")); err != nil {
				m.Fatal(err)
			}
			*l.List = m.list()
		}, NoKey},
		"not root": {now.Add(-400 * day), now.Add(-day), func(_ *testHost, m *HostReport) { m.Unread = []Unread{{Path: "/x", Why: "run as root", Denied: true}} }, Denied},
	} {
		m := newTestHost(t, k.from, k.to)
		l := m.list()
		host := HostReport{Host: "cp-1", List: &l}
		if k.change != nil {
			k.change(m, &host)
		}
		d := Decide([]HostReport{host}, 0)
		if len(d.Refusals) == 0 || d.Refusals[0].Reason != k.want || len(d.Tasks) > 0 {
			t.Errorf("%s: got %+v, want refusal %q and no tasks", name, d, k.want)
			continue
		}
		for _, l := range []i18n.Language{i18n.English, i18n.Chinese} {
			if text := d.Refusals[0].Text().In(l); !strings.Contains(text, "cp-1") || strings.Contains(text, "%!") || strings.Contains(text, "certs.refused") {
				t.Errorf("%s: got message %q, want a rendered one that names the host", name, text)
			}
		}
	}
}

// Certificates that do not belong to the control plane are not renewed, and do not block the renewal.
func TestDecideSkipsUnrelatedCertificates(t *testing.T) {
	now := time.Now()
	ended := cluster.Certificate{NotBefore: now.Add(-400 * day), NotAfter: now.Add(-day), Use: useClient}
	one := func(source string, change func(*Certificate)) Certificate {
		c := Certificate{Certificate: ended, Key: source + ".key", SignerPublicKey: "gone"}
		c.Source = source
		if change != nil {
			change(&c)
		}
		return c
	}
	for name, k := range map[string]struct {
		c    Certificate
		want Reason
	}{
		"an old copy":                 {one("/etc/kubernetes/pki/old.crt", nil), Foreign},
		"a user's kubeconfig":         {one("/home/x/.kube/config", func(c *Certificate) { c.Embedded = true }), Foreign},
		"self-signed by a webhook":    {one("/srv/hook.crt", func(c *Certificate) { c.SelfSigned = true }), Foreign},
		"a certificate without a key": {one("/srv/copy.crt", func(c *Certificate) { c.SelfSigned, c.Key = true, "" }), Keyless},
		"used by a component":         {one("/srv/api.crt", func(c *Certificate) { c.Users = []User{{Program: programAPIServer}} }), ""},
	} {
		d := Decide([]HostReport{{Host: "cp-1", List: &List{At: now, Certificates: []Certificate{k.c}}}}, 0)
		if k.want == "" {
			if len(d.Refusals) != 1 || d.Refusals[0].Reason != NoKey {
				t.Errorf("%s: got %+v, want a NoKey refusal", name, d)
			}
			continue
		}
		if len(d.Refusals)+len(d.Tasks) > 0 || len(d.Skipped) != 1 || d.Skipped[0].Reason != k.want {
			t.Errorf("%s: got %+v, want it skipped as %q", name, d, k.want)
		}
	}
}
