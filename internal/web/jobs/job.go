package jobs

import (
	"bytes"
	"crypto/rand"
	"encoding/json"
	"errors"
	"net"
	"os"
	"os/exec"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/platform"
)

const (
	// replyWait is how long a request waits for a job to react. After that, the page catches up.
	replyWait = 3 * time.Second
	maxOutput = 64 << 10
)

// Job is the console's view of a command that it has started.
type Job struct {
	ID string
	// Args is the command line, without the program and the flags that select the cluster.
	Args    []string
	Started time.Time

	cluster string
	conn    *net.UnixConn
	output  *os.File
	replied chan struct{}
	exited  chan struct{}
	mu      sync.Mutex
	state   State
}

// State is how far a job has got.
type State struct {
	// Proposal is nil until there is a plan. If that plan is not enough, another can follow it.
	Proposal *Proposal
	// Ran names the cases whose plans were approved.
	Ran []string
	// Rejected is why the last answer was not accepted.
	Rejected i18n.Text
	Approved bool
	// Ended is when the process exited. Err is its last message, which need not mean that it Failed.
	Ended  time.Time
	Err    error
	Failed bool
}

// Alive reports whether the process has not exited yet.
func (s State) Alive() bool { return s.Ended.IsZero() }

// Waiting reports whether the job waits for an answer.
func (s State) Waiting() bool { return s.Alive() && s.Proposal != nil && !s.Approved }

func start(cluster string, args, flags []string) (*Job, error) {
	// A pipe would break when the console exits. The file has no name, so it is never left behind.
	output, err := os.CreateTemp("", "salvor-job-")
	if err != nil {
		return nil, err
	}
	_ = os.Remove(output.Name())
	conn, stdin, err := socketPair()
	if err != nil {
		return nil, errors.Join(err, output.Close())
	}
	defer stdin.Close()
	cmd := exec.Command(platform.Executable(), slices.Concat(args, flags)...)
	cmd.Args[0], cmd.Env = os.Args[0], append(os.Environ(), jobVariable+"=1")
	cmd.Stdin, cmd.Stdout, cmd.Stderr = stdin, output, output
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // out of reach of the terminal's Ctrl-C and hangup
	if err := cmd.Start(); err != nil {
		return nil, errors.Join(err, output.Close(), conn.Close())
	}
	j := &Job{ID: rand.Text(), Args: args, Started: time.Now(), cluster: cluster, conn: conn, output: output,
		replied: make(chan struct{}, 1), exited: make(chan struct{})}
	go j.follow(cmd)
	return j, nil
}

func socketPair() (*net.UnixConn, *os.File, error) {
	fds, err := platform.SocketPair()
	if err != nil {
		return nil, nil, os.NewSyscallError("socketpair", err)
	}
	ours, theirs := os.NewFile(uintptr(fds[0]), "job"), os.NewFile(uintptr(fds[1]), "console")
	defer ours.Close()
	conn, err := net.FileConn(ours)
	if err != nil {
		return nil, nil, errors.Join(err, theirs.Close())
	}
	return conn.(*net.UnixConn), theirs, nil
}

// follow records the job's events until its process has exited.
func (j *Job) follow(cmd *exec.Cmd) {
	var exit *exitStatus
	for events := json.NewDecoder(j.conn); exit == nil; {
		var e event
		if events.Decode(&e) != nil {
			break
		}
		if exit = e.Exit; exit == nil {
			j.record(e)
		}
	}
	_ = j.conn.Close()
	if err := cmd.Wait(); exit == nil {
		exit = &exitStatus{Failed: true, Message: i18n.Textf("the command ended without a result: %v", err)}
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	j.state.Ended, j.state.Failed = time.Now(), exit.Failed
	if !exit.Message.IsZero() {
		j.state.Err = exit.Message.Err()
		if !exit.Hint.IsZero() {
			j.state.Err = i18n.WithHint(j.state.Err, "%s", exit.Hint)
		}
	}
	close(j.exited)
}

func (j *Job) record(e event) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if e.Proposal != nil {
		j.state.Proposal, j.state.Approved = e.Proposal, false
		return
	}
	j.state.Approved, j.state.Rejected = e.Approved, e.Rejected
	if e.Approved {
		j.state.Ran = append(slices.Clip(j.state.Ran), j.state.Proposal.Plan.Case)
	}
	select {
	case j.replied <- struct{}{}:
	default:
	}
}

// State returns the current state.
func (j *Job) State() State {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.state
}

// Visit tells a waiting job that an operator who could approve its plan is looking at it.
func (j *Job) Visit() { j.sendIfWaiting(request{}) }

// Answer passes an answer to a waiting job. The result appears in its State.
func (j *Job) Answer(a Answer) {
	if j.sendIfWaiting(request{&a}) {
		awaitBriefly(j.replied)
	}
}

func (j *Job) sendIfWaiting(r request) bool { return j.State().Waiting() && send(j.conn, r) == nil }

// Cancel ends the job, unless its plan is approved.
func (j *Job) Cancel() {
	if !j.State().Approved && j.conn.CloseWrite() == nil {
		awaitBriefly(j.exited)
	}
}

func awaitBriefly(c <-chan struct{}) {
	select {
	case <-c:
	case <-time.After(replyWait):
	}
}

// Output returns the last lines that the command has printed.
func (j *Job) Output() string {
	info, err := j.output.Stat()
	if err != nil {
		return ""
	}
	b := make([]byte, min(info.Size(), maxOutput))
	n, _ := j.output.ReadAt(b, info.Size()-int64(len(b))) // the part that can be read is shown
	if info.Size() > maxOutput {
		_, lines, _ := bytes.Cut(b[:n], []byte("\n"))
		return "…\n" + string(lines)
	}
	return string(b[:n])
}
