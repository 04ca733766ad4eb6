package node

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/host/cri"
	"github.com/salvor-project/salvor/internal/host/logscan"
)

// A program has failed for good once it has failed this often in a row, over at least this long.
const (
	finalFailures = 3
	finalPeriod   = 15 * time.Second
)

// StartWatch tells a program that will not start from one that needs more time.
type StartWatch struct {
	Program string
	// Unit is the program's systemd unit. If it is a static pod instead, Kubelet is the kubelet's.
	Unit, Kubelet string
}

// During calls await, and ends it with the program's own error once that has failed for good.
func (w StartWatch) During(ctx context.Context, await func(context.Context) error) error {
	if w.Unit+w.Kubelet == "" {
		return await(ctx)
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go w.watch(ctx, cancel)
	err := await(ctx)
	if failed := new(finalError); err != nil && errors.As(context.Cause(ctx), failed) {
		return failed.error
	}
	return err
}

// finalError distinguishes a StartWatch's cause from that of a parent context.
type finalError struct{ error }

func (w StartWatch) watch(ctx context.Context, cancel context.CancelCauseFunc) {
	begin := time.Now().Truncate(time.Second)
	runs := podRuns{seen: map[string]bool{}}
	for wait.Sleep(ctx, 3*time.Second) == nil {
		var exits logscan.Repeat
		if w.Unit != "" {
			exits = UnitExits(ctx, w.Unit, begin)
		} else {
			exits = runs.exits(w.Program, begin)
			if r := PodErrors(ctx, w.Kubelet, w.Program, begin); w.isFinal(r) {
				cancel(finalError{i18n.Errorf("the kubelet does not start %s: %s", w.Program, r.Message)})
			}
		}
		if w.isFinal(exits) {
			cancel(finalError{i18n.Errorf("%s exits: %s", w.Program, exits.Message)})
		}
	}
}

func (w StartWatch) isFinal(r logscan.Repeat) bool {
	return r.Count >= finalFailures && r.Last.Sub(r.First) >= finalPeriod && !logscan.IsTemporary(w.Program, r.Message)
}

// PodErrors returns the last error since a time with which a kubelet has failed to start a program's static pod.
func PodErrors(ctx context.Context, kubelet, program string, since time.Time) logscan.Repeat {
	log, _ := journalSince(ctx, kubelet, since) // without an error from it, the caller keeps waiting
	return logscan.PodErrors(log, program, since)
}

// CurrentLog returns what the running process of a unit has logged within a time.
func CurrentLog(ctx context.Context, unit string, window time.Duration) ([]byte, error) {
	since := time.Now().Add(-window)
	if u, _ := ShowUnit(ctx, unit); u.MainPID > 0 && StartOf(u.MainPID).After(since) { // without its start, the window applies
		since = StartOf(u.MainPID)
	}
	return journalSince(ctx, unit, since)
}

// UnitExits returns the last fatal error of a unit since a time.
func UnitExits(ctx context.Context, unit string, since time.Time) logscan.Repeat {
	log, _ := journalSince(ctx, unit, since) // as in PodErrors
	return logscan.Exits(log, since)
}

func journalSince(ctx context.Context, unit string, since time.Time) ([]byte, error) {
	return Journal(ctx, "--unit="+unit, "--since=@"+strconv.FormatInt(since.Unix(), 10))
}

// podRuns collects the logs of a static pod's failed runs, because the kubelet keeps only the last two.
type podRuns struct {
	seen map[string]bool
	log  []byte
}

func (p *podRuns) exits(program string, since time.Time) logscan.Repeat {
	const tail = 256 << 10
	for _, path := range PodLogs(program) {
		if info, err := os.Stat(path); err != nil || info.ModTime().Before(since) || p.seen[path] {
			continue
		}
		log, _ := Tail(path, 0, tail) // it may have just been removed
		if log = cri.NormalizeLog(log); logscan.LastErrors(log, time.Now()).Ended {
			p.seen[path], p.log = true, append(append(p.log, log...), '\n')
		}
	}
	return logscan.Exits(p.log, since)
}

// PodLogPattern matches the logs of all runs of a program's static pod.
func PodLogPattern(program string) string {
	return filepath.Join(PodLogDir, "kube-system_"+program+"-*", program, "*.log")
}

// PodLogs returns the paths that PodLogPattern matches.
func PodLogs(program string) []string {
	paths, _ := filepath.Glob(PodLogPattern(program)) // a malformed pattern matches nothing
	return paths
}
