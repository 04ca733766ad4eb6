package session

import (
	"context"
	"errors"
	"os"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/ssh"
	"github.com/salvor-project/salvor/internal/host/ssh/sshconfig"
)

// sshState is the state that all SSH connections of an invocation share.
type sshState struct {
	keys       *ssh.Keys
	binary     *ssh.Binary
	transports []*ssh.Transport
}

// SSHTransport returns the SSH transport for a host. It does not connect yet.
func (sess *Session) SSHTransport(h cluster.Host) (*ssh.Transport, error) {
	config := sshconfig.Default()
	o, err := ssh.OptionsFor(h, config, "")
	if err != nil {
		return nil, err
	}
	if sess.ssh.keys == nil {
		sess.ssh.keys = &ssh.Keys{Agent: os.Getenv("SSH_AUTH_SOCK"), Home: config.Home, Ask: sess.UI.PassphrasePrompt(), Language: sess.UI.Language()}
		sess.ssh.binary = ssh.ThisBinary()
	}
	o.Keys, o.Binary, o.Uploaded = sess.ssh.keys, sess.ssh.binary, sess.reportUpload
	if sess.ForcedCommandKey != "" {
		o.ForcedCommand, o.Identities, o.Keys = true, []string{config.ExpandHome(sess.ForcedCommandKey)}, &ssh.Keys{Language: sess.UI.Language()}
	}
	t, err := ssh.New(o)
	if err != nil {
		return nil, err
	}
	sess.ssh.transports = append(sess.ssh.transports, t)
	return t, nil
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
	var errs error
	for _, t := range sess.ssh.transports {
		errs = errors.Join(errs, t.Remove(ctx))
	}
	return errs
}
