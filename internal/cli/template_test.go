package cli

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/salvor-project/salvor/internal/demo"
)

// templates is a pool of populated clusters that tests copy. A copy uses its template's ports, so
// each template serves one test at a time.
var templates struct {
	sync.Mutex
	free []*demo.Template
	dirs []string
}

// takeTemplate reserves a template until the test ends.
func takeTemplate(t testing.TB) *demo.Template {
	t.Helper()
	template := freeTemplate()
	if template == nil {
		template = newTemplate(t, 200, 400)
	}
	t.Cleanup(func() {
		templates.Lock()
		defer templates.Unlock()
		templates.free = append(templates.free, template)
	})
	return template
}

func freeTemplate() (template *demo.Template) {
	templates.Lock()
	defer templates.Unlock()
	if len(templates.free) > 0 {
		template, templates.free = templates.free[0], templates.free[1:]
	}
	return template
}

func newTemplate(t testing.TB, objects, revisions int) *demo.Template {
	t.Helper()
	dir, err := os.MkdirTemp("", "salvor-test-")
	check(t, err)
	templates.Lock()
	templates.dirs = append(templates.dirs, dir)
	templates.Unlock()
	self, err := os.Executable()
	check(t, err)
	template, err := demo.NewTemplate(context.Background(), filepath.Join(dir, "template"), []string{self, "demo-member"}, objects, revisions)
	check(t, err)
	return template
}

func removeTemplates() {
	for _, dir := range templates.dirs {
		_ = os.RemoveAll(dir)
	}
}

// copyTemplate returns a copy whose members skip fsync. That is safe, because the tests only kill
// processes, which loses no written data.
func copyTemplate(template *demo.Template, dir string) (*demo.Cluster, error) {
	c, err := template.Copy(dir)
	if err != nil {
		return nil, err
	}
	for _, name := range demo.Names() {
		err = errors.Join(err, c.Tune(name, demo.Tuning{NoFsync: true}))
	}
	return c, err
}
