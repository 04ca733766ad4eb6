package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/term"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/ssh"
)

// sshState is the state that all SSH connections of an invocation share.
type sshState struct {
	keys       *ssh.Keys
	binary     *ssh.Binary
	transports []*ssh.Transport
	// forced is the only key to use, if set. The hosts restrict it to a forced command.
	forced string
}

// sshTransport returns the SSH transport for a host. It does not connect yet.
func (a *app) sshTransport(h cluster.Host) (*ssh.Transport, error) {
	home, err := os.UserHomeDir()
	if err != nil {
		return nil, i18n.Errorf("locate the home directory for known_hosts: %w", err)
	}
	if a.ssh.keys == nil {
		a.ssh.keys = &ssh.Keys{Agent: os.Getenv("SSH_AUTH_SOCK"), Home: home, Ask: a.passphrasePrompt(), Language: a.language()}
		a.ssh.binary = ssh.ThisBinary()
	}
	o := ssh.Options{
		Name: h.Name, KnownHosts: ssh.DefaultKnownHosts(home), Keys: a.ssh.keys,
		Sudo: h.Sudo, StateDir: h.StatePath(), Binary: a.ssh.binary, Uploaded: a.reportUpload,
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
	if a.ssh.forced != "" {
		o.Forced, o.Identities, o.Keys = true, []string{expandHome(home, a.ssh.forced)}, &ssh.Keys{Home: home, Language: a.language()}
	}
	if h.KnownHosts != "" {
		o.KnownHosts = []string{expandHome(home, h.KnownHosts)}
	}
	t, err := ssh.New(o)
	if err != nil {
		return nil, err
	}
	a.ssh.transports = append(a.ssh.transports, t)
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

// passphrasePrompt returns a function that reads a passphrase from the terminal, or nil if there
// is no terminal.
func (a *app) passphrasePrompt() func(string) ([]byte, error) {
	terminal, ok := a.in.(*os.File)
	if !ok || !term.IsTerminal(int(terminal.Fd())) {
		return nil
	}
	return func(prompt string) ([]byte, error) {
		fmt.Fprint(a.err, prompt)
		defer fmt.Fprintln(a.err)
		return term.ReadPassword(int(terminal.Fd()))
	}
}

// reportUpload reports that the salvor binary was uploaded to a host.
func (a *app) reportUpload(host string, p ssh.Upload) {
	if a.output == "json" {
		return
	}
	text := i18n.Textf("%s: uploaded salvor: %.1f MB in %s", host, float64(p.Sent)/1e6, p.Took.Round(100*time.Millisecond))
	if p.Resumed > 0 {
		text = i18n.Textf("%s, resuming an earlier upload", text)
	}
	if p.Replaced {
		text = i18n.Textf("%s; a different file at that path was moved aside", text)
	}
	a.printProgress("%s", text)
}

// removeBinaries removes the uploaded salvor binary from every host that has an SSH transport.
// Open connections keep working.
func (a *app) removeBinaries(ctx context.Context) error {
	var all error
	for _, m := range a.ssh.transports {
		all = errors.Join(all, m.Remove(ctx))
	}
	return all
}
