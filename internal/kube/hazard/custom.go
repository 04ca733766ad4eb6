package hazard

import (
	"strings"

	"github.com/salvor-project/salvor/internal/kube"
)

// scanJSONKinds handles APIServices, CRDs and GitOps resources, which are stored as JSON.
func (s *Scan) scanJSONKinds(key string, p kube.ObjectKey, value []byte) error {
	switch {
	case p.Resource == "apiregistration.k8s.io/apiservices":
		b, err := kube.APIServiceBackend(value)
		if b.Name != "" {
			s.apiServiceBackends[p.Name] = b.Namespace + "/" + b.Name
		}
		return err
	case p.Resource == crds:
		d, err := kube.ReadCRD(value)
		if err != nil {
			return err
		}
		s.crdKinds[d.Group+"/"+d.Kind] = true
		if d.Converter.Name != "" {
			s.conversionBackends[p.Name] = d.Converter.Namespace + "/" + d.Converter.Name
		}
		if len(d.Unserved) > 0 {
			s.out.Unserved.Add(p.Name + " (" + strings.Join(d.Unserved, ", ") + ")")
		}
	case kube.IsGitOps(p.Resource):
		return addIfActive(&s.out.GitOps, key, value, func(b []byte) (bool, error) { return kube.Reconciles(p.Resource, b) })
	}
	return nil
}
