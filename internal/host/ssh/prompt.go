package ssh

import (
	"bytes"
	"cmp"
	"context"
	"os"
	"os/exec"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/timelimit"
)

// Askpass names the programs that print a secret, given the prompt as their argument.
type Askpass struct {
	// SSH is for logins and key files, and Sudo for sudo. Either may be empty.
	SSH, Sudo string
	// Preferred selects them even if there is a terminal.
	Preferred bool
}

// AskpassFromEnv returns the programs that the variables of ssh(1) and sudo(8) name.
func AskpassFromEnv() Askpass {
	program, require := os.Getenv("SSH_ASKPASS"), os.Getenv("SSH_ASKPASS_REQUIRE")
	if require == "never" {
		program = ""
	}
	return Askpass{SSH: program, Sudo: cmp.Or(os.Getenv("SUDO_ASKPASS"), program), Preferred: require == "force" || require == "prefer"}
}

// askpassTimeout keeps an unattended dialog from blocking a command forever. It is sshd's
// default LoginGraceTime.
const askpassTimeout = 2 * time.Minute

func (k *Keys) usesProgram(askpass string) bool {
	return askpass != "" && (k.Ask == nil || k.Askpass.Preferred)
}

// ask gets a secret from the terminal or from the askpass program. k.asking must be held.
func (k *Keys) ask(askpass string, question i18n.Text) ([]byte, error) {
	k.askingSince.Store(time.Now().UnixMilli())
	defer k.askingSince.Store(0)
	prompt := question.In(k.Language)
	if !k.usesProgram(askpass) {
		if k.Ask == nil {
			return nil, i18n.Errorf("cannot ask for a password: use a terminal, or set SSH_ASKPASS to a program that prints it")
		}
		return k.Ask(prompt)
	}
	ctx, cancel := context.WithTimeout(context.Background(), askpassTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, askpass, prompt)
	cmd.WaitDelay = time.Second
	out, err := cmd.Output()
	if err != nil {
		return nil, i18n.Errorf("run the askpass program %s: %w", askpass, err)
	}
	line, _, _ := bytes.Cut(out, []byte("\n"))
	return bytes.TrimSuffix(line, []byte("\r")), nil
}

// WithTimeout returns a context that ends after limit, not counting the time at prompts.
func (t *Transport) WithTimeout(ctx context.Context, limit time.Duration) (context.Context, context.CancelFunc) {
	ctx, cancel := timelimit.WithTimeoutCause(ctx, limit, i18n.Errorf("no answer within %s", limit))
	done := timelimit.Excuse(ctx, t.Travels)
	return ctx, func() { done(); cancel() }
}
