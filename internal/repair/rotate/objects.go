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

// Edits gives those by which objects trust a bundle in the place of old CAs: cluster-info,
// and with published also kube-root-ca.crt, which a controller manager would mend later.
// Webhooks trust it beside the old ones, which have signed their servers.
func Edits(in *inventory.Inventory, old []*x509.Certificate, with []byte, published bool) (out []edit.Edit) {
	for _, t := range in.Trust {
		if now := string(swapEmbedded(Swap([]byte(t.Text), old, with), old, with)); now != t.Text && (published || t.Name == "cluster-info") {
			out = append(out, edit.Edit{Op: edit.Change, Object: t.Ref, Why: i18n.New("edit.trust"), Fields: []edit.Field{edit.Set(t.Text, now, "data", t.Field)}})
		}
	}
	for _, w := range in.Webhooks {
		e := edit.Edit{Op: edit.Change, Object: w.Ref, Why: i18n.New("edit.trust")}
		for _, h := range w.Hooks {
			now, has := bytes.TrimSpace(h.CABundle), authorities(h.CABundle)
			for _, c := range authorities(with) {
				if !among(has, c) && slices.ContainsFunc(old, func(o *x509.Certificate) bool { return among(has, o) }) {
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

// Outdated gives the CAs that a cluster's data has, if the machines have none of them.
func Outdated(in *inventory.Inventory, today []byte) []*x509.Certificate {
	for _, t := range in.Trust {
		had, has := authorities([]byte(t.Text)), authorities(today)
		if t.Namespace == "kube-system" && len(has) > 0 && !slices.ContainsFunc(had, func(c *x509.Certificate) bool { return among(has, c) }) {
			return had
		}
	}
	return nil
}

// Dead says what of a cluster's Secrets ends with its keys.
func Dead(in *inventory.Inventory) []i18n.Text {
	out := []i18n.Text{i18n.New("warning.tokens-dead", len(in.Tokens), cmp.Or(strings.Join(in.Tokens[:min(len(in.Tokens), 20)], ", "), "–"))}
	for _, resource := range slices.Sorted(maps.Keys(in.Unread)) {
		out = append(out, i18n.New("warning.encrypted-dead", in.Unread[resource], resource))
	}
	return out
}
