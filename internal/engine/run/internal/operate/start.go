package operate

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/host/startup"
)

const (
	// startLimit is how long a member may take until its client port accepts:
	// etcd opens it before it reads its data.
	startLimit = 60 * time.Second
	// startSettle is how long a process must have lived: etcd refuses wrong
	// flags, a taken port or a strange cluster within that time.
	startSettle = time.Second
	look        = 50 * time.Millisecond
)

// Override replaces the member's own flags for one start. etcd reads them only
// while it has no data.
type Override struct {
	// InitialCluster is etcd's name=peerURL list; the cluster's state is
	// "existing". Empty overrides nothing.
	InitialCluster string
	// Case is the case for which a static pod's manifest is rewritten: the one
	// from before is kept under its name.
	Case string
	// Original is a case whose rewriting of a static pod's manifest is taken back.
	Original string
}

// Start starts the member and waits until its process has lived for a second
// and one of its client ports accepts. When the process dies meanwhile, the
// error is the last fatal line of its log. A member that runs already is only
// waited for. The started process outlives this one.
func Start(ctx context.Context, m cluster.Member, o Override) (cluster.ProcessFacts, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, startLimit, i18n.Errorf("its client port %s does not accept after %s",
		strings.Join(m.ClientURLs, ","), startLimit))
	defer cancel()
	facts, err := node.Process(m)
	if err != nil {
		return facts, err
	}
	if o.InitialCluster != "" && !facts.Running {
		if err := makeDataDir(ctx, m, o.Case); err != nil {
			return facts, i18n.Errorf("start %s: make its data dir: %w", m.Name, err)
		}
	}
	why := func() string { return "it was running and went away" }
	file, settle := "", startSettle
	switch {
	case m.Run.Systemd != "":
		return startUnit(ctx, m, o)
	case facts.Running:
		settle = 0
	case m.Run.Process == nil || len(m.Run.Process.Command) == 0:
		return facts, i18n.Errorf("start %s: the configuration has neither a systemd unit nor a command for it", m.Name)
	default:
		if facts, why, file, err = launch(m, o); err != nil {
			return facts, err
		}
	}
	if facts, err = await(ctx, m, facts, settle, why); err != nil {
		return facts, err
	}
	return facts, endOverride(file)
}

// launch starts the command, detached, and gives its process, a function that
// explains its death and the configuration file that was written for it, if any.
func launch(m cluster.Member, o Override) (facts cluster.ProcessFacts, why func() string, file string, err error) {
	p, file, err := o.process(m)
	if err != nil {
		return facts, nil, "", i18n.Errorf("start %s: %w", m.Name, err)
	}
	log, err := openLog(p.Log)
	if err != nil {
		return facts, nil, "", i18n.Errorf("start %s: %w", m.Name, err)
	}
	defer log.Close()
	from, err := log.Seek(0, 2)
	if err != nil {
		return facts, nil, "", i18n.Errorf("start %s: %w", m.Name, err)
	}
	cmd := exec.Command(p.Command[0], p.Command[1:]...)
	cmd.Env = append([]string{"PATH=" + os.Getenv("PATH")}, p.Env...)
	cmd.Dir = p.Dir
	if cmd.Dir == "" {
		cmd.Dir = "/"
	}
	// Files, not pipes: the process writes on when salvor is gone.
	cmd.Stdout, cmd.Stderr = log, log
	cmd.SysProcAttr = detached()
	if err := as(cmd, m.DataDir, p.User); err != nil {
		return facts, nil, "", i18n.Errorf("start %s: %w", m.Name, err)
	}
	closeOnExec()
	if err := cmd.Start(); err != nil {
		return facts, nil, "", i18n.Errorf("start %s: %w", m.Name, err)
	}
	facts = cluster.ProcessFacts{Running: true, PID: cmd.Process.Pid, Since: node.StartOf(cmd.Process.Pid), Command: p.Command}
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	why = func() string {
		state := "it ended"
		select {
		case err := <-ended:
			if err != nil {
				state = "it ended with " + err.Error()
			}
		case <-time.After(time.Second):
		}
		line := node.LastWords(p.Log, from)
		if line == "" {
			return state + " and left no word in its log"
		}
		return state + ": " + line
	}
	return facts, why, file, nil
}

// process gives a member's command for this one start. File is "" or a
// configuration file that was written for it.
func (o Override) process(m cluster.Member) (p cluster.Process, file string, err error) {
	if o.InitialCluster == "" {
		return *m.Run.Process, "", nil
	}
	j, err := startup.OfProcess(*m.Run.Process).Join(o.InitialCluster, m.DataDir)
	if err != nil {
		return *m.Run.Process, "", err
	}
	return j.Process(*m.Run.Process), j.File, writeConfig(j)
}

// writeConfig writes etcd's configuration file for one start. It names files and addresses
// but holds no secret; a unit's own user has to read it.
func writeConfig(j startup.Joining) error {
	if j.File == "" {
		return nil
	}
	if err := os.WriteFile(j.File, j.Config, 0o644); err != nil {
		return i18n.Errorf("write etcd's configuration for one start: %w", err)
	}
	return nil
}

// endOverride removes a configuration file that was written for one start;
// etcd has read it.
func endOverride(file string) error {
	if file == "" {
		return nil
	}
	if err := os.Remove(file); err != nil {
		return i18n.Errorf("end override: %w", err)
	}
	return nil
}

func openLog(path string) (*os.File, error) {
	if path == "" {
		return os.OpenFile(os.DevNull, os.O_WRONLY, 0)
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return nil, i18n.Errorf("open log: %w", err)
	}
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return nil, i18n.Errorf("open log: %w", err)
	}
	return f, nil
}

// await waits until the process has settled and its port accepts. A command may
// hand over to another process and end.
func await(ctx context.Context, m cluster.Member, facts cluster.ProcessFacts, settle time.Duration, why func() string) (cluster.ProcessFacts, error) {
	for begin := time.Now(); ; {
		if !node.Alive(facts) {
			other, err := node.Process(m)
			if err != nil {
				return facts, err
			}
			if !other.Running {
				return other, i18n.Errorf("start %s: %s", m.Name, why())
			}
			facts = other
		}
		if time.Since(begin) > settle && node.Accepts(ctx, m) && node.Alive(facts) {
			break
		}
		if err := sleep(ctx, look); err != nil {
			return facts, i18n.Errorf("start %s: %w", m.Name, context.Cause(ctx))
		}
	}
	// The command may be a wrapper around the process that counts.
	if inner, err := node.Process(m); err == nil && inner.Running {
		return inner, nil
	}
	return facts, nil
}

func sleep(ctx context.Context, d time.Duration) error {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-t.C:
		return nil
	}
}
