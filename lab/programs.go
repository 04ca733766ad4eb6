package main

import (
	"context"
	"fmt"
	"io"

	"github.com/salvor-project/salvor/lab/build"
	"github.com/salvor-project/salvor/lab/tell"
)

// buildPrograms builds single programs, for tests that run them without a lab.
func buildPrograms(ctx context.Context, names []string, _, stderr io.Writer) error {
	if len(names) == 0 {
		return fmt.Errorf("%w: programs: name at least one", errUsage)
	}
	b, err := build.New(tell.New(stderr))
	if err != nil {
		return err
	}
	for _, name := range names {
		if _, err := b.Program(ctx, name); err != nil {
			return err
		}
	}
	return nil
}
