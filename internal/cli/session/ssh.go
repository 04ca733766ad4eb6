package session

import (
	"context"
	"errors"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/ssh"
	"github.com/salvor-project/salvor/internal/host/ssh/sshconfig"
)

// sshState is the state that all SSH connections of an invocation share.
type sshState struct {
	keys       *ssh.Keys
	binary     *ssh.Binary
	transports []*ssh.Transport
	// background is set in a server, where transports would grow without limit.
	background bool
	// firstUpload reports one upload for all hosts.
	firstUpload *sync.Once
	uploads     *uploadProgress
	// loaded is the configuration that was read last. It says which hosts are control plane nodes.
	loaded atomic.Pointer[cluster.Config]
	// discovered is the configuration in use, if it is not from a file.
	discovered *cluster.Config
}

// SSHTransport returns the SSH transport for a host. It does not connect yet.
func (sess *Session) SSHTransport(h cluster.Host) (*ssh.Transport, error) {
	config := sshconfig.Default()
	o, err := ssh.OptionsFor(h, config, "")
	if err != nil {
		return nil, err
	}
	sess.initSSH()
	if sess.ssh.discovered != nil || h.Name == h.Address {
		o.AcceptArgs = strings.Join(append([]string{cmdline.QuoteShell(h.Address)}, SSHFlags(h)...), " ")
	}
	if cfg := sess.ssh.loaded.Load(); cfg != nil { // before that, the operator has named each host
		o.Worker = !cfg.IsControlPlane(h.Name)
	}
	o.Keys, o.Binary, o.Uploaded = sess.ssh.keys, sess.ssh.binary, sess.reportUpload
	if uploads := sess.ssh.uploads; uploads != nil {
		this := new(upload)
		o.Uploading = func(done, size int64) {
			for _, line := range uploads.add(this, done, size, time.Now()) {
				sess.UI.Progressf("%s", line)
			}
		}
	}
	if sess.ForcedCommandKey != "" {
		o.ForcedCommand, o.Identities, o.Keys = true, []string{config.ExpandHome(sess.ForcedCommandKey)}, &ssh.Keys{Language: sess.UI.Language()}
	}
	t, err := ssh.New(o)
	if err != nil {
		return nil, err
	}
	if !sess.ssh.background {
		sess.ssh.transports = append(sess.ssh.transports, t)
	}
	return t, nil
}

func (sess *Session) initSSH() {
	if sess.ssh.keys == nil {
		sess.ssh.keys = &ssh.Keys{Agent: os.Getenv("SSH_AUTH_SOCK"), Home: sshconfig.Default().Home,
			Ask: sess.UI.PassphrasePrompt(), Askpass: ssh.AskpassFromEnv(), Language: sess.UI.Language()}
		sess.ssh.binary, sess.ssh.firstUpload, sess.ssh.uploads = ssh.ThisBinary(), new(sync.Once), &uploadProgress{}
	}
}

// SSHFlags returns the flags that give a host's keys, jump hosts and known_hosts file, quoted for a shell.
func SSHFlags(h cluster.Host) (args []string) {
	for _, f := range h.Identities {
		args = append(args, "--ssh-key", cmdline.QuoteShell(f))
	}
	for _, j := range h.Jump {
		args = append(args, "--jump", cmdline.QuoteShell(j))
	}
	if h.KnownHosts != "" {
		args = append(args, "--known-hosts", cmdline.QuoteShell(h.KnownHosts))
	}
	return args
}

// reportUpload reports the first upload of the salvor binary, and any file that an upload replaced.
func (sess *Session) reportUpload(host string, p ssh.Upload) {
	if p.Sent > 0 {
		sess.ssh.firstUpload.Do(func() {
			sess.UI.Progressf("uploading salvor to the hosts that lack it (%s each)", i18n.Size(p.Sent))
		})
	}
	if p.Displaced != nil {
		sess.UI.Progressf("warning: %s: %s; running %s instead", host, p.Displaced, p.Path)
	}
	if p.Replaced {
		sess.UI.Progressf("warning: %s: %s had unexpected content and was moved aside", host, p.Path)
	}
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
