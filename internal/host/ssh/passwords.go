package ssh

import (
	"cmp"
	"slices"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// account is what a password is for: a user's login on a host, or sudo there.
type account struct {
	user, address string
	sudo          bool
	// worker is true for a host outside the control plane, which runs the applications' code.
	worker bool
}

// onAnyHost returns the account under which the hosts share a password. Workers share one only with each other.
func (a account) onAnyHost() account { return account{user: a.user, sudo: a.sudo, worker: a.worker} }

// passwordState is what this process knows about an account. It is kept only in memory.
type passwordState struct {
	password string
	// rejected passwords are not offered again, because repeated failures can lock the account.
	rejected []string
	// accepted lists the passwords that have worked.
	accepted []string
	prompts  int
	// declined is why no password could be had. The operator is then not asked again.
	declined error
}

// maxGuesses is how often passwords that the operator did not type for a host may fail. It stays below
// the three failures after which pam_faillock locks an account by default.
const maxGuesses = 2

// isDisproved reports whether a password has failed too often, and has never worked.
func (s *passwordState) isDisproved(password string) bool {
	failures := 0
	for _, p := range s.rejected {
		if p == password {
			failures++
		}
	}
	return failures >= maxGuesses && !slices.Contains(s.accepted, password)
}

var errWrongPassword = i18n.Errorf("the password was not accepted")

// stateOf must be called with k.asking held.
func (k *Keys) stateOf(a account) *passwordState {
	if k.passwords == nil {
		k.passwords = map[account]*passwordState{}
	}
	if k.passwords[a] == nil {
		k.passwords[a] = &passwordState{}
	}
	return k.passwords[a]
}

// password returns the next password to try. Before it asks, it returns the account's own, the one
// that another host has accepted if share is set, and for sudo that of the login.
func (k *Keys) password(a account, share bool) (string, error) {
	k.asking.Lock()
	defer k.asking.Unlock()
	own, login := k.stateOf(a), k.stateOf(account{user: a.user, address: a.address, worker: a.worker})
	shared := own
	if share {
		shared = k.stateOf(a.onAnyHost())
	}
	for _, known := range []*passwordState{own, shared, login} {
		mayGuess := len(own.rejected) < maxGuesses && !shared.isDisproved(known.password)
		mayTry := known == own || mayGuess
		if mayTry && known.password != "" && !slices.Contains(own.rejected, known.password) {
			own.password = known.password
			return own.password, nil
		}
	}
	askpass, question := k.Askpass.SSH, i18n.Textf("SSH password for %s at %s: ", a.user, a.address)
	if a.sudo {
		askpass, question = k.Askpass.Sudo, i18n.Textf("sudo password for %s at %s: ", a.user, a.address)
	}
	if shared.declined != nil {
		return "", shared.declined
	}
	if own.prompts++; own.prompts > passphraseAttempts {
		return "", errWrongPassword
	}
	answer, err := k.ask(askpass, question)
	password := string(answer)
	if err != nil || password == "" {
		shared.declined = cmp.Or(err, i18n.Errorf("no password was entered"))
		return "", shared.declined
	}
	knownToFail := slices.Contains(own.rejected, password) || shared.isDisproved(password)
	if k.usesProgram(askpass) && knownToFail {
		return "", errWrongPassword
	}
	// The operator may insist on a password: the mistake can have been in a one-time code.
	own.rejected = slices.DeleteFunc(own.rejected, func(p string) bool { return p == password })
	own.password = password
	return password, nil
}

// record notes whether a password worked. Only one that did is offered to the other hosts.
func (k *Keys) record(a account, share bool, password string, worked bool) {
	k.asking.Lock()
	defer k.asking.Unlock()
	states := []*passwordState{k.stateOf(a)}
	if share {
		states = append(states, k.stateOf(a.onAnyHost()))
	}
	for _, s := range states {
		if !worked {
			s.rejected = append(s.rejected, password)
		} else if !slices.Contains(s.accepted, password) {
			s.password, s.accepted = password, append(s.accepted, password)
		}
	}
}

// hasWorked reports whether any host has accepted a password for the account.
func (k *Keys) hasWorked(a account, password string) bool {
	k.asking.Lock()
	defer k.asking.Unlock()
	return slices.Contains(k.stateOf(a).accepted, password) || slices.Contains(k.stateOf(a.onAnyHost()).accepted, password)
}
