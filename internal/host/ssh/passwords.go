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
}

// onAnyHost returns the account under which the hosts share a password.
func (a account) onAnyHost() account { return account{user: a.user, sudo: a.sudo} }

// passwordState is what this process knows about an account. It is kept only in memory.
type passwordState struct {
	password string
	// rejected passwords are not offered again, because repeated failures can lock the account.
	rejected []string
	prompts  int
	// declined is why no password could be had. The operator is then not asked again.
	declined error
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
// that the user has on other hosts if share is set, and for sudo that of the login.
func (k *Keys) password(a account, share bool) (string, error) {
	k.asking.Lock()
	defer k.asking.Unlock()
	own, login := k.stateOf(a), k.stateOf(account{user: a.user, address: a.address})
	shared := own
	if share {
		shared = k.stateOf(a.onAnyHost())
	}
	for _, known := range []*passwordState{own, shared, login} {
		// Two wrong guesses allow for a typing error, and stay below pam_faillock's default limit.
		mayTry := known == own || len(own.rejected) < 2
		if mayTry && known.password != "" && !slices.Contains(own.rejected, known.password) {
			own.password, shared.password = known.password, cmp.Or(shared.password, known.password)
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
	if k.usesProgram(askpass) && slices.Contains(own.rejected, password) {
		return "", errWrongPassword
	}
	// The operator may insist on a password: the mistake can have been in a one-time code.
	own.rejected = slices.DeleteFunc(own.rejected, func(p string) bool { return p == password })
	own.password, shared.password = password, password
	return password, nil
}

// reject records that a password did not work.
func (k *Keys) reject(a account, password string) {
	k.asking.Lock()
	defer k.asking.Unlock()
	s := k.stateOf(a)
	s.rejected = append(s.rejected, password)
}
