package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"

	"github.com/salvor-project/salvor/test/measure"
)

// result is the measurement of one task, which runs in its own process.
type result struct {
	Seconds float64 `json:"seconds"`
	// Note is a short summary that the task returns.
	Note string `json:"note"`
	// cpu is the user and system time in seconds. It does not depend on other load on the host.
	cpu float64
	// anonymous is the peak of anonymous memory in bytes, sampled.
	anonymous int64
}

// run re-executes this binary for one task, and measures its memory.
func run(ctx context.Context, task string, args ...string) (result, error) {
	self, err := os.Executable()
	if err != nil {
		return result{}, err
	}
	c := exec.CommandContext(ctx, self, append([]string{"-task", task}, args...)...)
	var out bytes.Buffer
	c.Stdout, c.Stderr = &out, os.Stderr
	cost, err := measure.Run(c)
	if err != nil {
		return result{}, fmt.Errorf("%s: %w", task, err)
	}
	r := result{cpu: cost.CPU.Seconds(), anonymous: cost.Anonymous}
	return r, json.Unmarshal(out.Bytes(), &r)
}

// warm reads a file into the page cache.
func warm(path string) error {
	_, err := cat(path)
	return err
}
