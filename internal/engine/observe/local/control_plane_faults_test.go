package local

import (
	"context"
	"crypto/rand"
	"crypto/rsa"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/pki"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/test/captured"
	"github.com/salvor-project/salvor/test/ports"
)

// checkHangAndDown freezes the API server, and then kills it.
func (c *controlPlane) checkHangAndDown() {
	c.t.Helper()
	if err := c.procs["kube-apiserver"].Process.Signal(syscall.SIGSTOP); err != nil {
		c.t.Fatal(err)
	}
	c.waitForAPI("an API server that hangs", func(a cluster.APIServer) bool { return a.Layer == cluster.LayerTCP })
	c.capture(rules.APIHangs, rules.APIHangs)
	c.kill("kube-apiserver")
	c.waitForAPI("no API server", func(a cluster.APIServer) bool { return a.Layer == cluster.LayerNone })
	c.capture(rules.APIDown, rules.APIDown)
}

// checkWrongBackend points a kubeconfig at another API server, which is not ready and whose CA has the
// same name.
func (c *controlPlane) checkWrongBackend() {
	c.t.Helper()
	now, port := time.Now(), ports.Free(c.t)
	stranger := fakeHost{localHost: c.localHost, t: c.t, ca: newCA(c.t)}
	p := stranger.issue("kube-apiserver", now.Add(-time.Hour), now.Add(year))
	c.write("/etc/kubernetes/other/apiserver.crt", p.Cert)
	c.write("/etc/kubernetes/other/apiserver.key", p.Key)
	c.run("other", "/tmp/other.log", c.program, c.flags(port, "--tls-cert-file=/etc/kubernetes/other/apiserver.crt", "--tls-private-key-file=/etc/kubernetes/other/apiserver.key")...)
	c.kubeconfig("controller-manager", fmt.Sprintf("https://127.0.0.1:%d", port), c.issue("controller-manager", now.Add(-time.Hour), now.Add(year)))
	c.waitForAPI("an API server behind the address", func(cluster.APIServer) bool {
		return slices.ContainsFunc(c.observeNode(context.Background()).APIServers, func(a cluster.APIServer) bool { return !a.Direct && a.Ready.OK && !a.Ready.Value.OK })
	})
	c.captureAs(captured.Fixture{Code: rules.BalancerUnready, Cause: rules.BalancerUnready, Also: []rules.Code{rules.BalancerOther}, Facts: c.clusterFacts("")})
	c.kill("other")
	c.kubeconfig("controller-manager", fmt.Sprintf("https://127.0.0.1:%d", c.port), c.issue("controller-manager", now.Add(-time.Hour), now.Add(year)))
}

// checkBrokenFiles breaks the files of a host with a running API server in ways that operators do, and
// repairs each one afterwards.
func (c *controlPlane) checkBrokenFiles() {
	c.t.Helper()
	now := time.Now()
	until := func(role string, end time.Time) pki.Pair { return c.issue(role, now.Add(-2*time.Hour), end) }
	show := func(code rules.Code, also ...rules.Code) {
		c.t.Helper()
		c.captureAs(captured.Fixture{Code: code, Cause: code, Also: also, Facts: c.clusterFacts("")})
	}
	// kubeadm's certificates all expire on the same day. Those on the other host were renewed.
	other := c.addHost("cp-2")
	undo := c.replaceCertificates(map[string]pki.Pair{"apiserver-etcd-client": until("x", now.Add(-time.Hour)), "apiserver-kubelet-client": until("x", now.Add(-time.Hour)), "front-proxy-client": until("x", now.Add(-time.Hour))})
	for _, name := range []string{"controller-manager", "scheduler"} {
		c.kubeconfig(name, "https://10.0.0.100:6443", until(name, now.Add(-time.Hour)))
	}
	c.captureAs(captured.Fixture{Code: rules.APIEtcdClientExpired, Cause: rules.APIEtcdClientExpired,
		Also: []rules.Code{rules.APIClientExpired, rules.FrontProxyExpired, rules.KubeconfigExpired, rules.RenewalPartial}, Facts: c.clusterFacts("", other)})
	undo()
	for _, name := range []string{"controller-manager", "scheduler"} {
		c.kubeconfig(name, "https://10.0.0.100:6443", until(name, now.Add(365*24*time.Hour)))
	}
	undo = c.replaceCertificates(map[string]pki.Pair{"front-proxy-client": until("x", now.Add(10*24*time.Hour)), "apiserver-kubelet-client": c.issue("x", now.Add(time.Hour), now.Add(24*365*time.Hour))})
	show(rules.KubeCertNotYetValid, rules.KubeCertExpiring)
	undo()
	// A certificate was copied without its key, so the API server keeps serving the old one.
	undo = c.replaceCertificates(map[string]pki.Pair{"apiserver": {Cert: until("kube-apiserver", now.Add(365*24*time.Hour)).Cert}})
	show(rules.CertKeyMismatch, rules.APIServesOldCert)
	undo()
	// A mismatched key pair, and a kubeconfig from another cluster.
	pub := c.content("pki/sa.pub")
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		c.t.Fatal(err)
	}
	own := c.content("pki/sa.key")
	c.serviceAccount(key, &key.PublicKey)
	c.write("/etc/kubernetes/pki/sa.key", own)
	stranger := fakeHost{localHost: c.localHost, t: c.t, ca: newNamedCA(c.t, "kubernetes")}
	stranger.kubeconfig("scheduler", "https://10.0.0.100:6443", stranger.issue("scheduler", now.Add(-time.Hour), now.Add(365*24*time.Hour)))
	show(rules.SAKeyPairBroken, rules.KubeconfigOtherCA)
	c.write("/etc/kubernetes/pki/sa.pub", pub)
	c.kubeconfig("scheduler", "https://10.0.0.100:6443", until("scheduler", now.Add(365*24*time.Hour)))
	// Control plane hosts that were set up independently.
	other.write("/etc/kubernetes/enc/encryption.yaml", []byte(strings.Replace(encryptionYAML, "YWFh", "YmFh", 1)))
	other.write("/etc/kubernetes/pki/etcd/ca.crt", stranger.ca.Certificate())
	c.captureAs(captured.Fixture{Code: rules.EtcdCADiffers, Cause: rules.EtcdCADiffers, Also: []rules.Code{rules.EncryptionDiffers}, Facts: c.clusterFacts("", other)})
	c.checkMissingFiles(show)
}

// checkMissingFiles removes a file that a manifest refers to, and disables a pod as Salvor does.
func (c *controlPlane) checkMissingFiles(show func(rules.Code, ...rules.Code)) {
	c.t.Helper()
	c.rename("/etc/kubernetes/enc/encryption.yaml", "/etc/kubernetes/enc/gone")
	show(rules.ManifestFiles)
	c.rename("/etc/kubernetes/enc/gone", "/etc/kubernetes/enc/encryption.yaml")
	c.write("/etc/kubernetes/manifests.salvor/.keep", nil)
	c.rename("/etc/kubernetes/manifests/kube-scheduler.yaml", "/etc/kubernetes/manifests.salvor/kube-scheduler.yaml")
	show(rules.LeftDisabled)
	c.rename("/etc/kubernetes/manifests.salvor/kube-scheduler.yaml", "/etc/kubernetes/manifests/kube-scheduler.yaml")
}

// replaceCertificates overwrites certificates, and their keys if given. It returns a function that
// restores the old files.
func (c *controlPlane) replaceCertificates(all map[string]pki.Pair) (undo func()) {
	c.t.Helper()
	old := map[string][]byte{}
	for name, p := range all {
		for path, b := range map[string][]byte{"pki/" + name + ".crt": p.Cert, "pki/" + name + ".key": p.Key} {
			if len(b) > 0 {
				old[path] = c.content(path)
				c.write("/etc/kubernetes/"+path, b)
			}
		}
	}
	return func() {
		for path, b := range old {
			c.write("/etc/kubernetes/"+path, b)
		}
	}
}

func (c *controlPlane) content(path string) []byte {
	c.t.Helper()
	b, err := os.ReadFile(filepath.Join(c.root, "etc/kubernetes", path))
	if err != nil {
		c.t.Fatal(err)
	}
	return b
}

// addHost returns another control plane host of the same cluster, which uses this host's API server.
func (c *controlPlane) addHost(name string) fakeHost {
	c.t.Helper()
	b := newFakeHost(c.t, c.ca)
	b.host, b.probeAPI = name, true
	b.cfg.Hosts, b.cfg.Members = []cluster.Host{{Name: name, Via: cluster.ViaSSH}}, nil
	for _, f := range []string{"pki/sa.pub", "pki/sa.key", "manifests/kube-apiserver.yaml", "admin.conf", "controller-manager.conf", "scheduler.conf"} {
		b.write("/etc/kubernetes/"+f, c.content(f))
	}
	c.otherHosts = append(c.otherHosts, b)
	return b
}
