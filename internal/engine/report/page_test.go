package report

import (
	"strings"
	"testing"
)

func TestRepeatedBackticksDoNotExposeHTML(t *testing.T) {
	if got, want := escapeMarkdown("```<img src=x>`"), "`<img src=x>`"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}

func TestRunbookDoesNotBreakCommandWords(t *testing.T) {
	var page strings.Builder
	if err := (Runbook{}).Page(Options{}).HTML(&page); err != nil || !strings.Contains(page.String(), `salvor setup init <span style="display:inline-block">--name</span>`) {
		t.Errorf("%v:\n%s", err, &page)
	}
}
