package e2e

import (
	"strings"
	"sync"
	"testing"
)

// stage is a set of templates, keyed by cluster size. A copy of a template uses the template's
// ports, so a stage serves one test at a time. There is one stage for each parallel test.
type stage map[int]template

var stages = struct {
	sync.Mutex
	free  []stage
	taken map[string]stage // by the name of a top-level test
}{taken: map[string]stage{}}

// stageOf returns the stage that a test shares with its subtests.
func stageOf(t *testing.T) stage {
	t.Helper()
	name, _, _ := strings.Cut(t.Name(), "/")
	stages.Lock()
	defer stages.Unlock()
	if s, ok := stages.taken[name]; ok {
		return s
	}
	s := stage{}
	if len(stages.free) > 0 {
		s, stages.free = stages.free[0], stages.free[1:]
	}
	stages.taken[name] = s
	t.Cleanup(func() {
		stages.Lock()
		defer stages.Unlock()
		delete(stages.taken, name)
		stages.free = append(stages.free, s)
	})
	return s
}
