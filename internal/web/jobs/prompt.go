package jobs

import (
	"context"
	"encoding/json"
	"errors"
	"net"
	"os"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// errWithdrawn reports that a job was canceled, or lost its console, before an approval.
var errWithdrawn = i18n.Errorf("the plan was canceled, and nothing was changed")

var errExpired = i18n.Errorf("the plan was not approved in time, and nothing was changed")

// writeTimeout keeps either side from waiting for a suspended process.
const writeTimeout = 10 * time.Second

// Prompt is a job's end of the socket. It asks for one approval at a time.
type Prompt struct {
	conn net.Conn
	// decline cancels the command.
	decline context.CancelCauseFunc

	mu      sync.Mutex
	pending *question
	// approvedAny is true once a plan was approved. From then on, the command outlives its console.
	approvedAny bool
	// lost is why no more answers can arrive.
	lost error
}

type question struct {
	plan     string
	expires  time.Time
	check    func(words []string) error
	approved chan struct{}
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
	ctx, cancel := context.WithCancelCause(ctx)
	p := &Prompt{conn: conn, decline: cancel}
	go p.readRequests()
	return context.WithValue(ctx, promptKey{}, p), func(err error, failed bool) {
		if cause := context.Cause(ctx); errors.Is(cause, errWithdrawn) || errors.Is(cause, errExpired) {
			failed, err = p.explainDecline(cause)
		}
		_ = send(conn, event{Exit: &exitStatus{failed, i18n.ErrorText(err), i18n.Hint(err)}}) // the console may be gone
		_ = conn.Close()
	}
}

// explainDecline returns the result of a command whose last plan was not approved.
func (p *Prompt) explainDecline(cause error) (failed bool, _ error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.approvedAny {
		return true, i18n.Errorf("the further plan was not approved; the changes of the earlier plan stay until you roll its case back")
	}
	return false, cause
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
	}, make(chan struct{})}
	if err := p.pose(q); err != nil {
		return err
	}
	if err := errors.Join(p.extend(q), send(p.conn, event{Proposal: &proposal})); err != nil {
		return err
	}
	select {
	case <-q.approved:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// pose makes q the pending question, unless nobody can answer it.
func (p *Prompt) pose(q *question) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.lost != nil {
		p.decline(p.lost)
		return p.lost
	}
	p.pending = q
	return nil
}

func (p *Prompt) extend(q *question) error {
	return p.conn.SetReadDeadline(time.Now().Add(min(IdleLimit, time.Until(q.expires))))
}

// readRequests alone decides between approving and declining, so the two cannot race.
func (p *Prompt) readRequests() {
	for requests := json.NewDecoder(p.conn); ; {
		var r request
		if err := requests.Decode(&r); errors.Is(err, os.ErrDeadlineExceeded) {
			p.lose(errExpired)
			return
		} else if err != nil {
			p.lose(errWithdrawn)
			return
		}
		p.handle(r)
	}
}

// lose records that the console is gone. That ends the command, unless it is running an approved plan.
func (p *Prompt) lose(why error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.lost = why; p.pending != nil || !p.approvedAny {
		p.decline(why)
	}
}

func (p *Prompt) handle(r request) {
	p.mu.Lock()
	defer p.mu.Unlock()
	q := p.pending
	if q == nil {
		return
	}
	_ = p.extend(q) // if the socket is broken, the next read fails
	if r.Answer == nil {
		return
	}
	err := i18n.Errorf("not approved: the answer is not for plan %s", q.plan)
	if r.Answer.Plan == q.plan {
		err = q.check(r.Answer.Words)
	}
	_ = send(p.conn, event{Approved: err == nil, Rejected: i18n.ErrorText(err)}) // likewise
	if err == nil {
		_ = p.conn.SetReadDeadline(time.Time{}) // likewise
		p.pending, p.approvedAny = nil, true
		close(q.approved)
	}
}

func send(conn net.Conn, message any) error {
	return errors.Join(conn.SetWriteDeadline(time.Now().Add(writeTimeout)), json.NewEncoder(conn).Encode(message))
}
