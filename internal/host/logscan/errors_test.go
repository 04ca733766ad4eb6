package logscan

import (
	"strings"
	"testing"
	"time"
	"unicode/utf8"
)

func TestLastErrors(t *testing.T) {
	const pod, journal = "2026-01-01T10:00:00.5Z stderr F ", "2026-01-01T10:00:00+0000 cp-1 "
	now := time.Date(2026, 1, 1, 10, 0, 30, 0, time.UTC)
	for log, want := range map[string]string{
		pod + "Error: unknown flag: --insecure-port\n" + pod + "Usage:": "unknown flag: --insecure-port",
		journal + `kubelet[7]: E0101 10:00:00.1    7 run.go:72] "command failed" err="failed to run Kubelet: swap"` + "\n2026-01-01T10:00:10+0000 cp-1 systemd[1]: Scheduled restart job": "failed to run Kubelet: swap",
		journal + "containerd[3]: containerd: failed to load TOML":                                "containerd: failed to load TOML",
		journal + `k3s[3]: time="2026-01-01T10:00:00Z" level=fatal msg="bad option"`:              "bad option",
		pod + `{"level":"fatal","msg":"discovery failed","error":"open /x: denied"}`:              "discovery failed: open /x: denied",
		pod + "Error: invalid --token=abcdef.0123456789abcdef":                                    "invalid --token=",
		pod + "Error: bad flag\n2026-01-01T10:00:20Z stderr F I0101 10:00:20.1 1 a.go:1] Serving": "",
	} {
		e := LastErrors([]byte(log), now)
		if e.Ended != (want != "") || !strings.HasPrefix(e.Fatal, want) || strings.Contains(e.Fatal, "0123456789abcdef") {
			t.Errorf("%s\ngot %+v, want an exit with %q", log, e, want)
		}
	}
}

func FuzzLastErrors(f *testing.F) {
	f.Add([]byte(`2026-01-01T10:00:00Z stderr F E0101 10:00:00.1 7 run.go:72] "command failed" err="x"`))
	f.Fuzz(func(t *testing.T, log []byte) {
		if e := LastErrors(log, time.Time{}); !utf8.ValidString(e.Fatal) || len(e.Recent) > maxErrors {
			t.Errorf("got %+v, want a few valid messages", e)
		}
	})
}
