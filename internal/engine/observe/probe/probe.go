// Package probe runs one step of an observation within a deadline, and turns its result or its
// timeout into a fact. A probe that hangs is abandoned, so that it hides no other fact.
package probe

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// NotFinished explains a fact whose probe timed out.
const NotFinished = "not finished in time"

// TimedOut returns the unknown fact for a probe that timed out.
func TimedOut[T any]() cluster.Known[T] {
	return cluster.WithReason(cluster.ReasonSilent, cluster.Unknown[T]("%s", NotFinishedText()))
}

// NotFinishedText returns NotFinished as a translatable message.
func NotFinishedText() i18n.Text { return i18n.Textf(NotFinished) }

// DefaultHostTimeout limits the observation of one host if the caller sets no deadline.
const DefaultHostTimeout = 18 * time.Second

// grace is how long a probe gets after its context is done to return its own, more specific result.
const grace = 200 * time.Millisecond

// WithEarlierDeadline returns a context that expires shortly before ctx, so that partial results still
// reach the caller.
func WithEarlierDeadline(ctx context.Context) (context.Context, context.CancelFunc) {
	end, ok := ctx.Deadline()
	if !ok {
		return context.WithTimeout(ctx, DefaultHostTimeout)
	}
	return context.WithDeadline(ctx, end.Add(-max(time.Until(end)/10, 3*grace)))
}

// InTime runs a probe, and returns otherwise if it does not finish in time. A system call on a hung
// disk cannot be interrupted, so the probe is then abandoned and its result is discarded.
func InTime[T any](ctx context.Context, otherwise T, probe func() T) T {
	answer := make(chan T, 1)
	go func() { answer <- probe() }()
	select {
	case v := <-answer:
		return v
	case <-ctx.Done():
	}
	select {
	case v := <-answer:
		return v
	case <-time.After(grace):
		return otherwise
	}
}

// AtLowPriority is InTime for probes that read a lot of data. It lowers their priority, because a
// running etcd is the first to suffer from the extra load.
func AtLowPriority[T any](ctx context.Context, otherwise T, probe func() T) T {
	return InTime(ctx, otherwise, func() T {
		defer lowerPriority()()
		return probe()
	})
}

// Fact is InTime for one fact.
func Fact[T any](ctx context.Context, probe func() cluster.Known[T]) cluster.Known[T] {
	return ExplainTimeout(ctx, InTime(ctx, TimedOut[T](), probe))
}

// ExplainTimeout replaces the context package's error messages in k with an explanation for operators.
func ExplainTimeout[T any](ctx context.Context, k cluster.Known[T]) cluster.Known[T] {
	if k.Reason == cluster.ReasonCutOff || k.Reason == cluster.ReasonSilent && errors.Is(ctx.Err(), context.Canceled) {
		k = cluster.WithReason(cluster.ReasonCutOff, WithWhy(k, cluster.CutOffText))
	}
	if strings.Contains(k.Why, context.DeadlineExceeded.Error()) {
		k = WithWhy(k, replaceInText(k.Explain(), context.DeadlineExceeded.Error(), i18n.Textf("no answer in time")))
	}
	return k
}

// replaceInText replaces old with replacement in the arguments of t, including nested messages.
func replaceInText(t i18n.Text, old string, replacement i18n.Text) i18n.Text {
	out := i18n.Text{Key: t.Key, Format: t.Format, Args: slices.Clone(t.Args), Nested: maps.Clone(t.Nested)}
	for i, arg := range t.Args {
		if !strings.Contains(arg, old) {
			continue
		}
		nested, ok := t.Nested[i]
		if ok {
			nested = replaceInText(nested, old, replacement)
		} else {
			var parts []i18n.Text
			for part := range strings.SplitSeq(arg, old) {
				parts = append(parts, replacement, i18n.Verbatim(part))
			}
			nested = i18n.Join(parts[1:], "")
		}
		if out.Nested == nil {
			out.Nested = map[int]i18n.Text{}
		}
		out.Args[i], out.Nested[i] = strings.ReplaceAll(arg, old, replacement.String()), nested
	}
	return out
}

// WithWhy returns k with its explanation replaced. It keeps Why and WhyText consistent.
func WithWhy[T any](k cluster.Known[T], why i18n.Text) cluster.Known[T] {
	k.Why, k.WhyText = why.String(), i18n.Text{}
	if why.IsTranslatable() {
		k.WhyText = why
	}
	return k
}

// Value is Fact for a probe that returns a value and an error.
func Value[T any](ctx context.Context, probe func() (T, error)) cluster.Known[T] {
	return Fact(ctx, func() cluster.Known[T] { return cluster.From(probe()) })
}

// WithFractionOfTime returns a context that expires after 1/parts of the time that ctx has left.
func WithFractionOfTime(ctx context.Context, parts int) (context.Context, context.CancelFunc) {
	end, ok := ctx.Deadline()
	if !ok {
		return context.WithTimeout(ctx, DefaultHostTimeout/time.Duration(parts))
	}
	return context.WithTimeout(ctx, time.Until(end)/time.Duration(parts))
}
