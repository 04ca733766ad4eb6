package run

import (
	"io"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

func TestStoppedTaskHasItsAdvice(t *testing.T) {
	for _, c := range []struct {
		task         plan.Task
		undoes, want string
	}{
		{plan.TaskVelero, "", "velero restore describe"},
		{plan.TaskVelero, "earlier", "fix the cause, then run"},
		{plan.TaskRebind, "", "salvor case resume"},
		{plan.TaskPowerOff, "", "salvor cluster power on"},
		{plan.TaskFence, "", "salvor cluster standby unfence"},
		{plan.TaskUnprotect, "", "salvor protect --remove"},
		{plan.TaskHoldBack, "", "salvor recover"},
	} {
		r := &Runner{Case: casefile.Directory{Dir: "/cases/a"}}
		r.plan = plan.Plan{Task: c.task, Undoes: c.undoes}
		hint := i18n.Hint(r.stopped(plan.Step{}, io.EOF)).String()
		if !strings.Contains(hint, c.want) || strings.Contains(hint, "salvor case resume /cases/a") != c.task.Resumable() {
			t.Errorf("%s: got %q, want %q and a resume: %t", c.task, hint, c.want, c.task.Resumable())
		}
	}
}
