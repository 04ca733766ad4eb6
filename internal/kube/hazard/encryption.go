package hazard

import (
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
		s.encrypted[id] = e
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
