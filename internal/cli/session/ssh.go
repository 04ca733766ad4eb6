package session

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/ssh"
)

// sshState is the state that all SSH connections of an invocation share.
type sshState struct {
	keys       *ssh.Keys
	binary     *ssh.Binary
	transports []*ssh.Transport
}

// SSHTransport returns the SSH transport for a host. It does not connect yet.
func (sess *Session) SSHTransport(h cluster.Host) (*ssh.Transport, error) {
	home, err := os.UserHomeDir()
	if err != nil {
		return nil, i18n.Errorf("locate the home directory for known_hosts: %w", err)
	}
	if sess.ssh.keys == nil {
		sess.ssh.keys = &ssh.Keys{Agent: os.Getenv("SSH_AUTH_SOCK"), Home: home, Ask: sess.UI.PassphrasePrompt(), Language: sess.UI.Language()}
		sess.ssh.binary = ssh.ThisBinary()
	}
	o := ssh.Options{
		Name: h.Name, KnownHosts: ssh.DefaultKnownHosts(home), Keys: sess.ssh.keys,
		Sudo: h.Sudo, StateDir: h.StatePath(), Binary: sess.ssh.binary, Uploaded: sess.reportUpload,
	}
	if o.Address, err = parseSSHAddress(h.Address); err != nil {
		return nil, err
	}
	for _, j := range h.Jump {
		hop, err := parseSSHAddress(j)
		if err != nil {
			return nil, err
		}
		o.Jump = append(o.Jump, hop)
	}
	for _, f := range h.Identities {
		o.Identities = append(o.Identities, expandHome(home, f))
	}
	if sess.ForcedKey != "" {
		o.Forced, o.Identities, o.Keys = true, []string{expandHome(home, sess.ForcedKey)}, &ssh.Keys{Home: home, Language: sess.UI.Language()}
	}
	if h.KnownHosts != "" {
		o.KnownHosts = []string{expandHome(home, h.KnownHosts)}
	}
	t, err := ssh.New(o)
	if err != nil {
		return nil, err
	}
	sess.ssh.transports = append(sess.ssh.transports, t)
	return t, nil
}

func parseSSHAddress(s string) (ssh.Address, error) {
	p, err := cluster.ParseSSHAddress(s)
	return ssh.Address{User: p.User, Host: p.Host, Port: p.Port}, err
}

// expandHome replaces a leading "~/" with the home directory.
func expandHome(home, path string) string {
	if rest, ok := strings.CutPrefix(path, "~/"); ok {
		return filepath.Join(home, rest)
	}
	return path
}

// reportUpload reports that the salvor binary was uploaded to a host.
func (sess *Session) reportUpload(host string, p ssh.Upload) {
	if sess.UI.IsJSON() {
		return
	}
	text := i18n.Textf("%s: uploaded salvor: %.1f MB in %s", host, float64(p.Sent)/1e6, p.Took.Round(100*time.Millisecond))
	if p.Resumed > 0 {
		text = i18n.Textf("%s, resuming an earlier upload", text)
	}
	if p.Replaced {
		text = i18n.Textf("%s; a different file at that path was moved aside", text)
	}
	sess.UI.Progressf("%s", text)
}

// RemoveBinaries removes the uploaded salvor binary from every host that has an SSH transport.
// Open connections keep working.
func (sess *Session) RemoveBinaries(ctx context.Context) error {
	var all error
	for _, m := range sess.ssh.transports {
		all = errors.Join(all, m.Remove(ctx))
	}
	return all
}
