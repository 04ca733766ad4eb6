package cli

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/config"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/workflow/objects/objectstest"
	"github.com/salvor-project/salvor/test/child"
	"github.com/salvor-project/salvor/test/wait"
)

func glob(t testing.TB, parts ...string) []string {
	t.Helper()
	found, err := filepath.Glob(filepath.Join(parts...))
	check(t, err)
	return found
}

func TestExtractedSnapshotIsRemovedOnEveryExit(t *testing.T) {
	snapshot := readBytes(t, objectstest.New(t).Snapshot())
	self, err := os.Executable()
	check(t, err)
	for name, c := range map[string]struct {
		signal syscall.Signal
		code   int
	}{
		"closed pipe":     {code: exit.ClosedPipe},
		"closed terminal": {syscall.SIGHUP, exit.Cancelled},
		"kill":            {syscall.SIGKILL, -1},
	} {
		t.Run(name, func(t *testing.T) {
			temp, scratch := t.TempDir(), t.TempDir()
			env := append(os.Environ(), faultsEnv+"={}", "TMPDIR="+temp)
			cmd, said := exec.Command("env", "--default-signal=HUP", self, "snapshot", "ls", "-", "--scratch", scratch), new(child.Output)
			cmd.Env, cmd.Stderr = env, said
			in, err := cmd.StdinPipe()
			check(t, err)
			out, err := cmd.StdoutPipe()
			check(t, err)
			check(t, cmd.Start())
			_, err = in.Write(snapshot)
			check(t, err)
			if c.signal == 0 {
				check(t, out.Close())
				check(t, in.Close())
			} else {
				_, err = in.Write(make([]byte, 4<<20)) // more than salvor buffers
				check(t, err)
				wait.For(t, "the extraction", func() bool { return len(glob(t, scratch, "*/*/snapshot.db")) > 0 })
				check(t, cmd.Process.Signal(c.signal))
			}
			if err := cmd.Wait(); cmd.ProcessState.ExitCode() != c.code {
				t.Errorf("got %v, want exit code %d:\n%s", err, c.code, said)
			}
			if c.signal == syscall.SIGKILL {
				next := exec.Command(self, "--version")
				next.Env = env
				check(t, next.Run())
			}
			if left := slices.Concat(glob(t, scratch, "*"), glob(t, temp, "*")); len(left) > 0 {
				t.Errorf("left behind: %v", left)
			}
		})
	}
}

// TestIntegrationFetchedBackupIsKeptOnlyForAPlan counts the decrypted copies on the hosts after each
// way in which a recovery can end before it runs.
func TestIntegrationFetchedBackupIsKeptOnlyForAPlan(t *testing.T) {
	k := newVaultFixture(t)
	k.must(exit.OK, "vault", "init")
	id := k.backUp(exit.OK)
	check(t, k.cluster.KillAll())
	for _, m := range k.cluster.Config().Members {
		check(t, os.RemoveAll(m.DataDir))
	}
	fetched := k.cluster.Config().Hosts[0].FetchedPath()
	wantCopies := func(want int, after string) {
		t.Helper()
		if got := glob(t, fetched, "*/*.db"); len(got) != want {
			t.Fatalf("after %s: got the copies %v, want %d", after, got, want)
		}
	}
	k.must(exit.Stopped, "recover", "--yes").wantStderr(t, "for the next run")
	wantCopies(1, "a plan that lacks only a flag")
	removed := "snapshot:" + k.cluster.Config().Hosts[0].Name + ":" + filepath.Join(fetched, k.newestCase().Name(), id+".db")
	k.must(exit.OK, "case", "cleanup", k.newestCase().Name(), "--yes")
	wantCopies(0, "the cleanup that the command has printed")

	k.must(exit.Stopped, "recover", "--yes", "--keep-pods")
	wantCopies(0, "a plan that was declined")

	k.must(exit.OK, "plan", "--source", removed).wantStderr(t, "fetching backup "+id)
	saved := k.newestCase()
	k.must(exit.OK, "plan").wantStderr(t, "reusing the copy of backup "+id)
	wantCopies(1, "two saved plans")

	p, finish := k.startPaused(faults{WaitAt: string(action.KindBuildMember), Waiting: k.path("waiting")}, "apply", saved.Dir, "--accept-loss", "unknown")
	check(t, p.Kill())
	finish()
	k.checkLocksReleased()
	wantCopies(1, "an approved plan was killed")
	k.must(exit.OK, "resume", saved.Dir)
}

// TestIntegrationReplayIsReusedAfterApproval reads a plan and then approves it with a flag. The replay is
// repeated only if its result is damaged, or the recovery point differs.
func TestIntegrationReplayIsReusedAfterApproval(t *testing.T) {
	for _, rebuild := range []string{"all", "one"} { // with one, the host replays the log itself
		t.Run(rebuild, func(t *testing.T) {
			s := newShippingFixture(newVaultFixture(t))
			s.run(0)
			s.waitIdle()
			earlier := s.put("key", "earlier")
			s.put("key", "last")
			s.waitCurrent()
			s.kill(0)
			s.lose(allMembers...)
			copies := func() []string { return glob(t, s.cluster.Config().Hosts[0].FetchedPath(), "*/*.db") }
			wantReuse := func(want bool, code int, args ...string) {
				t.Helper()
				e := s.must(code, append([]string{"recover", "--rebuild", rebuild}, args...)...)
				if got := strings.Contains(e.err, "reusing the replayed data"); got != want || len(copies()) > 1 {
					t.Fatalf("%v: reused = %t, want %t, with the copies %v:\n%s%s", args, got, want, copies(), e.out, e.err)
				}
			}
			wantReuse(false, exit.Stopped, "--revision", fmt.Sprint(earlier))
			wantReuse(false, exit.Stopped)
			wantReuse(true, exit.Stopped)
			damaged := readBytes(t, copies()[0])
			damaged[len(damaged)/2]++
			check(t, os.WriteFile(copies()[0], damaged, 0o600))
			wantReuse(false, exit.Stopped)
			wantReuse(true, exit.OK, "--accept-loss", "unknown")
			s.connect()
			s.wantValue("key", "last")
		})
	}
}

// TestIntegrationCasesHaveNoPasswords interrupts a recovery, and ends it from what its case has stored.
func TestIntegrationCasesHaveNoPasswords(t *testing.T) {
	const variable = "DB_PASSWORD=hunter2-of-the-test"
	for _, command := range [][]string{{"resume"}, {"rollback", "--accept-loss", "unknown"}} {
		t.Run(command[0], func(t *testing.T) {
			s := newFixture(t, "majority-lost")
			cfg, err := config.Load(s.path("salvor.yaml"))
			check(t, err)
			without, err := config.Render(cfg, nil)
			check(t, err)
			for _, m := range cfg.Members {
				m.Run.Process.Env = append(m.Run.Process.Env, variable)
			}
			check(t, config.Update(s.path("salvor.yaml"), cfg))
			p, finish := s.startPaused(faults{WaitAt: string(action.KindSetAside), Waiting: s.path("waiting")}, s.recoverArgs()...)
			check(t, p.Kill())
			finish()
			s.checkLocksReleased()
			args := append(command, s.newestCase().Name())

			check(t, os.WriteFile(s.path("salvor.yaml"), without, 0o600))
			s.must(exit.Error, args...).wantStderr(t, "DB_PASSWORD", "--config")
			check(t, config.Update(s.path("salvor.yaml"), cfg))
			s.must(exit.OK, args...)

			pids, err := s.cluster.PIDs("m1")
			check(t, err)
			if len(pids) == 0 || !bytes.Contains(readBytes(t, fmt.Sprintf("/proc/%d/environ", pids[0])), []byte(variable)) {
				t.Errorf("m1 runs as %v, want a process with %s", pids, variable)
			}
			found, _ := exec.Command("grep", "-rl", "hunter2", s.path("cases"), cfg.Hosts[0].StatePath()).CombinedOutput() // fails without a match
			if len(found) > 0 {
				t.Errorf("the password is in:\n%s", found)
			}
		})
	}
}
