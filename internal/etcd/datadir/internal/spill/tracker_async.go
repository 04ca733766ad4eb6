package spill

import "context"

// asyncBatchSize is the number of events that an AsyncTracker processes as one batch.
const asyncBatchSize = 4096

// AsyncTracker runs a Tracker concurrently with its caller. Events are collected in batches, and
// each batch is processed by a short-lived goroutine. The state of the tracker's rules must not be
// read until Finish returns. It needs the tracker's memory plus two batches.
type AsyncTracker[V comparable, E any] struct {
	t        *Tracker[V, E]
	batch    []keyEvent[E]
	spare    []keyEvent[E]
	inFlight chan error // result of the batch in progress, or nil if there is none
}

type keyEvent[E any] struct {
	id KeyID
	e  E
}

// NewAsyncTracker takes ownership of t.
func NewAsyncTracker[V comparable, E any](t *Tracker[V, E]) *AsyncTracker[V, E] {
	return &AsyncTracker[V, E]{t: t}
}

// Add queues an event for key. It may return the error of an earlier event.
func (l *AsyncTracker[V, E]) Add(key []byte, e E) error {
	if l.batch == nil {
		l.batch, l.spare = make([]keyEvent[E], 0, asyncBatchSize), make([]keyEvent[E], 0, asyncBatchSize)
	}
	l.batch = append(l.batch, keyEvent[E]{l.t.table.id(key), e})
	if len(l.batch) < asyncBatchSize {
		return nil
	}
	return l.dispatch()
}

// dispatch waits for the previous batch and starts processing the current one.
func (l *AsyncTracker[V, E]) dispatch() error {
	if err := l.wait(); err != nil {
		return err
	}
	batch := l.batch
	l.batch, l.spare = l.spare[:0], batch
	l.inFlight = make(chan error, 1)
	go func(done chan<- error) { done <- l.t.addAll(batch) }(l.inFlight)
	return nil
}

func (l *AsyncTracker[V, E]) wait() error {
	if l.inFlight == nil {
		return nil
	}
	err := <-l.inFlight
	l.inFlight = nil
	return err
}

// Finish processes the remaining events.
func (l *AsyncTracker[V, E]) Finish(ctx context.Context) error {
	if err := l.wait(); err != nil {
		return err
	}
	if err := l.t.addAll(l.batch); err != nil {
		return err
	}
	l.batch, l.spare = nil, nil
	return l.t.finishShards(ctx, nil, nil)
}

// Close releases the resources of an unfinished AsyncTracker.
func (l *AsyncTracker[V, E]) Close() {
	_ = l.wait()
	l.t.Close()
}
