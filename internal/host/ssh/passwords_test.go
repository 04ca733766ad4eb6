package ssh

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/salvor-project/salvor/internal/host/ssh/sshtest"
	"github.com/salvor-project/salvor/test/wait"
)

// typing returns keys whose operator gives these answers, and must be asked for exactly those.
func typing(t *testing.T, answers ...string) *Keys {
	t.Cleanup(func() {
		if len(answers) > 0 {
			t.Errorf("no prompt asked for %q", answers)
		}
	})
	return &Keys{Ask: func(prompt string) ([]byte, error) {
		if len(answers) == 0 {
			t.Errorf("unexpected prompt %q", prompt)
			return nil, io.EOF
		}
		defer func() { answers = answers[1:] }()
		return []byte(answers[0]), nil
	}}
}

// smallOptions is like optionsFor, with smallSalvor as the binary.
func smallOptions(t *testing.T, s *sshtest.Server, keys *Keys) Options {
	o, file := optionsFor(s, t.TempDir()), t.TempDir()+"/small"
	fakeProgram(t, file, smallSalvor)
	o.Binary, o.Keys, o.Limits.Connect = NewBinary(file), keys, time.Minute
	return o
}

// checkRunsAsRoot also checks that a command receives its own input, and not the password.
func checkRunsAsRoot(t *testing.T, m *Transport) {
	t.Helper()
	s, err := m.Start(t.Context(), "sh", "-c", "id -u; head -n 1")
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	fmt.Fprintln(s, "input")
	if out, err := io.ReadAll(s); string(out) != "0\ninput\n" {
		t.Errorf("got %q, %v, %s; want user 0 and the input", out, err, s.Stderr())
	}
}

const withPasswords = "PasswordAuthentication yes"

func TestIntegrationOnePasswordServesAllHostsAndSudo(t *testing.T) {
	t.Parallel()
	servers := []*sshtest.Server{
		sshtest.StartWithAccount(t, "Defaults use_pty", withPasswords),
		sshtest.StartWithAccount(t, "", "KbdInteractiveAuthentication yes", "UsePAM yes"),
		// Only the trial needs the password, so sudo leaves it in the input of the other commands.
		sshtest.StartWithAccount(t, "ops ALL=(ALL) NOPASSWD: /bin/sh -c while*", withPasswords, "KbdInteractiveAuthentication yes"),
	}
	keys := typing(t, "a typing error", sshtest.Password)
	for _, s := range servers {
		o := smallOptions(t, s, keys)
		var err error
		if o.Sudo, err = newTransport(t, o).CanSudo(t.Context()); !o.Sudo {
			t.Fatalf("CanSudo = false, %v", err)
		}
		checkRunsAsRoot(t, newTransport(t, o))
		checkRunsAsRoot(t, newTransport(t, o)) // in the session that verifies the binary
	}
}

func TestIntegrationPasswordFailures(t *testing.T) {
	t.Parallel()
	s := sshtest.StartWithAccount(t, "Defaults rootpw", withPasswords)
	checkError(t, "no terminal", connects(t, smallOptions(t, s, &Keys{})), ErrAuth, "SSH_ASKPASS")
	for want, answers := range map[string][]string{"no password was entered": {""}, "not accepted": {"a", "b", "c"}} {
		o := smallOptions(t, s, typing(t, answers...))
		checkError(t, "the first login", connects(t, o), ErrAuth, want)
		checkError(t, "the second login", connects(t, o), ErrAuth, want)
	}
	o := smallOptions(t, s, typing(t))
	o.KnownHosts = []string{t.TempDir() + "/empty"}
	checkError(t, "an unknown host", connects(t, o), ErrHostKey)

	o = smallOptions(t, s, typing(t, sshtest.Password, "a", "b", "c"))
	o.Sudo = true
	checkError(t, "sudo wants another password", start(t, newTransport(t, o)), ErrSudo, "not accepted")

	o = smallOptions(t, sshtest.StartWithAccount(t, "Defaults requiretty", withPasswords), typing(t, sshtest.Password))
	_, err := newTransport(t, o).CanSudo(t.Context())
	checkError(t, "requiretty", err, ErrSudo, "Defaults:ops !requiretty")
}

func TestIntegrationAskpass(t *testing.T) {
	s, program := sshtest.StartWithAccount(t, "", withPasswords), t.TempDir()+"/askpass"
	t.Setenv("SSH_ASKPASS", program)
	t.Setenv("SSH_ASKPASS_REQUIRE", "")
	fakeProgram(t, program, "echo wrong")
	checkError(t, "a wrong answer", connects(t, smallOptions(t, s, &Keys{Askpass: AskpassFromEnv()})), ErrAuth, "not accepted")
	fakeProgram(t, program, "cat <<'END'\n"+sshtest.Password+"\nEND")
	if err := connects(t, smallOptions(t, s, &Keys{Askpass: AskpassFromEnv()})); err != nil {
		t.Error(err)
	}
	if n := strings.Count(s.Log(), "Failed password"); n != 1 {
		t.Errorf("the wrong password was sent %d times, want once", n)
	}
}

func TestJumpHostGetsOnlyItsOwnPassword(t *testing.T) {
	keys := typing(t, "node", "bastion")
	for _, x := range []struct{ address, want string }{{"cp-1", "node"}, {"jump", "bastion"}, {"cp-2", "node"}} {
		trial := passwordTrial{keys: keys, account: account{user: "ops", address: x.address}, share: x.address != "jump"}
		if got, err := trial.next(); got != x.want {
			t.Errorf("%s: got %q, %v, want %q", x.address, got, err, x.want)
		}
		trial.record(true)
		trial.end()
	}
}

func TestIntegrationWorkersDoNotGetTheControlPlanesPassword(t *testing.T) {
	t.Parallel()
	keys := typing(t, sshtest.Password, sshtest.Password) // once for the control plane, and once for the workers
	for _, isWorker := range []bool{false, true, true, false} {
		o := smallOptions(t, sshtest.StartWithAccount(t, "", withPasswords), keys)
		o.Worker, o.Sudo = isWorker, true
		checkRunsAsRoot(t, newTransport(t, o))
	}
}

func TestTimeAtAPromptDoesNotCount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := &Transport{opts: Options{Keys: &Keys{}}}
		m.opts.Keys.Ask = func(string) ([]byte, error) {
			time.Sleep(time.Minute)
			if moved, busy := m.Travels(); moved == 0 || !busy {
				t.Errorf("Travels = %d, %v; want progress", moved, busy)
			}
			return []byte("x"), nil
		}
		ctx, cancel := m.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := m.opts.Keys.password(account{}, true); err != nil || ctx.Err() != nil {
			t.Errorf("after the prompt: %v, %v; want time left", err, ctx.Err())
		}
		if time.Sleep(2 * time.Second); ctx.Err() == nil {
			t.Error("the timeout did not expire after the prompt")
		}
	})
}

func TestIntegrationWrongPasswordDoesNotReachAllHosts(t *testing.T) {
	t.Parallel()
	program := t.TempDir() + "/askpass"
	fakeProgram(t, program, "echo wrong")
	for name, c := range map[string]struct {
		keys     *Keys
		failures int
		err      error
	}{
		"typed":   {typing(t, "a typing error", sshtest.Password), 1, nil},
		"askpass": {&Keys{Askpass: Askpass{SSH: program}}, maxGuesses, ErrAuth},
	} {
		hosts := map[*sshtest.Server]*Transport{}
		for range 4 {
			s := sshtest.StartWithAccount(t, "", withPasswords)
			hosts[s] = newTransport(t, smallOptions(t, s, c.keys))
		}
		var logins sync.WaitGroup
		for _, m := range hosts {
			logins.Go(func() {
				if err := m.LogIn(t.Context()); !errors.Is(err, c.err) {
					t.Errorf("%s: got %v, want %v", name, err, c.err)
				}
			})
		}
		logins.Wait()
		failures := 0
		wait.For(t, "sshd to log the failures", func() bool {
			failures = 0
			for s := range hosts {
				failures += strings.Count(s.Log(), "Failed password")
			}
			return failures >= c.failures
		})
		if failures != c.failures {
			t.Errorf("%s: %d failed logins, want %d", name, failures, c.failures)
		}
	}
}

func TestHostThatHangsOnAPasswordBlocksNoOther(t *testing.T) {
	keys := typing(t, "first", "second")
	synctest.Test(t, func(t *testing.T) {
		for _, want := range []string{"first", "second"} {
			trial := passwordTrial{keys: keys, account: account{address: want}, share: true}
			defer trial.end()
			if got, err := trial.next(); got != want {
				t.Errorf("got %q, %v, want %q", got, err, want)
			}
			time.Sleep(trialTimeout + time.Second)
		}
	})
}
