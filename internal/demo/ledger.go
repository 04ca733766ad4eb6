package demo

import (
	"bufio"
	"encoding/json"
	"errors"
	"os"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// The operations that a ledger records.
const (
	opTry  = "try"  // about to be sent to etcd, and may or may not take effect
	opAck  = "ack"  // etcd has confirmed it
	opLost = "lost" // the writer found an older state than etcd had acknowledged
)

type line struct {
	Op     string `json:"op"`
	Key    string `json:"key"`
	SHA256 string `json:"sha256"`
	// Revision is the write's etcd revision, for opAck.
	Revision int64 `json:"revision,omitempty"`
	// Lost is the number of lost acknowledged writes, for opLost.
	Lost int       `json:"lost,omitempty"`
	At   time.Time `json:"at"`
}

// ledger is an append-only file of JSON lines. An attempt is written to it before the request is
// sent, and an acknowledgement is fsynced before the worker continues. One goroutine batches the
// fsyncs of all workers.
type ledger struct {
	file *os.File

	mu      sync.Mutex
	changed *sync.Cond
	written int64 // lines
	synced  int64
	closed  bool
	err     error
	done    chan struct{}
}

func openLedger(path string) (*ledger, error) {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, i18n.Errorf("open ledger: %w", err)
	}
	l := &ledger{file: f, done: make(chan struct{})}
	l.changed = sync.NewCond(&l.mu)
	go l.syncLoop()
	return l, nil
}

// try records that a write is about to be sent.
func (l *ledger) try(key, sha string) error {
	_, err := l.append(line{Op: opTry, Key: key, SHA256: sha})
	return err
}

// ack records an acknowledged write, and returns once the record is on disk.
func (l *ledger) ack(key, sha string, revision int64) error {
	return l.appendAndSync(line{Op: opAck, Key: key, SHA256: sha, Revision: revision})
}

// lost records that a key was found in an older state (sha) than was acknowledged.
func (l *ledger) lost(key, sha string, count int) error {
	return l.appendAndSync(line{Op: opLost, Key: key, SHA256: sha, Lost: count})
}

func (l *ledger) appendAndSync(entry line) error {
	number, err := l.append(entry)
	if err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for l.synced < number && l.err == nil && !l.closed {
		l.changed.Wait()
	}
	if l.err == nil && l.synced < number {
		return i18n.Errorf("write ledger: the ledger is closed")
	}
	return l.err
}

// append writes a line without syncing it, and returns its number.
func (l *ledger) append(entry line) (int64, error) {
	entry.At = time.Now().UTC()
	b, err := json.Marshal(entry)
	if err != nil {
		return 0, i18n.Errorf("write ledger: %w", err)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.err != nil {
		return 0, l.err
	}
	if _, err := l.file.Write(append(b, '\n')); err != nil {
		l.err = i18n.Errorf("write ledger: %w", err)
		return 0, l.err
	}
	l.written++
	l.changed.Broadcast()
	return l.written, nil
}

// syncLoop fsyncs the written lines in batches, until the ledger is closed or an fsync fails.
func (l *ledger) syncLoop() {
	defer close(l.done)
	l.mu.Lock()
	defer l.mu.Unlock()
	for !l.closed || l.synced < l.written {
		if l.synced == l.written {
			l.changed.Wait()
			continue
		}
		upTo := l.written
		l.mu.Unlock()
		err := l.file.Sync()
		l.mu.Lock()
		if err != nil {
			l.err = i18n.Errorf("sync ledger: %w", err)
			l.changed.Broadcast()
			return
		}
		l.synced = upTo
		l.changed.Broadcast()
	}
}

func (l *ledger) close() error {
	l.mu.Lock()
	l.closed = true
	l.changed.Broadcast()
	l.mu.Unlock()
	<-l.done
	return errors.Join(l.err, l.file.Close())
}

// Record is the parsed content of a ledger file.
type Record struct {
	// Acknowledged counts the confirmed writes. MaxRevision is the highest revision among them.
	Acknowledged int
	MaxRevision  int64
	// Lost counts the acknowledged writes that the writer itself found to be missing.
	Lost      int
	keys      map[string]*history
	revisions []int64
}

// ReadLedger reads a ledger file. It ignores an incomplete last line, which was never acknowledged.
func ReadLedger(path string) (Record, error) {
	f, err := os.Open(path)
	if err != nil {
		return Record{}, i18n.Errorf("read ledger: %w", err)
	}
	defer f.Close()
	r := Record{keys: map[string]*history{}}
	in := bufio.NewReader(f)
	for number := 1; ; number++ {
		b, err := in.ReadBytes('\n')
		if err != nil {
			return r, nil // the end, with or without a torn line
		}
		var entry line
		if err := json.Unmarshal(b, &entry); err != nil {
			return r, i18n.Errorf("read ledger %s line %d: %w", path, number, err)
		}
		if err := r.apply(entry); err != nil {
			return r, i18n.Errorf("read ledger %s line %d: %w", path, number, err)
		}
	}
}

func (r *Record) apply(entry line) error {
	h := r.keys[entry.Key]
	if h == nil {
		h = &history{}
		r.keys[entry.Key] = h
	}
	switch entry.Op {
	case opTry:
		h.try(entry.SHA256)
	case opAck:
		if !h.ack(entry.SHA256) {
			return i18n.Errorf("%s: acknowledgement of a write that was never attempted", entry.Key)
		}
		r.Acknowledged++
		r.MaxRevision = max(r.MaxRevision, entry.Revision)
		r.revisions = append(r.revisions, entry.Revision)
	case opLost:
		r.Lost += entry.Lost
		h.fallBack(entry.SHA256)
	default:
		return i18n.Errorf("unknown operation %q", entry.Op)
	}
	return nil
}

// AcknowledgedBetween counts the acknowledged writes with a revision in (after, upTo]. Given a
// snapshot's revision and the last revision before a failure, that is what the snapshot lacks. Both
// bounds must be from the same history, because a restored cluster can reuse revisions.
func (r Record) AcknowledgedBetween(after, upTo int64) int {
	n := 0
	for _, revision := range r.revisions {
		if revision > after && revision <= upTo {
			n++
		}
	}
	return n
}
