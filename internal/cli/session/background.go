package session

import (
	"io"

	"github.com/salvor-project/salvor/internal/base/logging"
	"github.com/salvor-project/salvor/internal/cli/console"
)

// Background returns a function that creates sessions for a server, each for the configuration at
// a path. They never prompt, print nothing, and share the SSH keys that sess has unlocked. The
// function is safe for concurrent use. sess no longer asks for passphrases either.
func (sess *Session) Background() func(configPath string) *Session {
	sess.initSSH()
	sess.ssh.keys.Ask = nil
	shared := sshState{keys: sess.ssh.keys, binary: sess.ssh.binary, firstUpload: sess.ssh.firstUpload, background: true}
	return func(configPath string) *Session {
		ui := &console.UI{Out: io.Discard, Err: io.Discard, Lang: sess.UI.Lang, Format: "text",
			Log: logging.New(io.Discard, sess.UI.Language(), logging.Options{})}
		return &Session{UI: ui, Version: sess.Version, ConfigPath: configPath, Cases: sess.Cases, Timeout: sess.Timeout, Hashes: sess.Hashes, ssh: shared}
	}
}
