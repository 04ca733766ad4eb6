package remedy

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"math/big"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/pki"
	"github.com/salvor-project/salvor/internal/repair/certs"
	"github.com/salvor-project/salvor/internal/repair/setup"
)

func TestRegeneratedPKIIsUndone(t *testing.T) {
	n := newLivedNode(t, "kubeadm", true)
	n.renew()
	n.work()
	healthy := n.files()
	n.generatePKI()
	r := n.recover(failure{program: "etcd"})
	if differ := n.changedSince(healthy); len(differ) > 0 || len(r.Steps) != 1 || len(r.Trouble.ReplacedCAs) != 3 {
		t.Errorf("after %v and %v, these differ: %q; want one step that restores all three CAs and their files", r.Steps, r.Manual, differ)
	}
	for _, program := range []string{"etcd", "kubelet", "kube-apiserver", "kube-controller-manager", "kube-scheduler"} {
		if !slices.Contains(r.Restart, program) {
			t.Errorf("%s is not restarted", program)
		}
	}
}

// Before Go 1.15, kubeadm's CAs had no key ID, so only a signature tells two of them apart.
func TestCertificateOfAnotherCAIsNoRenewal(t *testing.T) {
	n := newNode(t)
	var versions []setup.Item
	for serial := range int64(2) {
		key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
		n.must(err)
		ca := &x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "kubernetes"}, IsCA: true, BasicConstraintsValid: true}
		leaf := &x509.Certificate{SerialNumber: big.NewInt(2), Subject: pkix.Name{CommonName: "admin"}, NotAfter: time.Now().AddDate(int(serial), 0, 0)}
		caDER, caErr := x509.CreateCertificate(rand.Reader, ca, ca, key.Public(), key)
		leafDER, leafErr := x509.CreateCertificate(rand.Reader, leaf, ca, key.Public(), key)
		keyDER, err := x509.MarshalECPrivateKey(key)
		n.must(errors.Join(caErr, leafErr, err))
		text := " certificate-authority-data: " + base64.StdEncoding.EncodeToString(certs.PEM(caDER)) + "\n client-certificate-data: a\n client-key-data: a\n"
		pair := pki.Pair{Cert: certs.PEM(leafDER), Key: pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: keyDER})}
		versions = append(versions, setup.Item{Name: setup.AdminKubeconfig, Data: []byte(text)}.WithClient(pair))
	}
	if v := (setup.Versions{Good: versions[0], Now: versions[1]}); v.Renewed().Digest() != v.Good.Digest() {
		t.Error("the new CA's certificate was taken for a renewal")
	}
}

// Expired certificates are the usual reason for generating a PKI again.
func TestEarlierPKIIsRenewed(t *testing.T) {
	n := newLivedNode(t, "kubeadm", true)
	ca := n.File(pkiDir + "ca.crt")
	n.validity = 400 * day
	n.generatePKI()
	trouble := n.trouble(failure{program: "etcd"})
	trouble.At = trouble.At.Add(100 * day)
	r := n.apply(trouble)
	for _, name := range []string{pkiDir + "apiserver.crt", setup.AdminKubeconfig, schedulerConfig} {
		file := n.File(name)
		issued, _ := pki.Issued(file.Credential(), ca.Data)
		if !issued || file.Certificate().NotAfter.Before(trouble.At) || !file.Fits(file) && !file.Fits(n.File(keyOf(name))) {
			t.Errorf("after %v and %v, %s is not a valid certificate of the earlier CA", r.Steps, r.Manual, name)
		}
	}
}

// Agents of earlier releases recorded only the keys that a program reads.
func TestPKIIsNotRestoredInPart(t *testing.T) {
	n := newLivedNode(t, "kubeadm", false)
	n.Config.Kubernetes.Nodes[0].API = ""
	n.protect()
	n.generatePKI()
	broken := n.files()
	r := n.recover(failure{program: "etcd"})
	if changed := n.changedSince(broken); len(changed) > 0 || !strings.Contains(fmt.Sprint(r.Manual), "salvor vault put-back") {
		t.Errorf("got changes to %q and the advice %v, want only advice to use a backup", changed, r.Manual)
	}
}

func TestRotatedCAIsNotReplaced(t *testing.T) {
	n := newLivedNode(t, "kubeadm", true)
	old := n.read(pkiDir + "ca.crt")
	n.writeCA(pkiDir+"ca.crt", n.File(pkiDir+"ca.crt").Changed)
	next := n.read(pkiDir + "ca.crt")
	for _, bundle := range []string{old + next, next + old, next} {
		n.write(pkiDir+"ca.crt", bundle)
		if r := n.recover(failure{"kube-apiserver", "x509: something else"}); len(r.Trouble.ReplacedCAs) > 0 || n.read(pkiDir+"ca.crt") != bundle {
			t.Fatalf("got %v for the replaced CAs %q, want the rotation to be kept", r.Steps, r.Trouble.ReplacedCAs)
		}
		n.work()
	}
}

func TestSecondCAThatAProgramRejectsIsTakenOut(t *testing.T) {
	const name = pkiDir + "ca.crt"
	for _, c := range []struct{ wasRecorded, hasIssued bool }{{}, {wasRecorded: true}, {hasIssued: true}} {
		n := newLivedNode(t, "kubeadm", true)
		old, key := n.read(name), n.read(pkiDir+"ca.key")
		second, err := certs.NewCA(n.File(name).Certificate(), time.Now().Add(-400*day))
		n.must(err)
		n.write(name, string(second.Cert))
		if n.write(pkiDir+"ca.key", string(second.Key)); c.hasIssued {
			n.writeKubeconfig(setup.AdminKubeconfig)
		}
		bundle := old + n.read(name)
		n.write(name, bundle)
		if n.write(pkiDir+"ca.key", key); c.wasRecorded {
			n.work()
		}
		r := n.recover(failure{"kube-apiserver", `error reading CA cert file "` + name + `": expected 1 certificate, found 2`})
		if isOut := n.read(name) == old; isOut == c.hasIssued {
			t.Errorf("%+v: got %v, and the second CA is taken out: %t", c, r.Steps, isOut)
		}
	}
}
