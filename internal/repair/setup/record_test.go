package setup

import (
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/pki"
)

const kubeletConfig = "/var/lib/kubelet/config.yaml"

func write(t *testing.T, h Host, name, text string) {
	t.Helper()
	if err := errors.Join(os.MkdirAll(filepath.Dir(h.Path(name)), 0o700), os.WriteFile(h.Path(name), []byte(text), 0o600)); err != nil {
		t.Fatal(err)
	}
}

func TestOnlyWhatHasStartedAndRunIsGood(t *testing.T) {
	h, begin := Host{Root: t.TempDir()}, time.Now()
	write(t, h, "/etc/systemd/system/kubelet.service", "[Service]\nExecStart=/usr/bin/kubelet --config="+kubeletConfig+"\n")
	write(t, h, kubeletConfig, "maxPods: 110\n")
	// Each check sees a kubelet that started at the first time, and works at the second.
	check := func(started, now time.Duration, want ...string) {
		t.Helper()
		programs := []cluster.Program{{Name: "kubelet", Unit: "kubelet", Since: begin.Add(started)}}
		updateErr := h.Update(t.Context(), programs, begin.Add(now))
		r, err := h.Load()
		var got []string
		for _, c := range h.Changes(t.Context(), r, programs) {
			got = append(got, c.Kind+" "+filepath.Base(c.Name))
		}
		if slices.Sort(got); errors.Join(updateErr, err) != nil || !slices.Equal(got, want) {
			t.Fatalf("got the changes %q, %v; want %q", got, errors.Join(updateErr, err), want)
		}
	}
	check(time.Hour, time.Hour)
	write(t, h, kubeletConfig, "maxPods: lots\n")
	write(t, h, "/etc/systemd/system/kubelet.service.d/20-extra.conf", "[Service]\n")
	write(t, h, "/proc/swaps", "Filename\n/swap.img file\n")
	all := []string{"changed config.yaml", "changed swap", "created 20-extra.conf"}
	check(-time.Hour, 2*time.Hour, all...)
	check(3*time.Hour, 3*time.Hour+time.Minute, all...)
	check(3*time.Hour, 4*time.Hour)
	if err := os.Remove(h.Path(kubeletConfig)); err != nil {
		t.Fatal(err)
	}
	check(-time.Hour, 5*time.Hour, "deleted config.yaml")
	if mode := h.File(cluster.Host{}.LastGoodPath()).Mode; mode != 0o600 {
		t.Errorf("the record has the mode %s, want 0600", mode)
	}
}

func TestFirstRecordOmitsUnreadEdits(t *testing.T) {
	h := Host{Root: t.TempDir()}
	write(t, h, "/etc/containerd/config.toml", "broken at the next start")
	err := h.Update(t.Context(), []cluster.Program{{Name: "containerd", Since: time.Now().Add(-time.Hour)}}, time.Now())
	if r, _ := h.Load(); err != nil || len(r.Programs["containerd"]) != 1 || !r.Programs["containerd"][0].Unknown {
		t.Errorf("got %+v, %v; want the file without a good version", r, err)
	}
}

func TestRecordFormats(t *testing.T) {
	h, path := Host{Root: t.TempDir()}, cluster.Host{}.LastGoodPath()
	write(t, h, path, `{"format":1,"updated":"2027-01-01T00:00:00Z","programs":{"kubelet":[{"name":"/etc/hosts","data":"YQ==","mode":420,"uid":1,"gid":2}]}}`)
	want := Item{Data: []byte("a"), Mode: 0o644, UID: 1, GID: 2}
	if r, err := h.Load(); err != nil || r.Programs["kubelet"][0].Digest() != want.Digest() {
		t.Errorf("format 1: got %+v, %v; want %+v", r, err, want)
	}
	write(t, h, path, `{"format":2}`)
	if err := h.Update(t.Context(), nil, time.Now()); err == nil {
		t.Error("a record of a newer version was replaced")
	}
}

func TestDiffHasNoSecrets(t *testing.T) {
	const secret = "c2VjcmV0c2VjcmV0c2VjcmV0"
	for name, text := range map[string]string{
		"/pki/tokens.csv":  secret + ",admin,1",
		"/pki/enc.yaml":    "kind: EncryptionConfiguration\nkeys: [{name: k, secrt: " + secret + "}]",
		"/admin.conf":      "    client-key-data: " + secret + "\n" + secret,
		"/pod.yaml":        "env:\n- name: LOGIN\n  value: " + secret,
		"/k3s/config.yaml": "token: " + secret,
		"/keepalived.conf": "auth_pass " + secret,
	} {
		if c := Diff(Item{Name: name}, Item{Name: name, Data: []byte(text)}); strings.Contains(fmt.Sprint(c), secret) {
			t.Errorf("%s: the diff shows the secret: %v", name, c)
		}
	}
}

func TestDiffShowsWhatChanged(t *testing.T) {
	ca, err := pki.NewAuthority("kubernetes", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	pair, err := ca.Issue(pki.Request{Use: pki.Server, CommonName: "kube-apiserver", Hosts: []string{"lb", "10.0.0.1"}, NotAfter: time.Date(2030, 1, 2, 3, 4, 5, 0, time.UTC)})
	if err != nil {
		t.Fatal(err)
	}
	const certificate = `+ subject="CN=kube-apiserver" names="lb,10.0.0.1" issuer="CN=kubernetes" expires=2030-01-02T03:04:05Z key=`
	for _, c := range []struct{ name, from, to, want string }{
		{"/flags.env", "# a\nARGS=\"--v=2 --node-ip=a\"\n", "# a\nARGS=\"--v=2 --cni a --node-ip=a\"\n", "2 + --cni a;"},
		{"/flags.env", `ARGS="--v=2 --x=1"`, `ARGS="--v=3 --x=1"`, "1 - --v=2;1 + --v=3;"},
		{"/pod.yaml", "- --v=2\n", "  - --v=2\n", "1 - - --v=2;1 +   - --v=2;"},
		{"/apiserver.crt", "", string(pair.Cert), "1 " + certificate},
		{"/apiserver.key", "", string(pair.Key), "1 + key="},
		{"/admin.conf", " client-certificate-data: a\n", " client-certificate-data: " + base64.StdEncoding.EncodeToString(pair.Cert) + "\n", "2 " + certificate},
	} {
		got := ""
		for _, l := range Diff(Item{Name: c.name, Data: []byte(c.from)}, Item{Name: c.name, Data: []byte(c.to)}).Lines {
			got += fmt.Sprintf("%d %s %s;", l.Number, l.Op, l.Text)
		}
		if !strings.HasPrefix(got, c.want) || strings.Count(got, ";") != max(1, strings.Count(c.want, ";")) {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

// A program that cannot load a new certificate goes on with the old one.
func TestReloadedCertificateIsGoodOnceItHasWorked(t *testing.T) {
	const certificate, key = "/pki/server.crt", "/pki/server.key"
	h := Host{Root: t.TempDir()}
	ca, err := pki.NewAuthority("etcd", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	issue := func(files ...string) {
		pair, err := ca.Issue(pki.Request{Use: pki.Server, CommonName: "etcd", NotAfter: time.Now().AddDate(1, 0, 0)})
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range files {
			write(t, h, name, string(map[string][]byte{certificate: pair.Cert, key: pair.Key}[name]))
		}
	}
	write(t, h, "/etc/systemd/system/etcd.service", "[Service]\nExecStart=/usr/bin/etcd --cert-file="+certificate+" --key-file="+key+"\n")
	programs := []cluster.Program{{Name: "etcd", Unit: "etcd", Since: time.Now().Add(-time.Hour)}}
	for _, c := range []struct {
		files   []string
		after   time.Duration
		changes int
	}{{[]string{certificate, key}, 0, 0}, {[]string{certificate, key}, time.Minute, 2}, {nil, TrialPeriod, 0}, {[]string{certificate}, time.Hour, 1}} {
		issue(c.files...)
		updateErr := h.Update(t.Context(), programs, time.Now().Add(c.after))
		r, err := h.Load()
		if got := h.Changes(t.Context(), r, programs); errors.Join(updateErr, err) != nil || len(got) != c.changes {
			t.Fatalf("%s after writing %q: got the changes %v, %v; want %d", c.after, c.files, got, errors.Join(updateErr, err), c.changes)
		}
	}
}

func TestRetiredEndpointUnitLeavesTheRecord(t *testing.T) {
	for boot, wantKept := range map[string]bool{"enabled": true, "disabled": false, "masked": false} {
		h := Host{Root: t.TempDir(), Name: "h", Config: cluster.Config{Hosts: []cluster.Host{{Name: "h", StateDir: "/state"}}}}
		err := errors.Join(h.edit(time.Now(), func(r *Record) { r.Programs["keepalived"] = []Item{{Name: keepalivedConfig}} }),
			h.Update(t.Context(), []cluster.Program{{Name: "keepalived", Link: cluster.LinkEndpoint, Unit: "keepalived", Boot: boot}}, time.Now()))
		if r, _ := h.Load(); err != nil || (len(r.Programs) > 0) != wantKept {
			t.Errorf("%s: got %v, %v; want it kept: %t", boot, r.Programs, err, wantKept)
		}
	}
}
