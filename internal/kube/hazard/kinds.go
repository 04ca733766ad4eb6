package hazard

import (
	"errors"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/pki"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/typed"
)

// scanKind handles the kinds that can cause trouble after a restore.
func (s *Scan) scanKind(key string, p kube.ObjectKey, value []byte, o kube.Metadata) error {
	switch p.Resource {
	case "masterleases":
		s.out.MasterLeases = append(s.out.MasterLeases, p.Name)
	case "minions":
		s.out.Nodes = append(s.out.Nodes, p.Name)
		s.recordKubelet(value)
	case namespaces:
		s.namespaces[p.Name] = o.Labels
		if p.Name == "kube-system" {
			s.out.System, s.out.Founded = o.UID, o.Created.UTC()
		}
	case "services/specs":
		s.services[p.Namespace+"/"+p.Name] = true
		return s.recordExternalAddress(key, value)
	case "persistentvolumeclaims":
		s.claims[p.Namespace+"/"+p.Name] = true
	case "endpointslices":
		service, ready, err := typed.ReadEndpointSlice(value)
		if err != nil {
			return err
		}
		s.readyServices[p.Namespace+"/"+service] = s.readyServices[p.Namespace+"/"+service] || ready
	case "persistentvolumes":
		v, err := typed.ReadVolume(value)
		if err != nil {
			return err
		}
		s.volumeNames[p.Name] = true
		if v.DeleteOnRelease {
			s.out.DeletePolicy++
			s.volumes = append(s.volumes, volume{p.Name, v})
		}
	case "jobs":
		return addIfActive(&s.out.Jobs, key, value, typed.IsJobActive)
	case "cronjobs":
		return addIfActive(&s.out.CronJobs, key, value, typed.IsCronJobActive)
	case "validatingwebhookconfigurations", "mutatingwebhookconfigurations":
		return s.recordWebhooks(p, value, o)
	case "configmaps":
		return errors.Join(s.readRootCA(p, value), s.findExternalStore(p, value))
	case "secrets":
		return s.checkToken(value)
	}
	return s.collect(key, p, value, o)
}

// addIfActive adds key to n if runs reports that the stored object is active.
func addIfActive(n *cluster.Names, key string, value []byte, runs func([]byte) (bool, error)) error {
	active, err := runs(value)
	if active {
		n.Add(key)
	}
	return err
}

func (s *Scan) readRootCA(p kube.ObjectKey, value []byte) error {
	if p.Namespace != "kube-system" || p.Name != "kube-root-ca.crt" {
		return nil
	}
	data, err := typed.ConfigMap(value)
	if err != nil {
		return err
	}
	s.out.Authority = cluster.From(pki.PublicDigest([]byte(data["ca.crt"])))
	return nil
}

// checkToken verifies the signatures of the first three stored tokens with the host's public key.
func (s *Scan) checkToken(value []byte) error {
	token, err := typed.LegacyToken(value)
	if err != nil || token == "" || s.tokensChecked >= 3 {
		return err
	}
	s.tokensChecked++
	if !s.in.TokenKey.OK {
		s.out.TokensSigned = cluster.Unknown[bool]("%s", s.in.TokenKey.Explain())
		return nil
	}
	switch err := pki.TokenSigned(token, s.in.TokenKey.Value); {
	case err == nil:
		s.out.TokensSigned = cluster.Is(true)
	case s.out.TokensSigned.OK: // keep the result of an earlier token
	case errors.Is(err, pki.ErrSignature):
		why := i18n.Textf("signed with a key other than sa.pub")
		s.out.TokensSigned = cluster.Known[bool]{OK: true, Why: why.String(), WhyText: why}
	default:
		s.out.TokensSigned = cluster.Unknown[bool]("%v", err)
	}
	return nil
}
