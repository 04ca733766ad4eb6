package rotate

import (
	"bytes"
	"cmp"
	"crypto/x509"
	"maps"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/kube/inventory"
	"github.com/salvor-project/salvor/internal/repair/certs"
)

// Edits returns the edits that replace old CAs in the cluster's objects. They update cluster-info
// and, if withRootCA is true, kube-root-ca.crt, which the controller manager would only update later.
// Webhooks get the new CAs in addition to the old ones, which signed their serving certificates.
func Edits(in *inventory.Inventory, old []*x509.Certificate, with []byte, withRootCA bool) (out []edit.Edit) {
	for _, t := range in.CAConfigMaps {
		if now := string(swapEmbedded(Swap([]byte(t.Text), old, with), old, with)); now != t.Text && (withRootCA || t.Name == "cluster-info") {
			out = append(out, edit.Edit{Op: edit.Change, Object: t.Ref, Why: i18n.New("edit.trust", "Trusts the new CA."),
				Fields: []edit.Field{edit.Set(t.Text, now, "data", t.Field)}})
		}
	}
	for _, w := range in.Webhooks {
		e := edit.Edit{Op: edit.Change, Object: w.Ref, Why: i18n.New("edit.trust", "Trusts the new CA.")}
		for _, h := range w.Hooks {
			now, has := bytes.TrimSpace(h.CABundle), parseCAs(h.CABundle)
			for _, c := range parseCAs(with) {
				if !containsCA(has, c) && slices.ContainsFunc(old, func(o *x509.Certificate) bool { return containsCA(has, o) }) {
					now = slices.Concat(now, []byte("\n"), certs.PEM(c.Raw))
				}
			}
			if len(now) > len(h.CABundle) {
				e.Fields = append(e.Fields, edit.Set(h.CABundle, now, "webhooks", "name="+h.Name, "clientConfig", "caBundle"))
			}
		}
		if len(e.Fields) > 0 {
			out = append(out, e)
		}
	}
	return out
}

// Outdated returns the CAs in the cluster's data if none of them is in the current bundle.
func Outdated(in *inventory.Inventory, today []byte) []*x509.Certificate {
	for _, t := range in.CAConfigMaps {
		stored, current := parseCAs([]byte(t.Text)), parseCAs(today)
		if t.Namespace == "kube-system" && len(current) > 0 && !slices.ContainsFunc(stored, func(c *x509.Certificate) bool { return containsCA(current, c) }) {
			return stored
		}
	}
	return nil
}

// InvalidatedSecrets returns warnings about the Secrets that become unusable without the old keys.
func InvalidatedSecrets(in *inventory.Inventory) []i18n.Text {
	out := []i18n.Text{i18n.New("warning.tokens-dead",
		"Tokens signed by the old service account key will stop working. Pods get new ones, but restart workloads that read or copy their token only once, as some CNIs do. Recreate these token Secrets (%d) if you have not already: %s",
		len(in.Tokens), cmp.Or(strings.Join(in.Tokens[:min(len(in.Tokens), 20)], ", "), "–"))}
	for _, resource := range slices.Sorted(maps.Keys(in.Unread)) {
		out = append(out, i18n.New("warning.encrypted-dead",
			"%d %s are encrypted with a key that is missing. Without the key they are lost, and they may keep API servers from becoming ready. `salvor snapshot ls` lists them.",
			in.Unread[resource], resource))
	}
	return out
}
