package logscan

import (
	"cmp"
	"regexp"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// servingLine is what etcd logs when its start has succeeded.
const servingLine = "ready to serve client requests"

var (
	// aboutData matches an error that names a part of the data dir.
	aboutData = regexp.MustCompile(`(?i)\b(?:wal|walpb|snap|snapshot|bbolt|backend|bucket|mvcc|v2store)\b`)
	// aboutHost matches the errors of the system, which a new data dir would get too.
	aboutHost  = regexp.MustCompile(`not permitted|cannot allocate memory|invalid argument|no such device|not supported|quota exceeded|already locked|timeout|no such file|not a directory|too large|bad file descriptor|temporarily unavailable`)
	zapWords   = regexp.MustCompile(`"(?:msg|error)":"(?:[^"\\]|\\.)*"`)
	flagOrPath = regexp.MustCompile(`--[\w-]+|\S*/\S*`)
)

// isAboutData judges only the words of an error, because its source file and stack can name anything.
func isAboutData(line string) bool {
	words := cmp.Or(strings.Join(zapWords.FindAllString(line, -1), " "), line)
	return aboutData.MatchString(flagOrPath.ReplaceAllString(words, "")) && !aboutHost.MatchString(words)
}

// errorTracker follows etcd's log to its last error.
type errorTracker struct {
	last cluster.LogError
	// explained is true if that error has a known cause.
	explained bool
	serving   bool
}

// add reads the next line. explained says whether a pattern matches it.
func (t *errorTracker) add(line string, at time.Time, explained bool) {
	fatal := isFatal(line) || strings.Contains(line, " panic: ")
	// A crash takes several lines, of which the first says the most.
	sameCrash := t.last.Fatal && at.Sub(t.last.At) < time.Second
	switch {
	case strings.Contains(line, servingLine):
		*t = errorTracker{serving: true}
	case sameCrash:
		t.explained = t.explained || explained
	case fatal || containsAny(line, `"level":"error"`, " E | "):
		t.last = cluster.LogError{Line: line, At: at, Fatal: fatal, AfterServing: t.serving, InData: isAboutData(line)}
		t.explained = explained
	}
}

// unexplained returns the last error, or the zero value if there is none or its cause is known.
func (t *errorTracker) unexplained() cluster.LogError {
	if t.explained {
		return cluster.LogError{}
	}
	e := t.last
	e.Line = sample(e.Line)
	return e
}
