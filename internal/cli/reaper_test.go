package cli

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/run"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/test/sample"
)

// faults says when a salvor process that a test starts must die or pause.
type faults struct {
	// Marks is a file that lists the points at which a coordinator has died, one per line. The
	// coordinator kills itself at the first point that is not listed.
	Marks string
	// Early is the number of extra kills at random times, which can fall before the first step of
	// a resume or after the last one.
	Early int
	// WaitAt is a prefix of a step ID. At that step, the coordinator creates the file Waiting, and
	// pauses until the file is removed or it is interrupted.
	WaitAt, Waiting string
	// HostMarks is a file that lists the actions during which a host process has died, one per
	// line. A host process kills itself during each action that is not listed.
	HostMarks string
	// Away lists the hosts that are unreachable. Their host processes exit immediately.
	Away []string
	// TurnTTL is the TTL of an agent's lease.
	TurnTTL time.Duration
	// LogRound is how often an agent merges the shipped log.
	LogRound time.Duration
	// ClockBack is a file. While it exists, the agent's clock is one hour behind.
	ClockBack string
}

// isUnreachable reports whether args start a host process on a host that Away lists.
func (o faults) isUnreachable(args []string) bool {
	return slices.ContainsFunc(args, func(arg string) bool {
		return slices.ContainsFunc(o.Away, func(name string) bool { return strings.Contains(arg, "/hosts/"+name+"/") })
	})
}

// marks reads a file of marks.
func marks(path string) []string {
	b, _ := os.ReadFile(path)
	return strings.Fields(string(b))
}

func marked(path, mark string) bool {
	for _, m := range marks(path) {
		if m == mark {
			return true
		}
	}
	return false
}

// die records a mark, kills the given processes, and kills this one without flushing or closing
// anything.
func die(path, mark string, first ...int) {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err == nil {
		_, err = f.WriteString(mark + "\n")
	}
	if err != nil {
		panic(err)
	}
	for _, pid := range first {
		_ = syscall.Kill(pid, syscall.SIGKILL)
	}
	_ = syscall.Kill(os.Getpid(), syscall.SIGKILL)
	select {}
}

// reaper kills a coordinator once at every step boundary, and once in the middle of every action.
type reaper struct {
	faults
	// mu is held while deciding whether to die. A step also holds it from the end of its action
	// until its journal entry is written, because no later run reaches that point again.
	mu    sync.Mutex
	armed map[plan.StepID]bool
}

func newReaper(o faults) *reaper {
	r := &reaper{faults: o, armed: map[plan.StepID]bool{}}
	for n := range o.Early {
		mark := fmt.Sprintf("early:%d", n)
		if !marked(o.Marks, mark) {
			time.AfterFunc(time.Duration(10+rand.IntN(60))*time.Millisecond, func() {
				r.mu.Lock()
				defer r.mu.Unlock()
				r.reap(mark)
			})
			break
		}
	}
	return r
}

// reap kills this process, unless mark is already recorded. Every second time, it also kills the
// host processes that this process started.
func (r *reaper) reap(mark string) {
	if marked(r.Marks, mark) {
		return
	}
	var first []int
	if len(marks(r.Marks))%2 == 1 {
		first = children()
	}
	die(r.Marks, mark, first...)
}

func mark(p string, id plan.StepID) string { return p + ":" + string(id) }

// inside is the mark for a kill in the middle of an action.
const inside = "inside"

func (r *reaper) at(p run.Point, id plan.StepID) {
	if p != run.AfterDone {
		r.mu.Lock()
	}
	if !r.isRepetition(p) {
		r.reap(mark(string(p), id))
	}
	switch {
	case p == run.BeforeDone:
		delete(r.armed, id) // the action finished before the timer fired
		return              // keep holding the lock
	case p == run.AfterStarted && !marked(r.Marks, mark(inside, id)):
		r.armed[id] = true
		time.AfterFunc(randomDelay(id), func() { r.killIfRunning(id) })
	}
	r.mu.Unlock()
}

// isRepetition reports whether a kill at p is left to `make exhaustive`. A kill before a step leaves
// the same state as the kill after the previous step, so only the first one is needed.
func (r *reaper) isRepetition(p run.Point) bool {
	return p == run.BeforeStarted && !sample.Exhaustive() && killedBeforeAStep(r.Marks)
}

func killedBeforeAStep(path string) bool {
	return slices.ContainsFunc(marks(path), func(m string) bool { return strings.HasPrefix(m, string(run.BeforeStarted)) })
}

// killIfRunning kills this process if the action is still running.
func (r *reaper) killIfRunning(id plan.StepID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.armed[id] {
		r.reap(mark(inside, id))
	}
}

// randomDelay returns a random delay that is shorter than most actions of the step's kind.
func randomDelay(id plan.StepID) time.Duration {
	kind, _, _ := strings.Cut(string(id), "@")
	return randomDelayForKind(action.Kind(kind))
}

func randomDelayForKind(kind action.Kind) time.Duration {
	longest := 3 * time.Millisecond
	switch kind {
	case action.KindStopMember, action.KindStartMember, action.KindDefragment, action.KindPromoteLearner:
		longest = 200 * time.Millisecond
	case action.KindSalvage, action.KindBuildMember, action.KindCopyFiles, action.KindSaveSnapshot, action.KindAwaitQuorum:
		longest = 30 * time.Millisecond
	}
	return time.Duration(rand.Int64N(int64(longest)))
}

// children returns the PIDs of this process's children.
func children() []int {
	var out []int
	stats, _ := filepath.Glob("/proc/[0-9]*/stat")
	for _, path := range stats {
		b, err := os.ReadFile(path)
		if err != nil {
			continue
		}
		fields := strings.Fields(string(b[bytes.LastIndexByte(b, ')')+1:]))
		if len(fields) > 1 && fields[1] == strconv.Itoa(os.Getpid()) {
			pid, _ := strconv.Atoi(filepath.Base(filepath.Dir(path)))
			out = append(out, pid)
		}
	}
	return out
}

// gate pauses a run at a step until the test releases it.
type gate struct {
	faults
	// interrupted also opens the gate.
	interrupted context.Context
	once        sync.Once
}

func (g *gate) at(_ run.Point, id plan.StepID) {
	if !strings.HasPrefix(string(id), g.WaitAt) {
		return
	}
	g.once.Do(func() {
		if err := os.WriteFile(g.Waiting, nil, 0o600); err != nil {
			panic(err)
		}
		for exists(g.Waiting) && g.interrupted.Err() == nil {
			time.Sleep(2 * time.Millisecond)
		}
	})
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

// hostSide runs `salvor host …` and dies once in every action: either while the action runs, or
// after it finishes but before the response is sent.
func (o faults) hostSide(ctx context.Context, sess *session.Session, args []string) error {
	if args[1] != "serve" {
		return o.transfer(ctx, sess, args)
	}
	c := sess.HostServer()
	honest := c.Methods
	c.Methods = func(dir string) transport.Methods {
		all := honest(dir)
		do := all["do"]
		all["do"] = func(ctx context.Context, params json.RawMessage, progress func(transport.Progress)) (any, error) {
			mark, kind := remoteMark(params)
			if marked(o.HostMarks, mark) {
				return do(ctx, params, progress)
			}
			time.AfterFunc(randomDelayForKind(kind), func() { die(o.HostMarks, mark) })
			v, err := do(ctx, params, progress)
			die(o.HostMarks, mark)
			return v, err
		}
		return all
	}
	return c.Main(ctx, args)
}

// transfer runs one end of a file transfer, and dies once during it.
func (o faults) transfer(ctx context.Context, sess *session.Session, args []string) error {
	mark := transferMark(args[1], args[len(args)-1])
	if marked(o.HostMarks, mark) {
		return sess.HostServer().Main(ctx, args)
	}
	time.AfterFunc(randomDelayForKind(action.KindCopyFiles), func() { die(o.HostMarks, mark) })
	err := sess.HostServer().Main(ctx, args)
	die(o.HostMarks, mark)
	return err
}

func transferMark(end, path string) string { return end + ":" + path }

// remoteMark returns the mark and kind of the action in a request.
func remoteMark(params json.RawMessage) (string, action.Kind) {
	var p struct {
		Host string
		Kind action.Kind
		Do   json.RawMessage
	}
	if err := json.Unmarshal(params, &p); err != nil {
		panic(err)
	}
	return actionMark(p.Host, p.Kind, p.Do), p.Kind
}

// actionMark names an action by its host, kind and data.
func actionMark(host string, kind action.Kind, do []byte) string {
	sum := sha256.Sum256(do)
	return host + ":" + string(kind) + ":" + hex.EncodeToString(sum[:4])
}
