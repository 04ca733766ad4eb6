package backup

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/salvor-project/salvor/internal/vault/target"
)

func TestOnlyReadErrorsAreBlamedOnTheSource(t *testing.T) {
	errMember := errors.New("the member is gone")
	for _, c := range []struct {
		name         string
		snapshot     io.Reader
		want         error
		sourceFailed bool
	}{
		{"the vault fails while data remains", strings.NewReader("snapshot"), target.ErrFull, false},
		{"the member fails", iotest.ErrReader(errMember), errMember, true},
	} {
		_, sourceFailed, err := pipeSnapshot(c.snapshot, func(r io.Reader) error {
			if _, err := r.Read(make([]byte, 1)); err != nil {
				return fmt.Errorf("store: %w", err)
			}
			return target.ErrFull
		})
		if !errors.Is(err, c.want) || sourceFailed != c.sourceFailed {
			t.Errorf("%s: got %v, %v; want %v, %v", c.name, sourceFailed, err, c.sourceFailed, c.want)
		}
	}
}
