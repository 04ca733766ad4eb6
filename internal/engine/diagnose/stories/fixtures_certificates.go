package stories

import (
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
)

func certificateFixtures() []Fixture {
	member := func(n string, from, to time.Time) func(*World) {
		return func(w *World) {
			w.Dead(n)
			w.Member(n).Process = cluster.Is(cluster.ProcessFacts{Running: true, PID: 5})
			w.Member(n).Certificates[1].Value.NotBefore, w.Member(n).Certificates[1].Value.NotAfter = from, to
		}
	}
	kube := func(c diagnose.Code, role string) Fixture {
		return Fixture{Code: c, Break: func(w *World) { w.ExpireCert(role, "m2") }}
	}
	return []Fixture{
		{Code: diagnose.CertExpired, Break: member("m2", at().Add(-time.Hour), at().Add(-time.Minute))},
		{Code: diagnose.CertNotYetValid, Break: member("m2", at().Add(time.Hour), at().Add(2*time.Hour))},
		{Code: diagnose.CertExpiring, Break: func(w *World) { w.Member("m2").Certificates[0].Value.NotAfter = at().Add(48 * time.Hour) }},
		{Code: diagnose.ServesOldCert, Break: func(w *World) {
			c := goodCert("served:https://m2:2379", "server", "m2")
			w.Member("m2").Certificates = append(w.Member("m2").Certificates, cluster.Is(c))
		}},
		{Code: diagnose.CertWrongName, Break: func(w *World) {
			w.Dead("m2")
			w.Member("m2").Certificates[1].Value.DNSNames = []string{"elsewhere"}
		}},
		kube(diagnose.CAExpired, "ca"),
		kube(diagnose.APIEtcdClientExpired, "apiserver-etcd-client"),
		kube(diagnose.APICertExpired, "apiserver"),
		kube(diagnose.APIClientExpired, "apiserver-kubelet-client"),
		kube(diagnose.KubeletCertExpired, "kubelet-client"),
		kube(diagnose.KubeconfigExpired, "kubeconfig"),
		kube(diagnose.FrontProxyExpired, "front-proxy-client"),
		{Code: diagnose.KubeCertNotYetValid, Break: func(w *World) { w.Cert("m2", "apiserver").Certificate.Value.NotBefore = at().Add(time.Hour) }},
		{Code: diagnose.ComponentCertExpired, Uncaptured: "needs a kubelet, a controller manager or a scheduler with its own certificate in the lab", Break: func(w *World) { w.Kube("m2").Served[0].Certificate.Value.NotAfter = at().Add(-time.Hour) }},
		{Code: diagnose.KubeCertExpiring, Break: func(w *World) { w.Cert("m2", "apiserver").Certificate.Value.NotAfter = at().Add(48 * time.Hour) }},
		{Code: diagnose.APIServesOldCert, Break: func(w *World) { w.API("m2").Certificate.Value.SHA256 = "sha-old" }},
		{Code: diagnose.RenewalPartial, Break: func(w *World) { w.ExpireCert("apiserver", "m2", "m3") }},
	}
}

func identityFixtures() []Fixture {
	other := func(c diagnose.Code, name string) Fixture {
		return Fixture{Code: c, Break: func(w *World) { w.Fingerprint("m2", name).Digest = cluster.Is("another-digest-here") }}
	}
	return []Fixture{
		other(diagnose.CADiffers, "ca"),
		other(diagnose.EtcdCADiffers, "etcd-ca"),
		other(diagnose.FrontProxyDiffers, "front-proxy-ca"),
		other(diagnose.SAKeyDiffers, "service-account-public"),
		other(diagnose.SAKeyPairBroken, "service-account-private"),
		other(diagnose.EncryptionDiffers, "encryption-config"),
		{Code: diagnose.EtcdCADiffers, Break: func(w *World) {
			w.Dead("m2")
			for _, n := range []string{"m1", "m2", "m3"} {
				c := goodCert("/pki/"+n+"/ca.crt", "ca", n)
				c.SHA256 = "one-authority"
				if n == "m2" {
					c.SHA256 = "another-authority"
				}
				w.Member(n).Certificates = append(w.Member(n).Certificates, cluster.Is(c))
			}
		}},
		{Code: diagnose.CertNotIssuedByCA, Break: func(w *World) { w.Member("m2").Certificates[1].Value.Stranger = true }},
		{Code: diagnose.CertNotIssuedByCA, Break: func(w *World) { w.Cert("m2", "apiserver").Issued = cluster.Is(false) }},
		{Code: diagnose.CertKeyMismatch, Break: func(w *World) { w.Cert("m2", "apiserver").KeyFits = cluster.Is(false) }},
		{Code: diagnose.KubeconfigOtherCA, Break: func(w *World) {
			w.Fingerprint("m2", "ca").Digest = cluster.Is("digest-long-enough")
			w.Kube("m2").Configs[0].CA = cluster.Is("another-long-enough-digest")
		}},
	}
}
