package logscan

import (
	"encoding/json"
	"regexp"
	"strings"
)

// linePrefix matches what precedes the message in a log line: the container runtime's time and
// stream, and the klog header (k8s.io/klog/v2, "Lmmdd hh:mm:ss.uuuuuu threadid file:line]").
var linePrefix = regexp.MustCompile(`^(\d{4}-\d\d-\d\dT\S+ (stdout|stderr) [FP] )?([IWEF]\d{4} [\d:.]+ +\d+ [^\]\s]+:\d+\] )?`)

// zapField matches a message field in a zap JSON line, even a truncated one.
var zapField = regexp.MustCompile(`"(msg|error|err)":("(?:[^"\\]|\\.)*")`)

// logrusMessage matches the message in a server's own log line, even a truncated one.
var logrusMessage = regexp.MustCompile(`level=\w+ msg="((?:[^"\\]|\\.)*)(?:"$|$)`)

// zapNumber matches a numeric field.
var zapNumber = regexp.MustCompile(`"([\w-]+)":(\d+)[,}]`)

// Message returns a log line without timestamps, source locations and JSON syntax. The line may be truncated.
func Message(sample string) string {
	if m := logrusMessage.FindStringSubmatch(sample); m != nil {
		return strings.ReplaceAll(m[1], `\"`, `"`)
	}
	line := linePrefix.ReplaceAllString(sample, "")
	if !strings.HasPrefix(line, "{") {
		return line
	}
	var out []string
	for _, m := range zapField.FindAllStringSubmatch(line, -1) {
		var text string
		if json.Unmarshal([]byte(m[2]), &text) == nil && text != "" {
			out = append(out, text)
		}
	}
	if len(out) == 0 {
		return line
	}
	if len(out) == 1 && strings.Contains(line, `"level":"fatal"`) { // with no error field, the numbers show what is wrong
		var numbers []string
		for _, m := range zapNumber.FindAllStringSubmatch(line, 3) {
			numbers = append(numbers, m[1]+" "+m[2])
		}
		if len(numbers) > 0 {
			return out[0] + " (" + strings.Join(numbers, ", ") + ")"
		}
	}
	return strings.Join(out, ": ")
}
