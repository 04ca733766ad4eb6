package node

import (
	"cmp"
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

// FatalLogLine returns the line that best explains why etcd exited, from the part of a log file that
// starts at the given offset.
func FatalLogLine(path string, from int64) string { return fatalLogLine(tail(path, from)) }

// UnitFatalLogLine is like FatalLogLine, for a unit's journal since the given time.
func UnitFatalLogLine(ctx context.Context, unit string, since time.Time) string {
	// An unreadable journal yields an empty result.
	out, _ := exec.CommandContext(ctx, "journalctl", journalArgs(UnitName(unit), since)...).Output()
	return fatalLogLine(string(out))
}

func journalArgs(name string, since time.Time) []string {
	return []string{"--no-pager", "--output=cat", "--lines=200", "--since=@" + strconv.FormatInt(since.Unix(), 10), "--unit=" + name}
}

// PodFatalLogLine is like FatalLogLine, for the newest container log of a static pod.
func PodFatalLogLine(p cri.Pod) string { return fatalLogLine(podLog(p)) }

// podLog reads a pod's newest log without the runtime's prefix (k8s.io/cri-client/pkg/logs:
// TIME STREAM TAG LINE).
func podLog(p cri.Pod) string {
	files, _ := filepath.Glob(filepath.Join("/var/log/pods", p.Namespace+"_"+p.Name+"_*", "*", "*.log")) // a malformed pattern matches nothing
	newest, at := "", time.Time{}
	for _, f := range files {
		if info, err := os.Stat(f); err == nil && info.ModTime().After(at) {
			newest, at = f, info.ModTime()
		}
	}
	var b strings.Builder
	for line := range strings.Lines(string(cri.NormalizeLog([]byte(tail(newest, 0))))) {
		if f := strings.SplitN(line, " ", 4); len(f) == 4 {
			b.WriteString(f[3])
		}
	}
	return b.String()
}

// Tail reads a log file from an offset, but at most its last limit bytes.
func Tail(path string, offset, limit int64) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	if info, err := f.Stat(); err == nil && max(offset, info.Size()-limit) > 0 {
		if _, err := f.Seek(max(offset, info.Size()-limit), io.SeekStart); err != nil {
			return nil, err
		}
	}
	return io.ReadAll(io.LimitReader(f, limit))
}

// tail returns at most the last 64 KiB of a log from an offset, or "" if it is unreadable.
func tail(path string, offset int64) string {
	b, _ := Tail(path, offset, 64<<10)
	return string(b)
}

// fatalLogLine picks the line that explains why etcd exited: the last fatal or panic line, or else
// the last error, or else the last line.
func fatalLogLine(log string) string {
	var fatal, errors, last string
	for line := range strings.Lines(log) {
		line = strings.TrimSpace(line)
		if line == "" {
			continue
		}
		text, level := parseLogLine(line)
		last = text
		switch level {
		case "fatal", "panic", "dpanic":
			fatal = text
		case "error":
			errors = text
		}
	}
	return truncate(cmp.Or(fatal, errors, last), 600)
}

// parseLogLine returns a line's text and level. etcd logs JSON objects, but the Go runtime and flag
// parsing errors produce plain lines.
func parseLogLine(line string) (text, level string) {
	var entry struct {
		Level, Msg, Error string
	}
	if strings.HasPrefix(line, "{") && json.Unmarshal([]byte(line), &entry) == nil && entry.Msg != "" {
		text = entry.Msg
		if entry.Error != "" {
			text += ": " + entry.Error
		}
		if more := extraFields(line); more != "" {
			text += " (" + more + ")"
		}
		return text, strings.ToLower(entry.Level)
	}
	lower := strings.ToLower(line)
	for _, level := range []string{"panic", "fatal", "error"} {
		if strings.HasPrefix(lower, level+":") || strings.Contains(lower, "\t"+level+"\t") || strings.Contains(lower, " level="+level+" ") {
			return line, level
		}
	}
	return line, ""
}

// extraFields formats the fields of an etcd log line other than its message, such as an address, a
// file or a member ID. They are often the only clue to the cause.
func extraFields(line string) string {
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

func truncate(s string, n int) string {
	if len(s) <= n {
		return s
	}
	return strings.ToValidUTF8(s[:n], "") + "…"
}
