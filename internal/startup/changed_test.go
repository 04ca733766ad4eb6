package startup

import (
	"errors"
	"os"
	"testing"

	"github.com/salvor-project/salvor/internal/cluster"
	"github.com/salvor-project/salvor/test/wait"
)

func TestLastChangeSeesChmod(t *testing.T) {
	m := cluster.Member{Name: "a", DataDir: t.TempDir()}
	before := Start{}.lastChange(m)
	if before.IsZero() {
		t.Fatal("the data dir has no change time")
	}
	wait.Until(t, "a later change time", func() error { // the file system's clock is coarse
		if err := os.Chmod(m.DataDir, 0o700); err != nil || (Start{}).lastChange(m).After(before) {
			return err
		}
		return errors.New("the change time is the same")
	})
}
