package i18n

import (
	"errors"
	"io"
	"testing"
)

func TestCountOfOne(t *testing.T) {
	for want, text := range map[string]Text{
		"1 copy on 2 media":     Textf("%d {copy|copies} on %d {medium|media}", 1, 2),
		"0 files, 11 files":     Textf("%d {file|files}, %d {file|files}", 0, 11),
		"1 member is serving":   Textf("{1:|All }%d {member is|members are} serving", 1),
		"1 of 3 pods is ready":  Textf("%d of %d {pod|pods} {1:2:is|are} ready", 1, 3),
		"0 of 1 pod is ready":   Textf("%d of %d {pod|pods} {1:2:is|are} ready", 0, 1),
		"2 of 3 pods are ready": Textf("%d of %d {pod|pods} {1:2:is|are} ready", 2, 3),
		"use {a|b}: 1 {c|d}":    Textf("use {a|b}: %d %s", 1, "{c|d}"),
		"gone (1 node)":         New("test.optional", "gone{ (%[1]s {node|nodes})}{ (%[2]s {pod|pods})}", 1, ""),
	} {
		if got := text.String(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestPluralKeepsItsKey(t *testing.T) {
	err := Errorf("%d {file|files}: %w", 1, io.EOF)
	if key := ErrorText(err).Key; key != "%d files: %w" || err.Error() != "1 file: EOF" || !errors.Is(err, io.EOF) {
		t.Errorf("got %q with the key %q", err, key)
	}
}
