package jobs

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

// ask asks for the approval of plan "p1" with the word "yes", while operator plays the console.
func ask(t *testing.T, operator func(net.Conn)) (context.Context, error) {
	console, job := net.Pipe()
	ctx, finish := attach(t.Context(), job)
	done := make(chan struct{})
	t.Cleanup(func() { finish(nil, false); <-done })
	go func() {
		defer close(done)
		_ = json.NewDecoder(console).Decode(new(event))
		go func() { _, _ = io.Copy(io.Discard, console) }()
		operator(console)
	}()
	return ctx, PromptOf(ctx).Ask(ctx, Proposal{Plan: plan.Plan{ID: "p1"}, Questions: make([]i18n.Text, 1)}, func(words []string) error {
		if words[0] != "yes" {
			return errors.New("wrong word")
		}
		return nil
	})
}

func TestPrompt(t *testing.T) {
	answerAndLeave := func(id string, words ...string) func(net.Conn) {
		return func(c net.Conn) {
			_ = send(c, request{&Answer{id, words}})
			c.Close()
		}
	}
	keepVisiting := func(c net.Conn) {
		for send(c, request{}) == nil {
			time.Sleep(7 * time.Second)
		}
	}
	for name, tc := range map[string]struct {
		operator func(net.Conn)
		want     error
		after    time.Duration
	}{
		"approved":    {answerAndLeave("p1", "yes"), nil, 0},
		"wrong ID":    {answerAndLeave("p2", "yes"), errWithdrawn, 0},
		"wrong word":  {answerAndLeave("p1", "y"), errWithdrawn, 0},
		"no word":     {answerAndLeave("p1"), errWithdrawn, 0},
		"no visits":   {func(net.Conn) {}, errExpired, IdleLimit},
		"only visits": {keepVisiting, errExpired, WaitLimit},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				began := time.Now()
				ctx, err := ask(t, tc.operator)
				if !errors.Is(err, tc.want) || time.Since(began) != tc.after {
					t.Errorf("got %v after %s, want %v after %s", err, time.Since(began), tc.want, tc.after)
				}
				time.Sleep(2 * WaitLimit)
				if cause := context.Cause(ctx); !errors.Is(cause, tc.want) {
					t.Errorf("the command's context ended with %v, want %v", cause, tc.want)
				}
				if PromptOf(ctx).Ask(ctx, Proposal{}, nil) == nil {
					t.Error("a second plan was approved without an answer")
				}
			})
		})
	}
}

func TestPromptAsksAgainAfterALongRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, err := ask(t, func(c net.Conn) {
			_ = send(c, request{&Answer{"p1", []string{"yes"}}})
			time.Sleep(2*WaitLimit + time.Second)
			_ = send(c, request{&Answer{"p1", []string{"yes"}}}) // a late click on the first plan
			time.Sleep(time.Second)
			_ = send(c, request{&Answer{"p2", nil}})
		})
		time.Sleep(2 * WaitLimit)
		asked := time.Now()
		second := PromptOf(ctx).Ask(ctx, Proposal{Plan: plan.Plan{ID: "p2"}}, func([]string) error { return nil })
		if err != nil || second != nil || time.Since(asked) != 2*time.Second {
			t.Errorf("got %v, and then %v after %s; want both approved, the second by its own answer", err, second, time.Since(asked))
		}
	})
}
