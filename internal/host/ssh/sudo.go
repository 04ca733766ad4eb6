package ssh

import (
	"context"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// endOfPassword is the line that follows a sudo password on standard input.
const endOfPassword = "salvor-end-of-password"

// skipPassword runs as root, and discards the input up to endOfPassword. The password thus never
// reaches the command, even if sudo did not need it this time.
const skipPassword = `while IFS= read -r l; do if [ "$l" = ` + endOfPassword + ` ]; then exec "$@"; fi; done; exit 1`

// asRoot returns the command that runs args as root.
func (c *conn) asRoot(o Options, args ...string) command {
	switch {
	case !o.Sudo:
		return command{args: args}
	case c.sudoPassword == "":
		return command{args: append([]string{"sudo", "-n", "--"}, args...)}
	}
	return command{
		args:  append([]string{"sudo", "-S", "-p", "", "--", "/bin/sh", "-c", skipPassword, "salvor"}, args...),
		input: c.sudoPassword + "\n" + endOfPassword + "\n",
	}
}

// trySudo runs an empty command with sudo, whose messages are then in English.
func (c *conn) trySudo(ctx context.Context, o Options, input string, flags ...string) error {
	const script = `export LC_ALL=C; exec sudo "$@" -- /bin/sh -c :`
	o.Sudo = false // keep all of sudo's output
	_, err := c.output(ctx, o, command{append([]string{"/bin/sh", "-c", script, "sh"}, flags...), input})
	return err
}

// prepareSudo checks that sudo works on a new connection, and finds the password if it needs one.
// Each password is tried by itself, because sudo would take a command's input for further attempts.
func (c *conn) prepareSudo(ctx context.Context, o Options) error {
	a := account{user: o.Address.User, address: o.Address.HostPort(), sudo: true, worker: o.Worker}
	needsPassword, known := o.Keys.sudoNeedsPassword.Load(a)
	if !known {
		err := c.trySudo(ctx, o, "", "-n")
		if err != nil && !asksForPassword(err) {
			return o.sudoError(err)
		}
		needsPassword = err != nil
		o.Keys.sudoNeedsPassword.Store(a, needsPassword)
	}
	if !needsPassword.(bool) {
		return nil
	}
	trial := passwordTrial{keys: o.Keys, account: a, share: true}
	defer trial.end()
	for {
		password, err := trial.next()
		if err != nil {
			return o.sudoError(i18n.Errorf("sudo: a password is required: %w", err))
		}
		err = c.trySudo(ctx, o, password+"\n", "-S", "-k", "-p", "")
		if err == nil {
			trial.record(true)
			c.sudoPassword = password
			return nil
		}
		if !mentions(err, "incorrect password", "try again") {
			return o.sudoError(err)
		}
	}
}

// asksForPassword recognizes the messages of sudo and sudo-rs.
func asksForPassword(err error) bool {
	return mentions(err, "password is required", "authentication is required")
}

func asksForTerminal(err error) bool { return mentions(err, "must have a tty") }

func mentions(err error, phrases ...string) bool {
	return err != nil && slices.ContainsFunc(phrases, func(p string) bool { return strings.Contains(err.Error(), p) })
}

// sudoError says what to do about a refusal by sudo. It returns other errors, such as a lost
// connection, unchanged.
func (o Options) sudoError(err error) error {
	if !mentions(err, "sudo", "exit status") {
		return err
	}
	name := o.Address.User
	err = i18n.Errorf("%w: %w", ErrSudo, err)
	if asksForTerminal(err) {
		return withHint(err, "sudoers sets requiretty, which also applies with NOPASSWD: add `Defaults:%s !requiretty` to a file in /etc/sudoers.d, or log in as root", name)
	}
	return withHint(err, "allow %s to use sudo without a password (add `%s ALL=(root) NOPASSWD: ALL` to a file in /etc/sudoers.d), or log in as root", name, name)
}

// CanSudo logs in, and reports whether the user is not root but may use sudo. It asks for sudo's
// password unless the user can write to or create the state directory. It uploads nothing.
func (t *Transport) CanSudo(ctx context.Context) (bool, error) {
	c, err := t.opts.dial(ctx, &t.traffic)
	if err != nil {
		return false, err
	}
	defer c.close()
	const script = `if [ "$(id -u)" = 0 ]; then exit; fi;
		if sudo -n -- true 2>/dev/null; then echo yes; elif [ ! -w "$1" ] && [ ! -w "${1%/*}" ]; then echo needed; fi`
	out, err := c.output(ctx, t.opts, command{args: []string{"/bin/sh", "-c", oneLine(script), "sh", t.opts.StateDir}})
	if err != nil || out != "needed" {
		return out == "yes", err
	}
	err = c.prepareSudo(ctx, t.opts)
	return err == nil, err
}

// LogIn checks that the login works. It runs nothing.
func (t *Transport) LogIn(ctx context.Context) error {
	c, err := t.opts.dial(ctx, &t.traffic)
	if err == nil {
		c.close()
	}
	return err
}
