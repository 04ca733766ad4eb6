package ssh

import "slices"

// Unlock asks for the passphrases of the key files that could be offered to the hosts, without
// connecting to them. It asks about each file once. It returns the files that it unlocked, and an
// error for each of the others.
func (k *Keys) Unlock(hosts []Options) (unlocked []string, failures []error) {
	asked := map[string]bool{}
	for _, o := range hosts {
		for _, hop := range append(slices.Clone(o.Jump), o.Address) {
			hop = o.forHop(hop)
			offered := k.offer(hop.Identities, hop.IdentitiesOnly, nil)
			offered.close()
			for _, s := range offered.signers {
				key, locked := s.(*lockedKey)
				if !locked || asked[key.path] {
					continue
				}
				asked[key.path] = true
				if _, err := k.unlock(key); err != nil {
					failures = append(failures, err)
				} else {
					unlocked = append(unlocked, key.path)
				}
			}
		}
	}
	return unlocked, failures
}
