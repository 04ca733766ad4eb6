package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestLimits(t *testing.T) {
	repeat := func(n int, format string) (text string) {
		var b strings.Builder
		for i := range n {
			fmt.Fprintf(&b, format, i, i+1)
		}
		return b.String()
	}
	for want, text := range map[string]string{
		"a mapping has 60000 keys":    repeat(60000, "k%d: %d\n"),
		"more problems than these 50": repeat(900, "k%d: %d\n"),
		"with its aliases expanded":   "a: &a0 x\n" + repeat(30, "k%[1]d: &a%[2]d [*a%[1]d, *a%[1]d]\n"),
		"nested more than 100 levels": "hosts: &a [*a]",
	} {
		if _, err := Parse("salvor.yaml", []byte(text)); err == nil || !strings.Contains(err.Error(), want) || strings.Count(err.Error(), "\n") > 60 {
			t.Errorf("got %.500v, want %q", err, want)
		}
	}
	if _, err := Load("/dev/zero"); err == nil || !strings.Contains(err.Error(), "limit of 1.0 MiB") {
		t.Errorf("an endless file: got %v", err)
	}
}
