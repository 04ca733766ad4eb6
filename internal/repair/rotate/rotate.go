package rotate

import (
	"bytes"
	"cmp"
	"crypto/x509"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/repair/certs"
)

// Change is a sequence of stages. Each must have taken effect before the next is applied.
type Change struct {
	Stages []Stage
	// Old are the CAs that Bundle replaces in the cluster's objects.
	Old    []*x509.Certificate
	Bundle []byte
	// Since is when the rotation being completed was prepared.
	Since    time.Time
	Warnings []i18n.Text
}

func (c *Change) addStages(all []*HostFiles, changes ...func(*HostFiles) error) error {
	for _, change := range changes {
		s, err := applyStage(all, change)
		if err != nil {
			return err
		}
		c.Stages = append(c.Stages, s)
	}
	return nil
}

// agreedControlPlane returns the first host with an API server, after checking that a file is
// identical on all such hosts.
func agreedControlPlane(all []*HostFiles, file func(*HostFiles) string) (first *HostFiles, err error) {
	for _, m := range all {
		if file(m) == "" {
			continue
		}
		first = cmp.Or(first, m)
		if !bytes.Equal(m.file(file(m)).Data, first.file(file(first)).Data) {
			return nil, i18n.Errorf("%s differs between %s and %s: finish the case that changed it (`salvor case list`)", file(m), first.Host, m.Host)
		}
	}
	if first == nil {
		return nil, i18n.Errorf("no host has an API server with its CA and keys")
	}
	return first, nil
}

func clusterCA(m *HostFiles) string { return m.CA }

// nextCAPath returns the path, without extension, of the files with only the new CA. The controller manager
// needs a file with exactly one certificate (kubernetes pkg/controller/certificates/signer/ca_provider.go).
func (m *HostFiles) nextCAPath() string { return filepath.Join(filepath.Dir(m.CA), "ca-next") }

// signWith points the controller manager's signing flags at other files in the same directory.
func (m *HostFiles) signWith(cert, key string) error {
	text := m.file(m.Manifest).Data
	for flag, path := range map[string]string{"cert": cert, "key": key} {
		at := regexp.MustCompile(`(--cluster-signing-` + flag + `-file=\S*/)[\w.-]+`)
		if !at.Match(text) {
			return i18n.Errorf("the controller manager is not a static pod with --cluster-signing-%s-file", flag)
		}
		text = at.ReplaceAll(text, []byte("${1}"+filepath.Base(path)))
	}
	m.set(m.Manifest, text)
	return nil
}

// PrepareCA makes all components trust a new CA in addition to the old one, and then reissues the
// client certificates from the new CA.
func PrepareCA(all []*HostFiles, now time.Time) (c Change, err error) {
	first, err := agreedControlPlane(all, clusterCA)
	if err != nil {
		return c, err
	}
	if c.Old = parseCAs(first.file(first.CA).Data); len(c.Old) != 1 {
		return c, i18n.Errorf("%s contains %d {CA|CAs}, expected one; if a rotation is already prepared, run `salvor cluster certs rotate-ca complete`", first.CA, len(c.Old))
	}
	ca, err := certs.NewCA(c.Old[0], now)
	if err != nil {
		return c, err
	}
	signer, err := certs.NewSigner(ca.Cert, ca.Key)
	if err != nil {
		return c, err
	}
	c.Bundle, c.Warnings = append(certs.PEM(c.Old[0].Raw), ca.Cert...), []i18n.Text{i18n.New("warning.ca-prepared",
		"Afterwards, issue certificates from the new CA to users and pipelines; admin.conf already has one. Then run `salvor cluster certs rotate-ca complete`. Do not run `kubeadm upgrade` or `kubeadm join --control-plane` in between.")}
	err = c.addStages(all, func(m *HostFiles) error {
		if slices.ContainsFunc(m.EtcdCAs, func(path string) bool { return containsCA(parseCAs(m.file(path).Data), c.Old[0]) }) {
			return i18n.Errorf("etcd uses the same CA and cannot reload it while running")
		}
		m.replaceTrustedCAs(c.Old, c.Bundle)
		if m.CA == "" { // no API server on this host
			return nil
		}
		m.set(m.nextCAPath()+".key", ca.Key)
		m.set(m.nextCAPath()+".crt", ca.Cert)
		return m.signWith(m.nextCAPath()+".crt", m.nextCAPath()+".key")
	}, reissuer{old: c.Old, signer: signer, now: now, clientsOnly: true}.apply)
	return c, err
}

// CompleteCA reissues the server certificates from the new CA, and then removes the old CA from all
// bundles. Servers also present the new CA cross-signed by the old one, so that clients that have
// not reloaded their bundle keep working.
func CompleteCA(all []*HostFiles, now time.Time) (c Change, err error) {
	first, err := agreedControlPlane(all, clusterCA)
	if err != nil {
		return c, err
	}
	oldAndNew, key := parseCAs(first.file(first.CA).Data), first.file(first.nextCAPath()+".key")
	signer, err := certs.NewSigner(first.file(first.nextCAPath()+".crt").Data, key.Data)
	if err != nil || len(oldAndNew) != 2 || !oldAndNew[1].Equal(signer.Certificate) {
		return c, i18n.Errorf("no rotation is prepared: run `salvor cluster certs rotate-ca prepare` first")
	}
	c = Change{Old: oldAndNew[:1], Bundle: certs.PEM(oldAndNew[1].Raw), Since: key.Modified, Warnings: []i18n.Text{i18n.New("warning.ca-completed",
		"Every client certificate signed by the old CA will stop working, and Salvor cannot tell who still has one. Restart pods that predate the rotation before the old CA expires or kubeadm renews apiserver.crt.")}}
	servers := reissuer{old: c.Old, signer: signer, now: now}
	if old, noOldKey := certs.NewSigner(certs.PEM(oldAndNew[0].Raw), first.file(first.keyOf(oldAndNew[0], first.CA)).Data); noOldKey != nil {
		c.Warnings = append(c.Warnings, i18n.New("warning.ca-no-bridge",
			"The old CA's key is missing, so it cannot cross-sign the new CA. Pods that have not reloaded ca.crt since the prepare phase will lose access to the API. Restart them first."))
	} else if servers.serverChain, err = old.CrossSign(oldAndNew[1]); err != nil {
		return c, err
	}
	private := key.Data
	err = c.addStages(all, func(m *HostFiles) error {
		for _, f := range m.Files {
			if shown, _ := leafCertificate(f); (reissuer{old: c.Old, clientsOnly: true}).shouldReissue(shown) && strings.HasPrefix(shown.Subject.CommonName, "system:") {
				return i18n.Errorf("%s is still signed by the old CA: resume the case that prepared the rotation", f.Path)
			}
		}
		return servers.apply(m)
	}, func(m *HostFiles) error {
		m.replaceTrustedCAs(c.Old, c.Bundle)
		if m.CA == "" { // no API server on this host
			return nil
		}
		keyPath := cmp.Or(m.keyOf(oldAndNew[0], m.CA), stem(m.CA)+".key")
		m.set(keyPath, private)
		return m.signWith(m.CA, keyPath)
	})
	return c, err
}

// PrepareSAKey makes the API servers accept tokens signed by a new key, and then sign with it.
func PrepareSAKey(all []*HostFiles, _ time.Time) (c Change, err error) {
	first, _, err := saKeys(all, 1, i18n.Textf("if a rotation is already prepared, run `salvor cluster certs rotate-sa-key complete`"))
	if err != nil {
		return c, err
	}
	private, err := certs.NewKey(first.file(first.SAKey).Data)
	if err != nil {
		return c, err
	}
	public, err := certs.PublicKey(private)
	c.Warnings = []i18n.Text{i18n.New("warning.sa-prepared",
		"Afterwards, issue new tokens to every client that uses one outside a pod. Then run `salvor cluster certs rotate-sa-key complete`.")}
	err = cmp.Or(err, c.addStages(all, setOnControlPlanes(saPub, append(public, first.file(first.SAPub).Data...)), setOnControlPlanes(saKey, private)))
	return c, err
}

// CompleteSAKey makes the API servers accept only the key that they sign with.
func CompleteSAKey(all []*HostFiles, _ time.Time) (c Change, err error) {
	first, public, err := saKeys(all, 2, i18n.Textf("run `salvor cluster certs rotate-sa-key prepare` first"))
	if err != nil {
		return c, err
	}
	if !bytes.HasPrefix(first.file(first.SAPub).Data, public) {
		return c, i18n.Errorf("tokens are still signed with the old key: resume the case that prepared the rotation")
	}
	c.Since = first.file(first.SAKey).Modified
	err = c.addStages(all, setOnControlPlanes(saPub, public))
	return c, err
}

func saKey(m *HostFiles) string { return m.SAKey }
func saPub(m *HostFiles) string { return m.SAPub }

// saKeys checks that all control plane hosts have the same service account key and want public keys.
// It returns one of the hosts and the public part of the signing key.
func saKeys(all []*HostFiles, want int, hint i18n.Text) (first *HostFiles, public []byte, err error) {
	first, err = agreedControlPlane(all, saKey)
	if _, pubErr := agreedControlPlane(all, saPub); err != nil || pubErr != nil {
		return nil, nil, cmp.Or(err, pubErr)
	}
	if n := bytes.Count(first.file(first.SAPub).Data, []byte("BEGIN PUBLIC KEY")); n != want || first.SAPub == first.SAKey {
		return nil, nil, i18n.Errorf("%s contains %d public {key|keys}, expected %d; %s", first.SAPub, n, want, hint)
	}
	public, err = certs.PublicKey(first.file(first.SAKey).Data)
	return first, public, err
}

func setOnControlPlanes(file func(*HostFiles) string, data []byte) func(*HostFiles) error {
	return func(m *HostFiles) error {
		if file(m) != "" {
			m.set(file(m), data)
		}
		return nil
	}
}
