package hazard

import (
	"bytes"
	"errors"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube"
)

// countEncrypted counts an encrypted value under its key, and tries to decrypt the first value for
// each key.
func (s *Scan) countEncrypted(key string, value []byte, o kube.Metadata) {
	id := o.Provider + "/" + o.KeyName
	e := s.encrypted[id]
	if e == nil {
		e = &cluster.EncryptedWith{Provider: o.Provider, Key: o.KeyName, Example: key}
		s.encrypted[id], s.examples[key] = e, bytes.Clone(value)
		s.tryDecrypt(e, key, value)
	}
	e.Values++
}

func (s *Scan) tryDecrypt(e *cluster.EncryptedWith, key string, value []byte) {
	if !s.in.Encryption.OK {
		e.Configured = cluster.Unknown[bool]("%s", s.in.Encryption.Explain())
		e.Opened = cluster.Unknown[bool]("%s", s.in.Encryption.Explain())
		return
	}
	conf := s.in.Encryption.Value
	e.Configured = cluster.Is(conf.Has(e.Provider, e.Key))
	switch _, err := conf.Decrypt(key, value); {
	case errors.Is(err, kube.ErrKMSKey):
		e.Opened = cluster.Unknown[bool]("%v", err)
	case err != nil:
		e.Opened = cluster.Known[bool]{OK: true, Why: err.Error(), WhyText: i18n.ErrorText(err)}
	default:
		e.Opened = cluster.Is(true)
	}
}

// useBootstrap corrects the comparisons with the host's keys if there is bootstrap data. A server writes its
// CAs and keys from that data, so the files that it has now do not matter.
func (s *Scan) useBootstrap() {
	if len(s.bootstrap) == 0 {
		return
	}
	s.out.TokenIDs = s.bootstrap.TokenIDs()
	why := i18n.Textf("the CAs and keys are restored from the bootstrap data")
	s.out.Authority, s.out.TokensSigned = cluster.Unknown[string]("%s", why), cluster.Unknown[bool]("%s", why)
	keys, err := s.bootstrap.Encryption(s.in.ServerTokens...)
	if err == nil && len(keys.Names) == 0 {
		return // any encryption is configured by a file on the host
	}
	s.in.Encryption = cluster.From(keys, err)
	for _, e := range s.encrypted {
		s.tryDecrypt(e, e.Example, s.examples[e.Example])
	}
}
