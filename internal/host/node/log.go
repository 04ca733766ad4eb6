package node

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/host/cri"
)

// LastWords gives the line of a log that says why its etcd died, out of what was written
// since an offset.
func LastWords(path string, from int64) string { return lastWords(tail(path, from)) }

// UnitLastWords does the same for what a unit has said since a time.
func UnitLastWords(ctx context.Context, unit string, since time.Time) string {
	// One that cannot be read says nothing.
	out, _ := exec.CommandContext(ctx, "journalctl", journalArgs(UnitName(unit), since)...).Output()
	return lastWords(string(out))
}

func journalArgs(name string, since time.Time) []string {
	return []string{"--no-pager", "--output=cat", "--lines=200", "--since=@" + strconv.FormatInt(since.Unix(), 10), "--unit=" + name}
}

// PodLastWords does the same for the newest log of a static pod's container.
func PodLastWords(p cri.Pod) string { return lastWords(podLog(p)) }

// podLog reads that log without the prefix of the runtime (k8s.io/cri-client/pkg/logs:
// TIME STREAM TAG LINE).
func podLog(p cri.Pod) string {
	files, err := filepath.Glob(filepath.Join("/var/log/pods", p.Namespace+"_"+p.Name+"_*", "*", "*.log"))
	if err != nil {
		return ""
	}
	newest, at := "", time.Time{}
	for _, f := range files {
		if info, err := os.Stat(f); err == nil && info.ModTime().After(at) {
			newest, at = f, info.ModTime()
		}
	}
	var b strings.Builder
	for line := range strings.Lines(string(cri.Lines([]byte(tail(newest, 0))))) {
		if f := strings.SplitN(line, " ", 4); len(f) == 4 {
			b.WriteString(f[3])
		}
	}
	return b.String()
}

// tail reads what a log has got since offset, at most its last 64 KiB.
func tail(path string, offset int64) string {
	f, err := os.Open(path)
	if err != nil {
		return ""
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return ""
	}
	offset = max(offset, info.Size()-64<<10)
	b, err := io.ReadAll(io.NewSectionReader(f, offset, info.Size()-offset))
	if err != nil {
		return ""
	}
	return string(b)
}

// lastWords picks the line that says why etcd died: the last one that is fatal
// or a panic, else the last error, else the last line.
func lastWords(log string) string {
	var fatal, errors, last string
	for line := range strings.Lines(log) {
		line = strings.TrimSpace(line)
		if line == "" {
			continue
		}
		text, level := reading(line)
		last = text
		switch level {
		case "fatal", "panic", "dpanic":
			fatal = text
		case "error":
			errors = text
		}
	}
	for _, s := range []string{fatal, errors, last} {
		if s != "" {
			return cut(s, 600)
		}
	}
	return ""
}

// reading gives a line's text and level. etcd writes JSON objects; Go itself
// and programs that refuse their flags write plain lines.
func reading(line string) (text, level string) {
	var entry struct {
		Level, Msg, Error string
	}
	if strings.HasPrefix(line, "{") && json.Unmarshal([]byte(line), &entry) == nil && entry.Msg != "" {
		text = entry.Msg
		if entry.Error != "" {
			text += ": " + entry.Error
		}
		if more := fields(line); more != "" {
			text += " (" + more + ")"
		}
		return text, strings.ToLower(entry.Level)
	}
	lower := strings.ToLower(line)
	for _, level := range []string{"panic", "fatal", "error"} {
		if strings.HasPrefix(lower, level+":") || strings.Contains(lower, "\t"+level+"\t") {
			return line, level
		}
	}
	return line, ""
}

// fields are what a line of etcd says beside its message: which address, which
// file, which member. Often only they tell what is wrong.
func fields(line string) string {
	in := json.NewDecoder(strings.NewReader(line))
	if _, err := in.Token(); err != nil {
		return ""
	}
	var out []string
	for in.More() {
		name, err := in.Token()
		var value json.RawMessage
		if err != nil || in.Decode(&value) != nil {
			break
		}
		switch name {
		case "level", "ts", "logger", "caller", "msg", "error", "stacktrace":
			continue
		}
		text := string(value)
		var s string
		if json.Unmarshal(value, &s) == nil {
			text = s
		}
		if text != "" {
			out = append(out, fmt.Sprintf("%v %s", name, text))
		}
	}
	return strings.Join(out, ", ")
}

func cut(s string, n int) string {
	if len(s) <= n {
		return s
	}
	return strings.ToValidUTF8(s[:n], "") + "…"
}
