package command

import (
	"context"
	"regexp"
	"testing"
	"testing/synctest"
	"time"

	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/cli/session"
)

func TestWorkerSearchTimeoutNamesOnlyFlagsOfInit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sess, start := &session.Session{UI: &console.UI{}}, time.Now()
		ctx, cancel := limitWorkerSearch(t.Context(), sess)
		defer cancel()
		<-ctx.Done()
		if got, want := time.Since(start), 3*sess.Workflow().ObserveTimeout(); got > want {
			t.Errorf("the search ended after %s, want at most the workflow's %s", got, want)
		}
		message := context.Cause(ctx).Error()
		named := regexp.MustCompile(`--([a-z-]+)`).FindAllStringSubmatch(message, -1)
		if len(named) == 0 {
			t.Errorf("got %q, want a command to run", message)
		}
		for _, flag := range named {
			if SetupInit(sess).Flags().Lookup(flag[1]) == nil {
				t.Errorf("got %q, but init has no %s", message, flag[0])
			}
		}
	})
}
