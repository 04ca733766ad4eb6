package run

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
)

// mirrorTimeout is how long a host may take to store one line. After a timeout its mirror lacks the
// last lines, which a resume tolerates.
const mirrorTimeout = 5 * time.Second

// mirroredJournal is the local journal together with its mirrors on the hosts.
type mirroredJournal struct {
	mu      sync.Mutex // keeps the mirrors in the journal's order
	caseDir casefile.Directory
	journal *casefile.Journal
	mirrors []*mirror
	// changedHosts is true if an earlier run began a step whose risk is not RiskNone.
	changedHosts bool
}

type mirror struct {
	*rpc.Host
	// behind is true if the mirror lacks a line, so the whole journal must be sent again. A mirror
	// with a gap would show a step as not done although its successors are.
	behind bool
}

// openJournal opens the journal, and returns the steps that it shows as done and as begun. Unreachable
// hosts get no mirror. Neither do the workers of a recovery, of which there can be hundreds.
func (r *Runner) openJournal() (l *mirroredJournal, done, begun map[plan.StepID]bool, err error) {
	caseDir, p := r.Case, r.plan
	j, entries, err := casefile.OpenJournal(caseDir.Path(casefile.JournalFile))
	if err != nil {
		return nil, nil, nil, err
	}
	l = &mirroredJournal{caseDir: caseDir, journal: j, changedHosts: casefile.ChangedHosts(p, entries)}
	for _, name := range p.Hosts() {
		isWorker := p.Task == "" && r.hasOnlyMinorSteps(name)
		if _, away := r.unreachable[name]; away || isWorker || r.boots(name) || p.ToleratesFullDisks() {
			continue
		}
		h, err := r.Fleet.Host(name)
		if err != nil {
			return nil, nil, nil, errors.Join(err, j.Close())
		}
		l.mirrors = append(l.mirrors, &mirror{Host: h})
	}
	done, begun = map[plan.StepID]bool{}, map[plan.StepID]bool{}
	for _, e := range entries {
		if e.Plan != p.ID {
			return nil, nil, nil, errors.Join(i18n.Errorf("the journal of case %s belongs to plan %s, not to plan %s", caseDir.Name(), e.Plan, p.ID), j.Close())
		}
		switch e.Event {
		case casefile.EventStarted:
			begun[e.Step] = true
		case casefile.EventDone:
			done[e.Step], begun[e.Step] = true, true
		default:
		}
	}
	return l, done, begun, nil
}

// mirrorDocuments sends every host the files that a resume needs. It sends the whole journal,
// because a mirror may lack lines, or have lines from a run that this journal does not know.
func (l *mirroredJournal) mirrorDocuments(ctx context.Context) error {
	for _, name := range []string{casefile.FormatFile, casefile.FactsFile, casefile.DiagnosisFile, casefile.PlanFile, casefile.JournalFile} {
		b, err := os.ReadFile(l.caseDir.Path(name))
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return i18n.Errorf("mirror the case: %w", err)
		}
		err = l.each(ctx, func(ctx context.Context, m *mirror) error {
			c, err := m.Client(ctx)
			if err != nil {
				return err
			}
			return c.PutCase(ctx, l.caseDir.Name(), name, b)
		})
		if err != nil {
			return i18n.Errorf("mirror the case: %w", err)
		}
	}
	return nil
}

// write appends an entry to the local journal and to every mirror. Only the local write can fail it. A
// host whose mirror fails is reported by the next step that needs that host.
func (l *mirroredJournal) write(ctx context.Context, e casefile.Entry) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	e.At = time.Now()
	e, line, err := l.journal.Append(e)
	if err != nil {
		return err
	}
	_ = l.mirror(ctx, line, e.Seq)
	return nil
}

// mirror appends a line on every host. A host that has missed a line gets the whole journal.
func (l *mirroredJournal) mirror(ctx context.Context, line []byte, seq int64) error {
	return l.each(ctx, func(ctx context.Context, m *mirror) (err error) {
		defer func() { m.behind = err != nil }()
		c, err := m.Client(ctx)
		if err != nil {
			return err
		}
		if !m.behind {
			return c.AppendCase(ctx, l.caseDir.Name(), casefile.JournalFile, line, seq)
		}
		b, err := os.ReadFile(l.caseDir.Path(casefile.JournalFile))
		if err != nil {
			return err
		}
		return c.PutCase(ctx, l.caseDir.Name(), casefile.JournalFile, b)
	})
}

// each calls do for all mirrors in parallel. It ignores cancellation, so that an interruption is
// mirrored too.
func (l *mirroredJournal) each(ctx context.Context, do func(context.Context, *mirror) error) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), mirrorTimeout)
	defer cancel()
	return errors.Join(wait.Parallel(l.mirrors, func(m *mirror) error { return do(ctx, m) })...)
}

func (l *mirroredJournal) close() { _ = l.journal.Close() }
