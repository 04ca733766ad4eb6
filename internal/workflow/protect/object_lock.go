package protect

import (
	"cmp"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// setLockPeriod sets vault.lockFor. It refuses a request with only a mode or only a period, which would lock nothing.
func (s *Setup) setLockPeriod(r Request) error {
	v := s.Config.Vault
	v.LockFor = cmp.Or(cluster.Span(r.LockFor), v.LockFor)
	hasMode := func(t cluster.VaultTarget) bool { return t.S3 != nil && t.S3.Lock != "" }
	modeRequested := slices.ContainsFunc(r.Targets, func(text string) bool {
		t, err := ParseTarget(text)
		return err == nil && hasMode(t)
	})
	lacksPeriod := modeRequested && v.LockFor == 0
	lacksMode := r.LockFor != 0 && !slices.ContainsFunc(v.Targets, hasMode)
	if lacksPeriod || lacksMode || r.LockFor < 0 {
		return i18n.Errorf("object lock needs both lock=governance or lock=compliance in an S3 target, and a period such as --lock-for 30d")
	}
	return nil
}
