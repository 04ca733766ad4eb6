package stories

import (
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
)

func certificateFixtures() []Fixture {
	member := func(n string, from, to time.Time) func(*World) {
		return func(w *World) {
			w.Dead(n)
			w.Member(n).Process = cluster.Is(cluster.ProcessFacts{Running: true, PID: 5})
			w.Member(n).Certificates[1].Value.NotBefore, w.Member(n).Certificates[1].Value.NotAfter = from, to
		}
	}
	kube := func(c rules.Code, role string) Fixture {
		return Fixture{Code: c, Break: func(w *World) { w.ExpireCert(role, "m2") }}
	}
	return []Fixture{
		{Code: rules.CertExpired, Break: member("m2", observedAt().Add(-time.Hour), observedAt().Add(-time.Minute))},
		{Code: rules.CertNotYetValid, Break: member("m2", observedAt().Add(time.Hour), observedAt().Add(2*time.Hour))},
		{Code: rules.CertExpiring, Break: func(w *World) { w.Member("m2").Certificates[0].Value.NotAfter = observedAt().Add(48 * time.Hour) }},
		{Code: rules.ServesOldCert, Break: func(w *World) {
			c := goodCert("served:https://m2:2379", "server", "m2")
			w.Member("m2").Certificates = append(w.Member("m2").Certificates, cluster.Is(c))
		}},
		{Code: rules.CertWrongName, Break: func(w *World) {
			w.Dead("m2")
			w.Member("m2").Certificates[1].Value.DNSNames = []string{"elsewhere"}
		}},
		kube(rules.CAExpired, "ca"),
		kube(rules.APIEtcdClientExpired, "apiserver-etcd-client"),
		kube(rules.APICertExpired, "apiserver"),
		kube(rules.APIClientExpired, "apiserver-kubelet-client"),
		kube(rules.KubeletCertExpired, "kubelet-client"),
		kube(rules.KubeconfigExpired, "kubeconfig"),
		kube(rules.FrontProxyExpired, "front-proxy-client"),
		{Code: rules.KubeCertNotYetValid, Break: func(w *World) { w.Cert("m2", "apiserver").Certificate.Value.NotBefore = observedAt().Add(time.Hour) }},
		{Code: rules.ComponentCertExpired, Uncaptured: "needs a kubelet, a controller manager or a scheduler with its own certificate in the lab", Break: func(w *World) { w.Kube("m2").Served[0].Certificate.Value.NotAfter = observedAt().Add(-time.Hour) }},
		{Code: rules.KubeCertExpiring, Break: func(w *World) {
			w.Cert("m2", "apiserver").Certificate.Value.NotAfter = observedAt().Add(48 * time.Hour)
		}},
		{Code: rules.APIServesOldCert, Break: func(w *World) { w.API("m2").Certificate.Value.SHA256 = "sha-old" }},
		{Code: rules.RenewalPartial, Break: func(w *World) { w.ExpireCert("apiserver", "m2", "m3") }},
	}
}

func identityFixtures() []Fixture {
	differs := func(c rules.Code, name string) Fixture {
		return Fixture{Code: c, Break: func(w *World) { w.Fingerprint("m2", name).Digest = cluster.Is("another-digest-here") }}
	}
	return []Fixture{
		differs(rules.CADiffers, "ca"),
		differs(rules.EtcdCADiffers, "etcd-ca"),
		differs(rules.FrontProxyDiffers, "front-proxy-ca"),
		differs(rules.SAKeyDiffers, "service-account-public"),
		differs(rules.SAKeyPairBroken, "service-account-private"),
		differs(rules.EncryptionDiffers, "encryption-config"),
		{Code: rules.EtcdCADiffers, Break: func(w *World) {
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
		{Code: rules.CertNotIssuedByCA, Break: func(w *World) { w.Member("m2").Certificates[1].Value.Stranger = true }},
		{Code: rules.CertNotIssuedByCA, Break: func(w *World) { w.Cert("m2", "apiserver").Issued = cluster.Is(false) }},
		{Code: rules.CertKeyMismatch, Break: func(w *World) { w.Cert("m2", "apiserver").KeyFits = cluster.Is(false) }},
		{Code: rules.KubeconfigOtherCA, Break: func(w *World) {
			w.Fingerprint("m2", "ca").Digest = cluster.Is("digest-long-enough")
			w.Kube("m2").Configs[0].CA = cluster.Is("another-long-enough-digest")
		}},
	}
}
