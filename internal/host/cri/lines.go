package cri

import (
	"bytes"
	"encoding/json"
	"strings"
)

// Lines gives the log of a container in the form that the CRI prescribes, "TIME
// STREAM TAG TEXT". Under cri-dockerd the files in /var/log/pods are links to
// Docker's own, with a JSON object a line (moby daemon/logger/jsonfilelog); those
// are written anew. All other lines stay.
func Lines(log []byte) []byte {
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
