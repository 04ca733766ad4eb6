package e2e

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/salvor-project/salvor/lab/build"
	"github.com/salvor-project/salvor/lab/labtest"
	"github.com/salvor-project/salvor/lab/machine"
	"github.com/salvor-project/salvor/lab/proc"
	"github.com/salvor-project/salvor/lab/state"
	"github.com/salvor-project/salvor/lab/tell"
	"github.com/salvor-project/salvor/test/s3server"
)

// bench is a lab under test, together with the salvor binary that recovers it.
type bench struct {
	testing.TB
	ctx context.Context
	// dir is the operator's directory. It holds the configuration, the cases and salvor's output.
	dir    string
	layout string
	lab    *state.Lab
	ledger *ledger
	// ledgerPrefix keeps the objects of several ledgers in one cluster apart.
	ledgerPrefix string
	// runs counts the salvor invocations, to number their log files.
	runs int
	// s3 is the server that bucket has started.
	s3 *s3server.Server
	// installed, if set, is the salvor binary to run. It gets no flags but the caller's.
	installed string
}

// programs builds salvor and the lab command, and returns their directory. It is in
// the cache so that the next test does not link them again. SALVOR_LAB_PROGRAMS names a
// directory that already has both.
var programs = sync.OnceValues(func() (string, error) {
	if dir := os.Getenv("SALVOR_LAB_PROGRAMS"); dir != "" {
		return dir, nil
	}
	builder, err := build.New(tell.New(io.Discard))
	if err != nil {
		return "", err
	}
	dir := filepath.Join(builder.Cache, "lab", "programs")
	_, err = proc.Cmd{Args: []string{"go", "build", "-buildvcs=false", "-ldflags=-s -w", "-o", dir + "/", "./cmd/salvor", "./lab"},
		Dir: builder.Tree, Env: []string{"CGO_ENABLED=0"}}.Output(context.Background())
	return dir, err
})

// program returns the path of salvor or lab.
func (b *bench) program(name string) string {
	b.Helper()
	if name == "salvor" && b.installed != "" {
		return b.installed
	}
	dir, err := programs()
	b.must(err)
	return filepath.Join(dir, name)
}

// newBench is like cleanLab, but also starts a workload and a writer that records every
// acknowledged write in a ledger.
func newBench(t *testing.T) *bench {
	t.Helper()
	b := cleanLab(t)
	b.workload()
	b.ledger = newLedger(b)
	return b
}

// cleanLab resets the lab to its saved clean state. A test does not have to undo
// anything on the machines, and the lab stays as the test left it.
func cleanLab(t *testing.T) *bench {
	t.Helper()
	b := emptyBench(t)
	b.resetLab()
	return b
}

// emptyBench returns a bench with a new operator's directory and no lab yet.
func emptyBench(t testing.TB) *bench {
	t.Helper()
	layout := labtest.Layout(t)
	// The test's own context ends before its cleanups, which still read logs from the machines.
	ctx, cancel := context.WithCancel(context.WithoutCancel(t.Context()))
	t.Cleanup(cancel)
	b := &bench{TB: t, ctx: ctx, dir: t.TempDir(), layout: layout}
	t.Cleanup(func() {
		if t.Failed() {
			b.saveArtifacts()
		}
	})
	return b
}

// resetLab boots the lab from its saved clean state.
func (b *bench) resetLab() {
	b.Helper()
	_, progress, err := b.try("lab", "up", "--layout", b.layout, "--kubernetes", labtest.Kubernetes())
	b.Logf("lab up:\n%s", progress)
	b.must(err)
	b.lab, err = state.Load()
	b.must(err)
}

// saveArtifacts copies the operator's directory to a place where it outlives the test.
func (b *bench) saveArtifacts() {
	if b.layout == state.K3s && b.lab != nil {
		b.saveK3sJournals()
	}
	to := filepath.Join(os.TempDir(), "salvor-e2e-failed-"+strings.ReplaceAll(b.Name(), "/", "-"))
	_ = os.RemoveAll(to)
	if err := os.CopyFS(to, os.DirFS(b.dir)); err == nil {
		b.Logf("salvor's cases and output are saved in %s", to)
	}
}

// run runs salvor or lab and returns its stdout. It fails the test if the command fails.
func (b *bench) run(name string, args ...string) string {
	b.Helper()
	out, said, err := b.try(name, args...)
	if err != nil {
		b.Fatalf("%s %s: %v\n%s%s", name, strings.Join(args, " "), err, out, said)
	}
	return out
}

func (b *bench) command(name string, args ...string) (*exec.Cmd, *bytes.Buffer, *bytes.Buffer) {
	b.Helper()
	var out, said bytes.Buffer
	if name == "salvor" && b.installed == "" { // the tests check details; a later --verbose=false selects the default output
		args = append([]string{"--verbose"}, args...)
	}
	cmd := exec.Command(b.program(name), args...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = b.dir, &out, &said
	cmd.Env = os.Environ()
	if name == "lab" {
		cmd.Dir = "../.." // the lab must run inside the checkout to find its modules
	} else {
		cmd.Env = append(cmd.Env, "HOME="+b.dir, "SSH_AUTH_SOCK=", "SALVOR_CONFIG=")
	}
	return cmd, &out, &said
}

func (b *bench) try(name string, args ...string) (stdout, stderr string, err error) {
	b.Helper()
	cmd, out, said := b.command(name, args...)
	err = cmd.Run()
	if name == "salvor" {
		b.runs++
		_ = os.WriteFile(filepath.Join(b.dir, fmt.Sprintf("%02d-%s.log", b.runs, args[0])),
			[]byte(strings.Join(args, " ")+"\n"+out.String()+said.String()), 0o600)
	}
	return out.String(), said.String(), err
}

// inject applies a fault with `lab break`.
func (b *bench) inject(fault string, args ...string) {
	b.Helper()
	b.run("lab", append([]string{"break", fault}, args...)...)
}

// on runs a shell command on a machine through nsenter, so it works without SSH.
func (b *bench) on(host, line string) (string, error) {
	b.Helper()
	m, err := b.lab.Find(host)
	if err != nil {
		b.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(b.ctx, labtest.StallLimit)
	defer cancel()
	out, err := machine.Exec(ctx, m, "bash", "-c", line)
	return strings.TrimSpace(out), err
}

// syncDisks writes everything to the machines' disks, so that a power cut does not undo what the test
// has prepared.
func (b *bench) syncDisks(machines ...string) {
	b.Helper()
	for _, m := range machines {
		b.shell(m, "sync --file-system /")
	}
}

// controlPlanes returns the names of the control plane machines.
func (b *bench) controlPlanes() []string {
	var out []string
	for _, m := range b.lab.ControlPlanes() {
		out = append(out, m.Name)
	}
	return out
}

// members returns the names of the etcd members, in the order of controlPlanes.
func (b *bench) members() []string {
	if b.layout != "external" {
		return b.controlPlanes()
	}
	var out []string
	for _, m := range b.lab.ControlPlanes() {
		out = append(out, fmt.Sprintf("etcd%d", m.Index))
	}
	return out
}

// until waits for a condition for as long as its error keeps changing.
func (b *bench) until(what string, check func() error) {
	b.Helper()
	labtest.Until(b.TB, what, check)
}

// init runs `salvor setup init` against all machines, as an operator would during an outage. Each
// argument is passed as a --snapshots directory.
func (b *bench) init(snapshotDirs ...string) {
	b.Helper()
	ssh := filepath.Join(state.Dir(), "ssh")
	args := []string{"init", "--force", "--ssh-key", filepath.Join(ssh, "id_ed25519"), "--known-hosts", filepath.Join(ssh, "known_hosts")}
	for _, m := range b.lab.Machines {
		args = append(args, "--host", "root@"+m.Addr)
	}
	for _, f := range snapshotDirs {
		args = append(args, "--snapshots", f)
	}
	begin := time.Now()
	b.run("salvor", args...)
	b.Logf("init: %.1f s", time.Since(begin).Seconds())
}

// diagnosis holds the fields of `salvor diagnose -o json` that the recovery tests use.
type diagnosis struct {
	Scenario string                               `json:"scenario"`
	Summary  struct{ En string }                  `json:"summary"`
	Next     string                               `json:"next"`
	Allowed  []struct{ Text struct{ En string } } `json:"allowed"`
	Level    struct {
		Data string `json:"data"`
	} `json:"level"`
}

// diagnose runs `salvor diagnose` once and returns the result.
func (b *bench) diagnose() diagnosis {
	b.Helper()
	begin := time.Now()
	out, said, _ := b.try("salvor", "diagnose", "-o", "json")
	took := time.Since(begin)
	var d diagnosis
	if err := json.NewDecoder(strings.NewReader(out)).Decode(&d); err != nil {
		b.Fatalf("diagnose: %v\n%s%s", err, out, said)
	}
	b.Logf("diagnose: %.1f s: %s %s", took.Seconds(), d.Scenario, d.Level.Data)
	return d
}

// awaitScenario waits until salvor diagnoses one of the scenarios. The symptoms of a fault can
// take a while to appear.
func (b *bench) awaitScenario(scenarios ...string) {
	b.Helper()
	b.until("scenario "+strings.Join(scenarios, " or "), func() error {
		d := b.diagnose()
		for _, s := range scenarios {
			if d.Scenario == s {
				return nil
			}
		}
		return fmt.Errorf("got scenario %s: %s", d.Scenario, d.Summary.En)
	})
}

// nextRepair waits until diagnose recommends a repair, and returns that command's arguments.
// If Salvor leaves the choice of a member to the operator, it chooses intact.
func (b *bench) nextRepair(intact string) []string {
	b.Helper()
	var next string
	b.until("a repair command", func() error {
		d := b.diagnose()
		next = strings.Replace(d.Next, "salvor case plan", "salvor recover", 1) // the same plan, with its approval
		if choice := "salvor restore survivor:" + intact; len(d.Allowed) > 0 && strings.Contains(d.Allowed[0].Text.En, "`"+choice+"`") {
			next = choice
		}
		if !strings.HasPrefix(next, "salvor recover") && !strings.HasPrefix(next, "salvor restore") {
			return fmt.Errorf("next is %q", next)
		}
		return nil
	})
	return strings.Fields(next)[1:]
}

// recover runs `salvor recover` without prompts, checks the verdict and reports the timing.
func (b *bench) recover(args ...string) {
	b.Helper()
	begin := time.Now()
	out, said, err := b.try("salvor", append([]string{"recover", "--yes", "--accept-loss", "unknown"}, args...)...)
	if err != nil {
		b.Fatalf("recover: %v\n%s%s", err, lastLines(out, 40), lastLines(said, 40))
	}
	b.checkVerdict(begin)
}

func lastLines(text string, lines int) string {
	all := strings.Split(strings.TrimRight(text, "\n"), "\n")
	return strings.Join(all[max(0, len(all)-lines):], "\n") + "\n"
}

// checkRecovered checks that all nodes are Ready, that no acknowledged write is lost, that a
// Deployment can scale up, and that all static pod manifests are back in place.
func (b *bench) checkRecovered() {
	b.Helper()
	b.nodesReady()
	b.ledger.check()
	b.scaleUp()
	b.until("all manifests to be back in place", func() error {
		if b.layout != "kubeadm" {
			return nil
		}
		for _, m := range b.controlPlanes() {
			out, err := b.on(m, "ls /etc/kubernetes/manifests | sort | tr '\\n' ' '; ls /etc/kubernetes/manifests.salvor 2>/dev/null | grep -v '.older-' | tr '\\n' ' '")
			if err != nil {
				return err
			}
			if out != "etcd.yaml kube-apiserver.yaml kube-controller-manager.yaml kube-scheduler.yaml" {
				return fmt.Errorf("%s has %s", m, out)
			}
		}
		return nil
	})
}
