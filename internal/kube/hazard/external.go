package hazard

import (
	"fmt"
	"strings"

	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/typed"
)

func (s *Scan) recordExternalAddress(key string, value []byte) error {
	address, err := typed.ExternalAddress(value)
	if address != "" {
		s.out.External.Add(strings.TrimPrefix(key, kube.Root+"services/specs/") + " (" + address + ")")
	}
	return err
}

// findExternalStore checks whether Calico or Cilium is configured to keep its state in a separate
// store.
func (s *Scan) findExternalStore(p kube.ObjectKey, value []byte) error {
	field, product := "", ""
	switch p.Name {
	case "calico-config":
		field, product = "etcd_endpoints", "Calico"
	case "cilium-config":
		field, product = "kvstore", "Cilium"
	default:
		return nil
	}
	data, err := typed.ConfigMap(value)
	if v := data[field]; v != "" && !strings.HasPrefix(v, "http://<") { // not the placeholder in Calico's manifest
		s.out.OtherStores = append(s.out.OtherStores, fmt.Sprintf("%s: ConfigMap %s/%s, %s: %s", product, p.Namespace, p.Name, field, v))
	}
	return err
}
