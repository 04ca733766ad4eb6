package logscan

import (
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

func TestLastError(t *testing.T) {
	const unknown, known = `{"level":"panic","msg":"odd","error":"why"}`, `{"level":"fatal","error":"bind: address already in use"}`
	for log, want := range map[string]cluster.LogError{
		unknown + "\npanic: odd":     {Line: unknown, Fatal: true},
		servingLine + "\n" + unknown: {Line: unknown, Fatal: true, AfterServing: true},
		`{"level":"error"}`:          {Line: `{"level":"error"}`},
		unknown + "\n" + servingLine: {},
		known + "\npanic: odd":       {},
	} {
		f := cluster.LogFacts{Component: "etcd"}
		if Scan(&f, []byte(log)); f.LastError != want {
			t.Errorf("%s: got %+v, want %+v", log, f.LastError, want)
		}
	}
}
