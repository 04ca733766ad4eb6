package ssh

import (
	"bytes"
	"crypto/x509"
	"errors"
	"io"
	"io/fs"
	"net"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/agent"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/ssh/trust"
)

// Keys holds the operator's private keys, from the SSH agent and from files. It asks for a
// passphrase once, and only when a host would accept the key. It also keeps the passwords that
// were entered. It is safe for concurrent use.
type Keys struct {
	// Agent is the path of the agent's socket. If it is empty, no agent is used.
	Agent string
	// Home is the directory whose DefaultIdentities are tried. If it is empty, none are tried.
	Home string
	// Ask reads a passphrase or password without echoing it. It is nil if there is no terminal.
	Ask func(prompt string) ([]byte, error)
	// Askpass replaces Ask if there is no terminal.
	Askpass Askpass
	// Language is the language of the prompt that is passed to Ask.
	Language i18n.Language
	// Unattended is set for the key of a backup target. Other users may have access to its file, as
	// they do in a mounted Kubernetes Secret, and it cannot have a passphrase.
	Unattended bool

	trying sync.Mutex // one new password at a time; taken before asking
	asking sync.Mutex // one prompt at a time
	loaded sync.Map   // the ssh.Signer of each key file that has been parsed, by path

	askingSince       atomic.Int64               // when the current prompt appeared, in Unix milliseconds, or 0
	tryingSince       atomic.Int64               // the same for the holder of trying
	passwords         map[account]*passwordState // guarded by asking
	sudoNeedsPassword sync.Map                   // a bool for each account that has been tried
}

// offer holds the keys to offer in one handshake.
type offer struct {
	signers []ssh.Signer
	// preferred counts the keys at the start of signers that are both in the agent and in a file.
	preferred int
	// notes describe the keys that were found and those that were unusable, for error messages.
	notes []i18n.Text
	close func()
}

// agentTimeout is how long the agent may take to list its keys and to sign, which can require a
// touch of a hardware token.
const agentTimeout = 30 * time.Second

// offer collects the keys of the agent, of the named files and of the default identities. If identitiesOnly is
// set, it collects just the named files or, if there are none, the default identities. The passphrase
// of an encrypted file is requested only when its key is needed, and pause suspends the handshake
// timeout during the prompt.
func (k *Keys) offer(named []string, identitiesOnly bool, pause func() (resume func())) offer {
	o := offer{close: func() {}}
	agentKeys := k.agentKeys(&o)
	if !identitiesOnly {
		for _, s := range agentKeys {
			o.add(s, i18n.Textf("from the agent"))
		}
	}
	files := named
	if k.Home != "" && (!identitiesOnly || len(named) == 0) {
		files = slices.Concat(named, DefaultIdentities(k.Home))
	}
	for i, f := range files {
		s, err := k.loadFile(f, agentKeys, pause)
		switch {
		case err == nil:
			all, err := trust.Certified(s, f, agentKeys)
			if err != nil {
				o.notes = append(o.notes, i18n.ErrorText(err))
			}
			for _, s := range all {
				o.add(s, i18n.Verbatim(f))
			}
		case i < len(named) || !errors.Is(err, fs.ErrNotExist): // a default identity may be missing
			o.notes = append(o.notes, i18n.ErrorText(err))
		}
	}
	return o
}

// add appends a key. If the agent has already supplied it, it moves ahead of the agent's other keys
// instead, as in ssh, because a host allows only a few attempts.
func (o *offer) add(s ssh.Signer, from i18n.Text) {
	if i := indexOfKey(o.signers, s.PublicKey()); i >= 0 {
		if i >= o.preferred {
			existing := o.signers[i]
			o.signers = slices.Insert(slices.Delete(o.signers, i, i+1), o.preferred, existing)
			o.preferred++
		}
		return
	}
	o.signers = append(o.signers, s)
	if until, expires := trust.Expiry(s.PublicKey()); expires && time.Now().After(until) {
		from = i18n.Textf("%s; its certificate expired at %s", from, until.UTC().Format(time.RFC3339))
	}
	o.notes = append(o.notes, i18n.Textf("%s %s (%s)", s.PublicKey().Type(), ssh.FingerprintSHA256(s.PublicKey()), from))
}

// indexOfKey returns the index of the signer for a public key, or -1.
func indexOfKey(signers []ssh.Signer, key ssh.PublicKey) int {
	return slices.IndexFunc(signers, func(s ssh.Signer) bool { return bytes.Equal(s.PublicKey().Marshal(), key.Marshal()) })
}

// agentKeys returns the agent's keys. The connection to the agent stays open until the offer is closed.
func (k *Keys) agentKeys(o *offer) []ssh.Signer {
	if k.Agent == "" {
		return nil
	}
	c, err := net.DialTimeout("unix", k.Agent, agentTimeout)
	if err == nil {
		err = c.SetDeadline(time.Now().Add(agentTimeout))
	}
	if err != nil {
		o.notes = append(o.notes, i18n.Textf("cannot connect to the SSH agent: %v", err))
		return nil
	}
	o.close = func() { _ = c.Close() }
	signers, err := agent.NewClient(c).Signers()
	if err != nil {
		o.notes = append(o.notes, i18n.Textf("the SSH agent at %s did not respond: %v", k.Agent, err))
	}
	return signers
}

// loadFile loads a private key. For an encrypted file or a public key, it returns the agent's copy of
// the key, if any.
func (k *Keys) loadFile(path string, agentKeys []ssh.Signer, pause func() func()) (ssh.Signer, error) {
	if s := k.cached(path); s != nil {
		return s, nil
	}
	if pub, err := readPublicKey(path); err == nil {
		if i := indexOfKey(agentKeys, pub); i >= 0 {
			return agentKeys[i], nil
		}
	}
	st, err := os.Stat(path)
	if err != nil {
		return nil, i18n.Errorf("read SSH key: %w", err)
	}
	if st.Mode().Perm()&0o077 != 0 && !k.Unattended {
		return nil, i18n.Errorf("SSH key %s is accessible by other users: run `chmod 600 %s`", path, path)
	}
	b, err := os.ReadFile(path)
	if err != nil {
		return nil, i18n.Errorf("read SSH key: %w", err)
	}
	s, err := ssh.ParsePrivateKey(b)
	if err == nil {
		k.loaded.Store(path, s)
		return s, nil
	}
	locked := &ssh.PassphraseMissingError{}
	onlyByAgent := bytes.Contains(b, []byte("BEGIN ENCRYPTED PRIVATE KEY")) // PKCS #8, which package ssh cannot decrypt
	if !onlyByAgent && !errors.As(err, &locked) {
		return nil, i18n.Errorf("read SSH key %s: %w", path, err)
	}
	if k.Unattended {
		return nil, i18n.Errorf("the SSH key %s has a passphrase, but backups run unattended: create a separate key for this target (`ssh-keygen -t ed25519 -N ''`)", path)
	}
	pub := locked.PublicKey
	if pub == nil { // older formats do not include the public key
		if pub, err = readPublicKey(path + ".pub"); err != nil {
			return nil, i18n.Errorf("SSH key %s needs a passphrase and its public key is unavailable (%w): add it to the agent with `ssh-add %s`", path, err, path)
		}
	}
	if i := indexOfKey(agentKeys, pub); i >= 0 {
		return agentKeys[i], nil
	}
	if onlyByAgent {
		return nil, i18n.Errorf("SSH key %s needs a passphrase and is in a format that Salvor cannot decrypt: add it to the agent with `ssh-add %s`", path, path)
	}
	if k.Ask == nil && k.Askpass.SSH == "" {
		return nil, i18n.Errorf("SSH key %s needs a passphrase, but there is no terminal to prompt on: add it to the agent with `ssh-add %s`", path, path)
	}
	return &lockedKey{keys: k, path: path, pem: b, pub: pub, pause: pause}, nil
}

func readPublicKey(path string) (ssh.PublicKey, error) {
	b, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	pub, _, _, _, err := ssh.ParseAuthorizedKey(b)
	if err != nil {
		return nil, i18n.Errorf("read %s: %w", path, err)
	}
	return pub, nil
}

// cached returns the key that was loaded from path, or nil.
func (k *Keys) cached(path string) ssh.Signer {
	if s, ok := k.loaded.Load(path); ok {
		return s.(ssh.Signer)
	}
	return nil
}

// lockedKey is a key in an encrypted file. It asks for the passphrase only when it has to sign, which
// happens after the host has confirmed that it would accept the key.
type lockedKey struct {
	keys  *Keys
	path  string
	pem   []byte
	pub   ssh.PublicKey
	pause func() (resume func())
}

func (l *lockedKey) PublicKey() ssh.PublicKey { return l.pub }

func (l *lockedKey) Sign(rand io.Reader, data []byte) (*ssh.Signature, error) {
	return l.SignWithAlgorithm(rand, data, "")
}

func (l *lockedKey) SignWithAlgorithm(rand io.Reader, data []byte, algorithm string) (*ssh.Signature, error) {
	defer l.pause()()
	s, err := l.keys.unlock(l)
	if err != nil {
		return nil, err
	}
	if as, ok := s.(ssh.AlgorithmSigner); ok && algorithm != "" {
		return as.SignWithAlgorithm(rand, data, algorithm)
	}
	return s.Sign(rand, data)
}

const passphraseAttempts = 3

// unlock asks for a key's passphrase, unless another connection has decrypted the key in the meantime.
func (k *Keys) unlock(l *lockedKey) (ssh.Signer, error) {
	k.asking.Lock()
	defer k.asking.Unlock()
	if s := k.cached(l.path); s != nil {
		return s, nil
	}
	for range passphraseAttempts {
		passphrase, err := k.ask(k.Askpass.SSH, i18n.Textf("Enter passphrase for %s: ", l.path))
		if err != nil {
			return nil, i18n.Errorf("read the passphrase for %s: %w", l.path, err)
		}
		s, err := ssh.ParsePrivateKeyWithPassphrase(l.pem, passphrase)
		clear(passphrase)
		switch {
		case err == nil:
			k.loaded.Store(l.path, s)
			return s, nil
		case !errors.Is(err, x509.IncorrectPasswordError):
			return nil, i18n.Errorf("read SSH key %s: %w", l.path, err)
		}
	}
	return nil, i18n.Errorf("incorrect passphrase for %s after %d {attempt|attempts}", l.path, passphraseAttempts)
}
