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
)

// bench is a lab under test with the salvor that is to recover it.
type bench struct {
	*testing.T
	ctx context.Context
	// dir is the operator's folder: configuration, cases, what salvor said.
	dir    string
	layout string
	lab    *state.Lab
	ledger *ledger
	// runs numbers the files that keep salvor's output.
	runs int
}

// programs builds salvor and the lab command, and returns their directory. It is in
// the cache so that the next test does not link them again.
var programs = sync.OnceValues(func() (string, error) {
	builder, err := build.New(tell.New(io.Discard))
	if err != nil {
		return "", err
	}
	dir := filepath.Join(builder.Cache, "lab", "programs")
	_, err = proc.Cmd{Args: []string{"go", "build", "-trimpath", "-buildvcs=false", "-ldflags=-s -w", "-o", dir + "/", "./cmd/salvor", "./lab"},
		Dir: builder.Tree, Env: []string{"CGO_ENABLED=0"}}.Output(context.Background())
	return dir, err
})

// program returns the path of salvor or lab.
func (b *bench) program(name string) string {
	b.Helper()
	dir, err := programs()
	b.must(err)
	return filepath.Join(dir, name)
}

// newBench is cleanLab with a workload and a
// writer that keeps a ledger of what the API has acknowledged.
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
	layout := labtest.Layout(t)
	// The test's own context ends before its cleanups, which still read logs from the machines.
	ctx, cancel := context.WithCancel(context.WithoutCancel(t.Context()))
	t.Cleanup(cancel)
	b := &bench{T: t, ctx: ctx, dir: t.TempDir(), layout: layout}
	_, progress, err := b.try("lab", "up", "--layout", layout)
	t.Logf("lab up:\n%s", progress)
	b.must(err)
	b.lab, err = state.Load()
	b.must(err)
	t.Cleanup(func() {
		if t.Failed() {
			b.keep()
		}
	})
	return b
}

// keep saves what salvor did, for a person to look at.
func (b *bench) keep() {
	to := filepath.Join(os.TempDir(), "salvor-e2e-failed-"+strings.ReplaceAll(b.Name(), "/", "-"))
	_ = os.RemoveAll(to)
	if err := os.CopyFS(to, os.DirFS(b.dir)); err == nil {
		b.Logf("what salvor did is kept in %s", to)
	}
}

// run runs one of the programs and demands success.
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
	cmd := exec.Command(b.program(name), args...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = b.dir, &out, &said
	cmd.Env = os.Environ()
	if name == "lab" {
		cmd.Dir = "../.." // it looks for its modules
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

// breaks applies a fault to machines.
func (b *bench) breaks(fault string, args ...string) {
	b.Helper()
	b.run("lab", append([]string{"break", fault}, args...)...)
}

// on runs a shell line on a machine, as the lab and not by ssh.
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

// planes are the names of the control planes.
func (b *bench) planes() []string {
	var out []string
	for _, m := range b.lab.ControlPlanes() {
		out = append(out, m.Name)
	}
	return out
}

// members are the names of their etcd members.
func (b *bench) members() []string {
	if b.layout != "external" {
		return b.planes()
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
	labtest.Until(b.T, what, check)
}

// init writes salvor.yaml as the operator would: in the middle of the wreck,
// from all machines, or from those that are named.
func (b *bench) init(machines ...string) {
	b.Helper()
	ssh := filepath.Join(state.Dir(), "ssh")
	args := []string{"init", "--force", "--identity", filepath.Join(ssh, "id_ed25519"), "--known-hosts", filepath.Join(ssh, "known_hosts")}
	for _, m := range b.lab.Machines {
		args = append(args, "--host", "root@"+m.Addr)
	}
	for _, f := range machines {
		args = append(args, "--snapshots", f)
	}
	begin := time.Now()
	b.run("salvor", args...)
	b.Logf("init: %.1f s", time.Since(begin).Seconds())
}

// diagnosis is the part of a diagnosis that a test wants.
type diagnosis struct {
	Scenario string                               `json:"scenario"`
	Summary  struct{ En string }                  `json:"summary"`
	Next     string                               `json:"next"`
	Allowed  []struct{ Text struct{ En string } } `json:"allowed"`
	Level    struct {
		Data string `json:"data"`
	} `json:"level"`
}

// diagnose asks what is wrong.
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

// sees waits until salvor sees a scenario: a machine that was just wrecked is
// still falling.
func (b *bench) sees(scenarios ...string) {
	b.Helper()
	b.until("see "+strings.Join(scenarios, " or "), func() error {
		d := b.diagnose()
		for _, s := range scenarios {
			if d.Scenario == s {
				return nil
			}
		}
		return fmt.Errorf("it sees %s: %s", d.Scenario, d.Summary.En)
	})
}

// nextRepair waits until diagnose recommends a repair, and returns that command's arguments.
// If Salvor leaves the choice of a member to the operator, it chooses intact.
func (b *bench) nextRepair(intact string) []string {
	b.Helper()
	var next string
	b.until("get a command that repairs", func() error {
		d := b.diagnose()
		next = d.Next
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

// recover runs the command for three in the morning and splits its time.
func (b *bench) recover(args ...string) {
	b.Helper()
	begin := time.Now()
	out, said, err := b.try("salvor", append([]string{"recover", "--yes", "--accept-loss", "unknown"}, args...)...)
	if err != nil {
		b.Fatalf("recover: %v\n%s%s", err, last(out, 40), last(said, 40))
	}
	b.split(begin)
}

func last(text string, lines int) string {
	all := strings.Split(strings.TrimRight(text, "\n"), "\n")
	return strings.Join(all[max(0, len(all)-lines):], "\n") + "\n"
}

// whole demands that everything is as before: nodes, ledger, and a deployment
// that grows.
func (b *bench) whole() {
	b.Helper()
	b.nodesReady()
	b.ledger.check()
	b.grows()
	b.until("no manifest is left aside", func() error {
		if b.layout != "kubeadm" {
			return nil
		}
		for _, m := range b.planes() {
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
