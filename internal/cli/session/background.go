package session

import (
	"io"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/logging"
	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/host/ssh"
	"github.com/salvor-project/salvor/internal/host/ssh/sshconfig"
)

// Background returns a function that creates sessions for a server, each for the configuration at
// a path. They never prompt, print nothing, and share the SSH keys that sess has unlocked. The
// function is safe for concurrent use. sess no longer asks for passphrases either.
func (sess *Session) Background() func(configPath string) *Session {
	sess.initSSH()
	sess.ssh.keys.Ask = nil
	keys, binary, firstUpload := sess.ssh.keys, sess.ssh.binary, sess.ssh.firstUpload
	return func(configPath string) *Session {
		ui := &console.UI{Out: io.Discard, Err: io.Discard, Lang: sess.UI.Lang, Format: "text",
			Log: logging.New(io.Discard, sess.UI.Language(), logging.Options{})}
		return &Session{UI: ui, Version: sess.Version, ConfigPath: configPath, Cases: sess.Cases, Timeout: sess.Timeout, Hashes: sess.Hashes,
			ssh: sshState{keys: keys, binary: binary, firstUpload: firstUpload, background: true}}
	}
}

var errNoPassphrase = i18n.Errorf("none was entered, so the key is not used")

// UnlockSSHKeys asks now for the passphrases that the hosts may need later, even those that are
// down. An empty answer skips a key. It returns the files that it unlocked.
func (sess *Session) UnlockSSHKeys(hosts []cluster.Host) []string {
	prompt := sess.UI.PassphrasePrompt()
	if prompt == nil {
		return nil
	}
	sess.initSSH()
	sess.ssh.keys.Ask = func(question string) ([]byte, error) {
		answer, err := prompt(question)
		if err == nil && len(answer) == 0 {
			err = errNoPassphrase
		}
		return answer, err
	}
	var options []ssh.Options
	config := sshconfig.Default()
	for _, h := range hosts {
		if o, err := ssh.OptionsFor(h, config, ""); h.Via == cluster.ViaSSH && err == nil { // connecting reports the error
			options = append(options, o)
		}
	}
	unlocked, failures := sess.ssh.keys.Unlock(options)
	for _, err := range failures {
		sess.UI.Noticef("%s", err)
	}
	return unlocked
}
