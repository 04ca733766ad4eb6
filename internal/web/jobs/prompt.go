package jobs

import (
	"context"
	"encoding/json"
	"errors"
	"net"
	"os"
	"sync/atomic"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// errWithdrawn reports that a job was canceled, or lost its console, before the approval.
var errWithdrawn = i18n.Errorf("the plan was canceled, and nothing was changed")

var errExpired = i18n.Errorf("the plan was not approved in time, and nothing was changed")

// writeTimeout keeps either side from waiting for a suspended process.
const writeTimeout = 10 * time.Second

// Prompt is a job's end of the socket. It can ask for one approval.
type Prompt struct {
	conn    net.Conn
	pending atomic.Pointer[question]
	// decided is closed when the plan is approved, or when declined is set.
	decided  chan struct{}
	declined error
}

type question struct {
	plan    string
	expires time.Time
	check   func(words []string) error
}

type promptKey struct{}

// Attach connects to the console, if this process is a job. The returned context then has a Prompt,
// and is canceled if the plan is declined. finish reports the command's result.
func Attach(ctx context.Context) (_ context.Context, finish func(err error, failed bool)) {
	if os.Getenv(jobVariable) != "" {
		_ = os.Unsetenv(jobVariable) // the processes that a job starts are not jobs
		if conn, err := net.FileConn(os.Stdin); err == nil {
			return attach(ctx, conn)
		}
	}
	return ctx, func(error, bool) {}
}

func attach(ctx context.Context, conn net.Conn) (context.Context, func(error, bool)) {
	p := &Prompt{conn: conn, decided: make(chan struct{})}
	ctx, cancel := context.WithCancelCause(ctx)
	go func() {
		defer close(p.decided)
		if p.declined = p.awaitApproval(); p.declined != nil {
			cancel(p.declined)
		}
	}()
	return context.WithValue(ctx, promptKey{}, p), func(err error, failed bool) {
		if cause := context.Cause(ctx); errors.Is(cause, errWithdrawn) || errors.Is(cause, errExpired) {
			err, failed = cause, false
		}
		_ = send(conn, event{Exit: &exitStatus{failed, i18n.ErrorText(err), i18n.Hint(err)}}) // the console may be gone
		_ = conn.Close()
	}
}

// PromptOf returns the Prompt of a job's context, or nil.
func PromptOf(ctx context.Context) *Prompt {
	p, _ := ctx.Value(promptKey{}).(*Prompt)
	return p
}

// Ask sends a proposal to the console. It returns nil once an answer names the plan and check accepts
// its words, of which there is one for each question.
func (p *Prompt) Ask(ctx context.Context, proposal Proposal, check func(words []string) error) error {
	proposal.Expires = time.Now().Add(WaitLimit)
	q := &question{proposal.Plan.ID, proposal.Expires, func(words []string) error {
		if len(words) != len(proposal.Questions) {
			return i18n.Errorf("not approved: each question needs one answer")
		}
		return check(words)
	}}
	if !p.pending.CompareAndSwap(nil, q) {
		return i18n.Errorf("this command needs a second approval: run it in a terminal")
	}
	if err := errors.Join(p.extend(q), send(p.conn, event{Proposal: &proposal})); err != nil {
		return err
	}
	select {
	case <-p.decided:
		return p.declined
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func (p *Prompt) extend(q *question) error {
	return p.conn.SetReadDeadline(time.Now().Add(min(IdleLimit, time.Until(q.expires))))
}

// awaitApproval alone decides between approving and declining, so the two cannot race.
func (p *Prompt) awaitApproval() error {
	for requests := json.NewDecoder(p.conn); ; {
		var r request
		if err := requests.Decode(&r); errors.Is(err, os.ErrDeadlineExceeded) {
			return errExpired
		} else if err != nil {
			return errWithdrawn
		}
		q := p.pending.Load()
		if q == nil {
			continue
		}
		_ = p.extend(q) // if the socket is broken, the next read fails
		if r.Answer == nil {
			continue
		}
		err := i18n.Errorf("not approved: the answer is not for plan %s", q.plan)
		if r.Answer.Plan == q.plan {
			err = q.check(r.Answer.Words)
		}
		_ = send(p.conn, event{Approved: err == nil, Rejected: i18n.ErrorText(err)}) // likewise
		if err == nil {
			return nil
		}
	}
}

func send(conn net.Conn, message any) error {
	return errors.Join(conn.SetWriteDeadline(time.Now().Add(writeTimeout)), json.NewEncoder(conn).Encode(message))
}
