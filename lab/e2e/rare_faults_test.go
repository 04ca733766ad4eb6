package e2e

import (
	"os"
	"path/filepath"
	"strings"

	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
)

// rareFaults returns the rare faults, and the mild ones that only cause a warning.
func rareFaults(b *bench) []fault {
	p, m := b.controlPlanes(), b.members()
	var all []fault
	add := func(f fault) { all = append(all, f) }
	add(fault{name: "virtual address on two masters", breakArgs: []string{"take-address", p[0], p[1]}, want: rules.AddressOnTwoHosts, scenario: diagnose.Degraded, allowed: diagnose.ActRepair})
	add(fault{name: "kubeconfig of another cluster", breakArgs: []string{"trust-other-ca", p[1]}, want: rules.KubeconfigOtherCA, subject: p[1]})
	add(fault{name: "certificates renewed on two of three", breakArgs: []string{"expire-certs", p[2], "of=apiserver", "ends=480h"}, want: rules.RenewalPartial, cause: rules.KubeCertExpiring,
		also: []rules.Code{rules.KubeCertExpiring}})
	add(fault{name: "certificate of another key", breakArgs: []string{"change-key", p[0]}, want: rules.CertKeyMismatch, subject: p[0], scenario: diagnose.Degraded, allowed: diagnose.ActRepair,
		also: []rules.Code{rules.APIServesOldCert}})
	add(fault{name: "encryption keys differ", breakArgs: []string{"lose-encryption-key", p[0], p[1], "leave=own"}, want: rules.EncryptionDiffers, scenario: diagnose.Degraded, allowed: diagnose.ActRepair})
	add(fault{name: "balancer before the wrong port", breakArgs: []string{"mislead-balancer", "port=10250"}, want: rules.BalancerOther, cause: rules.BalancerDown, scenario: diagnose.Degraded, allowed: diagnose.ActRepair})
	add(fault{name: "balancer without checks", breakArgs: []string{"mislead-balancer"}, want: rules.BalancerUnready, cause: rules.APICannotDecrypt,
		do:   func(b *bench) { b.inject("lose-encryption-key", p[2]) },
		undo: func(b *bench) { b.run("lab", "heal", "lose-encryption-key") }})
	add(fault{name: "disk filling", breakArgs: []string{"fill-disk", p[1], "left=400000000"}, want: rules.DiskFilling, subject: m[1]})
	add(fault{name: "machine given up", breakArgs: []string{"power-cut", p[2]}, do: func(b *bench) { b.edit("  - name: "+p[2]+"\n    via:", "  - name: "+p[2]+"\n    gone: true\n    via:") },
		undo: func(b *bench) { b.edit("    gone: true\n", "") }, want: rules.HostGivenUp, subject: p[2], scenario: diagnose.Degraded, allowed: diagnose.ActRepair})
	add(fault{name: "node not ready", breakArgs: []string{"stop-unit", "worker-1", "unit=kubelet"}, want: rules.NodesNotReady, cause: rules.KubeletDown, subject: "worker-1",
		scenario: diagnose.Degraded})
	add(fault{name: "all kubelets stopped", breakArgs: append([]string{"stop-unit"}, append(p, "worker-1", "unit=kubelet")...), want: rules.NodesDown, cause: rules.KubeletDown,
		scenario: diagnose.Degraded})
	add(fault{name: "kubelet not enabled", do: systemctl(p[1], "disable"), undo: systemctl(p[1], "enable"),
		want: rules.NotEnabled, subject: p[1]})
	add(fault{name: "volume not mounted", breakArgs: []string{"hide-data-dir", p[2]}, want: rules.DataDirUnmounted, subject: m[2], allowed: diagnose.ActMount, forbidden: diagnose.ActReplace})
	add(fault{name: "etcd as nobody", breakArgs: []string{"take-rights", p[1]}, want: rules.EtcdPermission, subject: m[1]})
	if b.layout == "kubeadm" {
		add(fault{name: "key file missing", breakArgs: []string{"remove-file", p[1]}, want: rules.ManifestFiles, subject: p[1], scenario: diagnose.Degraded, allowed: diagnose.ActRepair})
	}
	return all
}

// systemctl returns a function that runs `systemctl VERB kubelet` on a machine.
func systemctl(host, verb string) func(*bench) {
	return func(b *bench) {
		b.Helper()
		if out, err := b.on(host, "systemctl "+verb+" kubelet"); err != nil {
			b.Fatalf("%v: %s", err, out)
		}
	}
}

// edit changes salvor.yaml as the operator would.
func (b *bench) edit(from, to string) {
	b.Helper()
	path := filepath.Join(b.dir, "salvor.yaml")
	text, err := os.ReadFile(path)
	if err != nil {
		b.Fatal(err)
	}
	changed := strings.Replace(string(text), from, to, 1)
	if changed == string(text) {
		b.Fatalf("salvor.yaml does not contain %q", from)
	}
	if err := os.WriteFile(path, []byte(changed), 0o600); err != nil {
		b.Fatal(err)
	}
}
