package rules

import (
	"slices"
	"strings"
	"testing"
)

func TestSearchFindsEveryMessageInALogLine(t *testing.T) {
	for _, r := range table() {
		for _, message := range r.messages {
			line := `E0102 15:04:05.000 1 run.go:72] err="stopped\n` + strings.ToUpper(strings.ReplaceAll(message, "…", "/some/value/")) + `" attempt=3`
			if got := Search(line); !slices.Contains(got, r.code) {
				t.Errorf("%s: got %v, want %s", line, got, r.code)
			}
		}
	}
}

func TestSearchRanksTheBestMatchFirst(t *testing.T) {
	for text, want := range map[string]Code{
		"database space exceeded": "etcd-nospace-alarm",
		"discovery failed":        "etcd-wal-damaged",
		"nospace etcd":            "etcd-nospace-alarm",
		`{"msg":"discovery failed","error":"open /pki/peer.crt: no such file or directory"}`: "etcd-tls-file-unusable",
	} {
		if got := Search(text); len(got) == 0 || got[0] != want {
			t.Errorf("%s: got %v, want %s first", text, got, want)
		}
	}
	for _, text := range []string{"", "…", "the printer is on fire", "exit code 1370", "no endpoints available: failed calling webhook"} {
		if got := Search(text); len(got) > 0 {
			t.Errorf("%q: got %v, want no match", text, got)
		}
	}
}
