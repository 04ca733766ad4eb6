package cri

import (
	"bytes"
	"encoding/json"
	"strings"
)

// NormalizeLog converts a container log to the CRI format, "TIME STREAM TAG TEXT". With cri-dockerd,
// the files in /var/log/pods are links to Docker's logs, which have one JSON object per line (moby
// daemon/logger/jsonfilelog). Those lines are converted, and all others are left unchanged.
func NormalizeLog(log []byte) []byte {
	if !bytes.Contains(log, []byte(`{"log":"`)) {
		return log
	}
	var out bytes.Buffer
	for line := range bytes.Lines(log) {
		var entry struct{ Log, Stream, Time string }
		if !bytes.HasPrefix(line, []byte(`{"log":"`)) || json.Unmarshal(line, &entry) != nil {
			out.Write(line)
			continue
		}
		text, whole := strings.CutSuffix(entry.Log, "\n")
		tag := " P "
		if whole {
			tag = " F "
		}
		out.WriteString(entry.Time + " " + entry.Stream + tag + text + "\n")
	}
	return out.Bytes()
}
